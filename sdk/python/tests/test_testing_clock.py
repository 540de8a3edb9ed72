"""The test kit's clock beside work that takes real time. Margins are one-sided, so that a slow machine cannot fail them."""

import asyncio
import concurrent.futures
import contextlib
import io
import os
import random
import socket
import subprocess
import threading
import time
import unittest

import test_testing
from service_framework import Errc, service_method
from service_framework.testing import ServiceHarness


async def in_thread(service, seconds):
    await service.run_blocking(time.sleep, seconds)


async def in_process(_, seconds):
    child = await asyncio.create_subprocess_exec("sleep", str(seconds))
    try:
        await child.wait()
    finally:
        await child.wait()


async def over_socket(_, seconds):
    ours, theirs = socket.socketpair()
    with ours:
        ours.setblocking(False)
        threading.Timer(seconds, theirs.close).start()
        await asyncio.get_running_loop().sock_recv(ours, 1)


async def hang(service):
    end = threading.Event()
    try:
        await service.run_blocking(end.wait, 60)
    finally:
        end.set()


async def outcome(work, limit):
    began = time.monotonic()
    try:
        await asyncio.wait_for(work, limit)
    except asyncio.TimeoutError:
        return "late" if time.monotonic() - began >= 0.9 * limit else "early"
    return "done"


class InCalls(test_testing.Started):
    def test_no_step_times_out_early_beside_timers_and_other_steps(self):
        async def steps(service, seed):
            draw = random.Random(seed)
            service.every(draw.uniform(0.3, 0.6), int)
            kinds = draw.choices([in_thread, in_process, over_socket], k=8)
            return [await outcome(kind(service, draw.uniform(0.03, 0.1)), draw.uniform(0.2, 0.3)) for kind in kinds]

        async def together(service):
            return sum(await asyncio.gather(*(steps(service, seed) for seed in range(3))), [])

        self.assertNotIn("early", self.inside(together))

    def test_earlier_work_does_not_shorten_a_timeout_and_the_clock_stays_exact(self):
        async def body(service):
            await in_thread(service, 0.3)
            return await outcome(hang(service), 0.2)

        self.assertEqual((self.inside(body), self.shop.elapsed), ("late", 0.2))

    def test_a_timeout_around_many_steps_fires(self):
        async def endless(service):
            while True:
                await asyncio.wait({service.spawn(in_thread(service, 0.01))}, timeout=0.2)

        self.assertEqual(self.inside(lambda service: outcome(endless(service), 0.3)), "late")

    def test_a_deadline_that_the_service_computes_passes(self):
        async def body(service):
            now = asyncio.get_running_loop().time
            deadline = now() + 0.1
            while now() < deadline:
                await in_thread(service, 0.01)
            return "passed"

        self.assertEqual(self.inside(body), "passed")

    def test_a_stream_of_real_steps_has_one_deadline(self):
        class Slow(test_testing.Run):
            @service_method(stream=True, timeout=0.2)
            async def lines(self):
                for _ in range(50):
                    yield await in_thread(self, 0.02)

        with ServiceHarness(Slow) as slow:
            self.assertEqual(self.code_of(slow.call, "lines"), Errc.timeout)

    def test_threads_that_are_older_than_the_harness_are_awaited(self):
        async def body(_):
            await asyncio.wrap_future(pool.submit(time.sleep, 0.05))
            future = asyncio.get_running_loop().create_future()
            pool.submit(time.sleep, 0.05)
            pool.submit(future.get_loop().call_soon_threadsafe, future.set_result, "done")
            return await future

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            pool.submit(int).result()
            with ServiceHarness(test_testing.Run, job_wait=60) as self.shop:
                self.assertEqual(self.inside(body), "done")

    @unittest.skipUnless(os.path.exists("/proc/thread-self/children"), "this kernel does not list children")
    def test_a_polled_child_process_is_awaited(self):
        async def poll():
            with subprocess.Popen(["sleep", "0.2"]) as child:
                while child.poll() is None:
                    await asyncio.sleep(0.3)

        self.assertEqual(self.inside(lambda _: outcome(poll(), 20)), "done")


class InBackground(test_testing.Started):
    def outcomes(self, work, seconds, **options):
        seen = []

        async def tick(service):
            seen.append(await outcome(work(service), 20))

        with ServiceHarness(test_testing.Run, **options) as self.shop:
            self.inside(lambda service: service.every(60, lambda: tick(service)))
            self.shop.advance(seconds)
        return seen

    def test_a_timer_gets_a_response_that_takes_longer_than_io_wait(self):
        self.assertEqual(self.outcomes(lambda service: over_socket(service, 0.25), 90, job_wait=60), ["done"] * 2)

    def test_jobs_under_a_timeout_may_take_longer_than_job_wait(self):
        self.assertEqual(self.outcomes(lambda service: in_thread(service, 2.2), 30, job_wait=2), ["done"])

    def test_a_silent_server_is_awaited_once_and_the_kit_says_so(self):
        ours, theirs = socket.socketpair()
        ours.setblocking(False)
        began = time.monotonic()
        with ours, theirs, contextlib.redirect_stderr(io.StringIO()) as printed:
            seen = self.outcomes(lambda _: asyncio.get_running_loop().sock_recv(ours, 1), 7990, job_wait=1, io_wait=0)
        self.assertGreater(len(seen), 90)
        self.assertLess(time.monotonic() - began, 50)
        self.assertEqual(printed.getvalue().count("raise job_wait"), 1)

    def test_a_listening_socket_does_not_hold_timeouts(self):
        async def idle(_):
            async with await asyncio.start_server(print, "127.0.0.1", 0):
                await asyncio.Event().wait()

        self.assertEqual(self.outcomes(idle, 30, job_wait=60), ["early"])
