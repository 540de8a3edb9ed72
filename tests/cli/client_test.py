"""The tour and the prompt of `client`, and `top`."""

import unittest

from fleet import Fleet
from session import run
from testbed.local.node import Folders, Node, main
from testbed.wire import LOOP


class Tours(Fleet):
    def test_the_tour_ends_by_itself_without_a_terminal(self):
        done = run(self.folders, "client", "--coord", f"{LOOP}:{self.coordinator.port}")
        self.assertEqual(done.code, 0, done)
        self.assertRegex(done.lines[-1], r"^12 steps: 12 ok, 0 failed, 0 skipped$")
        self.assertRegex(done.out, r"cache +ok +\S+ ms  first call \S+ ms, second call \S+ ms from the cache: \S+x as fast\n")
        for line in done.lines:  # each step can be typed
            if line.startswith("      $ p2p_admin ") and "sytem" not in line and "execute" not in line:
                self.works(*line.split()[2:])

    def test_at_a_terminal_it_starts_a_console(self):
        screen = self.screen("client")
        screen.wait_for(r"12 steps: .*p2p_admin> ")
        screen.type("nodes -o name\n")
        screen.wait_for(rf"{self.ids[0]}\r\n.*p2p_admin> ")
        screen.type("call 'a\n")
        screen.wait_for(r"missing closing '.*p2p_admin> ")
        screen.type("coordinator\n")
        screen.wait_for(r"cannot run inside the prompt.*p2p_admin> ")
        screen.type("exit\n")
        self.assertEqual(screen.end(), 0, screen.text)

    def test_top_prints_once_in_a_pipe_and_refreshes_at_a_terminal(self):
        done = self.works("top", "--interval", "100ms")
        for node in [self.coordinator.id, *self.ids]:
            self.assertRegex(done.out, rf"(?m)^{node} +\w+ +alive ")
        self.assertIn("3 nodes: 3 alive\n", done.out)
        self.assertRegex(done.lines[-1], r"^\S+ calls/s on \S+, \d+ methods? called so far$")
        self.assertEqual(len(self.works("top", "--interval", "100ms", "-o", "json").json["nodes"]), 3)
        screen = self.screen("top", "--interval", "100ms")
        screen.wait_for(r"\x1b\[2J\x1b\[H.*METHOD.*\x1b\[H.*calls/s on")
        screen.type("\x03")
        self.assertEqual(screen.end(), 130)


class Alone(unittest.TestCase):
    def test_a_single_node_has_a_shorter_tour(self):
        node = Node()
        self.addCleanup(node.close)
        done = run(node.folders, "client", "--coord", f"{LOOP}:{node.port}")
        self.assertEqual(done.code, 0, done)
        self.assertEqual(done.lines[-1], "12 steps: 9 ok, 0 failed, 3 skipped")
        self.assertEqual(done.out.count("needs a second node"), 3)

    def test_an_unreachable_node_exits_with_3(self):
        folders = Folders()
        self.addCleanup(folders.close)
        done = run(folders, "client", "--coord", f"{LOOP}:1")
        self.assertEqual((done.code, done.out), (3, ""), done)


if __name__ == "__main__":
    main()
