"""A machine had a cluster of its own, on loopback, before it became part of a larger one."""

import json
import unittest

from testbed.local.counted import COUNTED
from testbed.network.machines import Machines, NetworkCase
from testbed.wire import until


class Growing(NetworkCase):
    def test_a_coordinator_on_loopback_becomes_reachable_and_keeps_what_it_had(self):
        with Machines("web1", "web2") as net:
            first, second = net["web1"], net["web2"]
            first.serve("counted", COUNTED)
            first.start("coordinator")
            until(lambda: "counted" in first.run("services", "-o", "name"), first.text, 90)
            identity = first.json("health")["node_id"]
            audit = first.state / "nodes/8001/audit.jsonl"
            before = audit.read_text()
            first.stop()
            first.start("coordinator", "--listen", "0.0.0.0")
            self.assertEqual(first.json("health")["node_id"], identity)
            self.assertTrue(audit.read_text().startswith(before))
            until(lambda: "counted" in first.run("services", "-o", "name"), first.text, 90)
            second.joins(first)
            second.wait_nodes(identity, "web2")
            until(lambda: "counted" in second.run("services", "-o", "name"), second.text, 30)
            self.assertGreater(json.loads(second.run("call", "counted.get")), 0)

    def test_nodes_that_still_run_on_loopback_are_named(self):
        with Machines("web1") as net:
            first = net["web1"]
            first.start("coordinator")
            worker = first.beside("worker")
            until(lambda: len(first.nodes()) == 2, first.text, 30)
            first.stop()
            text = first.run("coordinator", "--listen", "0.0.0.0", code=1)
            self.assertRegex(text, rf"the node at port 8002 \(pid {worker.pid}\) is running .* stop it, and try again")
            worker.terminate()
            worker.wait(30)
            first.start("coordinator", "--listen", "0.0.0.0")
            first.beside("worker")
            first.wait_nodes("coordinator-8001", "worker-8002")
            rows = {row["node_id"]: row["address"] for row in first.json("nodes")["nodes"]}
            self.assertEqual(set(rows.values()), {first.address}, "others reach both")
            self.assertIn("already running on port 8001", first.run("coordinator", "--port", "8005", code=1))

    def test_the_own_cluster_of_a_machine_that_joins_is_set_aside(self):
        with Machines("web1", "web2") as net:
            first, second = net["web1"], net["web2"]
            first.start("coordinator", "--listen", "0.0.0.0")
            second.start("coordinator")
            own = json.loads((second.state / "cluster.json").read_text())["cluster_id"]
            key = (second.state / "cluster.key").read_bytes()
            token = first.run("token", "join", "-q").strip()
            words = ("worker", "--coord", first.at, "--join-token", token)
            self.assertIn("stop it, and try again", second.run(*words, code=1))
            second.stop()
            second.start(*words)
            self.assertEqual((second.state / "earlier" / own / "cluster.key").read_bytes(), key)
            second.wait_nodes("coordinator-8001", "web2")
            self.assertIn("in which it is not a coordinator", second.run("coordinator", code=78))


if __name__ == "__main__":
    unittest.main(verbosity=2)
