"""Start, reload and end of a service's process."""

import json
import contextlib
import pathlib
import socket
import unittest

import fake_node
from fake_node import TIMEOUT, Errc, FakeNode

SEED = """\
from service_framework import BaseService, service_method

class Run(BaseService):
    SERVICE_NAME = "my_service"
    
    def __init__(self, service_name: str, proxy_client=None):
        super().__init__(service_name, proxy_client)
        self.info.description = "My custom service"
        self.info.dependencies = ["system"]
    
    async def initialize(self):
        # Инициализация сервиса
        pass
    
    async def cleanup(self):
        # Очистка ресурсов
        pass
    
    @service_method(description="Public API method", public=True)
    async def my_method(self, param: str) -> dict:
        # Вызов другого сервиса
        system_info = await self.proxy.system.get_system_info()
        
        return {
            "param": param,
            "hostname": system_info.get("hostname"),
            "service": self.service_name
        }
"""  # noqa: W293 (the blanks belong to the text)


class Start(unittest.TestCase):
    def run_host(self, source, **files):
        node = FakeNode(source, **files).__enter__()
        self.addCleanup(node.__exit__)
        return node

    def fails_to_start(self, source, **files):
        """The first message has the reason; then the process ends."""
        node = self.run_host(source, **files)
        failed = node.receive()
        self.assertEqual(failed["method"], "failed")
        self.assertEqual(node.exit_code(), 1)
        return failed["params"]

    def test_the_documented_template_runs_unchanged(self):
        node = self.run_host(SEED, name="folder")
        hello = node.start()
        self.assertEqual(hello["token"], fake_node.TOKEN)
        self.assertEqual(hello["service"]["name"], "my_service")
        self.assertEqual(hello["service"]["dependencies"], ["system"])
        id = node.ask("invoke", method="my_method", args={"param": "x"})
        node.send(id=node.expect("call")["id"], result={"hostname": "vm1"})
        self.assertEqual(node.answer_of(id), {"param": "x", "hostname": "vm1", "service": "my_service"})

    def test_an_error_in_main_is_reported_with_its_position(self):
        for source, message, line in (
            ("import os\nclass Run(:\n", "SyntaxError: invalid syntax", 2),
            ("import no_such_module\n", "ModuleNotFoundError: No module named 'no_such_module'", 1),
            (
                "from .parts import x\n",
                "ImportError: attempted relative import with no known parent package; write: from parts import x",
                1,
            ),
            ("\nimport sys\nsys.exit('no disk')\n", "SystemExit: no disk", 3),
            ("class Rum: pass\n", "main.py has no class Run; did you mean Rum?", 1),
            ("class Run: pass\n", "Run in main.py must be a subclass of BaseService: class Run(BaseService)", 1),
        ):
            with self.subTest(message):
                failed = self.fails_to_start(source)
                self.assertEqual(
                    (failed["message"], failed["file"], failed["line"]), (message, "main.py", line)
                )

    def test_an_error_in_another_file_is_reported_with_its_position(self):
        failed = self.fails_to_start("import parts\n", parts="x = 1\nx.y\n")
        self.assertEqual((failed["file"], failed["line"]), ("parts.py", 2))
        self.assertTrue(failed["traceback"].startswith("Traceback"))
        self.assertNotIn("importlib", failed["traceback"])

    def test_an_exception_in_the_constructor_is_reported(self):
        base = "from service_framework import BaseService\nclass Run(BaseService):\n    def __init__(self): "
        self.assertEqual(self.fails_to_start(base + "1 / 0")["line"], 3)
        self.assertIn(
            "do this in initialize()",
            self.fails_to_start(base + "super().__init__(); self.every(1, print)")["message"],
        )

    def test_an_exception_in_initialize_is_reported_after_hello(self):
        node = self.run_host(
            """
            import os
            from service_framework import BaseService
            class Run(BaseService):
                async def initialize(self):
                    os.environ["DB_URL"]
            """
        )
        node.send(id=node.expect("hello")["id"], result=node.welcome())
        failed = node.expect("failed")["params"]
        self.assertEqual(
            (failed["message"], failed["file"], failed["line"]), ("KeyError: 'DB_URL'", "main.py", 6)
        )
        self.assertEqual(node.exit_code(), 1)

    def test_describe_prints_the_service_or_the_error(self):
        for source, wanted in (
            ("print('hello')\n" + SEED, {"name": "my_service", "version": "1.0.0"}),
            ("x = 1\nx.y\n", {"file": "main.py", "line": 2}),
        ):
            node = FakeNode(source)
            process = node.run("--describe", str(node.service))
            self.addCleanup(node.close)
            printed, _ = process.communicate(timeout=TIMEOUT)
            self.assertEqual(process.returncode, 0)
            described = json.loads(printed)
            self.assertEqual({name: described[name] for name in wanted}, wanted)
        self.assertIn("has no attribute 'y'", described["error"])


