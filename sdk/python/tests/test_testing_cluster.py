"""The store and events in the test kit. tests/api/examples_test.py compares its limits with a node's."""

import importlib.util
import pathlib
import tempfile
import unittest
from typing import Any

import fake_node  # noqa: F401 (puts the SDK on the path)
from service_framework import BaseService, Errc, RpcError, cluster, service_method
from service_framework.testing import ServiceFailure, ServiceHarness

LISTENER = """
from service_framework import BaseService, cluster, service_method
class Run(BaseService):
    @service_method(public=True)
    async def keep(self, name, data):
        await cluster.store_put(self, name, data, "")
"""


class Tally(BaseService):
    SERVICE_NAME = "tally"

    @service_method
    async def add(self) -> None:
        entry = await cluster.store_get(self, "n")
        await self.proxy.other.work()
        await cluster.store_put(self, "n", entry.value + 1, entry.version)

    @service_method
    async def announce(self) -> Any:
        deliveries = await cluster.emit(self, "counted", await cluster.epoch(self), require=["books"])
        return {each.service: each.error and each.error.code for each in deliveries}

    @service_method
    async def say(self, name: str) -> tuple[cluster.Entry, list[cluster.Delivery]]:
        return await cluster.store_get(self, "absent"), await cluster.emit(self, name)


class Cluster(unittest.TestCase):
    def setUp(self) -> None:
        self.tally = ServiceHarness(Tally, store={"n": 4}, epoch=7, replace={"other.work": None}).start()
        self.addCleanup(self.tally.stop)

    def test_two_harnesses_share_a_store(self) -> None:
        with ServiceHarness(Tally, store=self.tally.store, replace={"other.work": None}) as other:
            other.call("add")
        self.assertEqual(self.tally.store, {"n": 5})

    def test_a_write_by_the_test_causes_a_conflict(self) -> None:
        self.tally.replace("other.work", lambda: self.tally.store.update(n=4))
        self.assertRaisesRegex(RpcError, "has changed", self.tally.call, "add")

    def test_a_write_with_an_unknown_outcome_is_applied_only_if_the_test_says_so(self) -> None:
        for reason in ("no_writer", "not_placed", "outcome_unknown"):
            for applied in (False, True):
                self.assertEqual(self.tally.store["n"], 4)
                self.tally.fail_store(reason, applied=applied)
                with self.assertRaises(RpcError) as raised:
                    self.tally.call("add")
                self.assertEqual(raised.exception.data["reason"], reason)
        self.tally.call("add")
        self.assertEqual(self.tally.store["n"], 6)
        self.assertRaises(ValueError, self.tally.fail_store, "typo")

    def test_emit_fails_unless_the_required_subscriber_succeeds(self) -> None:
        self.assertRaisesRegex(RpcError, "no running copy", self.tally.call, "announce")
        self.tally.subscribe("books", "counted", RpcError(Errc.conflict, "closed"))
        self.assertRaisesRegex(RpcError, "not confirmed by books: closed", self.tally.call, "announce")
        self.tally.subscribe("books", "counted")
        self.tally.subscribe("mail", "counted", RpcError(Errc.overloaded, "busy"))
        self.assertEqual(self.tally.call("announce"), {"books": None, "mail": Errc.overloaded})
        self.assertEqual(self.tally.events, [("counted", 7)] * 3)

    def test_a_subscriber_that_is_down_misses_events_and_failures_are_logged(self) -> None:
        self.assertRaisesRegex(ValueError, "no subscriber", self.tally.stop_subscriber, "books")
        self.tally.subscribe("books", "counted", lambda name, data: self.fail("it is down"))
        self.tally.subscribe("mail", "counted", RpcError(Errc.conflict, "closed"))
        self.tally.stop_subscriber("books")
        _, (books, _) = self.tally.call("say", name="counted")
        self.assertEqual((books["node"], books["error"]["data"]["reason"]), ("", "no_copy"))
        self.assertEqual([line.message for line in self.tally.logs if line.level == "warn"],
                         ["event tally.counted: books missed it: unavailable", "event tally.counted: mail failed: conflict"])
        self.assertRaisesRegex(RpcError, "not confirmed by books: books is down", self.tally.call, "announce")
        self.tally.subscribe("books", "counted")
        self.assertIsNone(self.tally.call("announce")["books"])

    def test_an_event_name_must_not_repeat_the_name_of_the_service(self) -> None:
        self.assertRaisesRegex(RpcError, 'omit "tally."', self.tally.call, "say", name="tally.counted")
        for harness in (self.tally, ServiceHarness(Tally)):
            self.assertRaisesRegex(ValueError, 'without "tally."', harness.subscribe, "books", "tally.counted")

    def test_entries_and_deliveries_are_returned_as_objects(self) -> None:
        self.tally.subscribe("books", "counted")
        self.tally.subscribe("mail", "counted", RpcError(Errc.conflict, "closed"))
        entry, (books, mail) = self.tally.call("say", name="counted")
        self.assertEqual(entry, {"value": None, "version": ""})
        self.assertEqual(books, {"service": "books", "error": None, "node": "test-node"})
        self.assertEqual(mail["error"], {"code": Errc.conflict, "message": "closed", "data": {"code": "conflict"}})

    def test_a_failed_assertion_in_a_subscriber_fails_the_test(self) -> None:
        self.tally.subscribe("books", "counted", lambda name, data: self.fail(name))
        self.assertRaisesRegex(ServiceFailure, "tally.counted", self.tally.call, "announce")

    @unittest.skipUnless(importlib.util.find_spec("tomllib"), "this Python cannot read TOML")
    def test_an_event_reaches_the_handler_that_the_settings_name(self) -> None:
        with tempfile.TemporaryDirectory() as place:
            folder = pathlib.Path(place, "books")
            folder.mkdir()
            (folder / "main.py").write_text(LISTENER)
            (folder / "service.toml").write_text('events = { "tally.counted" = "keep", "node:*" = "keep" }')
            with ServiceHarness(folder) as books:
                self.tally.subscribe("books", "counted", books.deliver)
                self.tally.call("announce")
                books.deliver("node:dead", 1)
                books.deliver("reset")
                self.assertEqual(books.store, {"tally.counted": 7, "node:dead": 1, "reset": {}})
                self.assertRaisesRegex(ValueError, "no handler", books.deliver, "tally.other")
