"""What a node reports about its cluster: settings, changed tags, counts, metrics, and that it is detached."""

import os
import shutil
import signal
import socket
import subprocess

from testbed.local import node as harness
from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.local.node import run_program
from testbed.wire import until

PROMTOOL = shutil.which("promtool", path=os.environ.get("PATH", "") + ":/usr/sbin:/sbin")


class Settings(ClusterCase):
    def refused(self, *words, code=78, env=None):
        words = ["coordinator", "--port", 0, "--state-dir", self.folders.state, *words]
        got, _, err = run_program(self.folders, *words, env=env)
        self.assertEqual(got, code, err)
        return err

    def test_contradictory_settings_are_refused(self):
        err = self.refused(env={"P2P_GOSSIP_PROBE_TIMEOUT": "2s"})
        self.assertIn("gossip.probe_timeout is 2s: it must be less than gossip.probe_interval, which is 1s", err)
        err = self.refused(env={"P2P_GOSSIP_PROBE_INTERVAL": "10s"})
        self.assertIn("gossip.failure_timeout is 1m: with gossip.probe_interval 10s it must be at least 4m", err)

    def test_settings_out_of_range_are_refused(self):
        for name, value in {"INTERVAL": "4s", "FAILURE_TIMEOUT": "31s", "SPREAD_NODES": "0", "REAP_AFTER": "1s"}.items():
            with self.subTest(name):
                self.assertIn(f"P2P_GOSSIP_{name}={value}: must be", self.refused(env={f"P2P_GOSSIP_{name}": value}))


class Tags(ClusterCase):
    env = QUICK

    def test_sighup_changes_the_tags_and_keeps_the_old_ones_if_new_ones_do_not_fit(self):
        file = self.folders.path / "p2p.toml"
        file.write_text('[node.tags]\nzone = "a"\n')
        first = self.coordinator()
        worker = self.worker(first, args=["--config", file])
        self.wait_all_see([first, worker])

        def tags(node):
            return self.rows(node)[worker.id]["tags"]

        self.assertEqual(tags(first), {"zone": "a"})
        file.write_text('[node.tags]\nzone = "b"\ndisk = "ssd"\n')
        worker.signal(signal.SIGHUP)
        until(lambda: tags(first) == {"zone": "b", "disk": "ssd"}, "the new tags are told", 60)
        self.assertEqual(tags(worker), {"zone": "b", "disk": "ssd"})
        file.write_text(f'[node.tags]\nzone = "c"\nnotes = "{"x" * 480}"\n')
        worker.signal(signal.SIGHUP)
        worker.wait_log("most of them in 'notes'")
        worker.wait_log("reload: the new configuration has errors, so the old one stays in effect")
        file.write_text('[node.tags]\nrole = "coordinator"\n')
        worker.signal(signal.SIGHUP)
        worker.wait_log("must not have 'role', which is reserved for the node")
        self.assertEqual((tags(first), tags(worker)), ({"zone": "b", "disk": "ssd"},) * 2)
        self.assertEqual(self.rows(first)[worker.id]["role"], "worker")

    def test_invalid_tags_are_refused_at_the_start(self):
        words = ["coordinator", "--port", 0, "--state-dir", self.folders.state]
        for tag, said in {
            f"notes={'x' * 480}": "most of them in 'notes'",
            "svc=all": "must not have 'svc', which is reserved for the node",
        }.items():
            code, _, err = run_program(self.folders, *words, "--tag", "a=b", "--tag", tag)
            self.assertEqual(code, 2, err)
            self.assertIn(said, err)
        file = self.folders.path / "p2p.toml"
        file.write_text('[node.tags]\ninst = "x"\n')
        code, _, err = run_program(self.folders, *words, "--config", file)
        self.assertEqual(code, 78, err)
        self.assertIn("must not have 'inst'", err)

    def test_the_list_of_services_is_shortened_to_fit_other_tags(self):
        first = self.coordinator()
        worker = self.worker(first, args=["--tag", f"notes={'x' * 340}"])
        self.wait_all_see([first, worker])
        until(lambda: "system" in self.rows(first)[worker.id]["services"], "services are told", 30)
        self.assertNotIn("tags: the new ones were not announced", worker.log())


