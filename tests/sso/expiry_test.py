"""A login ends after 12 hours. All machines share one clock, which the test moves."""

import base64
import json
import socket
import unittest

from testbed import ROOT
from testbed.local.schedules_kit import Clock
from testbed.network.machines import Machines, network_of
from testbed.sso.sso_kit import HOLD, TeamCase, ask, audit, device_on, running, users_of
from testbed.wire import until

HOUR = 3600
DEBIANS_PYTHON = "/usr/bin/python3"  # for which ./run installs cryptography
PYTHON_CLIENT = f"import sys; sys.path.insert(0, '{ROOT}/sdk/client'); import p2p_client; p2p_client.Cluster().nodes()"


def expiry_of(token):
    return json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))["exp"]


class Expiry(TeamCase):
    @classmethod
    def start_machines(cls):
        net = cls.enterClassContext(Machines("ctl", "web", "laptop"))
        cls.clock = Clock(net.folder)
        for machine in net.all.values():
            machine.env |= cls.clock.env
        net["ctl"].start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        net["web"].joins(net["ctl"])
        net["ctl"].wait_nodes("ctl", "web")
        return net

    def move_clock(self, to):
        self.clock.set(int(to))
        self.idp.set(clock=self.clock.offset)

    def setUp(self):
        self.move_clock(self.clock.now())

    def start(self, device, *args):
        """With a log of its own."""
        beside = device_on(self.laptop)
        beside.env = device.env
        return self.enterContext(running(beside, *args)), beside

    def shell(self, device):
        client, beside = self.start(device, "shell", "web")
        return client, beside, self.watch(lambda file: client.stdin.write(f"echo $$ >{file}\n".encode()))

    def forward(self, device):
        """The client, its device, and the connection that it has made on `web`."""
        with network_of(self.web), socket.create_server(("127.0.0.1", 0)) as server:
            server.settimeout(60)
            client, beside = self.start(device, "forward", "web", server.getsockname()[1], "--stdio")
            connection = self.enterContext(server.accept()[0])
        connection.settimeout(30)
        return client, beside, connection

    def assert_carries(self, client, connection):
        client.stdin.write(b"x")
        self.assertEqual(connection.recv(1), b"x")

    def test_shells_and_forwards_of_the_login_close_and_everything_else_stays(self):
        began, name, trace = self.clock.now(), "alice@example.com", self.web.home / "trace"
        alice, local = self.member("alice", "admins"), self.invite("local", "--role", "admin")
        ends = self.clock.now() + 12 * HOUR
        job = self.job(alice)
        (shell, shell_log, shell_pid), (local_shell, local_log, local_pid) = self.shell(alice), self.shell(local)
        (forward, forward_log, connection), (local_forward, _, local_connection) = self.forward(alice), self.forward(local)
        self.move_clock(began + HOUR)
        later = self.log_in("alice")
        later_pid = self.shell(later)[2]
        self.idp.account("alice", disabled=True)

        self.move_clock(ends - 600)
        token = alice.run("token", "issue", "--role", "admin", "-q").strip()
        renewed = ask(self.laptop, self.ctl, "POST", "/auth/token", {"node_id": "script"}, token)
        self.assertEqual(renewed.status, 200, renewed)
        self.assertLessEqual(max(expiry_of(token), expiry_of(renewed.json["access_token"])), ends + 1)
        self.assertNotEqual(alice.ran("token", "issue", "--ttl", "30m").returncode, 0)
        alice.run("runbook", "set", "tick", "--cron", "*/5 * * * *", "--node", "web", "--", f"date >>{trace}")
        self.assert_carries(forward, connection)
        self.assert_continues(shell_pid)

        self.move_clock(ends + 2)
        self.assert_ends(shell_pid)
        self.assertRaises(ConnectionResetError, connection.recv, 1)
        hint = f"p2p_admin login {self.ctl.at} --sso {self.ca_hash}"
        for client, log in ((shell, shell_log), (forward, forward_log)):
            self.assertNotEqual(client.wait(60), 0)
            self.assertIn(hint, log.text())
        self.assertIn(hint, self.assert_is_out(alice))
        self.assertIn(hint, alice.tool(DEBIANS_PYTHON, "-Bc", PYTHON_CLIENT)[1])
        self.assertIn("access_denied", self.refusal("alice"))
        until(lambda: "login_expired" in {record["outcome"] for record in audit(self.ctl, "--action", "channel.forward")},
              lambda: self.ctl.run("audit"))

        self.move_clock(ends + 90)  # beyond the leeway for clocks that every token has
        self.assertEqual([ask(self.laptop, node, "GET", "/cluster/nodes", token=token).status for node in (self.ctl, self.web)],
                         [401, 401])
        trace.unlink(missing_ok=True)
        self.move_clock((self.clock.now() // 300 + 1) * 300)
        until(trace.exists, lambda: self.ctl.run("runbook", "ls", "tick"))
        self.assert_continues(job, local_pid, later_pid)
        self.assert_carries(local_forward, local_connection)
        local_shell.stdin.write(b"echo still $((1 + 1))\n")
        until(lambda: "still 2" in local_log.text(), local_log.text)
        self.assertEqual(len(users_of(self.ctl)[name]["devices"]), 1)
        self.idp.account("alice", disabled=None)
        self.assert_is(self.log_in("alice", device=alice), name, "admin")

    def test_a_shell_that_was_left_running_ends_with_its_login(self):
        client, _ = self.start(self.member("bob", "admins"), "shell", "web")
        pid = self.watch(lambda file: client.stdin.write(f"trap '' HUP; {HOLD.format(file)}\n".encode()))
        client.kill()
        self.move_clock(self.clock.now() + 12 * HOUR + 2)
        self.assert_ends(pid)
        until(lambda: "login has expired" in self.ctl.run("audit", "--user", "bob@example.com", "--action", "shell.end"),
              lambda: self.ctl.run("audit"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
