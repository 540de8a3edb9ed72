"""The test kit, used as the author of a service uses it."""

import asyncio
import dataclasses
import datetime
import importlib.util
import itertools
import json
import pathlib
import shutil
import socket
import sys
import tempfile
import threading
import time
import unittest
import warnings
from unittest import mock

import fake_node
from service_framework import BaseService, Errc, RpcError, context, service_method
from service_framework.testing import LogLine, RecordedCall, ServiceFailure, ServiceHarness

SOURCE = """
import dataclasses, datetime
from service_framework import BaseService, service_method
@dataclasses.dataclass
class Box:
    day: datetime.date
class Run(BaseService):
    @service_method
    def later(self, box: Box, days: int = 1):
        return (Box(box.day + datetime.timedelta(days)), 1 / days) if days < 9 else object()
"""
NAMED = """
from service_framework import BaseService, service_method
import kit_helper
class Run(BaseService):
    @service_method
    async def who(self):
        return [self.service_name, kit_helper.NAME, self.config]
    @service_method
    async def ask(self):
        return await self.proxy.two.who()
"""


@dataclasses.dataclass
class Price:
    since: datetime.date


class Run(BaseService):
    """Runs `body`, which each test sets."""

    SERVICE_NAME = "shop"
    kept = None

    async def initialize(self):
        if self.config.get("ask"):
            await self.proxy.prices.get()
        await self.config_changed()

    async def config_changed(self):
        self.share = 1 / self.config.get("parts", 1)

    def hand_over(self):
        return self.kept

    def take_over(self, state):
        self.kept = state

    @service_method(timeout=100)
    async def run(self):
        result = self.body(self)
        return await result if asyncio.iscoroutine(result) else None

    @service_method(stream=True)
    async def count(self, end: int = -1, pause: float = 0):
        try:
            for n in itertools.takewhile(lambda n: n != end, itertools.count()):
                yield n
                await asyncio.sleep(pause)
        finally:
            self.kept = "closed"


async def divide(after=0):
    await asyncio.sleep(after)
    return 1 / 0


async def collect(items):
    return [item async for item in items]


class Started(unittest.TestCase):
    def setUp(self):
        self.shop = ServiceHarness(Run).start()
        self.addCleanup(self.shop.stop)

    def inside(self, body):
        self.shop.service.body = body
        return self.shop.call("run")

    def code_of(self, function, *args, **named):
        with self.assertRaises(RpcError) as caught:
            function(*args, **named)
        return caught.exception.code


class Calls(Started):
    def test_an_exception_shows_the_line_of_the_service(self):
        with self.assertRaises(RpcError) as caught:
            self.inside(lambda _: divide())
        self.assertIn("return 1 / 0", str(caught.exception.__cause__))

    def test_a_stream_is_read_whole_or_item_by_item(self):
        items = self.shop.stream("count", pause=2)
        self.assertEqual([next(items), next(items), self.shop.elapsed], [0, 1, 2])
        items.close()
        self.assertEqual(self.shop.service.kept, "closed")
        self.assertEqual(self.shop.call("count", end=200), list(range(200)))
        self.assertEqual(self.code_of(list, self.shop.stream("count", end="x")), Errc.invalid_params)
        self.assertEqual(self.code_of(list, self.shop.stream("count", pause=7)), Errc.timeout)

    def test_a_stream_may_be_left_open(self):
        items = self.shop.stream("count")
        next(items)
        self.assertEqual(self.shop.stop(), "closed")

    def test_calls_overlap_and_can_be_cancelled(self):
        self.shop.service.body = lambda _: asyncio.sleep(5, "late")
        first, second = self.shop.begin("run"), self.shop.begin("run")
        second.cancel()
        self.assertFalse(first.done())
        self.assertEqual((first.result(), self.code_of(second.result)), ("late", Errc.cancelled))

    def test_logs_metrics_progress_and_invalidations_are_kept(self):
        def report(service):
            service.logger.debug("for %s", context().caller.user, extra={"job": 3})
            service.counter("sold").add(2)
            service.gauge("queue").set(7)
            service.progress(0.5, "half")
            service.cache.invalidate_tag("stock")

        self.shop.call_as("ann", "viewer")
        for sold in (2, 4):
            self.inside(lambda service: service.run_blocking(report, service))
            self.assertEqual(self.shop.metrics, {"sold": sold, "queue": 7})
        self.assertEqual(self.shop.logs, [LogLine("debug", "for ann", {"job": 3})] * 2)
        self.assertEqual((self.shop.progress[0], self.shop.invalidations[0]), ((0.5, "half"), {"tag": "stock"}))

    def test_a_refused_config_leaves_the_old_one(self):
        self.shop.configure({"parts": 4})
        self.assertRaises(ZeroDivisionError, self.shop.configure, {"parts": 0})
        self.assertEqual((self.shop.service.config, self.shop.service.share), ({"parts": 4}, 0.25))


