"""Tests @NAME@ without a node: run ./test.sh. pytest runs this file too."""

import pathlib
import unittest

from service_framework import Errc, RpcError
from service_framework.testing import ServiceHarness


class Greeting(unittest.TestCase):
    def setUp(self) -> None:
        self.service = ServiceHarness(pathlib.Path(__file__).parent).start()
        self.addCleanup(self.service.stop)

    def test_it_uses_the_greeting_that_was_set(self) -> None:
        self.assertEqual(self.service.call("greet")["greeting"], "hello, world")
        self.service.call("set_greeting", greeting="hi")
        self.assertEqual(self.service.call("greet", name="you")["greeting"], "hi, you")
        self.assertEqual(self.service.logs[-1].message, "greeting changed to hi")

    def test_it_refuses_an_empty_greeting(self) -> None:
        with self.assertRaises(RpcError) as caught:
            self.service.call("set_greeting", greeting="")
        self.assertEqual(caught.exception.code, Errc.invalid_params)
