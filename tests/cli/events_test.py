"""The commands events, drain, resume and forget."""

import contextlib
import json
import signal

from session import CliCase, run, start
from testbed.local.node import Folders, Node, main
from testbed.wire import LOOP, until

SPIN = """
#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  static constexpr auto SERVICE_NAME = "spin";
  SERVICE_METHOD(turn, (), description = "Turns", public = true);
  Task<std::string> turn() { co_return "turned"; }
};
EXPORT_SERVICE(Run)
"""


class Events(CliCase):
    def follow(self, *words, node=None):
        node = node or self.node
        process = start(node.folders, "events", *words, env={"P2P_COORD": f"{LOOP}:{node.port}"})
        self.addCleanup(lambda: (process.kill(), process.wait(10), process.stdout.close(), process.stderr.close()))
        followers = node.metric("p2p_event_followers")
        until(lambda: node.metric("p2p_event_followers") > 0 or process.poll() is not None, lambda: f"it follows; {followers}")
        return process

    def drained_and_back(self):
        self.works("drain", self.node.id)
        self.works("resume", self.node.id)

    def ended(self, process, code):
        out, err = process.communicate(timeout=30)
        self.assertEqual(process.returncode, code, (out, err))
        until(lambda: self.node.metric("p2p_event_followers") == 0, "nobody follows")
        return out, err

    def test_the_text_format_has_one_line_for_each_event(self):
        process = self.follow("--node", self.node.id)  # not what becomes of those of other tests
        self.drained_and_back()
        for change in ("draining", "ready"):
            self.assertRegex(process.stdout.readline(), rf"^\d\d:\d\d:\d\d  {self.node.id}  {change}$")
        process.send_signal(signal.SIGINT)
        out, err = self.ended(process, 130)
        self.assertEqual((out, err), ("", "error: interrupted\n"))

    def test_json_output_has_one_object_for_each_event(self):
        for output in ("ndjson", "json"):
            process = self.follow("-f", "-o", output, "--topic", "nodes", "--node", self.node.id)
            self.drained_and_back()
            event = json.loads(process.stdout.readline())
            self.assertEqual((event["event"], event["change"], event["node_id"]), ("node", "draining", self.node.id))
            self.assertRegex(event["id"], r"-\d+$")
            process.send_signal(signal.SIGINT)
            self.ended(process, 130)

    def test_yaml_output_has_one_document_for_each_event(self):
        process = self.follow("-o", "yaml", "--topic", "nodes")
        self.drained_and_back()
        self.assertEqual([process.stdout.readline() for _ in range(2)], ["---\n", "event: node\n"])
        process.send_signal(signal.SIGINT)
        self.ended(process, 130)

    def test_since_shows_earlier_events(self):
        self.drained_and_back()
        process = self.follow("--since", "1h", "--topic", "services")
        self.assertRegex(process.stdout.readline(), r"service system loaded, generation \d+$")
        process.send_signal(signal.SIGINT)
        self.ended(process, 130)

    def test_a_closed_pipe_is_no_failure(self):
        process = self.follow("--topic", "nodes")
        process.stdout.close()
        self.drained_and_back()
        self.assertEqual(process.wait(30), 0)
        self.assertEqual(process.stderr.read(), "")

    def test_a_closed_pipe_is_detected_even_without_events(self):
        process = self.follow("--topic", "nodes")
        process.stdout.close()
        self.assertEqual((process.wait(30), process.stderr.read()), (0, ""))
        until(lambda: self.node.metric("p2p_event_followers") == 0, "nobody follows")

    def test_an_unknown_topic_is_refused(self):
        done = self.cli("events", "--topic", "audit")
        self.assertEqual(done.code, 2, done)
        self.assertIn("this version does not support the topic audit", done.err)
        self.block(self.cli("events", "-o", "name"), 2, "events cannot be printed with -o name",
                   "use -o table, json, yaml, ndjson or csv")
        self.assertEqual(self.cli("events", "--since", "soon").code, 2)
        self.assertEqual(self.cli("events", "--timeout", "300ms").code, 6)

    def test_an_unreachable_node_is_reported_at_once(self):
        node = Node()
        port = node.port
        node.stop()
        node.close()
        done = self.cli("events", "--coord", f"{LOOP}:{port}")
        self.assertEqual(done.code, 3, done)

    def test_it_continues_when_the_node_restarts(self):
        folders = Folders()
        self.addCleanup(folders.close)
        node = Node(folders=folders)
        self.addCleanup(node.close)
        process = self.follow("--topic", "nodes", node=node)
        port = node.port
        self.assertEqual(node.stop(), 0)
        self.assertEqual(process.stderr.readline(), f"--- {LOOP}:{port} is stopping, reconnecting ---\n")
        again = Node(folders=folders, port=port)
        self.addCleanup(again.close)
        self.assertEqual(process.stderr.readline(), f"--- {LOOP}:{port} is responding again ---\n")
        self.assertEqual(process.stderr.readline(), "--- the node was restarted: events may be missing ---\n")
        again.post(f"/admin/nodes/{again.id}/drain")
        self.assertTrue(process.stdout.readline().endswith(f"{again.id}  draining\n"))
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(30), 130)