LIFE = """
import asyncio
from service_framework import BaseService, service_method

class Run(BaseService):
    state = None

    def take_over(self, state):
        self.state = state

    async def initialize(self):
        self.logger.info("initialize %s", self.config)
        self.spawn(self.watch())
        self.every(0.01, self.tick)

    async def watch(self):
        try:
            await asyncio.Event().wait()
        finally:
            self.logger.info("watch ends")

    ticks = 0

    async def tick(self):
        self.ticks += 1
        if self.ticks == 1:
            raise ValueError("first tick")
        if self.ticks == 2:
            self.logger.info("second tick")

    async def config_changed(self):
        if self.config["interval"] < 0:
            raise ValueError("interval: is negative")

    async def cleanup(self):
        self.logger.info("cleanup")

    def hand_over(self):
        return {"before": self.state}

    @service_method
    async def look(self) -> list:
        (self.data_dir / "file").write_text("x")
        return [self.config, self.state, self.status, self.node_id, self.generation, str(self.data_dir)]

    @service_method
    async def wait(self, seconds: float):
        self.progress(0)
        await asyncio.sleep(seconds)
        return "ended"
"""


class Life(unittest.TestCase):
    def setUp(self):
        self.node = FakeNode(LIFE).__enter__()
        self.addCleanup(self.node.__exit__)

    def test_the_service_can_read_what_the_node_has_sent_at_the_start(self):
        self.node.start(state={"visits": 3})
        config, state, status, node_id, generation, folder = self.node.invoke("look")
        self.assertEqual((config, state, status), ({"interval": 10}, {"visits": 3}, "running"))
        self.assertEqual((node_id, generation), ("web-1", 3))
        self.assertEqual((pathlib.Path(folder) / "file").read_text(), "x")

    def test_new_settings_are_applied_or_refused(self):
        self.node.start()
        self.assertEqual(self.node.answer_of(self.node.ask("config", config={"interval": 5})), {})
        error = self.node.fails(self.node.ask("config", config={"interval": -1}), Errc.method_failed)
        self.assertEqual(error.message, "ValueError: interval: is negative")
        self.assertEqual(self.node.invoke("look")[0], {"interval": 5})

    def test_a_timer_continues_after_an_exception(self):
        self.node.start()
        failed = self.node.logged("timer failed")
        self.assertEqual(failed["level"], "error")
        self.assertIn("ValueError: first tick", failed["message"])
        self.node.logged("second tick")

    def test_shutdown_ends_tasks_then_calls_then_cleans_up_and_hands_over_state(self):
        self.node.start(state=7)
        id = self.node.ask("invoke", method="wait", args={"seconds": 0.1})
        self.node.expect("$/progress")
        self.assertEqual(self.node.stop(), {"before": 7})
        self.assertEqual(self.node.answer_of(id), "ended")
        order = [line for line in self.node.lines() if line in ("watch ends", "cleanup")]
        self.assertEqual(order, ["watch ends", "cleanup"])

    def test_a_call_that_does_not_end_in_time_is_cancelled(self):
        self.node.start()
        id = self.node.ask("invoke", method="wait", args={"seconds": 3600})
        self.node.expect("$/progress")
        self.node.stop(grace_ms=10)
        self.node.fails(id, Errc.cancelled)

    def test_a_service_can_be_stopped_before_it_has_started(self):
        self.node.expect("hello")
        self.assertIsNone(self.node.stop())

    def test_the_process_ends_when_the_node_is_gone(self):
        self.node.start()
        self.node.ask("invoke", method="wait", args={"seconds": 3600})
        self.node.expect("$/progress")
        self.node.socket.shutdown(2)
        self.assertEqual(self.node.exit_code(), 0)

    def test_the_process_ends_in_the_same_way_when_a_write_finds_the_node_gone(self):
        self.node.start()
        self.node.socket.shutdown(socket.SHUT_RD)
        with contextlib.suppress(ConnectionError):  # a log line may have ended it already
            self.node.ask("ping")
        self.assertEqual((self.node.exit_code(), self.node.process.stderr.read()), (0, ""))


if __name__ == "__main__":
    unittest.main()
