"""Runbooks in local mode: how they are stored, and which jobs they become."""

import json

from runbooks_kit import WORD, apply, book, ended
from testbed.local import node as harness
from testbed.local.cluster_kit import ClusterCase
from testbed.wire import until


class OneNode(harness.NodeCase):
    def assert_refused(self, answer, text):
        self.assertIn(answer.status, range(400, 500), answer)
        self.assertIn(text, answer.json["detail"])

    def test_a_parameter_with_quotes_and_backticks_arrives_unchanged(self):
        file = self.node.folders.home / "received"
        value = "it's \"a\" `id` $(id) $HOME \\n; größe\r\n*"
        for form in ("command", "script"):
            apply(self.node, book(job={form: f'printf %s "$P2P_PARAM_WORD $P2P_PARAM_ANY_TEXT" > {file}'},
                                  params=[WORD, {"name": "any_text", "pattern": "(?s).*"}]))
            job = ended(self.node, self.node.post("/jobs", {"runbook": "note", "params": {"any_text": form + value}}))
            self.assertEqual(file.read_bytes().decode(), f"plain {form}{value}")
            [start] = [each["params"] for each in self.node.audit()
                       if (each["action"], each["object"]) == ("job.start", job["job_id"])]
            for document in (job, start, self.node.get("/jobs?runbook=note").json["jobs"][0]):
                self.assertEqual((document["runbook"], document["params"]), ("note", {"word": "plain", "any_text": form + value}))

    def test_a_runbook_that_was_changed_since_it_was_read_does_not_start(self):
        mark = self.node.folders.home / "unseen"
        apply(self.node, book())
        seen = self.node.get("/runbooks/note").json["revision"]
        self.assertEqual(ended(self.node, self.node.post("/jobs", {"runbook": "note", "revision": seen}))["status"], "done")
        apply(self.node, book(job={"command": f"touch {mark}"}))
        before = self.node.get("/jobs").json["jobs"]
        refused = self.node.post("/jobs", {"runbook": "note", "revision": seen})
        self.assertEqual((refused.status, refused.json["reason"]), (409, "changed"))
        self.assertEqual((self.node.get("/jobs").json["jobs"], mark.exists()), (before, False))

    def test_a_pipeline_fails_with_its_writer_unless_the_reader_has_read_enough(self):
        mark = self.node.folders.home / "mark"
        for text, code in (("sh -c 'echo half; exit 3' | gzip > /dev/null", 3), ("false | cat | head -n 1", 1),
                           ("x=$(false | cat)", 1), ("yes | head -n 1", 0), ("set -e; yes | cat | head -n 1", 0),
                           ("while :; do echo y; done | grep -q y", 0), ("{ false || true; } | cat", 0),
                           ("set +o pipefail; false | cat", 0),
                           ("case a in a|b) cat <<E | grep -q 'x | y';; esac\nx | y\nE\n:", 0)):
            for form in ("command", "script"):
                with self.subTest(text, form=form):
                    mark.unlink(missing_ok=True)
                    apply(self.node, book(job={form: f"{text} && touch {mark}"}))
                    job = ended(self.node, self.node.post("/jobs", {"runbook": "note"}))
                    self.assertEqual((job["nodes"][0]["return_code"], mark.exists()), (code, code == 0), job)
                    self.assertEqual(job["command"], f"{text} && touch {mark}")

    def test_a_script_with_a_pipeline_gets_its_arguments_and_one_with_an_interpreter_is_left_alone(self):
        for script, line in ('echo "$# $1" | cat', "1 a b"), ("#!/bin/sh\nfalse | echo own", "own"):
            apply(self.node, book(job={"script": script, "arguments": ["a b"]}))
            job = ended(self.node, self.node.post("/jobs", {"runbook": "note"}))
            self.assertEqual((job["status"], job["nodes"][0]["last_line"]), ("done", line))

    def test_wrong_parameters_and_overrides_start_nothing(self):
        apply(self.node, book("strict", params=[{"name": "word", "pattern": "a|[b-z\\x00]+"}]))
        for value in ("a;id", "b\n", "ab", "", "b\0", "b" * 2049, 7, None):
            self.assert_refused(self.node.post("/jobs", {"runbook": "strict", "params": {"word": value}}), "parameter word")
        body = {"runbook": "strict", "params": {"word": "a"}}
        self.assert_refused(self.node.post("/jobs", body | {"params": {"wrod": "a"}}), "unknown parameter wrod; it takes word")
        for member, value in {"command": "id", "env": {"A": "b"}, "stdin": True, "as": "root", "force": True, "vars": ["A"],
                              "batch": 9, "timeout_ms": 0, "arguments": ["x"], "retry_of": "a-b", "reboot": {}}.items():
            self.assert_refused(self.node.post("/jobs", body | {member: value}), member + ": not valid with runbook")
        self.assertError(self.node.post("/jobs", {"runbook": "missing"}), 404, "not_found")
        self.assertEqual(self.node.get("/jobs?runbook=strict").json["jobs"], [])

    def test_one_bad_runbook_refuses_the_whole_request(self):
        for text, bad in (("name:", book("Bad name")), ("defined twice", book("good")), ("unknown member", book(parms=[])),
                          ("invalid pattern", book(params=[WORD | {"pattern": "(a"}])),
                          ("the default does not match", book(params=[WORD | {"default": "A"}])),
                          ("declared twice", book(params=[WORD, WORD])),
                          ("only commands and scripts", book(job={"reboot": {"check": "true"}}, params=[WORD])),
                          ("P2P_PARAM_WORD", book(job={"command": "true", "vars": ["P2P_PARAM_WORD"]}, params=[WORD])),
                          ("env: not valid", book(job={"command": "true", "env": {"A": "b"}})),
                          ("runbook: not valid", book(job={"runbook": "good"})),
                          ("select", book(job={"command": "true", "select": {"lables": ["a=b"]}})),
                          ("select", book(job={"command": "true", "select": {"nodes": []}})),
                          ("runbook note", book(job={"command": "true", "select": {"where": ["=="]}})),
                          ("needs a default", book(params=[WORD | {"default": None}], schedule={"cron": "0 0 1 1 *"})),
                          ("cron", book(schedule={"cron": "61 * * * *"})),
                          ("Mars/Base", book(schedule={"cron": "0 0 1 1 *", "zone": "Mars/Base"})),
                          ("900 KiB", book(job={"script": "#" * 950_000}))):
            with self.subTest(text):
                self.assert_refused(self.node.post("/runbooks", {"runbooks": [book("good"), bad]}), text)
        self.assertError(self.node.get("/runbooks/good"), 404, "not_found")

    def test_an_export_applies_without_changes_and_only_prune_removes(self):
        yearly = book("b", schedule={"cron": "0 0 29 2 *"})
        self.assertEqual(len(apply(self.node, book("a"), yearly, book("c"), prune=True)["next"]["b"]), 3)
        self.assertTrue(self.node.post("/runbooks/b/pause", {}).json["paused"])
        self.assertError(self.node.post("/runbooks/a/pause", {}), 404, "not_found")
        export = self.node.get("/runbooks?export=1").json
        self.assertEqual(apply(self.node, *export["runbooks"])["unchanged"], ["a", "b", "c"])
        wanted = (book("a"), yearly | {"description": "new"}, book("d"))
        plan = apply(self.node, *wanted, prune=True, dry_run=True)
        self.assertEqual([plan[key] for key in ("unchanged", "changed", "removed", "added")], [["a"], ["b"], ["c"], ["d"]])
        self.assertEqual(self.node.get("/runbooks?export=1").json, export)
        for prune, names in ((False, "abcd"), (True, "abd")):
            apply(self.node, *wanted, prune=prune)
            self.assertEqual([row["name"] for row in self.node.get("/runbooks").json["runbooks"]], list(names))
        self.assertTrue(self.node.get("/runbooks/b").json["schedule"]["paused"])
        self.assertFalse(self.node.post("/runbooks/b/resume", {}).json["paused"])

    def test_a_retry_is_refused_after_an_edit_but_a_key_still_finds_its_job(self):
        apply(self.node, book("flaky", {"command": "exit 3", "batch": 1}))
        body = {"runbook": "flaky", "key": "once"}
        job = ended(self.node, self.node.post("/jobs", body))["job_id"]
        apply(self.node, book("flaky", {"batch": 1, "command": "exit 3"}, description="the same job"))
        self.assertEqual(ended(self.node, self.node.post(f"/jobs/{job}/retry", {}))["runbook"], "flaky")
        for param in (WORD, WORD | {"default": None}):
            apply(self.node, book("flaky", params=[param]))
            self.assertEqual(self.node.post("/jobs", body).json["job_id"], job)
        self.assert_refused(self.node.post(f"/jobs/{job}/retry", {}), "has been edited")
        for status in (200, 404):
            self.assertEqual(self.node.request("DELETE", "/runbooks/flaky", token=self.node.token()).status, status)
        self.assert_refused(self.node.post(f"/jobs/{job}/retry", {}), "has been removed")
        self.assertEqual(self.node.post("/jobs", body).json["job_id"], job)
        self.assertError(self.node.post("/jobs", body | {"key": "new"}), 404, "not_found")

    def test_a_change_shows_its_differences_and_likely_mistakes(self):
        job = {"script": "cd /\necho $P2P_PARAM_WORD\n", "select": {"nodes": [self.node.id]}}
        good = book("night", job, params=[WORD], schedule={"cron": "0 0 29 2 *"})
        self.assertEqual(apply(self.node, good)["warnings"], [])
        self.assertIn("all machines", str(apply(self.node, good | {"job": {"script": job["script"]}}, dry_run=True)["warnings"]))
        for text, edit in (("--node m22", {"select": {"nodes": [self.node.id, "m22"]}}),
                           ("selects no machine", {"select": {"labels": ["team=bd"]}}), ("ABSENT", {"vars": ["ABSENT"]}),
                           ("not mention $P2P_PARAM_WORD", {"script": "ls"}), ("$P2P_PARAM_word", {"script": "$P2P_PARAM_word"})):
            self.assertIn(text, str(apply(self.node, good | {"job": job | edit}, dry_run=True)["warnings"]))
        change = apply(self.node, good | {"job": job | {"script": job["script"] + "id", "as": "root"}, "schedule": None})
        self.assertEqual(change["differences"]["night"][:2], ['job.script: "..." -> "...id"', 'job.as: none -> "root"'])
        self.assertEqual(change["warnings"], ["runbook night: it loses its schedule"])

    def test_no_token_poses_as_a_schedule_or_gains_commands_through_one(self):
        apply(self.node, book())
        token = self.node.request("POST", "/auth/token", {"node_id": "schedule:note"}).json["access_token"]
        self.assertNotIn("automatic", ended(self.node, self.node.request("POST", "/jobs", {"runbook": "note"}, token)))
        for token in (self.node.token("operator"), self.node.token(scopes=["admin:broadcast", "rpc:system/service_action"])):
            for path, body in (("/runbooks", {"runbooks": [book()]}), ("/jobs", {"runbook": "note"})):
                self.assertError(self.node.request("POST", path, body, token), 403, "forbidden")