class Replaced(Started):
    def test_a_replacement_is_a_result_a_function_or_an_error(self):
        get = lambda service: service.proxy.prices.worker.get(item="tea")
        for answer, result in [(Price(datetime.date(2020, 1, 2)), {"since": "2020-01-02"}), (lambda item: item * 2, "teatea"),
                               (mock.AsyncMock(return_value=3), 3)]:
            self.shop.replace("prices.get", answer)
            self.assertEqual(self.inside(get), result)
        self.shop.replace("prices.get", RpcError(Errc.conflict, "sold out"))
        self.assertEqual(self.code_of(self.inside, get), Errc.conflict)
        self.assertEqual(self.shop.calls, [RecordedCall("prices.get", {"item": "tea"}, "worker")] * 4)

    def test_a_slow_replacement_times_out(self):
        self.shop.replace("prices.get", lambda: asyncio.sleep(9))
        self.assertEqual(self.code_of(self.inside, lambda service: service.proxy.prices.get.timeout(2)()), Errc.timeout)
        self.assertEqual(self.shop.elapsed, 2)

    def test_a_missing_or_failing_replacement_fails_the_test_even_if_the_service_catches_the_error(self):
        async def careful(service):
            await asyncio.gather(service.proxy.prices.get(), return_exceptions=True)

        self.assertRaisesRegex(ServiceFailure, r'add replace\("prices.get"', self.inside, careful)
        self.shop.replace("prices.get", lambda item: 1)
        self.assertRaisesRegex(ServiceFailure, "replacement of prices.get failed: TypeError", self.inside, careful)

    def test_streams_maps_and_broadcasts_are_replaced(self):
        self.shop.replace("logs.tail", range(200))
        self.assertEqual(self.inside(lambda service: collect(service.proxy.logs.tail())), list(range(200)))

        async def mapped(service):
            return [answer.result async for answer in service.proxy.math.twice.map([1, {"n": 2}])]

        async def everywhere(service):
            return [(one.node_id, one.outcome, one.result) for one in await service.proxy.math.all().twice(n=4)]

        self.shop.replace("math.twice", mock.Mock(side_effect=[RpcError(Errc.overloaded, "busy"), 1, 1]), node="a")
        self.assertEqual(self.inside(mapped), [1, 1])
        self.shop.replace("math.twice", lambda n: 2 * n, node="a")
        self.assertEqual(self.inside(mapped), [2, 4])
        self.shop.replace("math.twice", RpcError(Errc.node_unreachable, "down"), node="b")
        self.assertEqual(self.inside(everywhere), [["a", "ok", 8], ["b", "unreachable", None]])

    def test_a_service_can_call_itself(self):
        self.assertEqual(self.inside(lambda service: collect(service.proxy.shop.count(end=2))), [0, 1])


class Clock(Started):
    def test_timers_run_exactly_when_they_are_due_also_in_threads(self):
        runs = []
        self.inside(lambda service: service.every(0.1, lambda: runs.append(time.sleep(0.001))))
        for seconds, count in [(0, 1), (0.099, 1), (0.001, 2), (2.9, 31)]:
            self.shop.advance(seconds)
            self.assertEqual(len(runs), count)

    def test_a_call_sleeps_until_its_timeout_also_after_years(self):
        self.shop.advance(1e8)
        self.assertEqual(self.inside(lambda _: asyncio.sleep(99, "awake")), "awake")
        self.assertEqual(self.code_of(self.inside, lambda _: asyncio.sleep(101)), Errc.timeout)
        self.assertEqual(self.shop.elapsed, 1e8 + 199)

    def test_the_clock_does_not_overtake_processes_threads_and_sockets(self):
        async def outside(_):
            await (await asyncio.create_subprocess_exec("sleep", "0.05")).wait()
            await asyncio.to_thread(time.sleep, 0.05)
            ours, theirs = socket.socketpair()
            with ours, theirs:
                ours.setblocking(False)
                threading.Timer(0.1, theirs.send, [b"x"]).start()
                return len(await asyncio.get_running_loop().sock_recv(ours, 1))

        self.assertEqual((self.inside(outside), self.shop.elapsed), (1, 0))

    def test_an_endless_job_does_not_stop_the_clock(self):
        end = threading.Event()
        self.addCleanup(end.set)
        with ServiceHarness(Run, job_wait=0.05) as self.shop:
            self.inside(lambda service: service.spawn(service.run_blocking(end.wait)))
            self.shop.advance(60)


