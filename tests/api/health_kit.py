"""A cluster with a service `shop`, whose copies break when the test creates a file."""

import collections
import concurrent.futures
import json

from testbed.local.cluster_kit import ClusterCase
from testbed.local.hosts import python_service
from testbed.local.node import run_program
from testbed.wire import LOOP, until

SHOP = """
    def has(self, flag):
        return (self.data_dir / flag).exists()

    async def initialize(self):
        while self.has("slow"):
            await asyncio.sleep(0.02)
        self.ready = True
        self.every(0.05, self.sweep)

    async def sweep(self):
        assert not self.has("timer")

    def health_check(self):
        with open(self.data_dir / "checks", "a") as checks:
            print(hasattr(self, "ready"), file=checks)
        while self.has("hangs"):
            time.sleep(0.02)
        return eval((self.data_dir / "health").read_text() or "None") if self.has("health") else None

    @method(idempotent=True)
    async def price(self, number: str = "1", seconds: float = 0.002) -> str:
        if self.has("broken"):
            raise ConnectionError("the database is gone")
        int(number)
        await asyncio.sleep(seconds)
        return self.node_id

    @method(timeout=1)
    async def order(self, seconds: float = 0) -> str:
        with open(self.data_dir / "orders", "a") as orders:
            print(file=orders)
        return await self.price(seconds=seconds)

    @method(stream=True)
    async def stock(self):
        for number in range(500):
            yield number
"""
QUICK_CHECKS = '[health]\ninterval = "100ms"\ntimeout = "2s"\n'
UNHEALTHY = '{"status": "unhealthy", "reason": f"no database at {time.time()}"}'


class HealthCase(ClusterCase):
    def start(self, toml="", files=None, args=()):
        """`entry` has no copy; `good` and `bad` have one each."""
        self.folders.supply("shop", files or python_service(SHOP, toml=toml))
        empty = self.folders.path / "empty"
        empty.mkdir(mode=0o755)
        self.entry = self.coordinator("--services-dir", str(empty), verbose=False)
        self.good, self.bad = (self.worker(self.entry, args=args, verbose=False) for _ in range(2))
        for node in (self.entry, self.good, self.bad):
            until(lambda node=node: len(self.explain(node).get("candidates", [])) == 2, "both copies are known", 120)

    def file(self, node, name):
        path = self.folders.state / "nodes" / str(node.port) / "data" / "shop" / name
        path.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
        return path

    def lines(self, node, name):
        path = self.file(node, name)
        return path.read_text().splitlines() if path.exists() else []

    @staticmethod
    def explain(node):
        return node.get("/methods/shop/price/explain").json

    def skipped(self, node):
        return {row["node_id"]: row["reason"] for row in self.explain(node)["excluded"] if row["node_id"] != self.entry.id}

    @staticmethod
    def answers(node, count, path="shop/price", params=None, **more):
        """How many calls of four callers each node has answered; errors are under None."""
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            return collections.Counter(pool.map(lambda _: node.rpc(path, params, **more).json.get("result"), range(count)))

    def cli(self, *words):
        return run_program(self.folders, *words, "--coord", f"{LOOP}:{self.entry.port}")

    def wait_listed(self, text, severity="problem"):
        def listed():
            return [row[severity] for row in json.loads(self.cli("status", "-o", "json")[1])[severity + "s"]]

        until(lambda: any(text in line for line in listed()), lambda: f"{text} in {listed()}", 45)
