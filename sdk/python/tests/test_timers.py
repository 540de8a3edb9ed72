"""Timers: what they run, and what the node learns about them."""

import unittest

from fake_node import FakeNode

SOURCE = """
import asyncio, contextlib, functools
from service_framework import BaseService, service_method

class Run(BaseService):
    async def initialize(self):
        self.steps = asyncio.Queue()
        self.timers = [self.every(0.001, tick) for tick in [TICKS]]

    async def scan(self, healthy=False):
        if healthy:
            return
        self.logger.info("scanning")
        if (how := await self.steps.get()) == "fail":
            raise ValueError("no disk")
        if how == "stray":
            with contextlib.suppress(Exception):  # leaves Task.cancelling() raised
                async with asyncio.TaskGroup() as group:
                    group.create_task(asyncio.to_thread(int, "x"))
            slow = asyncio.create_task(asyncio.sleep(60))
            slow.cancel()
            await slow
        if how == "unprintable":
            raise type("Odd", (BaseException,), {"__str__": None})()

    @service_method
    async def step(self, how: str):
        self.timers[0].cancel() if how == "cancel" else self.steps.put_nowait(how)
"""


class Timers(unittest.TestCase):
    def start(self, ticks):
        self.node = FakeNode(SOURCE.replace("TICKS", ticks)).__enter__()
        self.addCleanup(self.node.__exit__)
        return self.node.start()

    def test_failures_in_a_row_are_reported_beside_a_healthy_timer_of_the_same_name(self):
        self.start("self.scan, functools.partial(self.scan, True)")
        for how, count in ("fail", 1), ("fail", 2), ("pass", 0), ("fail", 1), ("cancel", 0):
            self.node.invoke("step", how=how)
            self.assertEqual(self.node.expect("metric")["params"]["gauges"], {"p2p_timer_failures:scan": count})

    def test_a_timer_continues_after_a_stray_cancellation_but_not_after_its_own(self):
        self.start("self.scan")
        for how, count in ("stray", 1), ("unprintable", 2), ("cancel", 0):
            self.node.invoke("step", how=how)
            self.assertEqual(self.node.expect("metric")["params"]["gauges"], {"p2p_timer_failures:scan": count})
        self.assertEqual(self.node.lines().count("scanning"), 3)
        self.assertEqual(self.node.answer_of(self.node.ask("ping")), {})

    def test_holding_waits_for_the_running_timer_and_starts_no_other_run(self):
        self.assertTrue(self.start("self.scan")["timers"])
        self.node.logged("scanning")
        held = self.node.ask("hold_timers")
        self.node.ask("invoke", method="step", args={"how": "fail"})
        self.node.answer_of(held)
        self.assertIn("timer failed", self.node.lines()[0])
        self.node.expect("metric")  # a thousand intervals later
        self.assertNotIn("scanning", self.node.lines())
        self.node.tell("resume_timers")
        self.node.logged("scanning")

    def test_the_result_of_a_lambda_is_awaited_and_its_traceback_is_sent_separately(self):
        self.start("lambda: self.scan()")
        self.node.invoke("step", how="fail")
        line = self.node.logged("timer failed")
        self.assertTrue(line["message"].endswith(": lambda at main.py:8: ValueError: no disk"), line)
        self.assertIn('main.py", line 15, in scan', line["traceback"].splitlines()[1])

    def test_a_long_last_line_of_a_traceback_keeps_its_beginning(self):
        self.start(r"lambda: self.logger.error('long', exc_info=ValueError('line\n' * 2000 + 'cause' + 'x' * 9000))")
        self.assertRegex(self.node.logged("long")["traceback"], r"\[truncated]\ncausex{8187}\n\[truncated]\n$")

    def test_a_timer_can_be_a_call_to_another_service(self):
        self.start("self.proxy.stock.count, lambda: self.proxy.stock.order(amount=1)")
        self.assertEqual({self.node.expect("call")["params"]["method"] for _ in range(2)}, {"count", "order"})

    def test_a_generator_is_reported(self):
        self.start("lambda: (yield)")
        self.node.logged("cannot run a generator")


if __name__ == "__main__":
    unittest.main()
