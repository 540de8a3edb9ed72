"""What the command line and the Python client do themselves for single sign-on and for changes of users."""

import contextlib
import csv
import http.client
import json
import re
import signal
import socket
import subprocess
import unittest
import urllib.parse

import p2p_client
from testbed.network.machines import network_of
from testbed.sso.sso_kit import UNAUTHORIZED, Provider, TeamCase, device_on, log_in_at, running
from testbed.wire import until


def saved_files(device):
    return {path: path.read_bytes() for path in (device.home / ".config").rglob("*") if path.is_file()}


def link_of(device):
    return until(lambda: re.search(r"^(http\S+)\n", device.text(), re.MULTILINE), device.text, 60)[1]


class CommandLine(TeamCase):
    @classmethod
    def start_provider(cls):
        return cls.enterClassContext(Provider([cls.ctl, cls.laptop]))

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.idp.account("alice", groups=["admins"])
        cls.login = "login", cls.ctl.at, "--sso", cls.ca_hash

    def visit(self, address):
        url = urllib.parse.urlsplit(address)
        with network_of(self.laptop), contextlib.closing(http.client.HTTPConnection(url.netloc, timeout=60)) as browser:
            of_other_ports = "; ".join(f"app{number}={'x' * 4000}" for number in range(10))
            browser.request("GET", f"{url.path}?{url.query}", headers={"Cookie": of_other_ports})
            response = browser.getresponse()
            return response.status, response.read().decode()

    def python_client(self, device):
        self.enterContext(network_of(self.laptop))
        return self.enterContext(p2p_client.Cluster(environ={"HOME": str(device.home)}))

    def test_the_browser_is_opened_and_told_the_result(self):
        device = device_on(self.laptop)
        opened, browser = device.home / "opened", device.home / "browser"
        browser.write_text(f'echo "$1" >{opened}\n')
        device.env["BROWSER"] = f"sh {browser}"
        self.idp.account("mallory", email="<b>@example.com")
        for account, status, text in ("mallory", UNAUTHORIZED, "The login has failed"), ("alice", 0, "You are alice@example.com"):
            with running(device, *self.login, "--port", "0") as process:
                process.stdin.close()
                final = self.idp.walk(link_of(device), account)
                until(lambda: opened.exists() and link_of(device) in opened.read_text(), device.text)
                self.assertEqual(self.visit(final.replace("/callback", "/favicon.ico"))[0], 404)
                self.assertEqual(self.visit(final.replace("state=", "state=x"))[0], 400)
                page = self.visit(final)[1]
                self.assertEqual(process.wait(60), status, device.text())
            self.assertIn(text, page)
            self.assertNotIn("<b>", page)
        self.assertIn("login_expires_at", device.json("whoami"))

    def test_a_busy_port_leaves_pasting(self):
        device = device_on(self.laptop)
        with network_of(self.laptop), socket.create_server(("127.0.0.1", 0)) as busy:
            words = *self.login, "--no-browser", "--port", str(busy.getsockname()[1])
            with running(device, *words) as process:
                process.stdin.close()
                self.assertEqual(process.wait(60), 2, device.text())
            with running(device, *words) as process:
                final = self.idp.walk(link_of(device), "alice")
                process.stdin.write(f"nonsense\n\n{final.replace('state=', 'state=x')}\n '{final}'\r\n".encode())
                self.assertEqual(process.wait(60), 0, device.text())
        for text in "cannot listen on port", "not the final address", "belongs to another login":
            self.assertIn(text, device.text())
        self.assert_is(device, "alice@example.com", "admin")

    def test_wrong_arguments_save_no_login(self):
        device = device_on(self.laptop)
        for wrong in "-" + "A" * 42, "--" + "A" * 41:
            self.assertIn("check the address and the hash", device.run("login", self.ctl.at, "--sso", wrong, code=UNAUTHORIZED))
        self.assertIn("43 characters", device.run("login", self.ctl.at, "--sso", self.ca_hash[:20], code=2))
        self.assertIn("only with --sso", device.run("login", self.ctl.at, "--claim", "x", "--dry-run", code=2))
        self.assertFalse((device.home / ".config/p2p_admin/logins").exists())

    def test_an_interruption_a_refusal_and_a_dry_run_keep_the_login(self):
        device = self.log_in("alice", at=self.web.at)
        before = saved_files(device)
        with running(device, *self.login, "--no-browser") as process:
            link_of(device)
            until(lambda: "waiting for the browser" in device.text(), device.text)
            process.send_signal(signal.SIGINT)
            self.assertIn(process.wait(60), (130, -signal.SIGINT))
        self.idp.account("stranger", nickname="\x1b[2J")
        for account, options, code, shown in (("alice", ["--dry-run"], 0, r"groups +group:admins\nrole +admin"),
                                              ("stranger", ["--dry-run"], UNAUTHORIZED, "(?s)sub-stranger.*would be refused"),
                                              ("stranger", [], UNAUTHORIZED, "error:")):
            status, text = log_in_at(self.idp, account, device, self.ctl.at, self.ca_hash, *options)
            self.assertEqual(status, code, text)
            self.assertRegex(text, shown)
            self.assertNotIn("\x1b", text)
        self.assertEqual(saved_files(device), before)
        device.run("whoami")
        self.assertIn(f"--coord {self.ctl.at}", device.run("nodes", "--coord", self.web.at, code=UNAUTHORIZED))
        self.assertIn(" ".join(self.login), device.ran("logout").stderr)

    def test_the_key_of_a_local_user_is_kept(self):
        device = self.log_in("alice", device=self.invite("spare"))
        self.log_in("alice", device=device)
        self.assertEqual([device.json("whoami", "--context", name)["user"] for name in ("default", "sso")],
                         ["spare", "alice@example.com"])
        self.assertIn("would be lost", device.ran(*self.login, "--context", "default").stderr)

    def test_every_client_says_how_to_log_in_again_and_then_continues(self):
        device = self.member("bob", "admins")
        client, again = self.python_client(device), "p2p_admin " + " ".join(self.login)
        client.nodes()
        commands = [(device_on(self.laptop), words) for words in (["shell", "web"], ["events"], ["mcp"])]
        with contextlib.ExitStack() as stack:
            for each, _ in commands:
                each.env = device.env
            shell, events, mcp = (stack.enter_context(running(each, *words)) for each, words in commands)
            shell.stdin.write(b"echo here\n")
            until(lambda: "here" in commands[0][0].text(), commands[0][0].text)
            self.ctl.run("token", "revoke", "--user", "bob@example.com")
            self.assertIn(again, self.assert_is_out(device))
            with self.assertRaisesRegex(p2p_client.Unauthenticated, re.escape(again)):
                client.nodes()
            request = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "ping"}).encode() + b"\n"
            mcp.stdin.write(request)
            for each, _ in commands:
                until(lambda: again in each.text(), each.text, 60)
            self.assertEqual((shell.wait(60), events.wait(60)), (255, UNAUTHORIZED))
            self.log_in("bob", device=device)
            client.nodes()
            mcp.stdin.write(request)
            until(lambda: '"result"' in commands[2][0].text(), commands[2][0].text)

    def test_a_saved_token_hides_no_change_of_role(self):
        device = self.invite("carol")
        self.python_client(device).nodes()
        for words, check in ((["label", "web", "team=a"], lambda: self.assertIn("team", self.ctl.run("label", "web"))),
                             (["cp", "web:/etc/hostname", "copy"], lambda: self.assertTrue((device.home / "copy").exists())),
                             (["whoami"], lambda: self.assertEqual(device.json("whoami")["role"], "admin"))):
            self.assertIn("has the role admin instead of viewer", self.ctl.run("user", "set", "carol", "--role", "admin"))
            if words != ["whoami"]:
                device.run(*words)
            check()
            self.assertIn("running work of: carol", self.ctl.run("user", "set", "carol", "--role", "viewer"))
            self.assert_is(device, "carol", "viewer")
        self.python_client(device).nodes()
        self.ctl.run("user", "set", "carol", "--role", "admin")
        self.python_client(device).run(["true"], node="web").check()

    def test_users_are_listed_with_their_devices_and_what_they_leave(self):
        device = self.member("dave", "admins")
        key = device.run("user", "add", "bot", "--api-key").split(".")[1]
        rows = list(csv.reader(self.ctl.run("user", "ls", "-o", "csv").splitlines()))
        self.assertEqual(rows[0], ["USER", "ROLE", "KEYS", "API KEYS", "CREATED", "NOTE"])
        self.assertIn("in group:admins", next(row[-1] for row in rows if row[0] == "dave@example.com"))
        lost, = self.ctl.json("user", "show", "dave@example.com")["devices"]
        self.assertEqual(lost["name"], "laptop")
        self.assertIn(f"p2p_admin token revoke {lost['id']}", self.ctl.ran("user", "show", "dave@example.com").stderr)
        self.assertIn("of dave@example.com is removed", self.ctl.run("token", "revoke", lost["id"]))
        self.assert_is_out(device)
        text = self.ctl.run("user", "rm", "dave@example.com")
        self.assertRegex(text, f"(?s)^dave@example.com was removed.*is blocked.*p2p_admin token revoke {key}")
        self.assertIn("blocked from single sign-on: dave@example.com", self.ctl.run("user", "ls"))
        self.ctl.run("user", "add", "dave@example.com", "--sso", "--role", "none")
        self.log_in("dave")

    def test_settings_that_are_omitted_stay(self):
        def set_from_input(*words, text):
            done = subprocess.run(self.ctl.words("sso", "set", *words), env=self.ctl.env, input=text, capture_output=True,
                                  timeout=60)
            return done.returncode, (done.stdout + done.stderr).decode()

        self.addCleanup(self.ctl.run, "sso", "set", "--client-secret-file", "", "--scope", "")
        with self.idp.changed(client_secret="hunter2"):
            status, text = set_from_input("--client-secret-file", "-", "--scope", "groups", text=b"\xef\xbb\xbfhunter2\r\n")
            self.assertEqual(status, 0, text)
            self.log_in("alice")
        self.assertIn("not a certificate in PEM format", set_from_input("--ca-file", "-", text=b"\x30\x82\x01")[1])
        self.assertIn("would remove single sign-on", self.ctl.run("sso", "rm", "--dry-run"))
        shown = self.ctl.run("sso", "show")
        for expected in f"https://{self.ctl.at}/ui/callback.html", "http://127.0.0.1:8019/callback", " ".join(self.login):
            self.assertIn(expected, shown)
        self.assertRegex(shown, "client_secret +set")
        self.assertNotIn("hunter2", shown + text)


if __name__ == "__main__":
    unittest.main()
