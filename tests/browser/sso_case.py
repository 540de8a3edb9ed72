"""The base of the tests of single sign-on in a browser."""

import json
import os
import pathlib
import shutil
import subprocess

from testbed.network.machines import IP, PROGRAM, Machines, NetworkCase
from testbed.sso.provider import Provider

HERE = pathlib.Path(__file__).resolve().parent


class SsoCase(NetworkCase):
    """The browser runs on a machine of its own, which reaches only the coordinator and the provider."""

    def setUp(self):
        net = self.enterContext(Machines("ctl", "laptop"))
        self.ctl, self.laptop = net["ctl"], net["laptop"]
        self.url = f"https://{self.ctl.at}"
        self.clock = net.folder / "clock"
        self.clock.write_text("0")
        library = shutil.copy(PROGRAM.parent / "p2p_other_day.so", net.folder)
        shifted = {"LD_PRELOAD": library, "DAYS_AHEAD_FILE": str(self.clock)}
        self.ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl", "--verbose", env=shifted)
        client = {"client_secret": "of-the-test", "redirect_uris": [f"{self.url}/ui/callback.html"]}
        self.provider = self.enterContext(Provider(machines=[self.ctl, self.laptop], **client))
        self.provider.account("alice", groups=["admins"])
        self.provider.account("bob", groups=["ops"])
        self.provider.account("eve", groups=["sales"], email="<img src=x>@example.com")
        self.ctl.run("sso", "set", *self.provider.options(self.ctl), "--url", self.url, "--scope", "groups")
        self.ctl.run("user", "add", "group:admins", "--role", "admin")

    def in_browser(self, steps, tools, **env):
        env |= {"P2P_URL": self.url, "P2P_ISSUER": self.provider.issuer, "P2P_LOG": str(self.ctl.log),
                "P2P_CLOCK": str(self.clock), "P2P_STATE_DIR": str(self.ctl.state),
                "P2P_COMMAND": json.dumps([self.ctl.words(), self.ctl.env])}
        done = subprocess.run([IP, "netns", "exec", self.laptop.space, "node", "--test", "--test-reporter=spec", steps],
                              cwd=tools, env=os.environ | env, capture_output=True, text=True, timeout=800, check=False)
        self.assertEqual(done.returncode, 0, done.stdout[-12000:] + done.stderr[-2000:])
        print(done.stdout)
