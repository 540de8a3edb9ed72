"""The test kit gives the calls of a service the identities that a node gives them."""

import contextlib
import pathlib
import tempfile
import unittest

import fake_node  # noqa: F401 (puts the SDK on the path)
from service_framework import RpcError
from service_framework.testing import ServiceHarness

SOURCE = """
import asyncio
from service_framework import BaseService, context, service_method

class Run(BaseService):
    SERVICE_NAME = "desk"
    restarted_by = None

    @service_method
    async def restart(self):
        self.restarted_by = context().caller.user

    async def later(self, proxy):
        await asyncio.sleep(60)
        _, self.restart_error = await asyncio.gather(proxy.stock.count(), proxy.desk.restart(), return_exceptions=True)

    @service_method(role="viewer")
    async def ask(self, end: str, how: str):
        self.work = asyncio.create_task(self.later(getattr(self.proxy, how)() if how else self.proxy))
        await asyncio.sleep(50 if end == "hang" else 0)
        assert end != "fail"

    @service_method(role="viewer")
    async def detour(self):
        loop = asyncio.get_running_loop()
        await loop.run_in_executor(None, lambda: asyncio.run_coroutine_threadsafe(self.proxy.stock.count(), loop))
        await asyncio.sleep(1)
        self.work = asyncio.create_task(self.proxy.stock.count())
        self.spawn(self.proxy.stock.count())
        self.spawn(self.proxy.for_call().stock.count())
"""
OWN = "service:desk@test-node"


class Rights(unittest.TestCase):
    def test_only_as_service_gives_late_work_the_services_identity(self):
        stored = "\ufeffpromote_late_calls = true  # note\r\n[config]\r\n"
        for settings, end, how, users in (
                ("", "return", "", ["eve"]), ("", "fail", "", ["eve"]), ("", "hang", "", ["eve"]),
                (stored, "return", "", ["eve"]),
                ("", "return", "for_call", ["eve"]), ("", "hang", "for_call", []), (stored, "hang", "as_service", [OWN, OWN])):
            with self.subTest(settings=settings, end=end, how=how), tempfile.TemporaryDirectory() as folder:
                pathlib.Path(folder, "main.py").write_text(SOURCE)
                pathlib.Path(folder, "service.toml").write_bytes(settings.encode())
                with ServiceHarness(folder, config={}, replace={"stock.count": 1}) as desk:
                    desk.call_as("eve", "viewer")
                    with contextlib.nullcontext() if end == "return" else self.assertRaises(RpcError):
                        desk.call("ask", end=end, how=how)
                    desk.advance(100)
                    self.assertEqual([caller.user for caller in desk.callers], users)
                    self.assertEqual(desk.service.restarted_by, OWN if OWN in users else None)
                    if OWN not in users:
                        self.assertIn("spawn or as_service", desk.service.restart_error.message)

    def test_a_call_keeps_its_caller_through_an_executor_and_a_task_but_not_through_spawn(self):
        with tempfile.TemporaryDirectory() as folder:
            pathlib.Path(folder, "main.py").write_text(SOURCE)
            with ServiceHarness(folder, replace={"stock.count": 1}) as desk:
                desk.call_as("eve", "viewer")
                desk.call("detour")
                desk.advance(1)
                self.assertEqual([caller.user for caller in desk.callers], ["eve", "eve", OWN, "eve"])


if __name__ == "__main__":
    unittest.main()
