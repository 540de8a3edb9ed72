"""Services whose process crashes or hangs: pending calls fail at once or at their deadline, other services are not
affected, and the service is restarted (docs/protocol/service-host.md)."""

import os
import signal
import time

from probe import small
from stream_kit import Reading
from testbed.local import node as harness
from testbed.local.hosts import Calling, group, python_service, unharmed
from testbed.local.node import NodeCase, replace
from testbed.wire import until

CRASHES = {  # what ends the process: what is said of it
    "segv": ("ctypes.string_at(0)", "was killed by signal 11 (SIGSEGV)"),
    "abort": ("os.abort()", "was killed by signal 6 (SIGABRT)"),
    "kill": ("os.kill(os.getpid(), signal.SIGKILL)", "was killed by signal 9 (SIGKILL)"),
    "leave": ("os._exit(4)", "exited with status 4"),
    "exit": ("sys.exit(3)", "exited with status 3"),
}
HANGS = {  # what keeps it from answering: how many calls of it
    "spin": ("while True: pass", 1),
    "sleep": ("time.sleep(600)", 1),
    "stop": ("os.kill(os.getpid(), signal.SIGSTOP)", 1),
    "cling": ("while True:\n            try: await asyncio.sleep(600)\n            except BaseException: pass", 32),
}


def doing(what, **more):
    members = f"""
    @method()
    async def do(self):
        {what}
"""
    return python_service(members, "import ctypes", **more)


def dying(after):
    """It has crashed as soon as it runs."""
    return python_service(f"""
    async def initialize(self):
        asyncio.get_running_loop().call_later({after}, os.abort)
""")


class Trouble(NodeCase):
    """What hangs does so from the start: it takes the node some seconds to be sure of it."""

    services = {
        "beside": small("well"),
        "snake": python_service(),
        "victim": python_service(),
        "dying": dying(0.05),
        **{name: doing(what) for name, (what, _) in CRASHES.items()},
        **{name: doing(what, toml='limits.hang_timeout = "1s"') for name, (what, _) in HANGS.items()},
    }

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.pids = {name: cls.node.call(name + "/pid") for name in HANGS}
        cls.hanging = {
            name: [Calling(cls.node, name + "/do", timeout_ms=3000 if name == "cling" else 500) for _ in range(count)]
            for name, (_, count) in HANGS.items()
        }

    def test_after_a_crash_calls_fail_at_once_and_the_service_restarts(self):
        node = self.node
        pids = {name: node.call(name + "/pid") for name in CRASHES}
        with unharmed(node, "beside/mark", "snake/pid"):
            for name, (_, words) in CRASHES.items():
                with self.subTest(name):
                    nap = {"service": name, "method": "nap", "args": {"seconds": 30}}
                    waiting = [Calling(node, name + "/nap", nap["args"]), Calling(node, "snake/ask", nap)]
                    until(lambda name=name: node.call(name + "/nap") == 2, "they nap")
                    begun = time.monotonic()
                    node.rpc(name + "/do")
                    for call in waiting:
                        answer = call.answer()
                        self.assertError(answer, 503, "unavailable", -32011)
                        self.assertIn(words, answer.json["error"]["message"])
                    self.assertLess(time.monotonic() - begun, 10)
                    node.wait_log(f"{name}: run: its process {words}")
            for name, pid in pids.items():
                self.assertNotEqual(node.wait_call(name + "/pid"), pid)

    def test_a_crash_ends_streams_and_nested_calls(self):
        node = self.node
        with Reading(node, "victim/trickle") as reading:
            self.assertEqual(reading.line(), {"item": 1})
            asks = Calling(node, "victim/ask", {"service": "snake", "method": "nap", "args": {"seconds": 60}})
            until(lambda: node.call("snake/nap") == 1, "what it asks for runs")
            os.kill(node.call("victim/pid"), signal.SIGKILL)
            self.assertEqual(reading.line()["error"]["data"]["code"], "unavailable")
        self.assertError(asks.answer(), 503, "unavailable")
        until(lambda: node.call("snake/nap") == 0, "what it has asked for is given up")

    def test_a_hanging_service_times_out_and_is_restarted(self):
        with unharmed(self.node, "beside/mark", "snake/pid"):
            for name, calls in self.hanging.items():
                for call in calls:
                    self.assertError(call.answer(), 504, "timeout")
                    self.assertLess(call.seconds, 10)
            for name, pid in self.pids.items():
                until(lambda pid=pid: not group(pid), f"the process of {name} is ended")
                self.assertNotEqual(self.node.wait_call(name + "/pid"), pid)
        for name in ("spin", "sleep", "stop"):
            self.assertIn(f"{name}: run: its process does not respond", self.node.log())
        self.assertIn("has not finished 32 cancelled calls", self.node.log())
        self.assertIn('main.py", line', self.node.log())  # where it spins

    def test_a_service_that_crashed_5_times_has_failed_and_is_tried_again_later(self):
        entry = self.node.wait_service("dying", lambda entry: entry["status"] == "failed")
        self.assertRegex(entry["reason"]["message"], r"signal 6 \(SIGABRT\).*retrying every 30 s")
        self.assertIn("retry_at", entry)
        self.assertRegex(self.node.log(), r"(?s)retrying in 1 s.*retrying in 8 s")
        starts = self.node.log().count("starting the process of dying")
        self.assertGreaterEqual(starts, 5)
        until(lambda: self.node.log().count("starting the process of dying") > starts, "the next try", 60)
        replace(self.node.folders.services / "dying/main.py", dying(600)["main.py"])
        self.node.wait_call("dying/pid")


if __name__ == "__main__":
    harness.main()
