"""The audit log: who did what, written to disk before the response."""

import hashlib
import json
import os
import pwd
import resource
import stat

from probe import PROBE
from testbed.local import node as harness
from testbed.local.node import NodeCase
from testbed.wire import until


class Audit(NodeCase):
    services = {"probe": PROBE}
    options = {"restore_signals": False}  # SIGXFSZ stays ignored, so that a limit on files is an error and no death

    def records(self, **fits):
        return [r for r in self.node.audit() if all(r.get(k) == v for k, v in fits.items())]

    def test_a_token_is_recorded_before_it_is_issued(self):
        self.node.request("POST", "/auth/token", {"node_id": "auditor"})
        [record] = self.records(action="token.issue", object="auditor")
        self.assertEqual((record["decision"], record["outcome"], record["amr"]), ("allow", "ok", "local"))
        self.assertEqual(record["params"].pop("issued_by"), pwd.getpwuid(os.geteuid()).pw_name)
        self.assertEqual(list(record["params"]), ["expires", "kid", "origin"])

    def test_the_record_of_a_token_names_who_issued_it_and_what_it_opens(self):
        body = {"node_id": "eve", "role": "viewer", "scopes": ["read:cluster"], "ttl_seconds": 60}
        self.assertEqual(self.node.post("/auth/token", body).status, 200)
        [record] = self.records(action="token.issue", object="eve")
        expires = record["params"].pop("expires")
        self.assertGreater(expires, record["ts"])
        self.assertEqual(record["params"].pop("origin")["subject"], "eve")
        self.assertTrue(record["params"].pop("kid"))
        self.assertEqual(record["params"], {"issued_by": "client", "scopes": ["read:cluster"]})

    def test_a_command_is_recorded_with_its_parameters_before_the_response(self):
        answer = self.node.rpc("system/execute_command", {"command": "echo audited"})
        [record] = self.records(trace_id=answer.headers["x-trace-id"])
        self.assertEqual((record["actor"], record["role"], record["action"]), ("client", "admin", "rpc"))
        self.assertEqual(record["object"], f"system/execute_command@{self.node.id}")
        self.assertEqual(record["params"], {"command": "echo audited"})
        self.assertEqual((record["decision"], record["outcome"]), ("allow", "ok"))
        self.assertTrue(record["peer"].startswith("127.0.0.1:"))

    def test_an_admin_method_runs_after_its_start_is_in_the_log(self):
        file = self.node.folders.state / "nodes" / str(self.node.port) / "audit.jsonl"
        seen = self.node.call("system.execute_command", {"command": f"grep needle-7 {file}"})
        start = json.loads(seen["stdout"])
        self.assertEqual((start["action"], start["starts"], start["outcome"]), ("call.start", "rpc", "started"))
        [shown] = self.node.get("/cluster/audit?q=needle-7").json["audit"]
        self.assertEqual((shown["action"], shown["call"]), ("rpc", start["call"]))

    def test_the_start_of_an_admin_method_that_a_service_calls_is_recorded(self):
        trace = self.node.rpc("probe/ask", {"service": "probe", "method": "rule"}).headers["x-trace-id"]
        self.assertIn(("call.start", trace, f"probe/rule@{self.node.id}"),
                      [(r["action"], r["trace_id"], r["object"]) for r in self.node.audit(starts=True)])

    def test_a_long_command_is_recorded_in_full_and_a_longer_one_says_what_is_left_out(self):
        for size, is_cut in (90_000, None), (200_000, True):
            command = "true " + "x" * size
            answer = self.node.rpc("system/execute_command", {"command": command})
            [record] = self.records(trace_id=answer.headers["x-trace-id"])
            self.assertEqual(record.get("params_cut"), is_cut)
            self.assertTrue(record["params"]["command"].endswith("more bytes not recorded]" if is_cut else command))

    def test_a_direct_read_of_the_output_of_a_job_is_recorded(self):
        trace = self.node.rpc("system/read_job", {"job": "k7m2xq-nowhere"}).headers["x-trace-id"]
        [record] = until(lambda: self.records(trace_id=trace), "the record")
        self.assertEqual(record["params"], {"job": "k7m2xq-nowhere"})

    def token_of(self, **body):
        return self.node.request("POST", "/auth/token", {"node_id": "cli", **body}).json["access_token"]

    def test_a_command_of_this_machine_is_recorded_with_the_login_of_its_user(self):
        user = pwd.getpwuid(os.geteuid()).pw_name
        before = len(self.records(action="token.issue"))
        token = self.token_of(for_command=True)
        answer = self.node.request("POST", "/rpc/probe/rule", {}, token)
        [record] = self.records(trace_id=answer.headers["x-trace-id"])
        self.assertEqual(record["actor"], user)
        self.assertEqual(len(self.records(action="token.issue")), before, "the act itself is recorded")
        self.token_of()
        self.assertEqual(self.records(action="token.issue")[before:][0]["object"], user, "a token to keep")

    def test_only_root_is_believed_who_has_logged_in(self):
        token = self.token_of(login="alice")
        named = "alice via sudo" if os.geteuid() == 0 else pwd.getpwuid(os.geteuid()).pw_name
        self.assertEqual(self.node.request("GET", "/auth/session", token=token).json["subject"], named)

    def test_records_are_chosen_by_user_action_and_time(self):
        for login in "ann", "bob":
            token = self.node.request("POST", "/auth/token", {"node_id": login}).json["access_token"]
            self.assertEqual(self.node.request("POST", "/rpc/probe/rule", {}, token).status, 200)
        for path in "/audit", "/cluster/audit":
            def acts(query, path=path):
                return [(r["actor"], r["action"]) for r in self.node.get(f"{path}?{query}").json["audit"]]

            self.assertEqual(acts("user=ann&action=rpc"), [("ann", "rpc")])
            self.assertEqual(acts("user=b*&action=probe.*"), [("bob", "rpc")])
            self.assertEqual(acts("user=ann&since=2199-01-01T00:00:00Z"), [])
            self.assertEqual(len(acts("user=ann&since=1h&action=probe/rule")), 1)
            self.assertError(self.node.get(f"{path}?since=soon"), 400, "invalid_request")

    def test_since_reaches_back_for_days(self):
        for since in ("48h", "90d"):
            self.assertTrue(self.node.get(f"/audit?since={since}").json["audit"], since)

    def test_a_secret_parameter_is_masked(self):
        answer = self.node.rpc("probe/rule", {"password": "hunter2-hunter2"})
        [record] = self.records(trace_id=answer.headers["x-trace-id"])
        self.assertEqual(record["params"], {"password": "***"})
        self.assertNotIn(
            "hunter2", (self.node.folders.state / "nodes" / str(self.node.port) / "audit.jsonl").read_text()
        )
        self.assertNotIn("hunter2", self.node.log())

    def test_an_admin_method_that_a_service_calls_is_recorded(self):
        answer = self.node.rpc("probe/ask", {"service": "probe", "method": "rule"})
        until(
            lambda: self.records(trace_id=answer.headers["x-trace-id"], object=f"probe/rule@{self.node.id}"),
            "the record of the inner call",
        )

    def test_a_denied_call_is_recorded(self):
        answer = self.node.rpc("system/execute_command", {"command": "id"}, role="viewer")
        self.assertEqual(answer.status, 403)
        record = until(
            lambda: self.records(decision="deny", object=f"system/execute_command@{self.node.id}"), "the denial"
        )[0]
        self.assertEqual((record["actor"], record["role"]), ("client", "viewer"))

    def test_a_viewers_calls_are_not_recorded(self):
        trace = self.node.rpc("probe/echo", role="viewer").headers["x-trace-id"]
        self.node.rpc("probe/rule")  # which is: all before it is in the file
        self.assertEqual(self.records(trace_id=trace), [])

    def test_the_start_and_the_loading_of_services_are_recorded(self):
        self.assertTrue(self.records(action="node.start"))
        [record] = until(
            lambda: [r for r in self.records(action="service.load") if r["object"].startswith("probe")], "the load"
        )
        self.assertRegex(record["object"], r"^probe sha256:[0-9a-f]{64}$")

    def test_the_records_form_a_hash_chain(self):
        self.node.rpc("probe/rule")
        previous = "0" * 64
        for i, line in enumerate(
            (self.node.folders.state / "nodes" / str(self.node.port) / "audit.jsonl").read_text().splitlines(), 1
        ):
            record = json.loads(line)
            self.assertEqual((record["seq"], record["prev"]), (i, previous))
            without = line[: line.rindex(',"hash":')] + "}"
            previous = record["hash"]
            self.assertEqual(hashlib.sha256(without.encode()).hexdigest(), previous)

    def test_the_file_is_private(self):
        file = self.node.folders.state / "nodes" / str(self.node.port) / "audit.jsonl"
        self.assertEqual(stat.S_IMODE(file.stat().st_mode), 0o600)

    def test_while_it_cannot_be_written_admin_methods_are_refused_and_others_work(self):
        file = self.node.folders.state / "nodes" / str(self.node.port) / "audit.jsonl"
        token, viewer = self.node.token(), self.node.token("viewer")
        soft, hard = resource.prlimit(self.node.pid, resource.RLIMIT_FSIZE)
        resource.prlimit(self.node.pid, resource.RLIMIT_FSIZE, (file.stat().st_size, hard))
        try:
            answer = self.node.request("POST", "/rpc/probe/rule", {}, token)
            self.assertError(answer, 503, "audit_unavailable", -32013)
            self.assertIn("retry-after", answer.headers)
            self.assertNotIn(b"the call ran", answer.body)
            self.assertError(self.node.request("POST", "/auth/token", {"node_id": "x"}), 503, "audit_unavailable")
            self.assertEqual(self.node.request("POST", "/rpc/probe/echo", {}, viewer).status, 200)
            self.assertIn(b"[-]state_dir failed", self.node.request("GET", "/readyz?verbose").body)
        finally:
            resource.prlimit(self.node.pid, resource.RLIMIT_FSIZE, (soft, hard))
        until(lambda: self.node.request("POST", "/rpc/probe/rule", {}, token).status == 200, "admin methods again")
        self.test_the_records_form_a_hash_chain()


if __name__ == "__main__":
    harness.main()
