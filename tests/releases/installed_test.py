"""An installed cluster of release 1.5.0, whose packages are in $P2P_OLD_PACKAGES, is upgraded under calls."""

import contextlib
import json
import os
import pathlib
import re
import unittest

from testbed.systemd import images
from testbed.systemd.lending import lend
from testbed.systemd.machines import wait_for
from testbed.systemd.upgrades import UpgradeCase, version_of

PYTHON = """import os, pwd
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True)
    async def visit(self) -> list:
        with open(self.data_dir / "visits", "a") as file:
            file.write("x")
            return [pwd.getpwuid(os.getuid()).pw_name, str(file.tell())]
"""
CPP = """#include <pwd.h>
#include <unistd.h>
#include <fstream>
#include <p2p/service.hpp>
class Run : public p2p::BaseService {
 public:
  SERVICE_METHOD(visit, (), public = true);
  std::vector<std::string> visit() {
    std::ofstream file(data_dir() + "/visits", std::ios::app);
    file << 'x' << std::flush;
    return {getpwuid(getuid())->pw_name, std::to_string(file.tellp())};
  }
};
EXPORT_SERVICE(Run)
"""
NODE_JS = """import { appendFileSync, statSync } from 'node:fs';
import { userInfo } from 'node:os';
import { BaseService } from 'p2p-admin-service';
export default class Run extends BaseService {
  static methods = { visit: { public: true } };
  async visit() {
    appendFileSync(`${this.data_dir}/visits`, 'x');
    return [userInfo().username, String(statSync(`${this.data_dir}/visits`).size)];
  }
}
"""
SERVICES = {"python": {"main.py": PYTHON},
            "native": {"main.cpp": CPP},
            "script": {"main.mjs": NODE_JS, "service.toml": 'nodejs = "node"\npromote_late_calls = false'},
            "apart": {"main.py": PYTHON, "service.toml": 'isolation = "auto"'},
            "trusted": {"main.py": PYTHON, "service.toml": 'isolation = "process"'}}
INHERITING = {"python", "native", "script"}
# Prints a line for each call, until /root/stop exists.
CALLER = """import os, sys, time, urllib.request, ssl
context = ssl._create_unverified_context()
while not os.path.exists("/root/stop"):
    for name in sys.argv[2:]:
        request = urllib.request.Request(f"https://127.0.0.1:8001/rpc/{name}/visit", b"{}",
                                         {"Authorization": "Bearer " + sys.argv[1], "Content-Type": "application/json"})
        try:
            print(name, urllib.request.urlopen(request, context=context, timeout=60).status, flush=True)
        except OSError as error:
            print(name, error, getattr(error, "read", str)(), flush=True)
    time.sleep(0.1)
"""