class TwoNodes(ClusterCase):
    def test_a_definition_of_a_later_release_is_kept_and_affects_no_other(self):
        node, file = self.coordinator(), self.folders.state / "runbooks.json"
        apply(node, book("later", schedule={"cron": "0 0 29 2 *"}))
        node.post("/runbooks/later/pause", {})
        node.stop()
        table = json.loads(file.read_text())
        later = table["runbooks"][0]["definition"]
        later.update(approval=True, min_level=999)
        file.write_text(json.dumps(table))
        node.start()
        apply(node, book())
        self.assertEqual(ended(node, node.post("/jobs", {"runbook": "note"}))["status"], "done")
        for answer in (node.post("/jobs", {"runbook": "later"}), node.get("/cluster/problems")):
            self.assertIn("runbook later: this release cannot read it", str(answer.json))
        self.assertEqual(json.loads(file.read_text())["runbooks"][0]["definition"], later)
        self.assertTrue(node.get("/runbooks/later").json["schedule"]["paused"])

    def test_a_schedule_whose_state_is_of_a_later_release_waits_until_it_is_resumed(self):
        node, file = self.coordinator(), self.folders.state / "schedules.json"
        apply(node, book("later", schedule={"cron": "0 0 29 2 *"}))
        node.stop()
        table = json.loads(file.read_text())
        table["schedules"]["later"]["min_level"] = 999
        file.write_text(json.dumps(table))
        node.start()
        apply(node, book(schedule={"cron": "0 0 29 2 *"}))
        self.assertIsNone(node.post("/runbooks/note/pause", {}).json["problem"])
        self.assertEqual(json.loads(file.read_text())["schedules"]["later"], table["schedules"]["later"])
        self.assertIn("the schedule of later: this release cannot read", str(node.get("/cluster/problems").json))
        self.assertEqual(node.get("/runbooks/later").json["schedule"]["next"], [])
        self.assertEqual(len(node.post("/runbooks/later/resume", {}).json["next"]), 3)
        self.assertNotIn("min_level", file.read_text())

    def test_a_message_is_delivered_when_one_machine_sends_it(self):
        first = self.coordinator()
        self.wait_all_see([first, self.worker(first)])
        job = {"command": f"mkdir {self.folders.home}/sent", "timeout_ms": 0}
        apply(first, book(job=job), book("patient", job | {"wait_offline_ms": 60_000}))
        self.assertIn("--wait-offline", first.post("/notify/receivers", {"name": "mail", "runbook": "patient"}).json["detail"])
        first.post("/notify/receivers", {"name": "mail", "runbook": "note", "on": ["failed"]})
        self.assertEqual([first.post("/notify/receivers/mail/test", {}).status for _ in range(2)], [200, 409])
        last = first.get("/jobs").json["jobs"][0]["job_id"]
        self.assertEqual(first.get(f"/jobs/{last}?request=1").json["request"]["timeout_ms"], 300_000)

    def test_a_caller_only_narrows_the_selection_and_parameters_survive_a_crash(self):
        first = self.coordinator()
        second = self.worker(first)
        self.wait_all_see([first, second])
        linux = {"where": ["os.id=*"]}
        apply(first, book(job={"command": "true", "select": {"role": "worker", **linux}}))

        def plan(select):
            answer = first.post("/jobs", {"runbook": "note", "dry_run": True} | ({"select": select} if select else {}))
            return [row["node_id"] for row in answer.json["nodes"]] if answer.status == 200 else answer.json["detail"]

        until(lambda: plan(None) == [second.id], lambda: str(plan(None)), 60)
        for select in ({"nodes": ["*"]}, {"nodes": [second.id]}, {"among": [first.id, second.id]}, linux):
            self.assertEqual(plan(select), [second.id])
        for select in ({"nodes": [first.id, second.id]}, {"role": "coordinator"}, {"nodes": ["unknown"]}):
            self.assertIn("does not select", plan(select))

        runs, go = self.folders.home / "runs", self.folders.home / "go"
        apply(first, book(job={"command": f"echo $P2P_PARAM_WORD >> {runs}; until [ -e {go} ]; do sleep 0.1; done",
                               "first": [second.id]}, params=[WORD]))
        job = first.post("/jobs", {"runbook": "note", "params": {"word": "kept"}})
        until(runs.exists, "the first command runs")
        self.kill(first)
        first = self.coordinator(port=first.port)
        go.touch()
        self.assertEqual(ended(first, job)["status"], "done")
        self.assertEqual(runs.read_text(), "kept\n" * 2)
        self.assertEqual(first.get("/runbooks/note").json["params"], [WORD])


