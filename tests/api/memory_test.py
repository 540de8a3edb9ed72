"""Large results and parameters are given back: what a node holds afterwards does not depend on them."""

import concurrent.futures
import contextlib
import http.client
import json
import unittest

from testbed.local.cluster_kit import ClusterCase
from testbed.local.hosts import python_service
from testbed.local.node import SANITIZED, main
from testbed.wire import LOOP, exchange, until

MEMBERS = """
    @method()
    async def much(self, mib: int) -> str:
        return "x" * (mib << 20)

    @method()
    async def some(self, size: int) -> str:
        return "x" * size

    @method()
    async def length(self, text: str) -> int:
        return len(text)
"""


@unittest.skipIf(SANITIZED, "AddressSanitizer holds freed memory back")
class GivenBack(ClusterCase):
    """Bounds are several times what is measured, and a fraction of what one kept buffer for each result would need."""

    def setUp(self):
        super().setUp()
        self.folders.put("large", python_service(MEMBERS))
        self.first = self.coordinator()
        self.first.wait_call("large/much", {"mib": 1})

    @staticmethod
    def held(pid):
        with open(f"/proc/{pid}/status", encoding="ascii") as status:
            return next(int(line.split()[1]) // 1024 for line in status if line.startswith("VmRSS"))

    @contextlib.contextmanager
    def returns(self, mib, *pids):
        before = [self.held(pid) for pid in pids]
        yield
        now = []
        until(
            lambda: now.clear() or now.extend(map(self.held, pids)) or all(a < b + mib for a, b in zip(now, before)),
            lambda: f"MiB before {before}, now {now}",
            20,
        )

    def test_idle_connections_hold_nothing_of_their_large_responses(self):
        token = self.first.token()
        with contextlib.ExitStack() as stack, self.returns(30, self.first.pid):
            for _ in range(30):
                client = stack.enter_context(contextlib.closing(http.client.HTTPConnection(LOOP, self.first.port, timeout=60)))
                answer = exchange(client, "POST", "/rpc/large/much", {"params": {"mib": 10}}, token)
                self.assertGreater(len(answer.body), 10 << 20)

    def test_responses_that_are_dropped_for_their_idempotency_keys_are_freed(self):
        with self.returns(30, self.first.pid):
            for key in range(100):
                answer = self.first.rpc("large/some", {"size": 900_000}, headers={"Idempotency-Key": str(key)})
                self.assertGreater(len(answer.body), 900_000)

    def test_links_between_nodes_and_to_services_hold_nothing_of_large_results(self):
        worker = self.worker(self.first)
        self.wait_all_see([self.first, worker])
        call = {"method": "much", "params": {"mib": 10}, "target": worker.id}
        small = {**call, "params": {"mib": 0}}
        until(lambda: self.first.post("/rpc/large/much", small).status == 200, "the worker offers it", 60)
        services = [node.call("large/pid", target="local") for node in (self.first, worker)]
        with self.returns(40, self.first.pid, worker.pid, *services):
            with concurrent.futures.ThreadPoolExecutor(2) as pool:
                for answer in pool.map(lambda _: self.first.post("/rpc/large/much", call, timeout=60), range(20)):
                    self.assertEqual(answer.status, 200, answer)

    def test_the_heap_that_a_series_of_documents_has_used_is_given_back(self):
        self.first.call("large/much", {"mib": 3})
        with self.returns(5, self.first.pid), concurrent.futures.ThreadPoolExecutor(4) as pool:
            for result in pool.map(lambda _: len(self.first.call("large/much", {"mib": 3})), range(80)):
                self.assertEqual(result, 3 << 20)

    def test_a_broadcast_that_is_kept_holds_nothing_of_its_parameters(self):
        self.first.wait_call("large/length", {"text": "abc"}, 3)
        body = json.dumps({"method": "large/length", "params": {"text": "x" * 900_000}, "include_self": True}).encode()
        with self.returns(20, self.first.pid):
            for _ in range(60):
                answer = self.first.post("/admin/broadcast", body, headers={"Content-Type": "application/json"})
                self.assertEqual(answer.json["results"][0]["result"], 900_000, answer)


if __name__ == "__main__":
    main()