class Installed(UpgradeCase):
    def install_old_cluster(self):
        old = pathlib.Path(os.environ["P2P_OLD_PACKAGES"])
        self.ctl, *self.workers = self.machines().add("ctl", "web-1", "web-2", install=False)
        for machine in self.ctl, *self.workers:
            machine.install(next(old.glob("p2p-admin_*.deb")))
        self.ctl.run("p2p_admin setup coordinator --allow-root")
        for worker in self.workers:
            lend(worker, "clang-19", "lld-19", "nodejs")
            self.add_cpp_sdk(worker, old)
            worker.run(f"p2p_admin setup worker --coord {self.ctl.address}:8001 --join-token-file - --allow-root",
                       self.ctl.run("p2p_admin token join -q").out)
        self.ctl.put("/root/nap/service.toml", 'program = { run = ["sleep", "7777"], linger = 0 }')
        for name, files in SERVICES.items():
            for file, text in files.items():
                self.ctl.put(f"/root/{name}/{file}", text)
        for name in *SERVICES, "nap":
            self.deploy(name)
        self.workers[0].put("/etc/p2p_admin/services/local/main.py", PYTHON)
        wait_for("the folder that was put there by hand", lambda: self.visit("local", "web-1"))

    def add_cpp_sdk(self, machine, packages):
        machine.run("dpkg-deb --extract /dev/stdin /", next(packages.glob("p2p-admin-dev_*.deb")).read_bytes())

    def deploy(self, name):
        return self.ctl.run(f"p2p_admin deploy /root/{name} --role worker --healthy-for 0s --yes 2>&1", seconds=600).out

    def visit(self, name, node):
        account, visits = json.loads(self.ctl.run(f"p2p_admin call {name}.visit --target {node} -o json").out)
        return account, int(visits)

    def accounts(self):
        return {(name, worker.name): self.visit(name, worker.name)[0] for name in SERVICES for worker in self.workers}

    def listed(self):
        return set(re.findall(r"(\w+) shares the node's account", self.ctl.run("p2p_admin status --check").out))

    def visit_once(self, machine, key):
        token = self.ctl.run("p2p_admin token issue -q --role operator").out.strip()
        return machine.run(f"curl -fsk https://127.0.0.1:8001/rpc/python/visit --json '{{}}' -H 'Idempotency-Key: {key}' "
                           f"-H 'Authorization: Bearer {token}'").out

    @contextlib.contextmanager
    def calls_through(self, machine):
        machine.put("/root/caller.py", CALLER)
        token = self.ctl.run("p2p_admin token issue -q --role operator --ttl 1h").out.strip()
        caller = machine.start(f"rm -f /root/stop; python3 /root/caller.py {token} {' '.join(SERVICES)} >/root/calls")
        try:
            yield
        finally:
            machine.run("touch /root/stop")
            caller.wait(120)
        lines = machine.read("/root/calls").splitlines()
        print(f"{len(lines)} calls through {machine.name}")
        self.assertEqual([line for line in lines if not line.endswith(" 200")], [])
        self.assertGreater(len(lines), len(SERVICES))

    def test_services_keep_running_with_their_accounts_until_they_are_deployed_again(self):
        self.install_old_cluster()
        accounts, programs = self.accounts(), [worker.run("pgrep -xf 'sleep 7777'").out for worker in self.workers]
        self.ctl.put("/root/new.deb", images.package().read_bytes())
        with self.calls_through(self.workers[0]):
            self.upgrade("/root/new.deb --role coordinator --yes --healthy-for 2s")
        with self.calls_through(self.ctl):
            self.upgrade("/root/new.deb --role worker --batch 1 --yes --healthy-for 2s")
        self.assertEqual([version_of(worker) for worker in self.workers], [version_of(self.ctl)] * 2)
        self.assertEqual([worker.run("pgrep -xf 'sleep 7777'").out for worker in self.workers], programs)
        self.assertEqual(self.accounts(), accounts)
        self.assertEqual(self.visit("local", "web-1")[0], "p2p_admin")
        self.assertEqual(self.listed(), INHERITING | {"local"})
        self.assertEqual(len({self.visit_once(machine, "first") for machine in (self.ctl, *self.workers)}), 1)

        self.upgrade("rollback --role coordinator --yes --healthy-for 2s")
        self.assertEqual(self.visit_once(self.workers[0], "second"), self.visit_once(self.workers[0], "second"))
        self.upgrade("/root/new.deb --role coordinator --yes --healthy-for 2s")
        self.upgrade("rollback --node web-2 --yes --healthy-for 2s")
        self.workers[1].put("/etc/p2p_admin/services/later/main.py", PYTHON)
        wait_for("a service that is added after the rollback", lambda: self.visit("later", "web-2"))
        self.upgrade("/root/new.deb --node web-2 --yes --healthy-for 2s")
        self.assertEqual(self.visit("later", "web-2")[0], "p2p_admin")

        for worker in self.workers:
            self.add_cpp_sdk(worker, images.package().parent)
        with self.calls_through(self.ctl):
            for name in INHERITING:
                _, before = self.visit(name, "web-1")
                self.assertIn("under its own account", self.deploy(name))
                account, visits = self.visit(name, "web-1")
                self.assertRegex(account, "^p2ps-")
                self.assertGreater(visits, before)
        self.assertEqual(self.listed(), {"local", "later"})
        self.assertIn("python under the node's account", self.upgrade("rollback --node web-2 --yes", code=7))


if __name__ == "__main__":
    unittest.main()
