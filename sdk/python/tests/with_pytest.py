"""The test kit beside pytest-asyncio and freezegun. pytest runs this file, as the test host.python_kit_pytest."""

from __future__ import annotations

import asyncio
import datetime
import os
import socket
import subprocess
import sys
import time

import pytest
import pytest_asyncio
from freezegun import freeze_time
from service_framework import BaseService, RpcError, service_method
from service_framework.testing import ServiceHarness


class Run(BaseService):
    async def initialize(self):
        self.seen = []
        if self.config:
            await self.ask()

    @service_method
    async def ask(self):
        reader, writer = await asyncio.open_connection(*self.config["server"])
        self.seen.append((await asyncio.wait_for(reader.read(), 20)).decode())
        writer.close()
        return self.seen[-1]

    @service_method
    def ask_in_thread(self):
        with socket.create_connection(tuple(self.config["server"]), 20) as connection:
            return connection.recv(100).decode()

    @service_method
    async def watch(self):
        self.every(60, self.ask)

    @service_method
    def age(self, day: datetime.date, moment: datetime.datetime) -> tuple[int, int, float, datetime.date]:
        return (datetime.date.today() - day).days, moment.year, time.time(), day

    @service_method(timeout=0.1)
    async def endless(self):
        while True:
            await self.run_blocking(time.sleep, 0.01)


@pytest_asyncio.fixture
async def server():
    async def serve(_, writer):
        await asyncio.sleep(started.delay)
        writer.write(started.answer().encode())
        writer.close()

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as started:
        started.delay, started.answer = 0, lambda: "hello"
        yield started


@pytest.fixture
def service(server):
    with ServiceHarness(Run, config={"server": server.sockets[0].getsockname()}, job_wait=60) as started:
        yield started


def test_a_plain_fixture_and_a_plain_test_reach_the_server(service):
    service.call("ask")
    assert service.service.seen == ["hello"] * 2


@pytest.mark.asyncio
async def test_tasks_of_an_async_test_reach_the_server(service):
    async def call(method):
        return service.call(method)

    assert await asyncio.gather(call("ask"), call("ask_in_thread"), call("ask")) == ["hello"] * 3
    assert await asyncio.to_thread(service.call, "ask") == "hello"


@pytest.mark.asyncio
async def test_timers_reach_a_slow_server(service, server):
    server.delay = 0.2
    service.call("watch")
    service.advance(90)
    assert service.service.seen == ["hello"] * 3


@pytest.mark.asyncio
async def test_the_server_may_call_the_service(service, server):
    server.answer = lambda: service.call("health_check")["status"]
    assert service.call("ask") == "healthy"


@pytest.mark.asyncio
async def test_sockets_timers_and_timeouts_work_in_frozen_time(service):
    with freeze_time("2020-01-01") as frozen:
        service.call("watch")
        frozen.tick(3600)
        service.advance(90)
        assert service.service.seen == ["hello"] * 3
        with pytest.raises(RpcError, match="deadline"):
            service.call("endless")


@freeze_time("2020-01-03")
def test_a_service_sees_the_frozen_time_and_takes_dates():
    with ServiceHarness(Run) as service:
        assert service.call("age", day="2020-01-01", moment="1999-05-05T00:00:00Z") == [2, 1999, 1578009600, "2020-01-01"]


def test_the_sdk_may_be_imported_in_frozen_time():
    source = """
import freezegun
with freezegun.freeze_time("2020-01-03"):
    import service_framework.testing
from with_pytest import test_a_service_sees_the_frozen_time_and_takes_dates as test
test()"""
    subprocess.run([sys.executable, "-c", source], cwd=os.path.dirname(__file__), check=True, timeout=60)