class Acts(CliCase):
    """With a worker beside the node of the class."""

    def test_a_service_on_another_node_is_reported_with_its_address(self):
        folder = self.node.folders.path / "elsewhere"
        (folder / "spin").mkdir(parents=True)
        (folder / "spin/main.cpp").write_text(SPIN)
        other = Node("worker", folders=self.node.folders, flags=False,
                     args=["--state-dir", self.node.folders.state, "--services-dir", folder, "--node-id", "spins",
                           "--coord", f"{LOOP}:{self.node.port}"])
        self.addCleanup(other.close)
        other.wait_service("spin", lambda entry: entry["status"] == "running")
        until(lambda: "spin" in self.works("services", "-o", "name").lines, "the service is known", 60)
        there = f"--coord {LOOP}:{other.port}"
        done = self.works("services", "spin")
        self.assertRegex(done.out, r"(?m)^nodes +spins$")
        self.assertEqual(done.err, f"for its methods and settings, ask a node that runs it: p2p_admin services spin {there}\n")
        self.works(*done.err.split("p2p_admin ")[1].split())
        line = self.works("methods", "spin.turn").lines[-1]
        self.assertEqual(line, "  try: p2p_admin call spin.turn")
        done = self.works(*line.split()[2:])
        self.assertEqual((done.json, done.err.split(", ")[:2]), ("turned", ["spins", "remote"]))
        self.block(self.cli("service", "reload", "spin"), 5, "service spin is not on this node",
                   f"it is on spins: {there}")
        refused = self.cli("call", "spin.turn", "--target", "local")
        self.assertEqual(refused.code, 5, refused)
        self.assertTrue(refused.err.endswith("hint:  spins has it: --target spins\n"), refused.err)
        self.assertEqual(other.stop(), 0)
        until(lambda: self.cli("forget", "spins").code == 0, "other tests do not see it", 30)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.worker = Node("worker", folders=cls.node.folders, args=["--coord", f"{LOOP}:{cls.node.port}"])
        cls.addClassCleanup(cls.worker.close)
        until(lambda: cls.node.request("GET", "/health").json["active_nodes"] >= 2, "they see each other", 60)

    def test_any_node_can_be_drained_and_resumed(self):
        for name in (self.node.id, self.worker.id):
            done = self.works("drain", name, "--wait")
            self.assertEqual(done.out, f"{name} accepts no new calls, no calls running\n")
            self.assertEqual(self.works("resume", name, "-o", "json").json["state"], "ready")
            self.assertEqual(self.works("drain", name, "-o", "name").out, name + "\n")
            self.assertEqual(self.works("resume", name).out, f"{name} accepts calls again\n")

    def test_wait_returns_when_no_call_is_running(self):
        with start(self.node.folders, "call", "system.execute_command", "command=read x < /dev/zero & sleep 1",
                   env={"P2P_COORD": f"{LOOP}:{self.node.port}"}) as call:
            until(lambda: self.node.get(f"/cluster/nodes/{self.node.id}").json["running_calls"] == 1
                  or call.poll() is not None, "it runs")
            done = self.works("drain", self.node.id, "--wait")
            self.assertEqual(done.out, f"{self.node.id} accepts no new calls, no calls running\n")
            call.communicate(timeout=30)
        self.works("resume", self.node.id)

    @contextlib.contextmanager
    def a_call_runs_on(self, node):
        end = node.folders.path / "end"
        with start(node.folders, "call", "system.execute_command", f"command=until [ -e {end} ]; do sleep 0.05; done",
                   env={"P2P_COORD": f"{LOOP}:{node.port}"}) as call:
            calls = lambda: node.get(f"/cluster/nodes/{node.id}").json["running_calls"]  # noqa: E731
            until(lambda: calls() == 1 or call.poll() is not None, "it runs")
            try:
                yield
            finally:
                end.touch()
                call.communicate(timeout=30)
                end.unlink()

    def drains(self, node):
        return len([record for record in node.audit() if record["action"] == "node.drain" and record["object"] == node.id])

    def test_a_waiting_drain_does_not_undo_a_resume(self):
        before = self.drains(self.node)
        with self.a_call_runs_on(self.node):
            here = {"P2P_COORD": f"{LOOP}:{self.node.port}"}
            with start(self.node.folders, "drain", self.node.id, "--wait", env=here) as waits:
                self.assertEqual(waits.stderr.readline(), "1 call still running, waiting\n")
                self.works("resume", self.node.id)
                out, err = waits.communicate(timeout=30)
            self.assertEqual((waits.returncode, out), (1, ""), err)
            self.assertIn("accepts calls again", err)
            self.assertEqual(self.node.request("GET", "/health").json["state"], "ready")
            self.assertEqual(self.drains(self.node), before + 1, "it was drained once")

    def test_another_node_is_drained_by_one_request(self):
        before = self.drains(self.worker)
        with self.a_call_runs_on(self.worker):
            done = self.cli("drain", self.worker.id, "--wait", "--timeout", "3s")
            self.assertEqual((done.code, done.out), (6, ""), done)
            self.assertIn(f"{self.worker.id} accepts no new calls; 1 call still running", done.err)
            self.assertIn(f"--coord {LOOP}:{self.worker.port}", done.err)
        self.works("resume", self.worker.id)
        self.assertEqual(self.drains(self.worker), before + 1)

    def test_an_impossible_action_is_refused_with_the_reason(self):
        near = self.worker.id[:-1] + ("1" if self.worker.id[-1] == "0" else "0")
        done = self.cli("drain", near)
        self.assertEqual((done.code, done.err.splitlines()[0]), (5, f"error: no node {near}"))
        self.assertIn(self.worker.id, done.err)
        done = self.cli("forget", self.worker.id)
        self.assertEqual(done.code, 1, done)
        self.assertIn("is still a member of the cluster", done.err)
        self.assertIn("SIGTERM", done.err)
        self.assertEqual(self.cli("drain").code, 2)
        config = {"XDG_CONFIG_HOME": str(self.node.folders.path / "config")}
        self.works("context", "add", "prod", "--coord", f"{LOOP}:{self.node.port}", "--protected", env=config)
        for act in ("drain", "resume", "forget"):
            done = run(self.node.folders, act, self.worker.id, "--context", "prod", env=config)
            self.assertEqual(done.code, 2, done)
            self.assertIn("add --yes", done.err)
        self.assertEqual(run(self.node.folders, "resume", self.worker.id, "--context", "prod", "--yes", env=config).code, 0)

    def test_nodes_lists_several_readably(self):
        goes = Node("worker", folders=self.node.folders,
                    args=["--coord", f"{LOOP}:{self.node.port}", "--tag", "zone=b", "--node-id", "goes"])
        self.addCleanup(goes.close)
        names = lambda *words: self.works("nodes", "-o", "name", *words).lines  # noqa: E731
        until(lambda: names("--node", "goes") == ["goes"] if "goes" in names() else False, "it is listed", 60)
        self.assertEqual(names()[0], self.node.id, "coordinators first")
        self.assertEqual(names("--tag", "zone=b"), ["goes"])
        self.assertEqual(names("--role", "worker"), sorted(["goes", self.worker.id]))
        self.assertEqual(names("--sort", "-node_id"), sorted(names(), reverse=True))
        self.works("drain", "goes")
        until(lambda: self.cli("nodes", "--status", "draining", "-o", "name").lines == ["goes"], "it drains", 30)
        rows = {line.split()[0]: line.split() for line in self.works("nodes").lines}
        self.assertEqual(rows["goes"][1:4], ["worker", "draining", f"{LOOP}:{goes.port}"])
        self.assertEqual(self.works("nodes").lines[-1], "3 nodes: 2 alive, 1 draining")
        self.assertIn("zone=b", self.works("nodes", "-o", "wide").out)
        self.assertEqual(goes.stop(), 0)
        self.assertIn("this node has left the cluster", goes.log())
        self.assertNotIn(f"goes ({LOOP}:{goes.port}) has left", goes.log())
        until(lambda: names("--status", "left") == ["goes"] if self.cli("nodes", "--status", "left").code == 0 else False,
              "it has left", 60)
        self.assertEqual(self.works("nodes").lines[-1], "3 nodes: 2 alive, 1 left")
        details = self.works("nodes", "goes").out
        self.assertRegex(details, r"status +left")
        self.assertEqual(self.works("forget", "goes").out, "goes was removed from the list of nodes\n")
        until(lambda: "goes" not in names(), "it is gone", 30)


if __name__ == "__main__":
    main()
