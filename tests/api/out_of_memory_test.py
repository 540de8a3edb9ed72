"""Results for which there is not enough memory: their calls get an error, and the node and its services go on."""

import collections
import resource
import unittest

from probe import small
from testbed.local import node as harness
from testbed.local.hosts import Calling, python_service
from testbed.local.node import SANITIZED, NodeCase
from testbed.wire import until

MIB = 1 << 20
CPP = """
#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  SERVICE_METHOD(text, (mib), public = true, role = "viewer", timeout = 600);
  std::string text(int mib) { return std::string(std::size_t(mib) << 20, 'x'); }
  SERVICE_METHOD(numbers, (count), public = true, role = "viewer", timeout = 600);
  std::vector<int> numbers(int count) { return std::vector<int>(std::size_t(count), 7); }
};
EXPORT_SERVICE(Run)
"""
PYTHON = """
    @method(timeout=600)
    async def text(self, mib: int) -> str:
        return "x" * (mib << 20)

    @method(timeout=600)
    def text_of_thread(self, mib: int) -> str:
        return "x" * (mib << 20)

    @method(timeout=600)
    async def late_text(self, mib: int) -> str:
        await asyncio.sleep(0.5)
        return "x" * (mib << 20)

    @method(timeout=600)
    async def held_text(self, mib: int) -> str:
        text = "x" * (mib << 20)
        await asyncio.sleep(0.5)
        return text
"""


def resident_mib(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) // 1024 for line in status if line.startswith("VmRSS"))


def as_list(document):
    return document if isinstance(document, list) else [document]


def outcomes(node, path, count, **params):
    """How many of `count` calls at once ended how: {(200, None): 12, (503, "overloaded"): 8}"""
    calls = [Calling(node, path, params, timeout=600) for _ in range(count)]
    answers = [call.answer() for call in calls]
    for answer in answers:
        if answer.status == 503:
            assert "retry-after" in answer.headers, answer
    return collections.Counter((answer.status, answer.code) for answer in answers)


@unittest.skipIf(SANITIZED, "a sanitizer reserves terabytes of addresses, so that no such limit can be set")
class LimitedNode(NodeCase):
    services = {"big": CPP, "snake": python_service(PYTHON), "beside": small("well")}
    options = {"verbose": False}

    def limit(self, mib):
        """As `ulimit -v`, for a node that has started: `mib` more than it has reserved."""
        with open(f"/proc/{self.node.pid}/statm") as statm:
            reserved = int(statm.read().split()[0]) * resource.getpagesize()
        limit = reserved + mib * MIB
        resource.prlimit(self.node.pid, resource.RLIMIT_AS, (limit, resource.RLIM_INFINITY))
        self.addCleanup(
            resource.prlimit, self.node.pid, resource.RLIMIT_AS, (resource.RLIM_INFINITY, resource.RLIM_INFINITY)
        )

    def test_many_large_results_do_not_end_the_node(self):
        for path in ("big/text", "snake/text"):
            with self.subTest(path):
                self.node.call(path, {"mib": 1})
                self.limit(100)
                others = [Calling(self.node, "beside/mark", timeout=600) for _ in range(20)]
                ended = outcomes(self.node, path, 20, mib=10)
                self.assertEqual({other.answer().status for other in others}, {200})
                self.assertLessEqual(ended.keys(), {(200, None), (503, "overloaded"), (413, "too_large")}, ended)
                self.assertEqual(self.node.call(path, {"mib": 1}), "x" * MIB)

    def test_an_error_instead_of_a_large_response_says_that_the_methods_have_run(self):
        """In a batch: each result fits, and all together do not."""
        self.node.call("snake/text", {"mib": 1})
        self.limit(34)
        until(lambda: self.node.metric("p2p_waiting_limit_bytes") < 12 * MIB, "the node knows its limit", 30)
        for sizes in ((6, 6), (5, 5, 4), (5, 5, 4)):
            batch = [
                {"jsonrpc": "2.0", "method": "snake.text", "params": {"mib": mib}, "id": mib} for mib in sizes
            ]
            answer = self.node.post("/rpc", batch, timeout=600)
            if answer.status == 503:   # memory ran out while the response itself was written
                errors = [answer.json]
            else:
                self.assertEqual(answer.status, 200, answer)
                errors = [one["error"]["data"] for one in as_list(answer.json) if "error" in one]
            self.assertTrue(errors, "it fits")
            for error in errors:
                self.assertIn(error["code"], ("overloaded", "too_large"), error)
                self.assertIs(error["sent"], True, error)
        self.assertEqual(self.node.rpc("beside/mark").status, 200)

    def test_a_result_that_never_fits_ends_its_call_alone(self):
        self.limit(60)
        for path, params in (("big/text", {"mib": 200}), ("big/numbers", {"count": 10_000_000})):
            answer = self.node.rpc(path, params)
            self.assertIn((answer.status, answer.code), {(503, "overloaded"), (413, "too_large")}, answer)
            self.assertIn("memory", answer.json["error"]["message"])
            self.assertEqual(self.node.rpc("beside/mark").status, 200)
        text = self.node.request("GET", "/metrics").body.decode()
        self.assertRegex(text, r"(?m)^p2p_memory_refusals_total \d")


class ManyAtOnce(NodeCase):
    services = {"snake": python_service(PYTHON, toml="limits.memory_mib = 256")}
    options = {"verbose": False}

    def test_a_python_service_survives_fifty_results_of_10_mb_at_once(self):
        pid = self.node.call("snake/pid")
        # What methods hold while they wait must stay below the limit, or a slow run has its process stopped.
        for method, calls in (("text", 50), ("text_of_thread", 50), ("late_text", 50), ("held_text", 12)):
            with self.subTest(method):
                ended = outcomes(self.node, "snake/" + method, calls, mib=10)
                self.assertLessEqual(ended.keys(), {(200, None), (503, "overloaded")}, ended)
                self.assertGreater(ended[200, None], calls // 2, ended)
                self.assertEqual(self.node.call("snake/pid"), pid)
                until(lambda: resident_mib(pid) < 100, lambda: f"it still holds {resident_mib(pid)} MiB")


if __name__ == "__main__":
    harness.main()