class Failures(Started):
    def test_a_failing_timer_fails_the_step_and_continues(self):
        self.assertRaisesRegex(ServiceFailure, "timer failed", self.inside, lambda service: service.every(5, divide))
        with self.assertRaises(ServiceFailure) as caught:
            self.shop.advance(5)
        self.assertIsInstance(caught.exception.__cause__, ZeroDivisionError)
        self.assertEqual(([line.level for line in self.shop.logs], self.shop.metrics), (["error"] * 2, {}))

    def test_a_failing_task_or_callback_fails_the_step(self):
        self.inside(lambda service: service.spawn(divide(5)))
        self.assertRaisesRegex(ServiceFailure, "ZeroDivisionError", self.shop.advance, 5)
        for callback, name in [(lambda: 1 / 0, "ZeroDivisionError"), (sys.exit, "SystemExit")]:
            self.inside(lambda _: asyncio.get_running_loop().call_later(1, callback))
            self.assertRaisesRegex(ServiceFailure, name, self.shop.advance, 1)

    def test_a_task_that_nobody_awaits_fails_the_stop(self):
        self.inside(lambda service: setattr(service, "task", asyncio.create_task(divide())))
        self.assertRaisesRegex(ServiceFailure, "never awaited: ZeroDivisionError", self.shop.stop)

    def test_a_failed_task_is_reported_even_if_cleanup_cancels_it(self):
        self.inside(lambda service: setattr(service, "cleanup", asyncio.create_task(divide()).cancel))
        self.assertRaisesRegex(ServiceFailure, "never awaited: ZeroDivisionError", self.shop.stop)

    def test_a_failing_cleanup_fails_the_stop(self):
        self.shop.service.cleanup = divide
        self.assertRaisesRegex(ServiceFailure, "cleanup", self.shop.stop)

    def test_a_failing_initialize_fails_the_start(self):
        self.assertRaises(ZeroDivisionError, ServiceHarness(Run, config={"parts": 0}).start)
        self.assertRaisesRegex(ServiceFailure, "prices.get", ServiceHarness(Run, config={"ask": True}).start)

    def test_no_thread_or_folder_is_left(self):
        before = set(threading.enumerate())
        with ServiceHarness(Run) as self.shop:
            self.inside(lambda service: service.run_blocking(int))
            folder = self.shop.service.data_dir
        for thread in set(threading.enumerate()) - before:
            thread.join(30)
            self.assertFalse(thread.is_alive())
        self.assertFalse(folder.exists())
        self.assertRaisesRegex(RuntimeError, "not running", self.shop.call, "run")


