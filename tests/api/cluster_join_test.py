"""How nodes join: seed addresses, ports, and finding each other again after a restart."""

import socket
import unittest

from testbed.local import node as harness
from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.local.node import run_program
from testbed.wire import LOOP, free_ports, until


def has_ipv6():
    try:
        with socket.socket(socket.AF_INET6) as one:
            one.bind(("::1", 0))
        return True
    except OSError:
        return False


def is_free(port):
    try:
        with socket.socket() as tcp, socket.socket(type=socket.SOCK_DGRAM) as udp:
            tcp.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            tcp.bind((LOOP, port))
            udp.bind((LOOP, port))
        return True
    except OSError:
        return False


class Seeds(ClusterCase):
    def test_one_reachable_seed_is_enough_however_seeds_are_configured(self):
        first = self.coordinator()
        nobody = free_ports(2)
        file = self.folders.path / "p2p.toml"
        file.write_text(f'[join]\ncoordinators = ["{LOOP}:{nobody[0]}", "{LOOP}:{first.port}"]\n')
        nodes = [
            first,
            self.worker(nobody[0], first, nobody[1]),
            self.worker(args=["--coord", f"{LOOP}:{nobody[0]},{LOOP}:{first.port}"]),
            self.worker(args=["--config", file]),
        ]
        self.wait_all_see(nodes)

    def test_a_host_name_is_tried_at_all_its_addresses(self):
        first = self.coordinator()
        worker = self.worker(args=["--coord", f"localhost:{first.port}"])
        self.wait_all_see([first, worker])

    def test_an_unknown_host_name_is_resolved_again_and_other_seeds_are_tried(self):
        first = self.coordinator()
        worker = self.worker(args=["--coord", f"nobody.invalid:8001,{LOOP}:{first.port}"])
        self.wait_all_see([first, worker])

    def test_the_error_of_each_seed_is_reported(self):
        port = free_ports(1)[0]
        worker = self.worker(port, wait=False)
        worker.wait_log(f"waiting for {LOOP}:{port}: connection refused (attempt 1)")
        said = f"[-]gossip failed: not joined: {LOOP}:{port}: connection refused"
        until(lambda: said in worker.request("GET", "/readyz?verbose").body.decode(), said)
        self.assertEqual(worker.request("GET", "/readyz").status, 503)

    def test_a_worker_that_cannot_join_in_time_exits_with_3(self):
        port = free_ports(1)[0]
        worker = self.worker(port, args=["--join-timeout", "1s"], wait=False)
        self.assertEqual(worker.wait(60), 3)
        self.assertIn("no coordinator responded within 1s (join.timeout)", worker.log())
        self.assertIn(f"{LOOP}:{port}: connection refused", worker.log())

    def test_a_node_that_has_joined_is_not_affected_by_the_join_timeout(self):
        first = self.coordinator()
        worker = self.worker(first, args=["--join-timeout", "8s"])
        self.wait_all_see([first, worker])
        until(lambda: worker.get("/cluster/status").json["uptime"] > 9, "the limit is over")
        self.assertIsNone(worker.process.poll())

    @unittest.skipUnless(has_ipv6(), "this machine has no ::1")
    def test_nodes_join_over_ipv6(self):
        first = self.coordinator("--address", "::1", host="::1")
        args = ["--address", "::1", "--coord", f"[::1]:{first.port}"]
        worker = self.started("worker", args, 0, host="::1")
        self.wait_all_see([first, worker])
        row = self.rows(first)[worker.id]
        self.assertEqual((row["address"], row["port"]), ("::1", worker.port))

    @unittest.skipUnless(has_ipv6(), "this machine has no ::1")
    def test_a_seed_that_udp_cannot_reach_is_named(self):
        first = self.coordinator("--address", "::1", host="::1")
        worker = self.worker(args=["--coord", f"[::1]:{first.port}"], wait=False)
        worker.wait_log(f"[::1]:{first.port}: has no IPv4 address, but this node listens on {LOOP}:{worker.port}")
        self.assertEqual(list(self.rows(first)), [first.id])


