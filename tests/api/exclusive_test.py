"""`exclusive = true` in local mode, on two nodes that share their services folder."""

import os
import signal
import unittest

from testbed.local.exclusive_kit import Solo
from testbed.local.node import Folders, Node, main, run_program
from testbed.wire import expect_status, until


class Exclusive(unittest.TestCase):
    def setUp(self) -> None:
        self.folders = Folders()
        self.addCleanup(self.folders.close)
        self.nodes: dict[str, Node] = {}
        for name, role in ("a", "coordinator"), ("b", "worker"):
            seed = ["--coord", f"127.0.0.1:{self.nodes['a'].port}"] if self.nodes else []
            self.nodes[name] = Node(role, folders=self.folders, args=["--node-id", name, *seed])
            self.addCleanup(self.nodes[name].close)
        self.solo = Solo(self.folders.path, lambda: "\n\n".join(node.log()[-3000:] for node in self.nodes.values()))
        until(lambda: len(self.command("a", "nodes", "-o", "name").split()) == 2, "both nodes")

    def command(self, node: str, *words: object) -> str:
        code, text, error = run_program(self.folders, *words, "--coord", f"127.0.0.1:{self.nodes[node].port}")
        expect_status(code == 0, text + error + self.solo.logs())
        return str(text)

    def deploy(self, settings: str, *options: str, cleanup: float | str = 0.5) -> None:
        self.command("a", "deploy", self.solo.write(self.folders.path, settings, cleanup), "--healthy-for", "0s", *options)

    def test_one_node_runs_a_folder_and_the_other_takes_over(self) -> None:
        self.solo.write(self.folders.services, "exclusive = true\nreload = 'manual'\ntimeouts.stop = '1s'", cleanup=60)
        first = self.solo.next_run()
        other, = set(self.nodes) - {first.node}
        self.nodes[other].wait_service("solo", lambda service: service.get("standby"))
        self.nodes[other].wait_call("solo/count")
        self.assertRegex(self.command(other, "services"), r"(?m)^solo +running ")
        self.assertNotIn("solo", str(self.nodes[other].get("/cluster/problems").json))
        self.assertEqual(self.solo.pids("imports"), [first.pid])

        self.command(first.node, "service", "reload", "solo")  # its cleanup() hangs
        os.kill(self.solo.next_run().pid, signal.SIGKILL)
        last = self.solo.next_run()
        self.nodes[last.node].signal(signal.SIGKILL)
        self.assertNotEqual(self.solo.next_run().node, last.node)

    def test_a_deployment_moves_it_and_turns_the_setting_off_and_on(self) -> None:
        self.deploy("exclusive = true", "--copies", "1", "--node", "a")
        first = self.solo.next_run()
        self.deploy("exclusive = true", "--node", "b", "--accept", "removal")
        self.assertEqual((first.node, self.solo.next_run().node), ("a", "b"))
        self.assertEqual(self.solo.pids("cleanups"), [first.pid])
        self.assertEqual([(row["node_id"], row["state"]) for row in self.nodes["a"].get("/deployments/solo").json["nodes"]],
                         [("b", "running")])

        self.deploy("exclusive = false", cleanup="3 if self.node_id == 'a' else 0")  # b could start long before a has ended
        for node in self.nodes.values():
            node.wait_service("solo", lambda service: service["status"] == "running")
        self.deploy("exclusive = true")
        imports = self.solo.pids("imports")
        pid = str(imports[-1])
        beats = until(lambda: (self.folders.path / "beats").read_text().partition(f"b {pid} ")[2].split("\n")[1:-3], "beats")
        self.assertEqual({line.split()[1] for line in beats}, {pid},
                         f"imports: {imports}, and now {self.solo.pids('imports')}\nbeats: {beats[:20]}\n{self.solo.logs()}")


if __name__ == "__main__":
    main()
