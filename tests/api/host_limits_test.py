"""The environment and limits of a service's process, and what happens when it floods the node."""

import contextlib
import os
import re
import resource
import signal
import time
import unittest

from probe import small
from testbed.local import node as harness
from testbed.local.hosts import Calling, group, python_service, unharmed
from testbed.local.node import SANITIZED, Node, NodeCase
from testbed.local.tokens import SECRET
from testbed.wire import until

MEMBERS = """
    @method()
    async def environment(self) -> dict:
        return dict(os.environ)

    @method()
    async def proc(self, file: str) -> str:
        with open("/proc/self/" + file) as text:
            return text.read()

    @method()
    async def open_files(self) -> int:
        files = []
        try:
            while True:
                files.append(open("/dev/null"))
        except OSError:
            return len(files)

    @method()
    async def fork(self, count: int):
        self.children = [subprocess.Popen(["sleep", "60"]) for _ in range(count)]

    @method()
    async def grow(self):  # 100 MiB each second
        parts = []
        while True:
            parts.append(b"x" * (1 << 20))
            time.sleep(0.01)

    @method()
    async def idle_threads(self, count: int) -> int:
        together = threading.Barrier(count, timeout=20)
        with concurrent.futures.ThreadPoolExecutor(count) as pool:
            return len(list(pool.map(lambda _: together.wait(), range(count))))

    @method()
    async def share(self, mib: int):  # which the kernel does not count as data of the process
        self.held = mmap.mmap(-1, mib << 20)
        for _ in range(mib):
            self.held.write(bytes(1 << 20))

    @method()
    async def lines(self, count: int):
        for i in range(count):
            print("line", i)

    @method()
    async def complain(self):
        print("it rains", file=sys.stderr)

    @method()
    async def logs(self, count: int):
        for i in range(count):
            self.logger.info("record %d", i)

    @method()
    async def long_line(self, mib: int):
        for _ in range(mib):
            sys.stdout.write("x" * (1 << 20))
        print("and its end")

    @method()
    async def much(self, mib: int) -> str:
        return "x" * (mib << 20)
"""
IMPORTS = "import concurrent.futures\nimport mmap\nimport subprocess\nimport threading\nimport time\n"
LIMITS = """
env = ["FOR_IT", "MISSING"]
limits.memory_mib = 100
limits.processes = 20
limits.open_files = 50
limits.in_flight = 4
"""


class Limits(NodeCase):
    services = {
        "free": python_service(MEMBERS, IMPORTS),
        "narrow": python_service(MEMBERS, IMPORTS, LIMITS),
        "crowded": python_service(MEMBERS, IMPORTS, "limits.processes = 20"),
        "beside": small("well"),
    }
    options = {"env": {"JWT_SECRET_KEY": SECRET, "P2P_LOG_LEVEL": "info", "FOR_IT": "a word", "OTHER": "another"}}

    def test_its_environment_has_only_the_configured_variables(self):
        usual = {"PATH", "HOME", "LANG", "TZ", "PYTHONPATH", "PYTHONSAFEPATH", "LC_CTYPE"}
        for name, more in (("free", {}), ("narrow", {"FOR_IT": "a word"})):
            found = self.node.call(name + "/environment")
            self.assertEqual({key: value for key, value in found.items() if key not in usual}, more)
        self.assertNotIn(SECRET, self.node.call("free/proc", {"file": f"../{self.node.pid}/environ"}))

    def test_it_has_no_extra_privileges_core_dumps_or_files_of_the_node(self):
        status = self.node.call("free/proc", {"file": "status"})
        self.assertRegex(status, r"NoNewPrivs:\s1\n")
        self.assertRegex(status, r"Umask:\s0077\n")
        limits = self.node.call("free/proc", {"file": "limits"})
        self.assertRegex(limits, r"Max core file size +0 +0 ")
        self.assertRegex(limits, r"Max open files +256 +256 ")
        if not SANITIZED:
            self.assertRegex(limits, r"Max data size +\d+ ")
        files = os.listdir(f"/proc/{self.node.call('free/pid')}/fd")
        self.assertLess(len(files), 12, files)

    def test_open_files_are_limited(self):
        self.assertIn(self.node.call("narrow/open_files"), range(30, 50))

    @unittest.skipIf(SANITIZED, "a node with a sanitizer sets no such limit")
    def test_a_call_that_uses_too_much_memory_fails_alone(self):
        pid = self.node.call("narrow/pid")
        answer = self.node.rpc("narrow/grow")
        self.assertError(answer, 500, "method_failed")
        self.assertIn("MemoryError", answer.json["error"]["message"])
        self.assertEqual(self.node.call("narrow/pid"), pid)

    def test_memory_that_is_only_reserved_does_not_count(self):
        self.assertEqual(self.node.call("narrow/idle_threads", {"count": 100}), 100)  # 800 MiB of stacks

    def test_calls_over_twice_the_concurrency_are_refused(self):
        naps = [Calling(self.node, "narrow/nap", {"seconds": 6}) for _ in range(12)]
        codes = [nap.answer().code for nap in naps]
        self.assertEqual((codes.count(None), codes.count("overloaded")), (8, 4))

    def test_a_service_over_its_process_or_memory_limit_is_ended_with_all_its_processes(self):
        node = self.node
        with unharmed(node, "beside/mark"):
            pids = {name: node.call(name + "/pid") for name in ("narrow", "crowded")}
            forks = Calling(node, "crowded/fork", {"count": 200})
            node.rpc("narrow/share", {"mib": 200})  # its process may be ended before it responds
            until(lambda: not any(map(group, pids.values())), "all of them end")
            forks.answer()
            for name, words in (("crowded", "had too many processes: "), ("narrow", "used too much memory: ")):
                node.wait_log(f"{name}: run: its process {words}")
                self.assertNotEqual(node.wait_call(name + "/pid"), pids[name])

    def test_a_stopping_node_waits_for_its_cleanup_up_to_the_configured_time(self):
        cleanup = """
    async def cleanup(self):
        print("cleans up")
"""
        own = Node(services={name: python_service(cleanup, toml=f'timeouts.stop = "{stop}"')
                             for name, stop in (("decent", "20s"), ("stuck", "1s"))})
        self.addCleanup(own.close)
        pids = [own.call(name + "/pid") for name in ("decent", "stuck")]
        nap = Calling(own, "decent/nap", {"seconds": 2})
        until(lambda: own.call("decent/nap") == 1, "it naps")
        os.kill(pids[1], signal.SIGSTOP)
        self.assertEqual(own.stop(9), 0)
        self.assertEqual(nap.answer().status, 200)
        self.assertEqual([group(pid) for pid in pids], [[], []])
        self.assertIn("Service.decent | cleans up", own.log())

    def test_it_ends_when_the_node_is_killed(self):
        own = Node(services={"snake": python_service()})
        self.addCleanup(own.close)
        pid = own.call("snake/pid")
        own.signal(signal.SIGKILL)
        own.wait()
        until(lambda: not group(pid), "it ends", 10)


