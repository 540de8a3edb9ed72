"""Nodes on one machine: they find each other, detect failures, and show both over HTTP."""
import concurrent.futures
import contextlib
import signal

from testbed.local import node as harness
from testbed.local.cluster_kit import ClusterCase
from testbed.local.node import Folders, Node
from testbed.wire import LOOP, until


class Cluster(ClusterCase):
    def test_workers_join_and_every_node_lists_all(self):
        first = self.coordinator()
        workers = [self.worker(first), self.worker(first)]
        nodes = [first, *workers]
        self.wait_all_see(nodes)
        for node in nodes:
            until(lambda: all("system" in row["services"] for row in self.rows(node).values()), "services are told", 30)
            rows = self.rows(node)
            self.assertEqual(set(rows), {each.id for each in nodes})
            self.assertEqual(next(iter(rows)), node.id, "the asked node first")
            for other in nodes:
                row = rows[other.id]
                self.assertEqual((row["address"], row["port"], row["status"], row["self"]),
                                 (LOOP, other.port, "alive", other is node))
                self.assertEqual(row["role"], "coordinator" if other is first else "worker")
                self.assertEqual(row["metadata"]["version"], rows[node.id]["metadata"]["version"])
            until(lambda: all(row["facts_age_ms"] is not None for row in self.rows(node).values()), "figures are told", 30)
            for row in self.rows(node).values():
                self.assertTrue(0 < row["memory_percent"] < 100 and 0 <= row["cpu_percent"] <= 100, row)
        status = workers[0].get("/cluster/status").json
        self.assertEqual((status["total_nodes"], status["live_nodes"], status["coordinators"], status["workers"]), (3, 3, 1, 2))
        self.assertTrue(status["network_health"]["coordinator_available"])
        self.assertEqual(first.metric("p2p_nodes", role="worker", status="alive"), 2)
        self.assertEqual(first.get(f"/cluster/nodes/{workers[0].id}").json["node_id"], workers[0].id)

    def test_a_coordinator_prints_the_command_for_the_next_node(self):
        first = self.coordinator()
        worker = self.worker(first)
        self.wait_all_see([first, worker])
        lines = [line.split("| Main | ", 1)[1] for line in first.log().splitlines() if "| Main | next: " in line]
        self.assertEqual(lines, [f"next: to add a worker, run p2p_admin worker --coord {LOOP}:{first.port}"])
        self.assertNotIn("| next: ", worker.log())

    def test_a_stopped_node_has_left_and_a_killed_one_is_dead(self):
        first = self.coordinator()
        leaves, dies = self.worker(first), self.worker(first)
        self.wait_all_see([first, leaves, dies])
        self.assertEqual(leaves.stop(), 0)
        self.wait_status(first, leaves, "left")
        self.wait_status(dies, leaves, "left")
        dies.process.send_signal(signal.SIGKILL)
        dies.process.wait()
        self.wait_status(first, dies, "dead")
        self.assertEqual(first.get("/cluster/status").json["dead_nodes"], 1)
        self.assertNotIn(f"{leaves.id} ({LOOP}:{leaves.port}) is dead", first.log())

    def test_a_worker_started_first_joins_when_its_coordinator_starts(self):
        place = self.coordinator()
        port = place.port
        self.assertEqual(place.stop(), 0)
        worker = self.worker(port, wait=False)
        worker.wait_log("waiting for ")
        self.assertEqual(worker.request("GET", "/readyz").status, 503)
        first = self.coordinator(port=port)
        self.wait_all_see([first, worker])
        worker.wait_ready()

    def test_a_restarted_coordinator_finds_its_workers(self):
        first = self.coordinator()
        port = first.port
        worker = self.worker(first)
        self.wait_all_see([first, worker])
        first.process.send_signal(signal.SIGKILL)
        first.process.wait()
        again = self.coordinator(port=port)
        self.wait_all_see([again, worker])
        self.assertEqual(self.status_of(worker, again), "alive")

    def test_a_second_node_with_the_same_id_is_refused_with_the_address_of_the_first(self):
        first = self.coordinator()
        holder = self.worker(first, args=["--node-id", "web"])
        self.wait_all_see([first, holder])
        second = self.worker(first, args=["--node-id", "web"], wait=False)
        self.assertEqual(second.process.wait(60), 78)
        self.assertIn(f'node id "web" is in use by {LOOP}:{holder.port}; choose another with --node-id', second.log())
        self.wait_all_see([first, holder])
        self.assertEqual(self.rows(first)["web"]["port"], holder.port)

    def test_tags_and_services_are_visible_on_all_nodes(self):
        first = self.coordinator()
        worker = self.worker(first, args=["--tag", "zone=a"])
        self.wait_all_see([first, worker])
        self.assertEqual(self.rows(first)[worker.id]["tags"], {"zone": "a"})
        names = [row["node_id"] for row in first.get("/cluster/nodes?tag=zone=a").json["nodes"]]
        self.assertEqual(names, [worker.id])
        self.folders.put("late", LATE)
        until(lambda: "late" in self.rows(first)[worker.id]["services"], "the new service is told", 90)

    def test_a_node_of_another_cluster_does_not_join(self):
        first = self.coordinator()
        others = Folders()
        self.addCleanup(others.close)
        stranger = Node("worker", folders=others, args=["--coord", f"{LOOP}:{first.port}"], wait=False)
        self.addCleanup(stranger.close)
        stranger.wait_log("waiting for ")
        self.assertEqual(set(self.rows(first)), {first.id})
        self.assertEqual(stranger.request("GET", "/readyz").status, 503)

    def test_a_blocked_loop_makes_the_node_degraded_everywhere_until_it_continues(self):
        first = self.coordinator()
        self.folders.supply("spin", SPIN)
        worker = self.worker(first)
        self.wait_all_see([first, worker])
        worker.wait_call("spin/ready")
        worker.token()
        enough = self.folders.path / "enough"
        with concurrent.futures.ThreadPoolExecutor(1) as beside, contextlib.ExitStack() as at_last:
            at_last.callback(enough.touch)  # also when the test fails: the pool waits for the call
            turn = beside.submit(worker.rpc, "spin/turn", {"until_there": str(enough)})
            until(lambda: self.rows(first)[worker.id]["state"] == "degraded", "it is degraded", 60)
            row = self.rows(first)[worker.id]
            self.assertEqual((row["degraded"], row["status"]), ("loop", "alive"))
            enough.touch()
            self.assertEqual(turn.result(60).status, 200)
        until(lambda: self.rows(first)[worker.id]["state"] == "ready", "it is well again", 60)


LATE = """#include <p2p/service.hpp>
class Run : public p2p::BaseService {
 public:
  SERVICE_METHOD(hello, (), public = true, role = "viewer");
  int hello() { return 1; }
};
EXPORT_SERVICE(Run)
"""

SPIN = """#include <unistd.h>
#include <p2p/service.hpp>
class Run : public p2p::BaseService {
 public:
  SERVICE_METHOD(ready, (), public = true, role = "viewer");
  bool ready() { return true; }
  SERVICE_METHOD(turn, (until_there), public = true, role = "viewer", timeout = 60);
  bool turn(std::string until_there) {
    while (::access(until_there.c_str(), F_OK) != 0) {
    }
    return true;
  }
};
EXPORT_SERVICE(Run)
"""

if __name__ == "__main__":
    harness.main()
