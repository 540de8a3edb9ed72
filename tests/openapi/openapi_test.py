"""GET /openapi.json in the hands of others: a linter, a generator of clients, and a validator of responses.

Their packages are installed with `npm ci` into the build tree. Without node or npm, or without a connection to a registry, the
tests are skipped.
"""

import json
import pathlib
import re
import shutil
import subprocess

from testbed import RUN, npm_packages
from testbed.local import node as harness
from testbed.local.node import NodeCase
from testbed.network.isolated_run import ISOLATED, why_not
from testbed.wire import LOOP
from tour import JOBS, recorded

HERE = pathlib.Path(__file__).resolve().parent


# Their success needs a client's keys, a package's bytes, several coordinators or a fault; the stream of events never ends.
NOT_OBSERVED = {"acknowledgeAuditGap", "claimUser", "confirmCa", "followEvents", "handOverWriter", "joinCluster", "putPackage",
                "putPackageChunks", "putPackageIndex",
                "recoverCoordinator"}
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

    def run_tool(self, *words, status=0):
        done = subprocess.run(
            ["node", *map(str, words)], cwd=self.tools, capture_output=True, text=True, timeout=300, check=False
        )
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout

    def tool(self, name):
        """A script of this folder, beside the packages that it imports."""
        return shutil.copy(HERE / name, self.tools)

    def test_a_linter_finds_nothing(self):
        one = self.save("one.json", self.node.get("/openapi.json?service=system").body)
        self.run_tool(self.tool("lint.mjs"), self.document, one)

    def test_a_generated_client_calls_methods_and_runs_a_job(self):
        self.tool("client.ts")
        generator = self.tools / "node_modules/openapi-typescript/bin/cli.js"
        self.run_tool(generator, self.document, "-o", "p2p.d.ts", "--default-non-nullable=false")
        compiler = self.tools / "node_modules/typescript/bin/tsc"
        options = ["--strict", "--skipLibCheck", "--target", "es2022", "--module", "nodenext", "--lib", "es2022,dom"]
        self.run_tool(compiler, *options, "client.ts")
        said = json.loads(self.run_tool("client.js", f"http://{LOOP}:{self.node.port}", self.node.token()))
        expected = {"total": 3, "wrong": 422, "pong": True, "node": True, "unknown": "node_not_found",
                    "batches": [[self.node.id]], "misspelled": False, "outcomes": ["ok"], "output": ["hello"],
                    "receiver": ["failed"], "sums": [5]}
        self.assertEqual(said, expected)

    def check(self, document, exchanges, status=0):
        file = self.save("exchanges.json", json.dumps(exchanges).encode())
        return self.run_tool(self.tool("responses.mjs"), document, file, status=status)

    def test_the_check_finds_what_a_document_lacks(self):
        document = json.loads(self.document.read_bytes())
        members = document["components"]["schemas"]["ClusterStatus"]["properties"]
        members |= {"cache": {"type": "object"}, "request_stats": {}}
        del members["network_health"]["properties"]["detached"]
        del document["components"]["schemas"]["Selector"]
        exchange = recorded("/cluster/status", "get", None, self.node.get("/cluster/status"))
        found = self.check(self.save("lacking.json", json.dumps(document).encode()), [exchange], status=1)
        for text in ("cache.hits: undescribed", "total_requests: undescribed", "detached: undescribed", "cache: an object needs",
                     "dangling reference #/components/schemas/Selector"):
            self.assertIn(text, found)

    def test_every_member_is_described(self):
        exchanges = self.local_exchanges()
        if reason := why_not():
            print(self.check(self.document, exchanges))
            self.skipTest(f"only a single node was checked: {reason}")
        npm_packages.install(HERE.parent / "sso")  # the identity provider; the tour reaches no registry
        exchanges += json.loads(subprocess.check_output([*ISOLATED, *RUN, HERE / "tour.py"]))
        print(self.check(self.document, exchanges))
        used = {(one["path"], one["verb"]) for one in exchanges if one["status"] < 300}
        unused = {operation["operationId"] for path, verbs in json.loads(self.document.read_bytes())["paths"].items()
                  for verb, operation in verbs.items() if (path, verb) not in used and not re.match(r"/rpc/\w", path)}
        self.assertEqual(unused, NOT_OBSERVED, "use each new route in tour.py")

    def test_the_tour_starts_every_kind_of_job(self):
        refusal = self.node.get("/jobs?kind=none").json["detail"]
        self.assertEqual(set(re.findall(r"\w+", refusal.partition("one or more of")[2])), set(JOBS), refusal)

    def local_exchanges(self):
        trace = self.node.rpc("sums/add", {"left": 1}).headers["x-trace-id"]
        named = {"id": self.node.id, "trace_id": trace}
        exchanges = []
        runbooks = {"runbooks": [{"name": "vacuum", "job": {"command": "true"}, "schedule": {"cron": "0 0 29 2 *"},
                                  "params": [{"name": "table", "pattern": "[a-z]+", "default": "orders"}]}]}
        self.assertEqual(self.node.post("/runbooks", runbooks).status, 200)
        sent = {
            "/runbooks": runbooks,
            "/runbooks/{name}/pause": None,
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
            "/mcp": {"jsonrpc": "2.0", "id": 1, "method": "ping"},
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
                    exchanges.append(recorded(path, verb, None, self.node.get(target)))
                elif path in sent:
                    exchanges.append(recorded(path, verb, sent[path], self.node.post(target, sent[path])))
        page = {"X-P2P-CSRF": "1", "Origin": f"http://{LOOP}:{self.node.port}"}
        for verb, body in (("post", {"token": self.node.token("viewer")}), ("get", None), ("delete", None)):
            response = self.node.request(verb.upper(), "/auth/session", body, headers=page)
            page.setdefault("Cookie", response.headers.get("set-cookie", "").partition(";")[0])
            exchanges.append(recorded("/auth/session", verb, body, response))
        return exchanges


if __name__ == "__main__":
    harness.main()
