"""Access: every route with every kind of caller, and the conditions of local trust."""

import http.client
import json
import os
import pathlib
import re
import stat
import subprocess
import time
import unittest

from other_user import NOBODY, as_user
from probe import PROBE
from testbed.local import node as harness
from testbed.local.node import Folders, NodeCase
from testbed.local.route_roles import RANK, ROUTES
from testbed.local.tokens import SECRET, decode, encode, hs256
from testbed.wire import LOOP, exchange, read_line, until

BODIES = {
    "/admin/removal-plan": {"nodes": ["nobody"]},
    "/admin/nodes/{self}/audit/acknowledge": {"reason": "a test"},
    "/admin/broadcast": {"method": "probe/echo", "dry_run": True},
    "/admin/cache/invalidate": {"tag": "nothing"},
    "/cluster/title": {"title": ""},
    "/rpc/system/execute_command": {"params": {"command": "true"}},
    "/mcp": {"jsonrpc": "2.0", "id": 1, "method": "ping"},
    "/peer/drain": {"draining": False, "wait_ms": 0, "actor": {"subject": "probe", "role": "operator"}},
    "/peer/service": {"service": "nobody", "act": "reload", "actor": {"subject": "probe", "role": "operator"}},
    "/peer/service/preview": {"service": "nobody", "act": "reload", "actor": {"subject": "probe", "role": "operator"}},
}
DONE = {  # status for allowed callers, where it is not 200
    "/peer/service": 404,
    "/peer/service/preview": 404,
    "/admin/nodes/nobody": 404,  # unknown, because a live node cannot be forgotten
    "/ui": 302,
    "/ui/services/probe": 302,
    "/ui/services/probe/index.html": 404,  # it has no page
    "/docs": 302,
    "/admin/broadcast/bc-0": 404,
    "/channels/nobody/shell": 426,
    "/packages/" + 64 * "0" + "/share": 400,
    "/packages/" + 64 * "0" + "/index": 400,
    "/package-chunks": 400,
    "/peer/jobs/output": 404,
    "/jobs/nothing": 404,
    "/jobs/nothing/output": 404,
    "/jobs/nothing/packages": 404,
    "/jobs/nothing/retry": 404,
    "/runbooks/nothing": 404,
    "/runbooks/nothing/pause": 404,
    "/runbooks/nothing/resume": 404,
    "/notify/receivers/nothing": 404,
    "/notify/receivers/nothing/test": 404,
    "/notify/receivers": 422,
    "/notify/mute": 422,
    "/notify/unmute": 422,
    "/vars/changes/0": 404,
    "/deployments/nothing": 404,
    "/deployments/nothing/rollback": 404,
    "/deployments/nothing/accept-loss": 422,
    "/deployments/nothing/move": 422,
    "/data-plans/nobody": 404,
    "/traces/0af7651916cd43dd8448eb211c80319c": 404,
}
# These need other machines, so a node that only this one can reach has none of it: tests/network.
DONE |= dict.fromkeys(("/auth/join", "/auth/claim", "/admin/join-tokens/0", "/admin/users", "/admin/users/eve",
                       "/admin/tokens/revoke", "/admin/keys/rotate", "/admin/nodes/nobody/remove",
                       "/cluster/coordinators", "/admin/coordinators/recover", "/admin/coordinators/handover",
                       "/admin/ca", "/admin/ca/rotate", "/admin/ca/finish", "/auth/ca",
                       "/admin/hubs/nobody", "/admin/hubs/nobody/remove", "/admin/coordinators/dismiss",
                       "/admin/labels", "/admin/rules", "/admin/rules/0", "/auth/can", "/batch/access", "/batch/labels",
                       "/auth/sso/start", "/auth/sso/finish", "/admin/sso"), 503)


