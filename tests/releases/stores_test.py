"""Stores through an upgrade from release 1.3.0, its rollback, and its end. Run it like mixed_test.py."""

import json
import unittest

from mixed_cluster import OLD, check_programs
from testbed.network.machines import PROGRAM as NEW
from testbed.network.machines import Machines, NetworkCase
from testbed.network.store_kit import allow_conversion, ask, deploy, is_converted, saved
from testbed.wire import until


def setUpModule():
    check_programs()


def format_of(machine):
    return json.loads((machine.state / "cluster.json").read_text())["format"]


class Stores(NetworkCase):
    def setUp(self):
        net = self.enterContext(Machines("hub", "hub2", "old", "new"))
        self.hub, self.hub2, self.old, self.new = net.all.values()
        for machine in net.all.values():
            machine.env |= {"P2P_GOSSIP_PROBE_INTERVAL": "500ms", "P2P_GOSSIP_PROBE_TIMEOUT": "300ms"}
        self.hub.program = self.old.program = OLD
        self.hub.start("coordinator", "--listen", "0.0.0.0", "--node-id", "hub")
        for worker in self.old, self.new:
            worker.joins(self.hub)
        self.hub.wait_nodes("hub", "old", "new")
        deploy(self.hub, "--role", "worker")
        self.expected = {}
        self.write_and_read_all()

    def write_and_read_all(self):
        for worker in self.old, self.new:
            until(lambda w=worker: isinstance(ask(w, "store_get", "any"), list), self.hub.text, 60)
            key, value = f"ключ/{len(self.expected)}", {"by": [worker.name, 1.5, None]}
            self.expected[key] = [value, ask(worker, "store_put", key, value, "")]
            self.assertEqual(ask(worker, "store_put", key, 0, "")["error"], "conflict")
            self.assertEqual({each: ask(worker, "store_get", each) for each in ask(worker, "store_keys")}, self.expected)

    def restart(self, program, *machines):
        for machine in machines:
            machine.stop()
            machine.program = program
            machine.start("coordinator")

    def joining(self):
        token = self.hub.run("token", "join", "--coordinator", "-q").strip()
        return "coordinator", "--listen", "0.0.0.0", "--node-id", "hub2", "--coord", self.hub.at, "--join-token", token

    def test_a_rollback_is_possible_until_all_coordinators_have_finished(self):
        self.assertIn("upgrade", ask(self.new, "store_scan")["message"])
        self.restart(NEW, self.hub)
        self.hub2.start(*self.joining())
        self.assertFalse((self.hub2.state / "format-5.allowed").exists(), "a new installation follows its cluster")
        version, _ = ask(self.new, "store_write", [("put", "both", 1), ("delete", "ключ/0")])
        self.expected["both"] = [1, version]
        del self.expected["ключ/0"]
        allow_conversion(self.hub)
        self.write_and_read_all()
        self.assertIn("hub2 is not finished", ask(self.new, "fill", "large/", 3, 100_000)["message"])
        self.restart(OLD, self.hub2, self.hub)
        self.write_and_read_all()

        self.restart(NEW, self.hub, self.hub2)
        allow_conversion(self.hub2)
        until(lambda: is_converted(self.hub) and is_converted(self.hub2), self.hub.text)
        self.write_and_read_all()
        self.hub.run("user", "add", "eve")
        deploy(self.hub, "--copies", "1", "--node", "old", name="other")
        self.assertEqual(ask(self.old, "put_each", "large/", 3, 200_000), 3)
        until(lambda: saved(self.hub2) == saved(self.hub), self.hub2.text)
        self.assertEqual([format_of(each) for each in (self.hub, self.hub2, self.new)], [5, 5, 1])
        self.hub2.stop()
        self.hub2.program = OLD
        self.assertIn("run the newer p2p_admin", self.hub2.run("coordinator", code=78))

    def test_after_the_conversion_only_an_earlier_backup_leads_back(self):
        self.hub.run("backup", "old.tar.gz")
        at_backup = dict(self.expected)
        self.restart(NEW, self.hub)
        allow_conversion(self.hub)
        until(lambda: is_converted(self.hub), self.hub.text)
        self.write_and_read_all()
        self.hub2.program = OLD
        self.assertIn("upgrade it and run `p2p_admin upgrade finish`", self.hub2.ran(*self.joining()).stderr)
        self.assertFalse((self.hub2.state / "tls/ca.key").exists())

        self.hub.stop()
        self.hub.run("restore", "old.tar.gz")
        self.expected = at_backup
        for program in NEW, OLD:
            self.restart(program, self.hub)
            self.write_and_read_all()
        self.assertEqual([file.name for file in self.hub.state.glob("stores/*")], ["notes.json"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