class Inherited(ClusterCase):
    def test_runbooks_of_release_1_5_0_keep_their_meaning_until_they_are_set_again(self):
        node = self.coordinator()
        node.args[node.args.index("--port") + 1] = node.port
        books = [book("dump", {"command": "false | cat", "select": {"labels": []}}), book("boot", {"reboot": {}}),
                 book("strict", {"reboot": {}, "keep_available": True})]
        apply(node, book())
        node.stop()
        file = self.folders.state / "runbooks.json"
        rows = [{"definition": each, "by": "ann", "at": "2026-12-31T17:22:20.378Z"} for each in books]
        file.write_text(json.dumps(json.loads(file.read_text()) | {"runbooks": rows}))
        node.start()

        def status():
            code, out, err = harness.run_program(self.folders, "status", "--check", "--coord", f"127.0.0.1:{node.port}")
            return out + err if code == 0 else f"status {code}: {out}"

        def accepted(name):
            return node.post("/jobs", {"runbook": name, "dry_run": True}).json.get("accept")

        until(lambda: "runbook boot accepts outages" in status(), status)
        self.assertNotRegex(status(), "^status|runbook strict|runbook dump")
        self.assertEqual(len(apply(node, *node.get("/runbooks?export=1").json["runbooks"])["unchanged"]), 3)
        self.assertEqual(ended(node, node.post("/jobs", {"runbook": "dump"}))["status"], "done")
        self.assertEqual((accepted("boot"), accepted("strict")), (["outage"], None))

        self.assertEqual(apply(node, *books[:2], renew=True)["changed"], ["boot", "dump"])
        self.assertEqual(ended(node, node.post("/jobs", {"runbook": "dump"}))["status"], "failed")
        self.assertIsNone(accepted("boot"))
        until(lambda: "accepts outages" not in status(), status)


if __name__ == "__main__":
    harness.main()