class Descriptors(unittest.TestCase):
    def test_services_leave_the_last_ones_to_clients(self):
        node = Node()
        self.addCleanup(node.close)
        used = len(os.listdir(f"/proc/{node.pid}/fd"))
        resource.prlimit(node.pid, resource.RLIMIT_NOFILE, (used + 60, used + 60))
        for number in range(20):
            node.folders.put(f"many{number}", python_service())
        refused = until(
            lambda: [s for s in node.get("/local/services").json["services"].values() if s["status"] == "error"],
            "a service too many",
            120,
        )
        self.assertIn("reserved for clients", refused[0]["reason"]["message"])
        self.assertIn(f"ulimit -n is {used + 60}", refused[0]["reason"]["message"])
        with contextlib.ExitStack() as stack:
            for _ in range(8):
                stack.enter_context(node.connect())
            self.assertEqual(node.request("GET", "/health").status, 200)


class Flood(NodeCase):
    services = {"snake": python_service(MEMBERS, IMPORTS), "beside": small("well")}
    options = {"verbose": False}

    def flood(self, method, **params):
        with unharmed(self.node, "beside/mark", mib=10):
            return self.node.rpc("snake/" + method, params, timeout=60)

    def test_a_flood_of_log_lines_is_limited_and_the_rest_counted(self):
        for method, words in (("lines", "line"), ("logs", "record")):
            before, begun = len(self.node.log()), time.monotonic()
            self.assertEqual(self.flood(method, count=100000).status, 200)

            def told(before=before, words=words):
                log = self.node.log()[before:]
                taken = len(re.findall(rf"Service.snake \| {words} \d", log))
                return taken, sum(map(int, re.findall(r"(\d+) log lines were dropped", log)))

            until(lambda: sum(told()) == 100000, told)
            # 5000 at once, and 1000 a second: a busy machine takes longer to write them.
            self.assertLessEqual(told()[0], 5001 + 1000 * (time.monotonic() - begun))

    def test_equal_lines_on_stderr_are_all_logged(self):
        for _ in range(3):
            self.node.call("snake/complain")
        until(lambda: self.node.log().count("| WARN  | Service.snake | it rains") == 3, "three lines", 5)

    def test_a_line_of_100_mib_is_truncated(self):
        self.assertEqual(self.flood("long_line", mib=100).status, 200)
        self.node.wait_log("Service.snake | xxx")
        self.assertLess(max(map(len, self.node.log().splitlines())), 9000)

    def test_a_response_of_100_mib_fails_only_its_call(self):
        pid = self.node.call("snake/pid")
        self.assertError(self.flood("much", mib=100), 413, "too_large")
        self.assertEqual(self.node.call("snake/pid"), pid)


if __name__ == "__main__":
    harness.main()