class Matrix(NodeCase):
    services = {"probe": PROBE}
    options = {"env": {"JWT_SECRET_KEY": SECRET}}  # so that a test can sign what it likes

    def callers(self):
        """name -> (token, rank): 0 without a token, None for a node, whose role is outside the order."""
        head, claims = (decode(part) for part in self.node.token().split(".")[:2])
        now = int(time.time())

        def signed(secret=SECRET, **changes):
            return hs256(head, {**claims, **changes}, secret.encode())

        yield "none", None, 0
        yield "garbage", "garbage", 0
        yield "alg none", f'{encode({**head, "alg": "none"})}.{encode(claims)}.', 0
        yield "forged", signed(SECRET[::-1]), 0
        yield "changed", ".".join(
            [encode(head), encode({**claims, "sub": "root"}), self.node.token().split(".")[2]]
        ), 0
        yield "expired", signed(iat=now - 3700, nbf=now - 3700, exp=now - 100), 0
        yield "other cluster", signed(iss="p2p://" + "0" * 32), 0
        yield "kid", hs256({**head, "kid": "../../etc/passwd"}, claims, SECRET.encode()), 0
        yield "node", self.node.token("node"), None
        for role in ("viewer", "operator", "admin"):
            yield role, self.node.token(role), RANK[role]

    @staticmethod
    def wanted(verb, path, least, rank):
        """The status that the table gives this caller."""
        refused = {"POST /admin/join-tokens": 503, "POST /jobs": 422, "POST /deployments": 422, "POST /vars": 422,
                   "DELETE /vars/changes/0": 409, "POST /runbooks": 422, "POST /batch/runbooks": 422, "POST /batch/vars": 422}
        done = refused.get(f"{verb} {path}", DONE.get(path, 200))
        if least == "open":
            return done
        if least == "node":
            return 401  # only what a node signs for one request opens them: peer_test.py
        if rank is None:  # beside the routes that are a node's alone, it only looks
            return done if verb == "GET" and least == "viewer" and path != "/auth/rules" else 403
        return done if rank >= RANK[least] else 403 if rank else 401

    def filled(self, path):
        own = f"/cluster/nodes/{self.node.id}"
        if "{catalog}" in path:
            until(lambda: "catalog" in self.node.get(own).json, "the node has a catalogue", 30)
            path = path.replace("{catalog}", self.node.get(own).json["catalog"])
        return path.replace("{self}", self.node.id)

    def test_every_route_checks_the_role_of_its_caller(self):
        for name, token, rank in self.callers():
            for verb, path, least in ROUTES:
                with self.subTest(caller=name, route=f"{verb} {path}"):
                    body = BODIES.get(path, {}) if verb == "POST" else None
                    answer = self.node.request(verb, self.filled(path), body, token)
                    self.assertEqual(answer.status, self.wanted(verb, path, least, rank), answer)
                    self.assertEqual("www-authenticate" in answer.headers, answer.status == 401)

    def test_head_needs_the_same_role_as_get(self):
        for name, token, rank in self.callers():
            for verb, path, least in ROUTES:
                if verb == "GET" and least != "open":
                    answer = self.node.request("HEAD", self.filled(path), None, token)
                    self.assertEqual(answer.status, self.wanted("GET", path, least, rank), (name, path))
                    self.assertEqual(answer.body, b"")

    def test_the_event_stream_needs_a_viewer(self):
        for name, token, rank in self.callers():
            connection = http.client.HTTPConnection("127.0.0.1", self.node.port, timeout=30)
            self.addCleanup(connection.close)
            connection.request("GET", "/events", headers={"Authorization": f"Bearer {token}"} if token else {})
            self.assertEqual(connection.getresponse().status, self.wanted("GET", "/events", "viewer", rank), name)
            connection.close()

    def test_strict_rpc_needs_a_token_and_authorizes_each_call(self):
        for name, token, rank in self.callers():
            for method, least in (("probe/echo", "viewer"), ("probe/operate", "operator"), ("probe/rule", "admin")):
                answer = self.node.request("POST", "/rpc", {"jsonrpc": "2.0", "method": method, "id": 1}, token)
                if not rank:
                    self.assertEqual(answer.status, 401 if rank == 0 else 403, name)
                else:
                    code = answer.json["error"]["data"]["code"] if "error" in answer.json else None
                    self.assertEqual(
                        (answer.status, code), (200, None if rank >= RANK[least] else "forbidden"), (name, method)
                    )

    def test_internal_methods_cannot_be_called_by_any_role(self):
        for name, token, rank in self.callers():
            for path in ("/rpc/probe/hidden", "/local/call/probe/hidden"):
                self.assertEqual(
                    self.node.request("POST", path, {}, token).status,
                    404 if rank else 401 if rank == 0 else 403,
                    (name, path),
                )

    def test_unknown_routes_are_not_found(self):
        for verb, path in (
            ("POST", "/internal/gossip/exchange"),
            ("POST", "/auth/revoke"),
            ("GET", "/docs/../debug/registry"),
            ("GET", "//debug/registry"),
        ):
            self.assertEqual(
                self.node.request(verb, path, {} if verb == "POST" else None, self.node.token()).status, 404, path
            )

    def test_every_route_of_the_policy_is_tested(self):
        source = pathlib.Path(__file__).parents[2] / "src/programs/node/route_roles_test.cpp"  # has a row for each route
        patterns = set(re.findall(r'\{"[A-Z]+", "(/[^"\s]*)"', source.read_text()))
        self.assertGreater(len(patterns), 15)
        fits = [re.compile(re.sub(r"\{[^}]*\}", "[^/]+", pattern) + "$") for pattern in patterns]
        walked = [path.partition("?")[0] for _, path, _ in ROUTES]
        for pattern in patterns - {"/rpc", "/auth/token", "/events"}:
            shape = re.compile(re.sub(r"\\\{[^}]*\\\}", "[^/]+", re.escape(pattern)) + "$")
            self.assertTrue(any(shape.match(path) for path in walked), f"{pattern} is not walked")
        for path in walked:
            self.assertTrue(any(fit.match(path) for fit in fits), path)

    def test_a_viewer_reaches_no_admin_method_through_a_service(self):
        answer = self.node.rpc("probe/ask", {"service": "probe", "method": "rule"}, role="viewer")
        self.assertError(answer, 403, "forbidden", -32002)
        self.assertEqual(self.node.call("probe/ask", {"service": "probe", "method": "rule"}), "ruled")

    def test_a_service_can_call_internal_methods(self):
        self.assertEqual(
            self.node.call("probe/ask", {"service": "probe", "method": "hidden"}, role="operator"), "seen"
        )


