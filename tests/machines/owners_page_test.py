"""An owner repairs her application on its page in the dashboard. tests/browser/owner.mjs has the steps.

An owner's versions need their own accounts, which only machines with a real systemd can give."""

import os
import re
import shutil
import subprocess
import unittest

from testbed import npm_packages
from testbed.local.crashing_shop import shop_files
from testbed.systemd import images
from testbed.systemd.machines import MachinesTest, wait_for

CHROMIUM = shutil.which("chromium") or shutil.which("chromium-browser")


@unittest.skipUnless(CHROMIUM, "chromium is not installed")
class OwnersPage(MachinesTest):
    def test_an_owner_who_is_only_a_viewer_finds_a_crash_and_rolls_back(self) -> None:
        tools = npm_packages.install(images.ROOT / "tests/browser")
        ctl, _ = self.cluster(workers=1)
        login = ctl.run("p2p_admin user add eve --role viewer").out
        ctl.run(f"useradd -m eve && runuser -u eve -- {login}")
        ctl.run("p2p_admin allow eve own:shop --node web-1 --yes")
        for version in 1, 2:
            for name, text in shop_files(version, 'isolation = "account"\nlimits.memory_mib = 100').items():
                ctl.put(f"/srv/shop/{name}", text)
            ctl.run("p2p_admin deploy /srv/shop --node web-1 --healthy-for 0s")

        ui = ctl.start("exec runuser -u eve -- p2p_admin ui --port 8100 --no-browser >/tmp/ui 2>&1")
        self.addCleanup(lambda: (ui.kill(), ui.wait()))
        link = wait_for("the link", lambda: re.search(r"http://\S+", ctl.run("cat /tmp/ui", code=None).out))
        assert link
        done = subprocess.run([*ctl.network.enter, "node", "--test", "--test-reporter=spec", "owner.mjs"], cwd=tools,
                              env={**os.environ, "CHROMIUM": CHROMIUM, "P2P_EVE_LINK": link[0]}, capture_output=True, text=True,
                              timeout=450, check=False)
        self.assertEqual(done.returncode, 0, done.stdout[-8000:] + done.stderr[-2000:])


if __name__ == "__main__":
    unittest.main(verbosity=2)
