"""`until`, with which the tests wait, and a helper that checks an exit status."""

import subprocess
import unittest
from unittest import mock

from testbed.network.machines import Machine
from testbed.wire import until


def command_exiting_with(*statuses):
    machine = mock.Mock()
    machine.ran.side_effect = [subprocess.CompletedProcess([], status, "web1", "no hub") for status in statuses]
    return lambda: Machine.run(machine, "hub", "ls")


class Waits(unittest.TestCase):
    def test_a_wait_outlasts_a_wrong_status(self):
        self.assertEqual(until(command_exiting_with(7, 7, 0), "a hub"), "web1")

    def test_a_wrong_status_fails_outside_a_wait_and_in_a_strict_one(self):
        self.assertRaises(AssertionError, command_exiting_with(7))
        self.assertRaises(AssertionError, until, command_exiting_with(7, 0), "a hub", strict=True)

    def test_a_timeout_reports_the_last_status_even_if_the_description_fails(self):
        with self.assertRaisesRegex(AssertionError, r"(?s)not within 0 s: .*: 3.*the last attempt: .*: 7"):
            until(command_exiting_with(7), command_exiting_with(3), 0)

    def test_another_failure_ends_the_wait_at_once(self):
        with self.assertRaisesRegex(AssertionError, "^the node ended$"):
            until(lambda: self.fail("the node ended"), "a hub")


if __name__ == "__main__":
    unittest.main()