class LocalTrust(NodeCase):
    """The six conditions under which a token needs no secret."""

    def ask(self, headers=None, **more):
        return self.node.request(
            "POST",
            "/auth/token",
            b'{"node_id":"client"}',
            headers={"Content-Type": "application/json", **(headers or {})},
            **more,
        )

    def refused(self, headers, names):
        answer = self.ask(headers)
        self.assertError(answer, 401, "unauthenticated")
        self.assertIn(names, answer.json["hint"])
        self.assertNotIn("access_token", answer.json)

    def test_a_request_that_meets_all_conditions_is_trusted(self):
        self.assertEqual(self.ask().status, 200)
        for host in (
            f"127.0.0.1:{self.node.port}",
            f"localhost:{self.node.port}",
            f"[::1]:{self.node.port}",
            f"LOCALHOST:{self.node.port}",
        ):
            self.assertEqual(self.ask({"Host": host}).status, 200, host)

    def test_a_wrong_host_is_refused_on_every_route(self):
        for host in (
            "example.org",
            f"evil.example:{self.node.port}",
            f"127.0.0.1.evil.example:{self.node.port}",
            f"127.0.0.2:{self.node.port}",
            "",
            f"user@127.0.0.1:{self.node.port}",
        ):
            for verb, path in (("POST", "/auth/token"), ("GET", "/health"), ("POST", "/rpc/system/ping")):
                answer = self.node.request(verb, path, b"{}" if verb == "POST" else None, headers={"Host": host})
                self.assertIn(
                    answer.status,
                    (421, 400) if host in ("", f"user@127.0.0.1:{self.node.port}") else (421,),
                    (host, path),
                )

    def test_behind_a_port_forward_the_node_serves_those_with_a_token(self):
        for host in ("127.0.0.1", "localhost", f"localhost:{self.node.port + 1}"):
            self.assertEqual(self.node.request("GET", "/health", headers={"Host": host}).status, 200, host)
            self.assertEqual(self.node.get("/cluster/nodes", headers={"Host": host}).status, 200, host)
            self.refused(
                {"Host": host},
                "the Host header names another port than this node's, as it does behind a port forward or a proxy",
            )

    def test_a_request_with_another_origin_is_refused(self):
        for origin in (
            "http://evil.example",
            "null",
            f"http://127.0.0.1:{self.node.port + 1}",
            f"http://evil.example:{self.node.port}",
        ):
            self.refused({"Origin": origin}, "Origin")
        self.assertEqual(self.ask({"Origin": f"http://127.0.0.1:{self.node.port}"}).status, 200)

    def test_a_request_of_another_web_page_is_refused(self):
        for site in ("cross-site", "same-site"):
            self.refused({"Sec-Fetch-Site": site}, "Sec-Fetch-Site")
        self.assertEqual(self.ask({"Sec-Fetch-Site": "same-origin"}).status, 200)

    def test_a_request_through_a_proxy_is_refused(self):
        for name in ("X-Forwarded-For", "Forwarded", "X-Real-IP", "Via", "X-Forwarded-Host", "x-forwarded-proto"):
            self.refused({name: "10.0.0.1"}, name if name != "x-forwarded-proto" else "x-forwarded-proto")

    def test_a_content_type_that_needs_no_preflight_is_refused(self):
        for kind in ("text/plain", "application/x-www-form-urlencoded", "multipart/form-data"):
            answer = self.ask({"Content-Type": kind})
            self.assertIn(answer.status, (401, 415), answer)
            self.assertNotIn(b"access_token", answer.body)

    def test_a_missing_content_type_is_refused(self):
        with self.node.connect() as wire:
            body = b'{"node_id":"client"}'
            wire.send(
                f"POST /auth/token HTTP/1.1\r\nHost: 127.0.0.1:{self.node.port}\r\nContent-Length: {len(body)}\r\n\r\n".encode()
                + body
            )
            answer = wire.answer()
        self.assertError(answer, 401, "unauthenticated")
        self.assertIn("Content-Type", answer.json["hint"])

    @unittest.skipUnless(os.geteuid() == 0, "only root can become somebody else")
    def test_another_user_of_the_machine_is_refused(self):
        status, body = as_user(NOBODY, lambda: self.ask())
        self.assertEqual(status, 401, body)
        self.assertIn(f"uid {NOBODY}", json.loads(body)["hint"])

    @unittest.skipUnless(os.geteuid() == 0, "only root can become somebody else")
    def test_root_is_trusted_by_a_node_of_another_user(self):
        folders = Folders()
        self.addCleanup(folders.close)
        if not pathlib.Path("/proc/self/exe").exists() or not world_can_run(harness.PROGRAM):
            self.skipTest("another user cannot run the program where it lies")
        for path in (folders.path, folders.state, folders.services, folders.home):
            os.chown(path, NOBODY, NOBODY)
        log = open(folders.path / "log", "wb")
        self.addCleanup(log.close)
        reading, writing = os.pipe()
        process = subprocess.Popen(
            [
                str(harness.PROGRAM),
                "coordinator",
                "--port",
                "0",
                "--state-dir",
                folders.state,
                "--services-dir",
                folders.services,
                "--ready-fd",
                str(writing),
            ],
            user=NOBODY,
            group=NOBODY,
            extra_groups=[],
            cwd=folders.path,
            env=harness.environment(folders),
            pass_fds=[writing],
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
        )
        self.addCleanup(process.wait, 30)
        self.addCleanup(process.kill)
        os.close(writing)
        line = read_line(reading, 60)
        os.close(reading)
        self.assertTrue(line, (folders.path / "log").read_text())
        connection = http.client.HTTPConnection(LOOP, json.loads(line)["port"], timeout=20)
        self.addCleanup(connection.close)
        self.assertEqual(exchange(connection, "POST", "/auth/token", {"node_id": "root"}).status, 200)

    def test_a_refused_token_is_in_the_audit_log(self):
        before = len(self.node.audit())
        self.refused({"X-Forwarded-For": "10.0.0.1"}, "X-Forwarded-For")
        found = until(
            lambda: [
                r for r in self.node.audit()[before:] if r["decision"] == "deny" and "X-Forwarded-For" in r["outcome"]
            ],
            "the record",
        )
        self.assertEqual(found[0]["object"], "POST /auth/token")


def world_can_run(program):
    return all(os.stat(path).st_mode & stat.S_IXOTH for path in [program, *program.parents])


if __name__ == "__main__":
    harness.main()
