"""A coordinator and two workers for tests of the command line."""

import unittest

from screen import Screen
from session import run
from testbed.local.node import Folders, Node
from testbed.wire import LOOP, expect_status, until


class Fleet(unittest.TestCase):
    """A coordinator and two workers for all tests."""

    @classmethod
    def setUpClass(cls):
        cls.folders = Folders()
        cls.addClassCleanup(cls.folders.close)
        cls.coordinator = cls.add("coordinator")
        seed = ["--coord", f"{LOOP}:{cls.coordinator.port}"]
        cls.workers = [cls.add("worker", [*seed, "--tag", f"zone={zone}"]) for zone in "ab"]
        cls.ids = sorted(worker.id for worker in cls.workers)
        cls.wait_together()

    @classmethod
    def add(cls, role, args=()):
        node = Node(role, folders=cls.folders, args=args)
        cls.addClassCleanup(node.close)
        return node

    @classmethod
    def wait_together(cls):
        def offers():
            answer = cls.coordinator.get("/methods/system/ping/explain")
            return len(answer.json["candidates"]) == 3 and len(cls.coordinator.get("/methods/system/ping").json["nodes"]) == 3

        until(offers, "all three can be called", 60)

    def environment(self):
        return {"P2P_COORD": f"{LOOP}:{self.coordinator.port}"}

    def cli(self, *words, **more):
        return run(self.folders, *words, env=self.environment(), **more)

    def works(self, *words, **more):
        done = self.cli(*words, **more)
        expect_status(done.code == 0, done)
        return done

    def screen(self, *words):
        screen = Screen(self.folders, *words, env=self.environment())
        self.addCleanup(screen.close)
        return screen

    def running(self, node):
        return node.get("/cluster/status").json["request_stats"]["active_request_counts"]
