"""Services work under accounts of their own, and end completely, on a machine that was set up without --allow-root."""

import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from testbed.systemd import images
from testbed.systemd.accounts import ACCOUNT, NODE, SHARED, AccountCase, ExecutableFiles
from testbed.systemd.lending import lend
from testbed.systemd.machines import wait_for

CPP = """#include <pwd.h>
#include <unistd.h>
#include <fstream>
#include <map>
#include <p2p/service.hpp>
class Run : public p2p::BaseService {
 public:
  SERVICE_METHOD(about, (), public = true);
  std::map<std::string, std::string> about() {
    std::ofstream(data_dir() + "/lines", std::ios::app) << getpwuid(getuid())->pw_name << " ";
    return {{"account", getpwuid(getuid())->pw_name}, {"data", data_dir()}};
  }
};
EXPORT_SERVICE(Run)
"""
IN_PROCESS = 'isolation = "in_process"\n'
OPENS_THE_KEY = '#if !__has_include("/var/lib/p2p_admin/tls/ca.key")\n#error no key\n#endif\n'
JAVASCRIPT = """module.exports = class Run {
  static SERVICE_NAME = 'script';
  static methods = { about: { public: true } };
  async about() {
    return { account: require('node:os').userInfo().username, pong: (await this.proxy.system.ping()).pong };
  }
};
"""
ES_MODULE = """import { writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { BaseService, cluster } from 'p2p-admin-service';
export default class Run extends BaseService {
  static methods = { about: { public: true } };
  async about() {
    writeFileSync(`${this.data_dir}/first`, (await cluster.nodes(this))[0].id);
    return { account: userInfo().username, file: `${this.data_dir}/first` };
  }
}
"""
# Kills the first process, and prints the seconds until all others have ended.
TIME_THE_END = """
import os, select, signal, sys, time
first, *others = [os.pidfd_open(int(pid)) for pid in sys.argv[1:]]
signal.pidfd_send_signal(first, signal.SIGKILL)
select.select([first], [], [], 20)
start = time.monotonic()
for process in others:
    select.select([process], [], [], 20)
print(time.monotonic() - start)
"""


