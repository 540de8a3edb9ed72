"""Results and errors of methods that the node calls."""

import unittest

from fake_node import Errc, HostCase

SOURCE = """
import asyncio, threading, time
from dataclasses import dataclass
from service_framework import BaseService, Errc, RpcError, context, service_method

@dataclass
class Box:
    name: str
    size: int = 1

class Run(BaseService):
    async def initialize(self):
        self.free = threading.Event()

    @service_method(public=True)
    async def pack(self, box: Box, limit: int = 10, ratio: float = 1) -> Box:
        return Box(type(box).__name__, limit)

    @service_method
    async def give(self, what: str):
        return {"complex": {"rows": [1, 2, complex(1)]}, "nan": float("nan"), "much": "x" * 2**24}[what]

    @service_method
    async def fail(self, how: str):
        if how == "relatively":
            from .helper import x
        if how == "refuse":
            raise RpcError(Errc.conflict, "the shelves are full", {"hint": "buy one"})
        if how == "sadly":
            raise RpcError(Errc.conflict, "no", {"why": complex(1)})
        raise KeyError(how)

    @service_method
    def name_of_thread(self, function: str = "") -> str:
        return threading.current_thread().name

    @service_method
    async def who(self) -> dict:
        asked = context()
        def look():
            return context().caller.role
        return {"caller": asked.caller, "trace": asked.trace_id, "headers": [asked.traceparent, asked.tracestate],
                "in_thread": await self.run_blocking(look),
                "seconds": asked.remaining if asked.deadline else None}

    @service_method
    async def wait(self):
        self.progress(0.5, "waiting")
        await asyncio.Event().wait()

    @service_method
    async def wait_stubbornly(self):
        self.progress(0.5, "waiting")
        try:
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            self.logger.info("not yet")
            await asyncio.sleep(0)
            return "after all"

    @service_method
    def block(self) -> str:
        self.progress(0.5, "blocking")
        self.free.wait()
        return f"cancelled: {context().cancelled}"

    @service_method
    async def unblock(self):
        self.free.set()
"""


class Arguments(HostCase):
    source = SOURCE

    def test_an_argument_is_converted_to_its_dataclass(self):
        self.assertEqual(self.node.invoke("pack", box={"name": "a"}, ratio=2), {"name": "Box", "size": 10})

    def test_all_invalid_arguments_are_reported_at_once(self):
        error = self.refused(Errc.invalid_params, "pack", box={"name": 1}, limit="x", ratoi=1)
        problems = [
            {"pointer": "#/box/name", "detail": "expected string, got integer"},
            {"pointer": "#/limit", "detail": "expected integer, got string"},
            {"pointer": "#/ratoi", "detail": "no such parameter; did you mean ratio?"},
        ]
        self.assertEqual(error.data, {"errors": problems})
        self.assertTrue(error.message.startswith("3 parameters are wrong: box.name: expected string, got "))

    def test_a_single_error_is_the_message(self):
        error = self.refused(Errc.invalid_params, "pack", box={"name": "a"}, limit="x")
        self.assertEqual(error.message, "limit: expected integer, got string")
        self.assertEqual(self.refused(Errc.invalid_params, "pack").message, "box: is missing")

    def test_an_unknown_method_is_method_not_found(self):
        self.assertIn("did you mean pack?", self.refused(Errc.method_not_found, "pakc").message)
        self.refused(Errc.method_not_found, "initialize")


class Answers(HostCase):
    source = SOURCE

    def test_a_result_without_json_form_is_an_error_with_its_position(self):
        error = self.refused(Errc.method_failed, "give", what="complex")
        self.assertEqual(error.message, "result.rows[2]: complex cannot be sent")
        self.assertEqual(
            self.refused(Errc.method_failed, "give", what="nan").message, "result: nan cannot be sent"
        )

    def test_a_result_over_the_limit_is_too_large(self):
        self.assertIn("the result is too large: ", self.refused(Errc.too_large, "give", what="much").message)

    def test_an_exception_becomes_an_error_with_its_traceback(self):
        error = self.refused(Errc.method_failed, "fail", how="badly")
        self.assertEqual(error.message, "KeyError: 'badly'")
        self.assertEqual(error.data["type"], "KeyError")
        first_frame = error.data["traceback"].splitlines()[1]
        self.assertIn("main.py", first_frame)

    def test_the_error_of_an_import_in_a_method_says_what_to_write(self):
        error = self.refused(Errc.method_failed, "fail", how="relatively")
        self.assertTrue(error.message.endswith("; write: from helper import x"), error.message)

    def test_an_rpc_error_is_returned_unchanged(self):
        error = self.refused(Errc.conflict, "fail", how="refuse")
        self.assertEqual((error.message, error.data), ("the shelves are full", {"hint": "buy one"}))
        self.assertIsNone(self.refused(Errc.conflict, "fail", how="sadly").data)

    def test_a_plain_method_runs_in_a_thread(self):
        self.assertRegex(self.node.invoke("name_of_thread", function="any"), "^service-[1-4]$")


class Contexts(HostCase):
    source = SOURCE

    def test_a_method_can_read_its_caller_and_the_remaining_time(self):
        trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
        caller = {"user": "client", "role": "viewer", "node": "web-1"}
        asked = self.node.ask("invoke", method="who", args={}, caller=caller, trace=trace, tracestate="a=1", deadline_ms=60_000)
        told = self.node.answer_of(asked)
        self.assertEqual(told["caller"], ["client", "viewer", "web-1"])
        self.assertEqual(told["trace"], "4bf92f3577b34da6a3ce929d0e0e4736")
        self.assertEqual(told["headers"], [trace, "a=1"])
        self.assertEqual(told["in_thread"], "viewer")
        self.assertTrue(0 < told["seconds"] <= 60)
        bare = self.node.invoke("who")
        self.assertEqual((bare["seconds"], bare["headers"]), (None, ["", ""]))


class Cancelling(HostCase):
    source = SOURCE

    def begin(self, method, **params):
        id = self.node.ask("invoke", method=method, args={}, **params)
        self.node.wait_for(lambda message: message.get("method") == "$/progress" and message["params"]["id"] == id)
        return id

    def test_a_cancelled_call_gets_a_response(self):
        id = self.begin("wait")
        self.node.tell("$/cancel", id=id, reason="caller")
        self.node.fails(id, Errc.cancelled)

    def test_a_call_cancelled_together_with_its_request_gets_a_response(self):
        frames = [
            {"id": 900, "method": "invoke", "params": {"method": "wait", "args": {}}},
            {"method": "$/cancel", "params": {"id": 900}},
        ]
        self.node.send_at_once(*frames)
        self.node.fails(900, Errc.cancelled)

    def test_a_method_that_ignores_its_cancellation_is_cancelled_once_and_responds_at_its_end(self):
        id = self.begin("wait_stubbornly")
        self.node.send_at_once(*[{"method": "$/cancel", "params": {"id": id}}] * 2)
        self.node.logged("not yet")
        self.assertEqual(self.node.answer_of(id), "after all")

    def test_the_process_enforces_the_deadline_itself(self):
        self.node.fails(self.begin("wait", deadline_ms=50), Errc.timeout)

    def test_a_method_in_a_thread_runs_on_and_responds_at_its_end(self):
        id = self.begin("block")
        self.node.tell("$/cancel", id=id)
        self.node.invoke("unblock")
        self.assertEqual(self.node.answer_of(id), "cancelled: True")


if __name__ == "__main__":
    unittest.main()
