"""What a caller without the admin role must not see: the text of exceptions, and undeclared fields. Secrets in the audit log."""

import contextlib
import json
import re
import shutil
import unittest

from testbed.local.hosts import python_service
from testbed.local.node import Folders, Node, main, run_program
from testbed.wire import LOOP, until

SQL = "INSERT INTO cards VALUES (4111)"
BEFORE = f"""
from service_framework import cluster
SQL = {SQL!r}

@dataclass
class User:
    name: str

@dataclass
class Stored(User):
    password_hash: str = "hash"
"""
PYTHON = """
    is_sick = False

    @method(broadcastable=True)
    async def crash(self, how: str = ""):
        raise ValueError(SQL + {"": "", "surrogate": "\\udc80"}[how])

    @method()
    async def refuse(self):
        raise RpcError(Errc.method_failed, "the card was declined", {"type": "declined"})

    @method(stream=True)
    def rows(self):
        yield 1
        raise ValueError(SQL)

    @method()
    async def user(self) -> User:
        return Stored("ann")

    @method()
    def store(self) -> User:
        return {"name": "ann", "password_hash": "hash", "error": "full"}

    @method()
    async def caught(self) -> bool:
        try:
            await self.proxy.py.crash()
        except RpcError as error:
            return SQL in error.message

    @method()
    async def sell(self):
        await cluster.emit(self, "sold", None, ["py"])

    @service_method(public=True)
    async def take(self, name, data):
        raise ValueError(SQL)

    @method()
    async def sicken(self, is_sick: bool):
        self.is_sick = is_sick

    @method()
    async def health_check(self):
        if self.is_sick:
            raise ValueError(SQL)

    @method(role="admin")
    async def connect(self, user: str, password: str, options: dict = {}): ...

    @method(role="operator")
    async def log_in(self, options: dict): ...
"""
NODEJS = f"""const {{ BaseService, Errc, RpcError }} = require('p2p-admin-service');
const open = {{ public: true, role: 'viewer' }};
const user = {{ ...open, result: {{ properties: {{ name: {{}} }} }} }};
module.exports = class Run extends BaseService {{
  static methods = {{ crash: open, refuse: open, user, store: user }};
  store() {{ return {{ name: 'ann', password_hash: 'hash', error: 'full' }}; }}
  crash({{ how }}) {{ throw how ? {SQL!r} : new Error({SQL!r}); }}
  refuse() {{ throw new RpcError(Errc.method_failed, 'the card was declined'); }}
  user() {{ return {{ name: 'ann', password_hash: 'hash' }}; }}
}};
"""
CPP = """#include <stdexcept>
#include <p2p/service.hpp>
using namespace p2p;
struct User { std::string name; };
struct Stored : User { std::string password_hash; };
class Run : public BaseService {
 public:
  SERVICE_METHOD(crash, (), public = true, role = "viewer");
  Task<> crash() { throw std::runtime_error("%s"); co_return; }
  SERVICE_METHOD(refuse, (), public = true, role = "viewer");
  void refuse() { throw Error(Errc::method_failed, "the card was declined"); }
  SERVICE_METHOD(user, (), public = true, role = "viewer");
  Task<User> user() { co_return Stored{{"ann"}, "hash"}; }
};
EXPORT_SERVICE(Run)
""" % SQL
FAILED_IF = 'methods.store.failed_if = "error"\n'
SERVICES = ["py", "cpp", *(["js"] if shutil.which("node") else [])]


