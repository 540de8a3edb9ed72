"""What a caller is told about an exception."""

import sys
import unittest

import fake_node  # noqa: F401
from service_framework.failure import rpc_error


class Failure(unittest.TestCase):
    @unittest.skipIf(sys.version_info < (3, 11), "exception groups came with Python 3.11")
    def test_the_error_of_a_task_group_names_its_cause(self):
        group = ExceptionGroup("tasks failed", [ValueError("boom"), KeyError("x")])  # noqa: F821
        self.assertEqual(rpc_error(group).message,
                         "ExceptionGroup: tasks failed (2 sub-exceptions); the first is ValueError: boom")


if __name__ == "__main__":
    unittest.main()
