"""One scenario of scans and writes gives the same results in Python, C++ and Node.js, on a node and in the test kits."""

import json
import pathlib
import subprocess

import nodejs
from service_framework.testing import ServiceHarness
from testbed.local import node as harness
from testbed.local.node import NodeCase

SDK = pathlib.Path(__file__).parents[2] / "sdk"

PROBE = """from service_framework import BaseService, RpcError, cluster, service_method
class Run(BaseService):
    @service_method(public=True)
    async def ask(self, function: str, arguments: list):
        try:
            if function == "store_write":
                return await cluster.store_write(self, [getattr(cluster, kind)(*rest) for kind, *rest in arguments])
            if function == "store_scan":
                return await cluster.store_scan(self, *arguments)
            return len(await cluster.store_keys(self, *arguments))
        except RpcError as error:
            return {"error": error.data["code"], "key": error.data.get("key"), "reason": error.data.get("reason")}
"""
INVALID = {"error": "invalid_params", "key": None, "reason": None}
LARGEST = "x" * (256 * 1024 - 2)


class Scenario(NodeCase):
    services = {"probe": {"main.py": PROBE}, "probe_cpp": (SDK / "cpp/testing/store_probe.cpp").read_bytes()}

    def ask(self, function, *arguments):
        return self.send({"function": function, "arguments": arguments})

    def write(self, *changes):
        versions = self.ask("store_write", *changes)
        self.assertIsInstance(versions, list)
        self.assertEqual([len(each) for each in versions], [24 * (kind == "Put") for kind, *_ in changes])
        return versions

    def refuse(self, *changes, reason=None):
        self.assertEqual(self.ask("store_write", *changes), INVALID | {"reason": reason})

    def scan(self, prefix="", after="", limit=256):
        page = self.ask("store_scan", prefix, after, limit)
        return [entry["key"] for entry in page["entries"]], page["next"]

    def check_versions(self):
        self.write()
        a, b, _ = self.write(("Put", "a", None, ""), ("Put", "b", [1]), ("Delete", "absent", ""))
        for stale in (("Put", "b", 2, ""), ("Put", "b", 2, "stale"), ("Delete", "b", ""), ("Delete", "absent", b)):
            self.assertEqual(self.ask("store_write", ("Delete", "a", a), stale, ("Put", "c", 3)),
                             {"error": "conflict", "key": stale[1], "reason": None})
        for invalid in (("Delete", "c"), ("Put", "", 1), ("Delete", "a\n"), ("Put", "d", LARGEST + "x"),
                        ("Delete", "a", "v" * 65)):
            self.refuse(("Put", "c", 3), invalid)
        self.refuse(*(("Put", str(n), n) for n in range(257)))
        self.assertEqual(self.ask("store_scan", "", "", 2), {"next": None, "entries": [
            {"key": "a", "value": None, "version": a}, {"key": "b", "value": [1], "version": b}]})
        self.write(("Delete", "a", a), ("Delete", "b", b))

    def check_pages(self):
        keys = ["a", "b", "b%", "bz", "bé", "b\uffff", "b😀", "c"]
        self.write(*(("Put", key, 0) for key in reversed(keys)))
        self.assertEqual(self.scan("b", "A", 2), (["b", "b%"], "b%"))
        self.assertEqual(self.scan("b", "b", 5), (keys[2:7], None))
        self.assertEqual(self.scan("b%"), (["b%"], None))
        self.assertEqual(self.scan("b", "c"), ([], None))
        for arguments in (("", "", 0), ("", "", -1), ("", "", 257), ("\n", "", 1), ("", "k" * 257, 1)):
            self.assertEqual(self.ask("store_scan", *arguments), INVALID)
        self.refuse(("Put", "a", LARGEST), ("Put", "b", LARGEST[1:]))
        self.write(("Put", "a", LARGEST), ("Put", "b", LARGEST[2:]))
        self.assertEqual(self.scan(), (["a", "b"], "b"))
        self.write(("Put", "a", [0] * 89_999))
        self.assertEqual(self.scan(), (["a"], "a"))
        self.write(*(("Delete", key) for key in keys))

    def check_limit_of_bytes(self):
        for n in range(128):
            self.write(("Put", f"{n:03}", LARGEST[3 + 33:]))
        self.refuse(("Delete", "000"), ("Put", "four", LARGEST[3 + 33:]), reason="store_full")
        self.write(("Put", "128", LARGEST[3 + 33:]), ("Delete", "000"))
        self.write(*(("Delete", f"{n:03}") for n in range(129)))

    def check_limit_of_keys(self):
        for first in range(0, 50_000, 250):
            self.write(*(("Put", f"{n:021}", 0) for n in range(first, first + 250)))
        self.refuse(("Put", "more", 0), reason="store_full")
        self.write(("Put", "more", 0), ("Delete", "0" * 21))
        self.assertEqual(self.ask("store_keys", ""), INVALID | {"reason": "needs_paging"})
        self.assertEqual(self.ask("store_keys", "0" * 17), 9999)

    def play(self, send):
        self.send = send
        self.check_versions()
        self.check_pages()
        self.check_limit_of_bytes()
        self.check_limit_of_keys()

    def play_on_node(self, service):
        self.node.wait_service(service, lambda entry: entry["status"] == "running", 300)
        self.play(lambda params: self.node.call(f"{service}/ask", params))

    def test_the_node_serves_python(self):
        self.play_on_node("probe")

    def test_the_node_serves_cpp(self):
        self.play_on_node("probe_cpp")

    @nodejs.needed
    def test_the_node_serves_nodejs(self):
        self.play_on_node(nodejs.install_probe(self.node))

    @nodejs.needed
    def test_the_kit_serves_nodejs(self):
        with nodejs.probe_in_kit() as send:
            self.play(lambda params: send("ask", params))

    def test_the_kit_serves_python(self):
        with ServiceHarness(self.node.folders.services / "probe") as kit:
            self.play(lambda params: kit.call("ask", **params))

    def test_the_kit_serves_cpp(self):
        def send(params):
            print(json.dumps(params), file=kit.stdin, flush=True)
            return json.loads(kit.stdout.readline())
        program = pathlib.Path(harness.PROGRAM).resolve().with_name("p2p_store_probe")
        with subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8") as kit:
            self.play(send)
        self.assertEqual(kit.returncode, 0)


if __name__ == "__main__":
    harness.main()
