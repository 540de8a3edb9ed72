"""A webhook receiver for a cluster of machines."""

import unittest

from testbed.local.notify_kit import Receiver
from testbed.network.machines import Machine, network_of


def receiver_on(case: unittest.TestCase, machines: list[Machine], port: int, *words: str) -> Receiver:
    receiver = Receiver(case)
    for machine in machines:
        with network_of(machine):
            url = receiver.listen(port)
    status, printed = machines[0].tool(machines[0].program, "notify", "set", *words, text=url)
    case.assertEqual(status, 0, printed)
    return receiver
