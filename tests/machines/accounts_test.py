"""What a service with its own account cannot reach on a coordinator. Each probe also runs in a service that shares the node's
account, where it must succeed."""

import os
import shlex
import unittest

from testbed.systemd.accounts import ACCOUNT, NODE, SHARED, AccountCase
from testbed.systemd.machines import wait_for

STATE = "/var/lib/p2p_admin"
ROOT_SOCKET, LAUNCHER = "/run/p2p-admin-root.sock", "/run/p2p-admin-launch.sock"
SECRET, PASSED_ON = "correct-horse-battery", "staple-of-the-environment"
NEEDS_SECRETS = 'vars = { password = "PASSWORD" }\nenv = ["API_KEY"]\n'
ASK_LAUNCHER = f"""
import socket, sys
launcher = socket.socket(socket.AF_UNIX)
launcher.connect("{LAUNCHER}")
launcher.sendall(sys.argv[1].encode() + bytes([10]))
print(launcher.makefile().readline())
"""


class Denials(AccountCase):
    @classmethod
    def setUpClass(cls):
        cls.ctl, = cls.shared().add("ctl")
        cls.ctl.put(f"/etc/systemd/system/{NODE}.service.d/key.conf", "[Service]\nEnvironmentFile=/root/key\n")
        cls.ctl.put("/root/key", f"API_KEY={PASSED_ON}\n", 0o600)
        cls.ctl.run("systemctl daemon-reload && p2p_admin setup coordinator")
        cls.ctl.run("p2p_admin var set PASSWORD --node '*' --for neighbour --for shared --healthy-for 0", SECRET)
        cls.about = {}
        for name, settings in {"own": ACCOUNT, "neighbour": 'isolation = "auto"\n' + NEEDS_SECRETS,
                               "shared": SHARED + NEEDS_SECRETS}.items():
            cls.write(name, settings)
            cls.about[name] = cls.roll_out(name)

    def assert_denied(self, method, paths, control="shared", **more):
        self.assertTrue(paths)
        self.assertEqual(self.call(f"{control}.{method}", paths=paths, **more), dict.fromkeys(paths, "ok"))
        outcomes = self.call(f"own.{method}", paths=paths, **more)
        self.assertEqual({path: outcomes[path] for path in paths if outcomes[path] not in ("EACCES", "ENOENT", "EROFS")}, {})

    def assert_node_is_closed(self):
        keys, secrets = self.lines(f"grep -rl 'PRIVATE KEY' {STATE}"), self.lines(f"grep -rl {SECRET} {STATE}")
        self.assertTrue(keys and secrets)
        files = self.lines(f"find {STATE} /etc/p2p_admin /var/cache/p2p_admin -type f ! -name '.*' ! -name '*.tmp*'")
        self.assert_denied("open", sorted({*files, *keys, *secrets}))
        self.assert_denied("open", ["/etc/p2p_admin/services/shared/main.py"], flags=os.O_WRONLY)
        self.assert_denied("connect", [LAUNCHER, f"{STATE}/nodes/8001/run/api.sock"])

    def test_each_service_has_its_own_uid_group_data_and_unit(self):
        for member in "uid", "data", "unit":
            self.assertEqual(len({about[member] for about in self.about.values()}), 3, member)
        self.assertEqual((self.about["shared"]["account"], self.about["shared"]["unit"]), ("p2p_admin", f"{NODE}.service"))
        for name in "own", "neighbour":
            account = self.about[name]["account"]
            self.assertRegex(account, "^p2ps-")
            self.assertEqual(self.shell(name, "id -Gn"), f"{account}\n")
            self.assertIn(account, self.ctl.run(f"p2p_admin services {name}").out)

    def test_the_files_and_sockets_of_the_node_are_closed(self):
        self.assertFalse(self.ctl.succeeds("systemctl is-active p2p-admin-root.socket"))
        self.assert_node_is_closed()

    def test_with_allow_root_only_a_service_of_the_nodes_account_becomes_root(self):
        self.addCleanup(self.ctl.run, "systemctl disable --now p2p-admin-root.socket")
        self.ctl.run("p2p_admin setup coordinator --allow-root")
        self.about.update({name: self.answering(name) for name in self.about})
        self.assert_node_is_closed()
        self.assert_denied("connect", [ROOT_SOCKET])
        for name in "own", "shared":
            ran = self.call(f"{name}.shell", line=f"cd / && p2p_as_root touch /root/by-{name}")
            self.assertEqual(ran["code"] == 0, name == "shared", ran)
        self.assertEqual(self.lines("stat -c '%n %U' /root/by-*"), ["/root/by-shared root"])

    def test_the_data_code_and_process_of_a_neighbour_are_closed(self):
        for name in "shared", "neighbour":
            about = self.about[name]
            self.call(f"{name}.append", text=SECRET)
            process = f"/proc/{about['pid']}"
            self.assert_denied("open", [f"{about['data']}/lines", f"{process}/cwd/main.py", f"{process}/environ",
                                        f"{process}/cmdline"], control=name)
            self.shell(name, f"kill -0 {about['pid']}")
            self.assertIn("not permitted", self.call("own.shell", line=f"kill -0 {about['pid']}")["err"])
        self.assertNotRegex(str(self.about["own"]), f"{SECRET}|{PASSED_ON}")

    def test_the_journal_is_closed(self):
        self.assert_denied("open", self.lines("find /var/log /run/log -name system.journal"))

    def test_it_cannot_borrow_the_rights_of_an_administrator(self):
        def command(name):
            return {"service": "system", "method": "execute_command", "arguments": {"command": f"touch {STATE}/by-{name}"}}
        self.assertTrue(self.call("shared.ask", **command("shared"))["result"]["success"])
        for name in "own", "neighbour":
            self.assertEqual(self.call(f"{name}.ask", **command(name)), {"refused": "forbidden"})
        self.assertEqual(self.call("own.ask", service="shared", method="ask", arguments=command("detour")),
                         {"result": {"refused": "forbidden"}})
        self.assertEqual(self.lines(f"ls {STATE}/by-*"), [f"{STATE}/by-shared"])
        self.assertTrue(self.call("own.ask", service="system", method="ping", arguments={})["result"]["pong"])

    def test_systemd_and_the_process_list_show_no_secret(self):
        about = self.about["neighbour"]
        self.assertEqual((about["config"]["password"], about["env"]["API_KEY"]), (SECRET, PASSED_ON))
        shown = self.ctl.run(f"systemctl show --all 'p2p*' && systemctl cat '{about['unit']}' && ps -eww -o args"
                             " && journalctl -o export").out
        self.assertIn(f"\nUser={about['account']}\n", shown)
        self.assertNotRegex(shown, f"{SECRET}|{PASSED_ON}")

    def test_the_launcher_starts_nothing_for_a_path_or_an_unknown_word(self):
        def ask(line):
            return self.shell("shared", shlex.join(["python3", "-c", ASK_LAUNCHER, line]))

        def traces():
            return self.lines("journalctl --sync && journalctl --field UNIT | grep p2p-admin-service | sort;"
                              " cat /etc/passwd; ls /var/lib /var/lib/p2p_admin-services")
        before = traces()
        for line in ("start 8001 /bin/sh 1 0 0 0", "start 8001 ../new 1 0 0 0", "start 8001 new 1 0 0 0 /bin/sh",
                     "start 8001 new 1 0 0 0 User=root", "start 8001 --uid=0 1 0 0 0", "start 8001 new 1 infinity 0 0",
                     "run 8001 new 1 0 0 0", "purge 8001 ../p2p_admin", "start", ""):
            self.assertRegex(ask(line), "^error ", line)
        self.assertEqual(traces(), before)
        ask("start 8001 new 1 0 0 0")   # no node waits for this runner, so it exits at once
        wait_for("a unit for the valid line", lambda: "p2p-admin-service-new@8001-1.service" in traces(), 20)


class LocalMode(AccountCase):
    """Only in local mode does the node's port trust local users. `Denials` tries its Unix socket."""

    @classmethod
    def setUpClass(cls):
        cls.ctl, = cls.shared().add("ctl")
        cls.ctl.run(f"systemctl enable --now p2p-admin-launch.socket {NODE}")

    def test_local_trust_gives_no_token(self):
        self.deploy("shared", SHARED)
        self.deploy("own")
        for route in "/auth/token", "/auth/session":
            self.assertEqual(self.call("shared.log_in", route=route), {"status": 200, "token": True})
            self.assertEqual(self.call("own.log_in", route=route), {"status": 401, "token": False})


if __name__ == "__main__":
    unittest.main()
