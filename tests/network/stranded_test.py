"""No machine is cut off, and no audit log leaves the cluster, without a word."""

import unittest

from testbed.network.dial_out import HubCase, hub_cluster
from testbed.wire import until


class Stranded(HubCase):
    def test_a_needed_hub_is_removed_only_if_that_is_accepted_and_its_records_are_reported_missing(self) -> None:
        net = self.enterContext(hub_cluster(edges=("edge1",)))
        net.dial("edge1")
        ctl, warning = net.ctl, "dmz1 is the only hub of edge1"
        self.assertIn(warning, ctl.ran("token", "join", "--replace", "dmz1").stderr)
        self.assertIn("still a member", ctl.run("forget", "dmz1", "--dry-run", code=1))
        preview = ctl.ran("forget", "dmz1", "--remove", "--dry-run", "--accept", "cluster")
        self.assertEqual(preview.returncode, 0, preview.stderr)
        self.assertRegex(preview.stderr, "audit records.*recordings.*p2p_admin backup")
        self.assertRegex(ctl.run("forget", "dmz1", "--remove", "--yes", code=1), f"{warning}; repeat with --accept cluster:dmz1")
        until(lambda: net.answers(ctl, "edge1"), ctl.text)
        self.assertNotIn("retired", ctl.ran("audit").stderr)

        removed = ctl.ran_json("forget", "dmz1", "--remove", "--accept", "cluster:dmz1")
        self.assertEqual(removed["hub_loss"]["stranded"], ["edge1"])
        self.assertEqual(ctl.json("hub", "ls")["hubs"], [])
        until(lambda: "no hub left for edge1" in ctl.ran("status").stdout, lambda: ctl.ran("status").stdout)
        self.assertIn("are missing: dmz1 (removed 20", ctl.ran("audit", "--since", "1h").stderr)
        self.assertNotIn("retired", ctl.ran("audit", "--node", "ctl").stderr)

    def test_workers_that_were_off_find_a_new_coordinator_through_another_worker(self) -> None:
        net = self.enterContext(hub_cluster(hubs=(), workers=("web", "off1", "off2"), spare=("new",)))
        new, returning = net["new"], (net["off1"], net["off2"])
        for machine in returning:
            machine.stop()
        new.start("coordinator", "--coord", net.ctl.at, "--node-id", "new",
                  "--join-token", net.ctl.run("token", "join", "--coordinator", "-q").strip())
        new.wait_nodes("ctl", "new", "web")
        net.ctl.stop()
        new.wait_nodes("new", "web")
        self.assertIn("ctl is a hub", new.ran("coordinators", "recover", "--yes", "--accept", "data").stderr)
        for machine in returning:  # they have the same old keys, and so first join each other
            machine.start("worker", ready=False)
        for machine in returning:
            until(lambda: net.answers(new, machine.name), machine.text, 60)


if __name__ == "__main__":
    unittest.main()
