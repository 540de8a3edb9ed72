"""A person who has only a browser logs in with an invitation; invitation.mjs has the steps."""

import json
import shutil
import subprocess
import tempfile
import unittest

from testbed import TESTS, npm_packages
from testbed.network.machines import IP, NetworkCase, cluster

CHROMIUM = shutil.which("chromium") or shutil.which("chromium-browser")


class Invitation(NetworkCase):
    @unittest.skipUnless(CHROMIUM, "chromium is not installed")
    def test_a_browser_stays_logged_in_until_it_logs_out_or_its_user_is_removed(self):
        tools = npm_packages.install(TESTS / "browser")
        net = self.enterContext(cluster("web1", "web2", spare=("laptop",)))
        first, second, laptop = (net[name] for name in ("web1", "web2", "laptop"))
        page = first.home / "services/hello/ui"
        first.run("new", "service", "hello", "--lang", "python")
        self.assertTrue((page / "index.html").exists())
        expired = first.run("user", "add", "eve", "--role", "operator", "--ttl", "1s")
        invited = first.ran("user", "add", "eve")
        self.assertIn(f"https://{first.at}/ui/", invited.stderr)
        given = {"chromium": CHROMIUM, "tools": str(tools), "profile": self.enterContext(tempfile.TemporaryDirectory()),
                 "coordinator": f"https://{first.at}", "worker": f"https://{second.at}", "expired": expired.strip(),
                 "invitation": invited.stdout.strip(), "second": first.run("user", "add", "eve").split()[-1],
                 "join": first.run("token", "join").strip()}
        browser = self.enterContext(subprocess.Popen(
            [IP, "netns", "exec", laptop.space, "timeout", "400", "node", TESTS / "network/invitation.mjs", json.dumps(given)],
            text=True, bufsize=1, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(browser.terminate)
        self.assertEqual(browser.stdout.readline(), "logged in\n")
        self.assertIn("user.login", first.run("audit"))
        first.run("user", "rm", "eve", "--yes")
        browser.stdin.write("\n")
        self.assertEqual(browser.wait(200), 0)


if __name__ == "__main__":
    unittest.main()
