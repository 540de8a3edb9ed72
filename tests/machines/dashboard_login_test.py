"""The dashboard over TLS, with an invitation, on machines with systemd. tests/browser/dashboard_login.mjs has the steps."""

import os
import shutil
import subprocess
import unittest

from testbed import npm_packages
from testbed.systemd import images
from testbed.systemd.machines import MachinesTest

CHROMIUM = shutil.which("chromium") or shutil.which("chromium-browser")
SHOP = "[Service]\nExecStart=/bin/sh -c 'echo shop is ready; exec sleep infinity'\n"
CLOCK = '[program]\nrun = ["sh", "-c", "echo clock runs as $(id -un); exec sleep infinity"]\n'


@unittest.skipUnless(CHROMIUM, "chromium is not installed")
class DashboardLogin(MachinesTest):
    def test_an_administrator_who_has_only_a_browser(self):
        tools = npm_packages.install(images.ROOT / "tests/browser")
        ctl, web = self.cluster(workers=1)
        web.put("/etc/systemd/system/shop.service", SHOP)
        web.run("systemctl start shop")
        ctl.run("p2p_admin config set system.services_allow=shop.service --node web-1 --yes")
        ctl.put("/root/clock/service.toml", CLOCK)
        ctl.run("p2p_admin deploy /root/clock --node web-1 --healthy-for 0s")
        ctl.run("p2p_admin notify set ops --on failed", "http://127.0.0.1:9/")
        given = {"P2P_URL": f"https://{ctl.address}:8001", "P2P_WORKER_URL": f"https://{web.address}:8001",
                 "P2P_CA": ctl.run("p2p_admin ca").out,
                 "P2P_INVITATION": ctl.run("p2p_admin user add alice --role admin").out,
                 "P2P_REVIEWER": ctl.run("p2p_admin user add eve --role viewer").out}
        ctl.run("p2p_admin allow eve review --yes && p2p_admin allow eve mute --node web-1 --yes")
        started = "systemctl show --value -p InvocationID shop"
        before = web.run(started).out
        done = subprocess.run([*ctl.network.enter, "node", "--test", "--test-reporter=spec", "dashboard_login.mjs"], cwd=tools,
                              env={**os.environ, "CHROMIUM": CHROMIUM, **given}, capture_output=True, text=True, timeout=500,
                              check=False)
        self.assertEqual(done.returncode, 0, done.stdout[-8000:] + done.stderr[-2000:])
        self.assertNotEqual(web.run(started).out, before)
        self.assertNotRegex(ctl.run("p2p_admin token ls --access").out, r"\b(ci|alice)\b")


if __name__ == "__main__":
    unittest.main(verbosity=2)