class Leaks(unittest.TestCase):
    """The services run on `far`. `near` has only `front`, which passes calls on."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.folders, own = (cls.enterClassContext(contextlib.closing(Folders())) for _ in range(2))
        cls.own = own
        cls.folders.put("front", python_service())
        own.put("py", python_service(PYTHON, BEFORE, FAILED_IF + '[events]\n"py.sold" = "take"\n[health]\ninterval = "1s"\n'))
        own.put("cpp", {"main.cpp": CPP})
        if "js" in SERVICES:
            own.put("js", {"main.js": NODEJS, "service.toml": FAILED_IF + 'nodejs = "node"\n'})
        cls.near = cls.enterClassContext(contextlib.closing(Node("coordinator", folders=cls.folders)))
        flags = ["--coord", f"{LOOP}:{cls.near.port}", "--state-dir", cls.folders.state, "--services-dir", own.services]
        cls.far = cls.enterClassContext(contextlib.closing(Node("worker", folders=cls.folders, flags=False, args=flags)))
        for service in SERVICES:
            cls.near.wait_call("front/ask", {"service": service, "method": "user"}, seconds=400)

    def logged(self, text: str) -> str:
        """The output of the command that this error names."""
        words = re.search(r"p2p_admin (logs --grep [0-9a-f]{32})", text)
        self.assertTrue(words, text)
        return run_program(self.folders, *words[1].split(), "--coord", f"{LOOP}:{self.near.port}",
                           env={"P2P_STATE_DIR": str(self.folders.state)})[1]

    def assert_hidden(self, request, role: str = "viewer") -> None:
        self.assertIn(SQL, request("admin").body.decode())
        text = request(role).body.decode()
        self.assertNotRegex(text, "INSERT|ValueError")
        self.assertIn(SQL, self.logged(text))

    def test_an_exception_is_hidden_locally_from_another_node_and_when_it_is_passed_on(self) -> None:
        for service in SERVICES:
            with self.subTest(service):
                self.assert_hidden(lambda role: self.far.rpc(f"{service}/crash", role=role), "operator")
                self.assert_hidden(lambda role: self.near.rpc(f"{service}/crash", role=role))
                self.assert_hidden(lambda role: self.near.rpc("front/ask", {"service": service, "method": "crash"}, role))

    def test_an_exception_without_a_usable_traceback_is_hidden(self) -> None:
        for service in set(SERVICES) - {"cpp"}:
            self.assert_hidden(lambda role: self.near.rpc(f"{service}/crash", {"how": "surrogate"}, role))

    def test_every_route_hides_it(self) -> None:
        call = {"jsonrpc": "2.0", "id": 1, "method": "py/crash"}
        tool = {**call, "method": "tools/call", "params": {"name": "py-crash", "arguments": {}}}
        for path, body, headers in (("/rpc/py.crash", {}, {}), ("/local/call/py/crash", {}, {}), ("/rpc", call, {}),
                                    ("/rpc", [call, {**call, "id": 2}], {}), ("/mcp", tool, {}), ("/rpc/py/rows", {}, {}),
                                    ("/rpc/py/rows", {}, {"Accept": "application/x-ndjson"}), ("/rpc/py/sell", {}, {}),
                                    ("/rpc/py/rows", {}, {"Accept": "text/event-stream"})):
            with self.subTest(path=path, headers=headers):
                self.assert_hidden(lambda role: self.far.post(path, body, role, headers=headers))

    def test_broadcasts_and_replayed_responses_hide_it(self) -> None:
        body = {"method": "py/crash", "select": {"nodes": [self.far.id]}}
        self.assert_hidden(lambda role: self.near.post("/admin/broadcast", body, role), "operator")
        kept = self.near.post("/admin/broadcast", body).json["broadcast_id"]
        self.assertEqual(self.near.get(f"/admin/broadcast/{kept}", "operator").status, 403)
        for role in ("admin", "viewer"):
            answer = self.near.rpc("py/crash", role=role, headers={"Idempotency-Key": "once"})
            self.assertEqual(SQL in answer.body.decode(), role == "admin")

    def test_the_id_finds_the_traceback_on_the_other_node_and_traces_have_no_text(self) -> None:
        error = self.near.rpc("py/crash", role="viewer").json["error"]
        self.assertEqual((error["data"]["code"], error["data"]["node_id"]), ("method_failed", self.far.id))
        self.assertRegex(self.logged(error["message"]), rf"{self.far.id} .*line \d+, in crash")
        for path in ("/cluster/traces?errors=1", f"/traces/{error['data']['trace_id']}"):
            self.assertNotIn(SQL, self.near.get(path, "viewer").body.decode())

    def test_deliberate_errors_keep_their_text_and_services_get_every_text(self) -> None:
        for service in SERVICES:
            answer = self.near.rpc("front/ask", {"service": service, "method": "refuse"}, "viewer")
            self.assertEqual(answer.json["error"]["message"], "the card was declined")
        self.assertIs(self.near.call("py/caught", role="viewer"), True)

    def test_the_exception_of_a_health_check_is_only_in_the_log(self) -> None:
        self.far.call("py/sicken", {"is_sick": True})
        self.addCleanup(self.far.call, "py/sicken", {"is_sick": False})
        until(lambda: "raised an exception" in self.far.get("/cluster/services/py", "viewer").body.decode(), "unhealthy", 60)
        self.assertNotIn(SQL, self.far.get("/cluster/services/py", "viewer").body.decode())
        self.far.wait_log(f"health_check failed: ValueError: {SQL}")

    def remove(self, service: str) -> None:
        shutil.rmtree(self.own.services / service)
        until(lambda: service not in self.far.get("/local/services").json["services"], "its removal", 60)

    def assert_only_viewers_miss_it(self, service: str) -> None:
        paths = ("/local/services", "/services", "/cluster/problems", f"/cluster/services/{service}")
        for path in paths:
            until(lambda: SQL in self.far.get(path, "operator").body.decode(), f"the reason in {path}", 400)
        for path in (*paths, f"/local/services/{service}", f"/cluster/nodes/{self.far.id}"):
            for node in (self.far, self.near):
                self.assertNotIn("INSERT", node.get(path, "viewer").body.decode(), path)
        self.assertIn("unexpected exception", self.near.get("/cluster/problems", "viewer").body.decode())
        for method in ("system/get_problems", "system/read_services", f"{service}/user"):
            self.assertNotIn("INSERT", self.far.rpc(method, role="viewer").body.decode(), method)

    def test_the_exception_of_a_start_is_hidden_from_viewers(self) -> None:
        initialize = "\n    async def initialize(self):\n        raise ValueError(SQL)\n"
        broken = {"importing": python_service(PYTHON, BEFORE + "raise ValueError(SQL)\n"),
                  "starting": python_service(PYTHON + initialize, BEFORE)}
        if "js" in SERVICES:
            code = NODEJS.replace("  store()", f"  initialize() {{ throw new Error({SQL!r}); }}\n  store()")
            broken["promising"] = {"main.js": code, "service.toml": 'nodejs = "node"\n'}
        for service, files in broken.items():
            with self.subTest(service):
                self.own.put(service, files)
                try:
                    self.assert_only_viewers_miss_it(service)
                finally:
                    self.remove(service)

    def test_the_exception_of_config_changed_is_hidden_from_viewers(self) -> None:
        refusing = PYTHON + "\n    async def config_changed(self):\n        raise ValueError(SQL)\n"
        self.own.put("changing", python_service(refusing, BEFORE, "[config]\nsize = 1\n"))
        self.addCleanup(self.remove, "changing")
        self.far.wait_call("changing/user")
        (self.own.services / "changing" / "service.toml").write_text("[config]\nsize = 2\n")
        self.assert_only_viewers_miss_it("changing")

    def test_a_result_has_only_its_declared_fields(self) -> None:
        for service in SERVICES:
            self.assertEqual(self.near.call(f"{service}/user", role="viewer"), {"name": "ann"}, service)

    def test_the_member_that_service_toml_names_in_failed_if_is_kept(self) -> None:
        for service in set(SERVICES) - {"cpp"}:
            self.assertEqual(self.near.rpc(f"{service}/store").json["result"], {"name": "ann", "error": "full"})

    def test_the_audit_log_masks_secrets_by_their_names(self) -> None:
        options = {"hosts": [{"apiKey": "hunter2", "key": "colour"}]}
        self.near.call("py/connect", {"user": "ann", "password": "hunter2", "options": options})
        self.near.call("py/connect", ["ann", "hunter2", options])
        for password in ("one", "two"):
            self.near.call("py/log_in", {"options": {"password": password}})

        def records(method: str) -> list[dict]:
            return [record for record in self.far.audit() if record["object"].startswith(f"py/{method}")]

        until(lambda: len(records("log_in")) == 2, "the calls are recorded")
        masked = {"user": "ann", "password": "***", "options": {"hosts": [{"apiKey": "***", "key": "colour"}]}}
        self.assertEqual([record["params"] for record in records("connect")], [masked] * 2)
        self.assertEqual(len({record["params_sha256"] for record in records("log_in")}), 1, "a digest confirms no guess")
        self.assertNotIn("hunter2", json.dumps(self.far.audit(starts=True) + self.near.audit(starts=True)))


if __name__ == "__main__":
    main()
