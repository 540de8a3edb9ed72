"""A node that crashes fails its test, also if the test has not noticed and has started the node again."""

import resource
import signal
import unittest

from testbed.local.node import Node
from testbed.network.machines import NetworkCase, cluster


def setUpModule() -> None:
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))


class OnLoopback(unittest.TestCase):
    def test_a_crash_is_reported_after_a_restart(self) -> None:
        node = Node()
        node.signal(signal.SIGABRT)
        node.wait()
        node.start()
        self.assertRaisesRegex(AssertionError, "NODE CRASHED: SIGABRT", node.close)


class OnMachines(NetworkCase):
    def test_a_crash_is_reported_after_a_restart(self) -> None:
        with self.assertRaisesRegex(AssertionError, "NODE CRASHED: SIGABRT"), cluster("hub") as net:
            net["hub"].stop(signal.SIGABRT)
            net["hub"].start("coordinator")


if __name__ == "__main__":
    unittest.main()