class Figures(ClusterCase):
    env = QUICK

    def test_gossip_messages_and_round_trips_are_measured(self):
        first = self.coordinator()
        worker = self.worker(first)
        self.wait_all_see([first, worker])
        for node, other in ((first, worker), (worker, first)):
            until(lambda: self.rows(node)[other.id]["rtt_ms"] is not None, "a probe is answered", 60)
            self.assertGreater(self.rows(node)[other.id]["rtt_ms"], 0)
            self.assertIsNone(self.rows(node)[node.id]["rtt_ms"])
            self.assertGreaterEqual(self.rows(node)[node.id]["incarnation"], 0)
            for kind in ("ping", "ack", "push_pull"):
                for direction in ("in", "out"):
                    labels = {"type": kind, "direction": direction}
                    until(
                        lambda: node.metric("p2p_gossip_messages_total", **labels) >= 1,
                        lambda: f"{node.id} counts {labels}",
                    )
            for direction in ("in", "out"):
                packets = node.metric("p2p_gossip_packets_total", direction=direction)
                self.assertGreater(node.metric("p2p_gossip_bytes_total", direction=direction), 29 * packets)
            self.assertGreaterEqual(node.metric("p2p_gossip_rtt_seconds_count"), 1)
        if PROMTOOL:
            text = worker.request("GET", "/metrics").body.decode()
            done = subprocess.run([PROMTOOL, "check", "metrics"], input=text, capture_output=True, text=True, timeout=60)
            self.assertEqual((done.returncode, done.stdout + done.stderr), (0, ""))

    def test_packets_of_another_cluster_are_counted_as_rejected(self):
        first = self.coordinator()
        with socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.sendto(b"\x01" + b"x" * 60, ("127.0.0.1", first.port))
        until(lambda: first.metric("p2p_gossip_rejected_total", reason="key") == 1, "it is counted")

    def test_dead_nodes_and_those_that_left_are_counted_separately(self):
        first = self.coordinator()
        leaves, dies, stays = (self.worker(first) for _ in range(3))
        self.wait_all_see([first, leaves, dies, stays])
        self.assertEqual(leaves.stop(), 0)
        self.wait_status(first, leaves, "left")
        self.kill(dies)
        self.wait_status(first, dies, "dead")
        # A node that was late for a moment is suspected, and alive again.
        wanted = {"total_nodes": 3, "cluster_size": 3, "live_nodes": 2, "dead_nodes": 1, "suspected_nodes": 0}
        status = until(lambda: (found := first.get("/cluster/status").json) and found | wanted == found and found, wanted)
        self.assertEqual((status["coordinators"], status["workers"]), (1, 1))
        self.assertEqual(status["network_health"]["min_workers"], 1)
        self.assertAlmostEqual(status["network_health"]["live_node_ratio"], 2 / 3, 3)
        self.assertEqual(first.get("/cluster/nodes").json["total"], 4)
        self.assertIsNone(self.rows(first)[dies.id]["rtt_ms"])
        figures = lambda: {state: first.metric("p2p_nodes", role="worker", status=state) for state in workers}
        workers = {"alive": 1, "dead": 1, "left": 1, "suspected": 0}
        until(lambda: figures() == workers, figures)
        self.assertGreaterEqual(first.metric("p2p_node_suspicions_total"), 1)
        self.kill(first)
        self.wait_status(stays, first, "dead")
        status = stays.get("/cluster/status").json
        self.assertFalse(status["network_health"]["coordinator_available"])
        self.assertEqual((status["coordinators"], status["workers"], status["dead_nodes"]), (0, 1, 2))

    def test_a_node_that_loses_its_cluster_is_detached_until_it_returns(self):
        first = self.coordinator()
        worker = self.worker(first)
        self.wait_all_see([first, worker])

        def detached():
            return first.get("/cluster/status").json["network_health"]["detached"]

        self.assertFalse(detached())
        worker.signal(signal.SIGSTOP)
        self.addCleanup(worker.signal, signal.SIGCONT)
        until(detached, lambda: f"it is detached\n{first.log()[-3000:]}", 60)
        self.wait_status(first, worker, "dead")
        checks = first.request("GET", "/readyz?verbose")
        self.assertEqual(checks.status, 200, "it serves on")
        self.assertIn("[+]cluster ok: detached", checks.body.decode())
        worker.signal(signal.SIGCONT)
        until(lambda: not detached(), lambda: f"it is well again\n{first.log()[-3000:]}", 90)
        self.assertEqual(first.log().count("this node has lost contact with many nodes"), 1)
        self.assertEqual(first.log().count("this node can reach the cluster again"), 1)


if __name__ == "__main__":
    harness.main()