class Folders(unittest.TestCase):
    def setUp(self):
        self.addCleanup(setattr, sys, "path", list(sys.path))
        for name in ("main", "kit_helper"):
            self.addCleanup(sys.modules.pop, name, None)

    def folder(self, name, source, settings="# config = 1"):
        place = tempfile.TemporaryDirectory()
        self.addCleanup(place.cleanup)
        folder = pathlib.Path(place.name, name)
        folder.mkdir()
        for file, text in {"main.py": source, "kit_helper.py": f"NAME = {name!r}", "service.toml": settings}.items():
            (folder / file).write_text(text)
        return folder

    def test_results_and_errors_are_those_of_a_host(self):
        def outcome(call, arguments):
            try:
                return call("later", **arguments)
            except RpcError as error:
                return error.code, error.message

        box = {"day": "2020-02-28"}
        with fake_node.FakeNode(SOURCE) as node, ServiceHarness(self.folder("one", SOURCE)) as service:
            node.start()
            self.assertEqual(service.call("later", box=box), [{"day": "2020-02-29"}, 1])
            for arguments in [{}, {"box": {"day": 3}}, {"bx": box}, *({"box": box, "days": n} for n in (2, 0, 9, "1"))]:
                self.assertEqual(outcome(service.call, arguments), outcome(node.invoke, arguments))

    def test_a_service_whose_folder_was_deleted_does_not_hide_the_next(self):
        for name in ("one", "two"):
            with ServiceHarness(folder := self.folder(name, NAMED)) as service:
                self.assertEqual(service.call("who")[:2], [name, name])
            shutil.rmtree(folder)

    def test_two_services_keep_their_own_modules_and_can_call_each_other(self):
        first = self.folder("one", NAMED)
        with ServiceHarness(first) as one, ServiceHarness(self.folder("two", NAMED)) as two:
            one.replace("two.who", lambda: two.call("who"))
            self.assertEqual([one.call("who"), one.call("ask")], [["one", "one", {}], ["two", "two", {}]])
        with ServiceHarness(first) as one, mock.patch("kit_helper.NAME", "patched"):
            self.assertEqual(one.call("who")[1], "patched")

    @unittest.skipUnless(importlib.util.find_spec("tomllib"), "this Python cannot read TOML")
    def test_variables_are_added_to_the_config_and_a_missing_one_is_named(self):
        folder = self.folder("one", NAMED, "vars.host = 'DB_HOST'\n[config]\ntax = 20\n")
        with ServiceHarness(folder, vars={"DB_HOST": "db"}) as service:
            self.assertEqual(service.call("who")[2], {"tax": 20, "host": "db"})
        for wrong in (None, {"host": "db"}, {"DB_HOST": 1}):
            self.assertRaisesRegex(ValueError, "DB_HOST", ServiceHarness, folder, vars=wrong)

    def test_the_config_comes_from_service_toml(self):
        folder = self.folder("one", NAMED, "[config]\ntax = 20\n")
        with ServiceHarness(folder, config={}) as service:
            self.assertEqual(service.call("who")[2], {})
        if importlib.util.find_spec("tomllib") or importlib.util.find_spec("tomli"):
            with ServiceHarness(folder) as service:
                self.assertEqual(service.call("who")[2], {"tax": 20})
        else:
            self.assertRaisesRegex(RuntimeError, "install tomli", ServiceHarness, folder)


class InAsyncTest(unittest.IsolatedAsyncioTestCase):
    async def test_the_harness_works_beside_the_loop_of_the_test(self):
        with ServiceHarness(Run, state=[1]) as shop:
            await asyncio.sleep(0)
            shop.advance(60)
            self.assertEqual(shop.call("health_check")["status"], "healthy")
            self.assertEqual(shop.stop(), [1])


class HealthWarnings(unittest.TestCase):
    def warnings_for(self, *results):
        remaining = iter(results)

        class Checked(BaseService):
            async def health_check(self):
                return next(remaining)

        with warnings.catch_warnings(record=True) as caught, ServiceHarness(Checked) as service:
            warnings.simplefilter("always", UserWarning)
            self.assertEqual([service.call("health_check") for _ in results], list(results))
        self.assertEqual(sum(each.category is UserWarning for each in caught), len(service.logs))
        return [line.message for line in service.logs]

    def test_a_result_is_judged_as_on_a_node(self):
        class Checked(BaseService):
            async def health_check(self):
                return self.config["result"]

        shared = pathlib.Path(__file__).resolve().parents[3] / "src/core/model/check_verdict_test.json"
        examples = json.loads(shared.read_text())
        with ServiceHarness(Checked) as service:
            self.assertEqual(service.health(), "unhealthy", "it has raised an exception")
            for verdict, results in examples.items():
                for result in results:
                    service.configure({"result": result})
                    self.assertEqual(service.health(), verdict, result)

    def test_a_service_without_a_check_is_healthy(self):
        with ServiceHarness(type("Plain", (BaseService,), {})) as service:
            self.assertEqual(service.health(), "healthy")

    def test_a_check_that_fails_every_second_time_gets_a_warning(self):
        self.assertIn("alternates", self.warnings_for(*[True, False] * 3)[0])
        self.assertEqual(self.warnings_for(True, False, False, False, True), [])
