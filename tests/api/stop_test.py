"""How a node stops, and how a worker looks for its coordinator."""

import shutil
import signal
import socket
import unittest

from probe import PROBE, small
from testbed.local import node as harness
from testbed.local.node import Folders, Node, in_background
from testbed.wire import LOOP, Answer, until

CLEANED = """
  Task<> cleanup() override {
    logger.info("NAME cleaned up");
    co_return;
  }"""


def cleaning(name, needs=""):
    members = CLEANED.replace("NAME", name)
    if needs:
        members += f'\n  Run() {{ info.dependencies = {{"{needs}"}}; }}'
    return small(name, members=members)


class Stop(unittest.TestCase):
    def start(self, *args, **options):
        node = Node(*args, **options)
        self.addCleanup(node.close)
        return node

    def call_in_background(self, node, path, params, **members):
        body, token = {"params": params, **members}, node.token()
        call = in_background(self, node.request, "POST", "/rpc/" + path, body, token)
        until(lambda: node.metric("p2p_service_value", service="probe", name="napping") > 0, "the call runs")
        return call

    def refuses(self, node):
        with socket.socket() as wire:
            wire.settimeout(10)
            return wire.connect_ex((LOOP, node.port)) != 0

    def test_running_calls_finish_services_clean_up_and_the_node_exits_with_0(self):
        node = self.start(services={"probe": PROBE, "cleaning": cleaning("cleaning")})
        thread, answers = self.call_in_background(node, "probe/nap", {"ms": 4000})
        node.signal(signal.SIGTERM)
        until(lambda: self.refuses(node), "new connections are refused")
        self.assertEqual(answers, [], "they are refused while the call still runs")
        thread.join(30)
        self.assertEqual((answers[0].status, answers[0].json["result"]), (200, 4000))
        self.assertEqual(answers[0].headers.get("connection"), "close")
        self.assertEqual(node.wait(), 0)
        self.assertIn("SIGTERM", node.log())
        self.assertIn("cleaning cleaned up", node.log())
        self.assertLess(node.log().index("POST /rpc/probe/nap 200"), node.log().index("cleaning cleaned up"))

    def test_an_idle_node_exits_at_once_on_ctrl_c(self):
        node = self.start()
        idle = node.connect()
        self.addCleanup(idle.close)
        node.signal(signal.SIGINT)
        self.assertEqual(node.wait(10), 0)
        self.assertTrue(idle.closed())

    def test_a_second_signal_exits_with_130(self):
        node = self.start(services={"probe": PROBE})
        self.call_in_background(node, "probe/nap", {"ms": 25000})
        node.signal(signal.SIGTERM)
        node.wait_log("stopping")
        node.signal(signal.SIGINT)
        self.assertEqual(node.wait(10), 130)

    def test_the_two_signals_of_gnu_timeout_count_as_one(self):
        node = self.start(services={"probe": PROBE})
        thread, answers = self.call_in_background(node, "probe/nap", {"ms": 500})
        for number in (signal.SIGTERM, signal.SIGTERM, signal.SIGCONT):
            node.signal(number)
        self.assertEqual(node.wait(20), 0)
        thread.join(30)
        self.assertEqual(answers[0].status, 200)

    def test_calls_still_running_after_the_grace_period_are_cancelled(self):
        node = self.start(
            services={"probe": PROBE, "cleaning": cleaning("cleaning")}, env={"P2P_NODE_DRAIN_TIMEOUT": "1s"}
        )
        thread, answers = self.call_in_background(node, "probe/nap", {"ms": 28000})
        node.signal(signal.SIGTERM)
        self.assertEqual(node.wait(25), 0)
        thread.join(30)
        self.assertFalse(isinstance(answers[0], Answer) and answers[0].status == 200, answers)
        self.assertIn("cancelling calls", node.log())
        self.assertIn("cleaning cleaned up", node.log())

    def test_a_service_is_cleaned_up_before_its_dependencies(self):
        node = self.start(services={"upper": cleaning("upper", "lower"), "lower": cleaning("lower")})
        node.wait_call("upper/mark")
        self.assertEqual(node.stop(), 0)
        self.assertLess(node.log().index("upper cleaned up"), node.log().index("lower cleaned up"))

    def test_it_can_be_stopped_while_it_compiles(self):
        node = self.start()
        node.folders.put("late", small("late"))
        until(lambda: node.service("late"), "the folder was seen")
        self.assertEqual(node.stop(15), 0)

    def test_sighup_scans_the_services_folder_and_does_not_stop_the_node(self):
        node = self.start()
        node.folders.put("scanned", small("scanned"))
        node.signal(signal.SIGHUP)
        self.assertEqual(node.wait_call("scanned/mark"), "scanned")
        self.assertEqual(node.stop(), 0)

    def test_a_restarted_node_compiles_only_what_changed(self):
        folders = Folders()
        self.addCleanup(folders.close)
        folders.put("kept", small("kept"))
        node = self.start(folders=folders)
        self.assertEqual(node.call("kept/mark"), "kept")
        self.assertEqual(node.stop(), 0)
        self.assertIn("compiling kept", node.log())
        again = self.start(folders=folders)
        self.assertEqual(again.call("kept/mark"), "kept")
        self.assertNotIn("compiling", again.log())

    def test_a_missing_services_folder_does_not_prevent_the_start(self):
        folders = Folders()
        self.addCleanup(folders.close)
        folders.services.rmdir()
        node = self.start(folders=folders)
        folders.services.mkdir(0o755)
        folders.put("later", small("later"))
        node.signal(signal.SIGHUP)
        self.assertEqual(node.wait_call("later/mark"), "later")
        shutil.rmtree(folders.services / "later")


class Worker(unittest.TestCase):
    def start(self, *args, **options):
        node = Node(*args, **options)
        self.addCleanup(node.close)
        return node

    def test_a_worker_starts_without_its_coordinator_and_keeps_trying(self):
        with socket.socket() as silent:  # bound, not listening: refuses
            silent.bind((LOOP, 0))
            at = f"{LOOP}:{silent.getsockname()[1]}"
            worker = self.start("worker", args=["--coord", at], wait=False)
            self.assertEqual(worker.request("GET", "/health").json["role"], "worker")
            worker.wait_log(f"waiting for {at}: ")
            until(lambda: "(attempt 3)" in worker.request("GET", "/readyz?verbose").body.decode(), "it tries again")
            ready = worker.request("GET", "/readyz?verbose")
            self.assertEqual(ready.status, 503)
            self.assertIn(f"[-]gossip failed: not joined: {at}: ", ready.body.decode())
            self.assertEqual(worker.call("system/ping")["pong"], True)
        self.assertEqual(worker.stop(), 0)

    def test_without_a_port_a_worker_uses_a_free_one_from_8002(self):
        worker = self.start("worker", args=["--coord", f"{LOOP}:1"], port=None, wait=False)
        self.assertTrue(8002 <= worker.port <= 8101, worker.port)
        self.assertEqual(worker.id, f"worker-{worker.port}")


if __name__ == "__main__":
    harness.main()
