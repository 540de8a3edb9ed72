"""The cluster's title beside release 1.4.0, and through a rollback to it."""

import unittest

from mixed_cluster import NEW, OLD, check_programs
from testbed.network.machines import Machines, NetworkCase
from testbed.wire import until


class Title(NetworkCase):
    def restart(self, machine, program):
        machine.stop()
        machine.program = program
        machine.start("coordinator")

    def test_the_earlier_release_reads_and_writes_the_table_and_keeps_the_title(self):
        check_programs()
        hub, old, new = self.enterContext(Machines("hub", "old", "new")).all.values()
        hub.start("coordinator", "--listen", "0.0.0.0", "--node-id", "hub")
        old.program = OLD
        for worker in old, new:
            worker.joins(hub)
        hub.wait_nodes("hub", "old", "new")
        hub.run("title", "set", "production", "--color", "red")
        self.assertIn("earlier release", old.tool(NEW, "title", "show")[1])

        self.restart(hub, OLD)
        hub.wait_nodes("hub", "old", "new")
        hub.run("notify", "mute", "--node", "old", "--for", "1h")
        until(lambda: new.json("title", "show") == {}, new.text, 60)
        self.assertNotIn("title", hub.tool(NEW, "export")[1])

        self.restart(hub, NEW)
        self.assertEqual(hub.json("title", "show"), {"title": "production", "color": "#b91c1c"})
        self.assertEqual(len(hub.json("notify", "ls")["mutes"]), 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)
