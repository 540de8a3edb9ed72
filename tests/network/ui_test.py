"""`ui` on a laptop, for a cluster in network mode: in Chromium, with a shell and a live stream; ui.mjs has the steps."""

import shutil
import subprocess
import unittest

from testbed import TESTS, npm_packages
from testbed.network.machines import IP, NetworkCase, cluster

CHROMIUM = shutil.which("chromium") or shutil.which("chromium-browser")


class Dashboard(NetworkCase):
    def start(self, words, **more):
        process = self.enterContext(subprocess.Popen(words, text=True, bufsize=1, stdin=subprocess.PIPE,
                                                     stdout=subprocess.PIPE, **more))
        self.addCleanup(process.terminate)
        return process

    @unittest.skipUnless(CHROMIUM, "chromium is not installed")
    def test_a_user_needs_only_her_login_and_loses_the_dashboard_with_it(self):
        tools = npm_packages.install(TESTS / "browser")
        net = self.enterContext(cluster("web1", "web2", spare=("laptop",)))
        first, second, laptop = (net[name] for name in ("web1", "web2", "laptop"))
        laptop.run(*first.run("user", "add", "ann", "--role", "admin").split()[1:])
        ui = self.start(laptop.words("ui", "--no-browser"), env=laptop.env, stderr=subprocess.PIPE)
        link = ui.stdout.readline().strip()
        steps = ["timeout", "300", "node", TESTS / "network/ui.mjs", link, CHROMIUM, tools, second.home / "typed"]
        browser = self.start([IP, "netns", "exec", laptop.space, *steps])
        self.assertEqual(browser.stdout.readline(), "listening\n")
        self.assertEqual((second.home / "typed").read_text(), "web2\n")
        self.assertIn("shell", first.run("audit", "--user", "ann"))
        second.stop()
        browser.stdin.write("\n")
        self.assertEqual(browser.stdout.readline(), "received\n")

        first.run("user", "rm", "ann", "--yes", code=7)  # web2 is off
        self.assertNotEqual(ui.wait(60), 0)
        self.assertIn("error: ", ui.stderr.read())
        browser.stdin.write("\n")
        self.assertEqual(browser.wait(60), 0)


if __name__ == "__main__":
    unittest.main()
