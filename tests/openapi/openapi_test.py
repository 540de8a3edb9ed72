"""GET /openapi.json in the hands of others: a linter, a generator of clients, and a validator of responses.

Their packages are installed with `npm ci` into the build tree. Without node or npm, or without a connection to a registry, the
tests are skipped.
"""

import json
import pathlib
import shutil
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "api"))

import node as harness  # noqa: E402
import npm_packages  # noqa: E402
from node import NodeCase  # noqa: E402
from wire import LOOP  # noqa: E402

SUMS = """
from service_framework import BaseService, service_method


class Run(BaseService):
    @service_method(description="Adds two numbers", public=True, role="viewer")
    async def add(self, left: int, right: int = 1) -> int:
        return left + right

    @service_method(description="Counts", public=True, role="viewer", stream=True)
    async def count(self, to: int = 3):
        for number in range(to):
            yield number
"""


class OpenApi(NodeCase):
    services = {"sums": {"main.py": SUMS}}

    @classmethod
    def setUpClass(cls):
        cls.tools = npm_packages.install(HERE)
        super().setUpClass()
        cls.node.wait_call("sums/add", {"left": 1})
        cls.files = cls.node.folders.path
        cls.document = cls.save("openapi.json", cls.node.get("/openapi.json").body)

    @classmethod
    def save(cls, name, content):
        file = cls.files / name
        file.write_bytes(content)
        return file

    def run_tool(self, *words):
        done = subprocess.run(
            ["node", *map(str, words)], cwd=self.tools, capture_output=True, text=True, timeout=300, check=False
        )
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def tool(self, name):
        """A script of this folder, beside the packages that it imports."""
        return shutil.copy(HERE / name, self.tools)

    def test_a_linter_finds_nothing(self):
        one = self.save("one.json", self.node.get("/openapi.json?service=system").body)
        self.run_tool(self.tool("lint.mjs"), self.document, one)

    def test_a_generated_client_calls_methods(self):
        self.tool("client.ts")
        generator = self.tools / "node_modules/openapi-typescript/bin/cli.js"
        self.run_tool(generator, self.document, "-o", "p2p.d.ts", "--default-non-nullable=false")
        compiler = self.tools / "node_modules/typescript/bin/tsc"
        options = ["--strict", "--skipLibCheck", "--target", "es2022", "--module", "nodenext", "--lib", "es2022,dom"]
        self.run_tool(compiler, *options, "client.ts")
        said = json.loads(self.run_tool("client.js", f"http://{LOOP}:{self.node.port}", self.node.token()))
        expected = {"total": 3, "wrong": 422, "pong": True, "node": True, "unknown": "node_not_found"}
        self.assertEqual(said, expected)

    def test_responses_are_as_described(self):
        trace = self.node.rpc("sums/add", {"left": 1}).headers["x-trace-id"]
        named = {"id": self.node.id, "trace_id": trace}
        responses = []

        def keep(path, verb, response):
            kind = response.headers["content-type"].partition(";")[0]
            body = response.json if kind.endswith("json") else response.body.decode()
            responses.append({"path": path, "verb": verb, "status": response.status, "type": kind, "body": body})

        runbooks = {"runbooks": [{"name": "vacuum", "job": {"command": "true"}, "schedule": {"cron": "0 0 29 2 *"},
                                  "params": [{"name": "table", "pattern": "[a-z]+", "default": "orders"}]}]}
        self.assertEqual(self.node.post("/runbooks", runbooks).status, 200)
        sent = {
            "/runbooks": runbooks,
            "/runbooks/{name}/pause": {},
            "/notify/receivers": {"name": "ops", "runbook": "vacuum"},
            "/notify/mute": {"nodes": ["*"], "duration_ms": 60000},
            "/rpc/sums/add": {"params": {"left": 1}},
            "/rpc/{service}/{method}": {"params": {"no": 1}},
            "/rpc": [{"jsonrpc": "2.0", "method": "system/ping", "id": 1}, {"jsonrpc": "2.0", "method": "no/no", "id": 2}],
            "/local/call/{service}/{method}": {},
            "/admin/broadcast": {"method": "system/ping", "select": {"nodes": ["*", "nobody"]}},
            "/admin/cache/invalidate": {"service": "system"},
            "/admin/nodes/{id}/resume": None,
            "/admin/services/{name}/reload": None,
            "/admin/users": {"name": "alice"},
            "/auth/token": {"node_id": "me"},
        }
        for path, operations in json.loads(self.document.read_bytes())["paths"].items():
            if path == "/events":  # does not end
                continue
            for verb, operation in operations.items():
                parameters = [one for one in operation.get("parameters", []) if one.get("in") == "path"]
                target = path
                for one in parameters:
                    target = target.replace("{%s}" % one["name"], named.get(one["name"], one.get("example", "none")))
                if verb == "get":
                    keep(path, verb, self.node.get(target))
                elif path in sent:
                    keep(path, verb, self.node.post(target, sent[path]))
        self.assertGreater(len(responses), 35)
        self.run_tool(self.tool("responses.mjs"), self.document, self.save("responses.json", json.dumps(responses).encode()))


if __name__ == "__main__":
    harness.main()
