"""What connections cost: commands resume their TLS session, and links through a hub need no open files."""

import os
import unittest

from testbed.network.dial_out import HubCase, hub_cluster
from testbed.network.machines import IP, done
from testbed.wire import until


class Connections(HubCase):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(hub_cluster(edges=("edge1",), spare=("laptop",)))
        cls.ctl, cls.laptop = cls.net.ctl, cls.net["laptop"]

    def sessions(self):
        return list(self.laptop.home.glob(".cache/p2p_admin/*-tls"))

    def resumes(self):
        """A full handshake replaces the file."""
        [file] = self.sessions()
        before = file.read_bytes()
        self.assertIn("ctl | hi", self.laptop.run("run", "--node", "ctl", "--", "echo", "hi"))
        self.assertEqual((file.stat().st_mode & 0o777, file.stat().st_uid), (0o600, self.laptop.user))
        return file.read_bytes() == before

    def test_a_session_is_private_grants_no_access_and_ends_with_the_login(self):
        self.laptop.run(*self.ctl.run("user", "add", "ann", "--role", "admin").split()[1:])
        self.laptop.run("nodes")
        self.assertTrue(self.resumes())
        [file] = self.sessions()
        for spoil in (lambda: file.chmod(0o644), lambda: file.write_bytes(file.read_bytes()[:-1]), lambda: os.chown(file, 0, 0)):
            spoil()
            self.assertEqual([self.resumes(), self.resumes()], [False, True])
        self.ctl.run("user", "rm", "ann", "--yes")
        mark = self.ctl.home / "mark"
        self.assertNotEqual(self.laptop.ran("run", "--node", "ctl", "--", "touch", mark).returncode, 0)
        self.assertFalse(mark.exists())
        self.laptop.ran("logout")
        self.assertEqual(self.sessions(), [])

    def test_the_link_to_a_machine_that_dials_out_needs_no_socket(self):
        def sockets():
            listed = done(IP, "netns", "exec", self.ctl.space, "ss", "-xp")
            return {line.split()[5] for line in listed.splitlines() if f"pid={self.ctl.node.pid}," in line}
        before = sockets()
        self.net.dial("edge1")
        output = self.ctl.run("run", "--node", "edge1", "--raw", "--", "seq", "500000")
        self.assertTrue(output.split() == [str(number + 1) for number in range(500_000)])
        until(lambda: sockets() <= before, lambda: f"no more sockets than {before}: {sockets()}")


if __name__ == "__main__":
    unittest.main()
