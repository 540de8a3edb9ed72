"""Hints that Python evaluates only when they are read, and the syntax for generics."""

import sys
import textwrap
import unittest

import fake_node  # noqa: F401
from service_framework.declaration import BadDeclaration
from service_framework.method import Method


def described(source):
    names = {"__name__": __name__}
    exec(textwrap.dedent(source), names)
    return Method("get", names["get"], {}).description


@unittest.skipUnless(sys.version_info >= (3, 14), "needs Python 3.14")
class DeferredHints(unittest.TestCase):
    def test_the_type_of_a_result_may_be_known_to_type_checkers_only(self):
        description = described("def get(n: int) -> Mapping[str, int]: ...")
        self.assertEqual(description["params"]["properties"], {"n": {"type": "integer"}})
        self.assertEqual(description["result"], {})

    def test_that_of_a_parameter_may_not(self):
        with self.assertRaisesRegex(BadDeclaration, "Missing"):
            described("def get(n: list[Missing]): ...")

    def test_a_dataclass_may_have_type_parameters(self):
        description = described("""
            import dataclasses
            @dataclasses.dataclass
            class Box[T: str]:
                content: T
            def get(box: Box) -> Box[int]: ...""")
        self.assertEqual(description["params"]["properties"]["box"]["properties"], {"content": {"type": "string"}})
        self.assertEqual(description["result"]["properties"], {"content": {"type": "integer"}})


if __name__ == "__main__":
    unittest.main()
