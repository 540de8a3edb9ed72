"""A first visit to the dashboard: logging in, and looking at a service's account. first_visit.mjs has the steps."""

import json
import re
import shutil
import subprocess
import unittest

from testbed import TESTS, npm_packages
from testbed.network.machines import IP, NetworkCase, cluster, until

CHROMIUM = shutil.which("chromium") or shutil.which("chromium-browser")


class FirstVisit(NetworkCase):
    @unittest.skipUnless(CHROMIUM, "chromium is not installed")
    def test_only_a_wrong_token_is_recorded_as_denied(self):
        tools = npm_packages.install(TESTS / "browser")
        net = self.enterContext(cluster("ctl", spare=("laptop",)))
        ctl = net["ctl"]
        ctl.run("new", "service", "shop", "--lang", "python")
        (ctl.home / "services/shop/service.toml").write_text('isolation = "auto"')
        until(lambda: "shared with the node: " in ctl.ran("services", "shop").stdout, ctl.text, 60)
        given = {"chromium": CHROMIUM, "tools": str(tools), "url": f"https://{ctl.at}/ui/",
                 "invitation": ctl.run("user", "add", "eve", "--role", "operator").strip()}
        subprocess.run([IP, "netns", "exec", net["laptop"].space, "node", TESTS / "network/first_visit.mjs", json.dumps(given)],
                       check=True, timeout=400)
        denied = until(lambda: re.findall("denied: .*", ctl.run("audit")), ctl.text)
        self.assertEqual(len(denied), 1, denied)
        self.assertRegex(denied[0], "malformed token.*POST /auth/session")


if __name__ == "__main__":
    unittest.main()
