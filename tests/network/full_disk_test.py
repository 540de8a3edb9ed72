"""Joins and changes of access on a full disk: they say so, say what was done, and leave no partial files."""

import unittest

from small_disks import filled
from testbed.files import find
from testbed.network.machines import Machines, NetworkCase, done
from testbed.wire import until

DISK_FULL = "disk full (No space left on device)"


class FullDisk(NetworkCase):
    def setUp(self):
        net = self.enterContext(Machines("hub", "web"))
        self.hub, self.web = net["hub"], net["web"]
        for machine in (self.hub, self.web):
            disk = machine.state.parent
            disk.mkdir(parents=True)
            done("mount", "-t", "tmpfs", "-o", f"size=8m,mode=700,uid={machine.user}", "tmpfs", disk)
            self.addCleanup(done, "umount", "--lazy", disk)
        self.hub.start("coordinator", "--listen", "0.0.0.0", "--node-id", "hub")
        self.join = "worker", "--coord", self.hub.at, "--join-token", self.hub.run("token", "join", "-q").strip()

    def refused(self, machine, words, outcome):
        ran = machine.ran(*words)
        self.assertNotEqual(ran.returncode, 0, ran)
        self.assertIn(DISK_FULL, ran.stderr, words)
        self.assertIn(outcome, ran.stderr, words)
        for one in (self.hub, self.web):
            self.assertEqual([*find(one.state, "*.new"), *find(one.state, "unfinished.json")], [])

    def test_the_coordinator_changes_nothing(self):
        self.hub.run("user", "add", "eve")
        with filled(self.hub):
            for words in (("user", "add", "zoe"), ("user", "rm", "eve"), ("token", "join"), ("keys", "rotate", "gossip")):
                self.refused(self.hub, words, "nothing was changed")
            self.refused(self.web, self.join, "nothing was changed")
            self.refused(self.hub, ("runbook", "set", "note", "--", "true"), DISK_FULL)
            self.assertEqual(self.hub.json("runbook", "ls")["runbooks"], [])
        self.hub.stop()
        self.hub.start("coordinator")
        self.assertEqual(self.hub.run("user", "ls", "-o", "name"), "eve\n")
        self.web.start(*self.join)
        self.hub.wait_nodes("hub", "web")

    def test_a_worker_keeps_its_join_token_and_enforces_removals(self):
        with filled(self.web):
            self.refused(self.web, self.join, "the join token is still valid")
        self.web.start(*self.join)
        self.hub.wait_nodes("hub", "web")
        self.hub.run("user", "add", "eve")
        token = self.hub.run("token", "issue", "-q", "--subject", "eve").strip()
        self.web.run("nodes", "--token", token)
        with filled(self.web):
            removed = self.hub.ran("user", "rm", "eve")
            self.assertEqual(removed.returncode, 7)
            self.assertRegex(removed.stdout, "web enforces the change but could not save it.*disk full")
            self.assertIn("revoked", self.web.run("nodes", "--token", token, code=4))
            self.assertIn("enforced from memory", self.hub.run("status"))
            self.hub.run("keys", "rotate", "gossip", code=7)
            self.assertIn("reach each other over TCP and UDP", self.hub.ran("doctor").stdout, "its key file is out of date")
        until(lambda: "problem" not in self.hub.run("status"), self.web.text, 30)


if __name__ == "__main__":
    unittest.main(verbosity=2)