class Services(AccountCase, ExecutableFiles):
    @classmethod
    def setUpClass(cls):
        cls.ctl, = cls.shared().add("ctl")
        lend(cls.ctl, "clang-19", "lld-19", "nodejs")
        cls.ctl.run("dpkg-deb --extract /dev/stdin /", next(images.package().parent.glob("p2p-admin-dev_*.deb")).read_bytes())
        cls.ctl.put("/etc/systemd/system/system.slice.d/memory.conf", "[Slice]\nDisableControllers=memory\n")
        cls.ctl.run("systemctl daemon-reload && p2p_admin setup coordinator && ! systemctl is-active p2p-admin-root.socket")

    def main_pid(self, unit):
        return self.lines(f"systemctl show --value --property MainPID '{unit}'")[0]

    def test_a_cpp_service_is_compiled_and_runs_under_its_account(self):
        curious = {"main.py": None, "main.cpp": OPENS_THE_KEY + CPP}
        self.deploy("native", IN_PROCESS, curious)
        with self.assertRaisesRegex(AssertionError, "ca.key': Permission denied"):
            self.deploy("native", ACCOUNT, curious)
        about = self.deploy("native", ACCOUNT, curious | {"main.cpp": CPP})
        self.assertEqual(self.ctl.read(f"{about['data']}/lines").split(), ["p2p_admin", about["account"]])
        inside = self.deploy("native", IN_PROCESS, curious)
        self.assertEqual(self.ctl.read(f"{inside['data']}/lines").split(), ["p2p_admin", about["account"], "p2p_admin"])

    def test_a_node_js_service_answers_and_calls(self):
        host = (images.ROOT / "services/examples/node_clock/host.js").read_text()
        files = {"main.py": None, "main.js": JAVASCRIPT, "host.js": host}
        self.assertTrue(self.deploy("script", ACCOUNT + 'command = ["node", "host.js"]', files)["pong"])

    def test_the_installed_node_js_sdk_runs_services_and_their_tests(self):
        self.ctl.run("p2p_admin new service made --lang node --dir /root/new && /root/new/made/test.sh")
        files = {"main.py": None, "main.mjs": ES_MODULE}
        with self.assertRaisesRegex(AssertionError, "install Node.js"):
            self.deploy("modern", ACCOUNT + 'nodejs = "absent"', files)
        about = self.deploy("modern", ACCOUNT + 'nodejs = "node"\nlimits.memory_mib = 128', files)
        self.assertEqual(self.ctl.read(about["file"]), "coordinator-8001")

    def test_reloads_lose_and_repeat_no_call(self):
        about, versions, done = self.deploy("busy"), [], threading.Event()

        def keep_calling():
            while not done.is_set():
                versions.append(self.call("busy.append", text=str(len(versions))))
        with ThreadPoolExecutor() as pool:
            caller = pool.submit(keep_calling)
            try:
                for version, mode in enumerate(("pause", "overlap", "stop-first"), 2):
                    self.deploy("busy", ACCOUNT + f'reload = "{mode}"', version=version)
                    wait_for("a call of the new version", lambda: caller.done() or version in versions)
            finally:
                done.set()
            caller.result()
        self.assertEqual((versions, set(versions)), (sorted(versions), {1, 2, 3, 4}))
        self.assertEqual(self.lines(f"cat {about['data']}/lines"), [str(number) for number in range(len(versions))])
        wait_for("one runner and one host to remain", lambda: len(self.processes(about)) == 2)

    def test_overlapping_versions_share_their_data_and_keep_their_own_files(self):
        settings = ACCOUNT + 'reload = "overlap"'
        old = self.deploy("twice", settings, {"word": "old"})
        with ThreadPoolExecutor() as pool:
            running = pool.submit(self.call, "twice.append_later", file="word")
            wait_for("the call to run", lambda: self.ctl.succeeds(f"test -s {old['data']}/lines"))
            new = self.deploy("twice", settings, {"word": "new"}, version=2)
            self.shell("twice", "echo $(cat word) >>$DATA/lines && touch $DATA/continue")
            self.assertEqual(running.result(), 1)
        self.assertEqual(new["uid"], old["uid"])
        wait_for("the old unit to end", lambda: not self.ctl.succeeds(f"systemctl is-active '{old['unit']}'"))
        self.assertEqual(self.shell("twice", "cat word >>$DATA/lines && cat $DATA/lines"), "waiting\nnew\nold\nnew")

    def test_variables_the_store_pages_problems_and_logs_work(self):
        set_password = "p2p_admin var set PASSWORD --node '*' --for shop --healthy-for 0"
        self.ctl.run(set_password, "first-secret")
        about = self.deploy("shop", ACCOUNT + 'vars = { password = "PASSWORD" }', {"ui/index.html": "<title>Shop</title>"})
        self.assertEqual(about["config"], {"password": "first-secret"})
        self.ctl.run(set_password, "second-secret")
        self.assertEqual(self.call("shop.about"), about | {"config": {"password": "second-secret"}})

        self.assertIsNone(self.call("shop.swap", value="stored"))
        self.ctl.run("p2p_admin service restart shop")
        self.assertNotEqual(self.call("shop.about")["pid"], about["pid"])
        self.assertEqual(self.call("shop.swap", value="again"), "stored")

        self.assertIn("<title>Shop</title>", self.ctl.run("curl -fsk https://127.0.0.1:8001/ui/services/shop/").out)

        self.call("shop.report", text="refuses second-secret")
        self.assertIn("shop: coordinator-8001: refuses ***", self.ctl.run("p2p_admin status", code=None).out)
        self.call("shop.report", text="")
        self.assertNotIn("service_raised", self.ctl.run("p2p_admin status", code=None).out)

        self.call("shop.say", text="says second-secret")
        for source in "logger", "stdout", "stderr":
            wait_for(f"the line from {source}", lambda: f"{source} says ***" in self.ctl.run("p2p_admin logs --grep says").out)
        self.assertNotIn("second-secret", self.ctl.run("journalctl -o cat").out)

    def test_old_data_is_copied_in_once_and_outlasts_removal_and_a_reboot(self):
        self.deploy("notes", SHARED)
        self.shell("notes", "cd $DATA && mkdir -p deep/empty && echo shared >deep/.log && ln -s deep/.log log && touch gone"
                            " && head -c 20M /dev/urandom >large && sha256sum large >sum")
        about = self.deploy("notes")
        self.shell("notes", "cd $DATA && sha256sum -c sum && rmdir deep/empty && rm gone && echo account >>log")
        self.ctl.run("p2p_admin deploy rm notes --yes")
        wait_for("its processes to end", lambda: not self.processes(about))
        self.deploy("notes")
        self.shell("notes", "echo again >>$DATA/log")
        self.ctl.reboot()
        self.assertEqual(self.answering("notes")["uid"], about["uid"])
        self.assertEqual(self.shell("notes", "cd $DATA && test ! -e gone && echo rebooted >>log && cat deep/.log").split(),
                         ["shared", "account", "again", "rebooted"])

    def test_a_detached_child_ends_with_its_service(self):
        self.deploy("plain", SHARED)
        about = self.deploy("parent")
        survivor = self.detach("plain")
        self.assertIn(self.detach("parent"), self.processes(about))
        self.ctl.run("p2p_admin deploy rm plain --yes && p2p_admin deploy rm parent --yes")
        wait_for("its processes to end", lambda: not self.processes(about), 20)
        wait_for("its unit to be gone", lambda: not self.lines(f"systemctl list-units --all --no-legend '{about['unit']}'"))
        self.ctl.run(f"kill -KILL {survivor}")

    def test_no_process_outlives_a_killed_runner_and_the_service_restarts(self):
        about = self.deploy("orphan")
        child, runner, before = self.detach("orphan"), self.main_pid(about["unit"]), self.processes(about)
        self.assertCountEqual(before, [child, runner, str(about["pid"])])
        self.ctl.run(f"kill -STOP {about['pid']} && kill -KILL {runner}")   # a stopped host cannot exit by itself
        wait_for("its processes to end", lambda: not before & self.processes(about), 20)
        self.assertEqual(self.answering("orphan")["uid"], about["uid"])

    def test_an_exclusive_copy_ends_within_a_second_of_its_node(self):
        about = self.deploy("single", ACCOUNT + "exclusive = true", options="--copies 1")
        self.call("single.swap", value="stored")
        before = self.detach("single")
        about = self.deploy("single", ACCOUNT + "exclusive = true", version=2)
        self.assertNotIn(before, self.processes(about))
        self.assertEqual(self.call("single.swap", value="again"), "stored")
        child = self.detach("single")
        self.addCleanup(wait_for, "the node to return", lambda: self.call("system.ping"))
        ran = self.ctl.run(f"kill -STOP {about['pid']} && python3 - {self.main_pid(NODE)} {about['pid']} {child}", TIME_THE_END)
        self.assertLess(float(ran.out), 1)

    def test_without_a_memory_controller_it_runs_with_a_warning_and_a_polled_limit(self):
        about = self.deploy("hungry", ACCOUNT + "limits = { memory_mib = 100 }")
        self.assertNotIn("memory", self.ctl.run(f"cat $(find /sys/fs/cgroup -name '{about['unit']}')/cgroup.controllers").out)
        wait_for("the warning", lambda: self.ctl.succeeds("p2p_admin status 2>&1 | grep hungry | grep 'memory.*controller'"))
        self.assertEqual(self.call("hungry.about")["pid"], about["pid"])
        hog = """setsid --fork python3 -c 'import time; held = b"x" * (50 << 20); time.sleep(600)' >/dev/null 2>&1"""
        self.shell("hungry", f"for copy in 1 2 3; do {hog}; done")
        before = self.processes(about)
        wait_for("the service to be ended", lambda: not before & self.processes(about), 30)
        wait_for("the reason", lambda: self.ctl.succeeds("p2p_admin logs | grep hungry | grep 'MiB.*memory_mib'"), 10)


if __name__ == "__main__":
    unittest.main()