class Places(ClusterCase):
    def test_other_nodes_use_the_advertised_address(self):
        first = self.coordinator()
        worker = self.worker(first, args=["--address", "127.0.0.2", "--advertise", "127.0.0.2"], host="127.0.0.2")
        self.wait_all_see([first, worker])
        named = self.worker(first, args=["--advertise", "localhost"])
        self.wait_all_see([first, worker, named])
        rows = self.rows(first)
        self.assertEqual((rows[worker.id]["address"], rows[worker.id]["port"]), ("127.0.0.2", worker.port))
        self.assertEqual((rows[named.id]["address"], rows[named.id]["port"]), (LOOP, named.port))

    def test_an_invalid_advertised_address_is_refused(self):
        words = ["coordinator", "--port", 0, "--state-dir", self.folders.state, "--advertise"]
        code, _, err = run_program(self.folders, *words, "nobody.invalid")
        self.assertEqual(code, 75, err)
        self.assertIn("node.advertise: cannot resolve 'nobody.invalid'", err)
        code, _, err = run_program(self.folders, *words, "[::1]:8001")
        self.assertEqual(code, 78, err)
        self.assertIn("has no IPv4 address", err)

    def test_a_worker_uses_the_first_port_free_for_tcp_and_udp(self):
        first = self.coordinator()
        taken = next(port for port in range(8002, 8100) if is_free(port))
        with socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.bind((LOOP, taken))
            one = self.worker(first, port=None)
            two = self.worker(first, port=None)
        for worker in (one, two):
            self.assertTrue(8002 <= worker.port <= 8101, worker.port)
            self.assertNotEqual(worker.port, taken)
        self.assertNotEqual(one.port, two.port)
        self.wait_all_see([first, one, two])

    def test_the_process_that_uses_the_udp_port_is_named(self):
        with socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.bind((LOOP, 0))
            port = udp.getsockname()[1]
            words = ["coordinator", "--port", port, "--state-dir", self.folders.state]
            code, _, err = run_program(self.folders, *words)
        self.assertEqual(code, 1, err)
        self.assertIn(f"uses UDP {LOOP}:{port}", err)

    def test_the_two_commands_of_the_readme_form_a_cluster(self):
        if not (is_free(8001) and is_free(8002)):
            self.skipTest("8001 or 8002 is taken on this machine")
        first = self.coordinator(port=None)
        self.assertEqual(first.port, 8001)
        worker = self.started("worker", ["--coord", "127.0.0.1:8001"], 8002)
        self.wait_all_see([first, worker])


class Again(ClusterCase):
    env = QUICK

    def test_a_restarted_coordinator_finds_the_workers_it_remembers(self):
        first = self.coordinator()
        worker = self.worker(first)
        self.wait_all_see([first, worker])
        self.wait_remembers(first, worker)
        self.kill(first)
        again = self.coordinator(port=first.port)
        again.wait_log(f"joined through {LOOP}:{worker.port}")
        self.wait_all_see([again, worker])

    def test_workers_find_a_coordinator_that_returns_late_without_its_memory(self):
        first = self.coordinator()
        worker = self.worker(first)
        self.wait_all_see([first, worker])
        self.wait_remembers(first, worker)
        self.kill(first)
        self.wait_status(worker, first, "dead")
        self.peers_file(first).unlink()
        again = self.coordinator(port=first.port)
        self.wait_all_see([again, worker])

    def test_both_of_two_seeds_can_be_replaced(self):
        seeds = [self.coordinator(), self.coordinator()]
        worker = self.worker(*seeds)
        self.wait_all_see([*seeds, worker])
        for seed in seeds:
            self.wait_remembers(seed, worker)
            self.kill(seed)
        for seed in seeds:
            self.wait_status(worker, seed, "dead")
            self.peers_file(seed).unlink()
        new = [self.coordinator("--node-id", f"new-{i}", port=seed.port) for i, seed in enumerate(seeds)]
        self.wait_all_see([*new, worker])
        self.assertEqual({self.status_of(worker, one) for one in new}, {"alive"})

    def test_a_worker_started_first_reports_it_and_joins_later(self):
        port = free_ports(1)[0]
        worker = self.worker(port, wait=False)
        worker.wait_log("waiting for ")
        first = self.coordinator(port=port)
        self.wait_all_see([first, worker])
        worker.wait_ready()

    def test_the_id_of_a_coordinator_cannot_be_used_again(self):
        first = self.coordinator("--node-id", "web")
        second = self.worker(first, args=["--node-id", "web"], wait=False)
        self.assertEqual(second.wait(60), 78)
        self.assertIn(f'node id "web" is in use by {LOOP}:{first.port}; choose another with --node-id', second.log())
        self.assertIn("two nodes are named web", first.log())
        self.assertEqual(list(self.rows(first)), ["web"])
        again = self.worker(first, port=second.port)
        self.assertEqual(again.id, f"worker-{second.port}", "an id that was refused is not remembered")

    def test_a_node_restarted_at_another_address_is_ready_once_its_old_address_is_dead(self):
        self.env = {"P2P_GOSSIP_PROBE_INTERVAL": "2500ms"}  # the old node is not yet dead when the next one starts
        first = self.coordinator()
        holder = self.worker(first, args=["--node-id", "web"])
        self.wait_all_see([first, holder])
        self.kill(holder)
        second = self.worker(first, args=["--node-id", "web"], wait=False)
        second.wait_log(f"not joined: web is still registered at {LOOP}:{holder.port}, which does not respond")
        answer = second.request("GET", "/readyz?verbose")
        self.assertEqual(answer.status, 503)
        self.assertIn(f"web is still registered at {LOOP}:{holder.port}", answer.body.decode())
        self.assertIn("p2p_admin forget web", answer.body.decode())

    def test_an_id_can_be_used_again_once_its_node_has_gone(self):
        first = self.coordinator()
        holder = self.worker(first, args=["--node-id", "web"])
        self.wait_all_see([first, holder])
        self.assertEqual(holder.stop(), 0)
        self.wait_status(first, holder, "left")
        second = self.worker(first, args=["--node-id", "web"])
        self.wait_all_see([first, second])
        self.assertEqual(self.rows(first)["web"]["port"], second.port)


if __name__ == "__main__":
    harness.main()
