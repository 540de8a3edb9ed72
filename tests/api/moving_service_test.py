"""What callers get while a deployed service has no copy. Its name, `shop`, differs from that of its folder."""

import concurrent.futures
import threading

from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.local.node import Node, main, run_program, write
from testbed.wire import LOOP, until

SHOP = """from service_framework import BaseService, service_method

class Run(BaseService):
    SERVICE_NAME = "shop"

    @service_method(public=True, role="viewer")
    async def where(self) -> str:
        return self.node_id
"""
BUYER = """from service_framework import BaseService, Errc, RpcError, service_method

async def outcome(call):
    try:
        await call
    except RpcError as error:
        return Errc(error.code).name
    return "ok"

class Run(BaseService):
    @service_method(public=True)
    async def outcomes(self) -> list:
        shop = self.proxy.shop
        return [await outcome(call) for call in (shop.where(), shop.where.map([{}]).__anext__(), shop.all().where())]
"""


class MovingService(ClusterCase):
    def setUp(self) -> None:
        super().setUp()
        self.source = self.folders.path / "work/shop_folder"
        for folder, text in (self.source, SHOP), (self.folders.path / "c1/buyer", BUYER):
            folder.mkdir(parents=True)
            write(folder / "main.py", text)
        self.first = self.node("c1")
        self.nodes = {"c1": self.first, "w1": self.node("w1"), "w2": self.node("w2")}
        self.wait_all_see(list(self.nodes.values()))

    def node(self, name: str, port: int = 0) -> Node:
        (self.folders.path / name).mkdir(exist_ok=True)
        args = ["--state-dir", self.folders.state, "--services-dir", self.folders.path / name, "--node-id", name]
        seed = [] if name == "c1" else ["--coord", f"{LOOP}:{self.first.port}"]
        node = Node("worker" if seed else "coordinator", folders=self.folders, flags=False, args=args + seed,
                    port=port, env=QUICK)
        self.addCleanup(node.close)
        return node

    def program(self, *words: str, works: bool = True) -> str:
        status, text, error = run_program(self.folders, *words, "--coord", f"{LOOP}:{self.first.port}")
        self.assertEqual(status == 0, works, text + error)
        return text + error

    def deploy(self, *options: str) -> None:
        self.program("deploy", str(self.source), "--healthy-for", "0s", *options)
        for node in self.nodes.values():
            node.wait_call("shop/where")
            names = self.folders.state / f"nodes/{node.port}/service-names.json"
            until(names.exists, f"{node.id} has heard that the first rollout has ended")

    def test_no_call_fails_during_a_handover(self) -> None:
        write(self.source / "service.toml", "exclusive = true\n")
        self.deploy("--copies", "1", "--node", "w1,w2")
        old = self.first.call("shop/where")
        has_moved = threading.Event()

        def statuses(node: Node) -> dict[int, bytes]:
            seen = {}
            while not has_moved.wait(0.005):
                response = node.rpc("shop/where")
                if node.id != old or b"accepts no new calls" not in response.body:
                    seen[response.status] = response.body
            return seen

        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            callers = pool.map(statuses, self.nodes.values())
            try:
                self.program("drain", old, "--yes")
                self.first.wait_call("shop/where", wanted="w2" if old == "w1" else "w1")
            finally:
                has_moved.set()
        for seen in callers:
            self.assertEqual(set(seen), {200}, seen)

    def test_it_is_unavailable_until_its_deployment_is_removed(self) -> None:
        self.deploy("--node", "w1")
        self.nodes["w1"].post("/admin/services/shop/disable")
        for node in self.nodes.values():
            until(lambda: node.get("/methods/shop/where").status != 200, "the copy has gone")
            for target in ("auto", "worker", "w1"):
                response = node.rpc("shop/where", target=target)
                self.assertEqual((response.code, response.headers.get("retry-after")), ("unavailable", "1"), (node.id, target))
            for path in ("/methods/shop/where", "/ui/services/shop/"):
                self.assertEqual(node.get(path).status, 503, path)
            for wrong in ("shpo", "shop_folder"):
                until(lambda: node.rpc(wrong + "/where").code == "service_not_found", wrong)
        self.assertIn("no copy is available", self.program("call", "shop.where", works=False))
        tool = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "shop-where", "arguments": {}}}
        self.assertIn("no copy is available", self.first.post("/mcp", tool).json["result"]["content"][0]["text"])
        self.assertEqual(self.first.call("buyer/outcomes"), ["unavailable"] * 3)

        self.nodes["w2"].stop()
        restarted = self.nodes["w2"] = self.node("w2", self.nodes["w2"].port)
        until(lambda: restarted.rpc("shpo/where").status == 404, "it has joined")
        self.assertEqual(restarted.rpc("shop/where").code, "unavailable")

        self.program("deploy", "rm", "shop_folder", "--yes")
        for node in self.nodes.values():
            until(lambda: node.rpc("shop/where").code == "service_not_found", f"{node.id} has forgotten it", 60)


if __name__ == "__main__":
    main()
