"""The dashboard in Chromium, opened with `p2p_admin ui`, on machines with a real systemd.

tests/browser/machines.mjs has the steps. With P2P_PICTURES=FOLDER, screenshots are saved there.
"""

import json
import math
import os
import re
import shutil
import struct
import subprocess
import time
import unittest
import zlib

from testbed import npm_packages
from testbed.systemd import images
from testbed.systemd.machines import MachinesTest, wait_for

CHROMIUM = shutil.which("chromium") or shutil.which("chromium-browser")
WEEK = 7 * 24 * 60
SHOP = """[Service]
ExecStart=/bin/sh -c 'echo "<3>shop: <b>cannot</b> reach the database"; echo "shop is ready"; exec sleep infinity'
"""


def history_file():
    """Six days in the format of src/features/history/minute_record.hpp, during which the machine was off for the third."""
    now, slots = int(time.time() // 60), [bytes(76)] * WEEK
    for age in (*range(5, 3 * 1440), *range(4 * 1440, 6 * 1440)):
        load = 1.2 + math.sin(age / 229)
        averages = (20 * load, 40 + load, 90 - age / 400, 1e9, 1e5 * load, 4e5 * load, 2e6 * load, 5e6 * load)
        record = struct.pack("<HHI16f", 1, 60000, now - age, *(x for value in averages for x in (value, 1.05 * value)))
        slots[(now - age) % WEEK] = record + struct.pack("<I", zlib.crc32(record))
    return b"".join(slots)


def configure(machine, role, **settings):
    lines = "".join(f"Environment=P2P_{name.upper()}={value}\n" for name, value in settings.items())
    machine.put("/etc/systemd/system/p2p-admin@.service.d/test.conf", "[Service]\n" + lines)
    machine.run(f"systemctl daemon-reload && systemctl restart p2p-admin@{role}")


@unittest.skipUnless(CHROMIUM, "chromium is not installed")
class Dashboard(MachinesTest):
    def prepare(self):
        """web-1 has a full disk, a failed unit and a pending reboot, and web-2 is off."""
        self.ctl, self.web1, web2 = self.cluster(workers=2)
        for machine in (self.ctl, self.web1):
            machine.put("/etc/systemd/system/shop.service", SHOP)
            machine.run("useradd -m postgres && systemctl start shop")
        self.web1.run("systemd-run --unit backup --wait false; echo libc6 | tee /run/reboot-required{,.pkgs}")
        self.web1.put("/etc/p2p_admin/facts.d/site.json", json.dumps({"rack": "=1+1;=1"}))
        self.web1.put("/etc/p2p_admin/facts.d/broken.json", "{")
        self.web1.run("systemctl stop p2p-admin@worker && cd /var/lib/p2p_admin/nodes/* && cat >history && "
                      "chown --reference=. history && chmod 600 history", history_file())
        configure(self.web1, "worker", facts_disk_full_percent=1, system_services_allow="shop.service")
        with_facts = "p2p_admin nodes --where 'kernel=*' --status alive -o name"
        wait_for("all facts", lambda: self.ctl.run(with_facts).out.count("\n") == 3)
        web2.run("systemctl stop p2p-admin@worker")
        self.ctl.run("p2p_admin runbook set mark --as root --param 'who=[a-z]+' -- 'echo $(whoami) for $P2P_PARAM_WHO'")
        login = self.ctl.run("p2p_admin user add eve --role viewer").out
        self.ctl.run(f"useradd -m eve && runuser -u eve -- {login}")

    def link(self, user, port):
        ui = self.ctl.start(f"exec runuser -u {user} -- p2p_admin ui --port {port} --no-browser >/tmp/ui-{user} 2>&1")
        self.addCleanup(lambda: (ui.kill(), ui.wait()))
        printed = wait_for("the link", lambda: re.search(r"http://\S+", self.ctl.run(f"cat /tmp/ui-{user}", code=None).out))
        return printed[0]

    def test_an_administrator_and_a_user_with_rules(self):
        tools = npm_packages.install(images.ROOT / "tests/browser")
        self.prepare()
        started = "systemctl show --value -p InvocationID shop"
        before = [machine.run(started).out for machine in (self.ctl, self.web1)]
        links = {"P2P_URL": "http://127.0.0.1:8100", "P2P_ADMIN_LINK": self.link("root", 8100),
                 "P2P_EVE_LINK": self.link("eve", 8101)}
        done = subprocess.run([*self.ctl.network.enter, "node", "--test", "--test-reporter=spec", "machines.mjs"], cwd=tools,
                              env={**os.environ, "CHROMIUM": CHROMIUM, **links}, capture_output=True, text=True, timeout=500,
                              check=False)
        self.assertEqual(done.returncode, 0, done.stdout[-8000:] + done.stderr[-2000:])
        self.assertEqual(self.ctl.run(started).out, before[0])
        self.assertNotEqual(self.web1.run(started).out, before[1])
        self.assertEqual(self.web1.read("/home/postgres/from-shell"), "postgres\n")
        self.assertEqual(self.ctl.run("p2p_admin nodes --label team=shop -o name").out, "web-1\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
