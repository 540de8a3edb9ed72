"""The example feature of docs/extending.md, and with it change_route and a table of documents."""

import json
import pathlib
import resource
import unittest
from typing import Any

from testbed.local import node as harness
from testbed.wire import Answer, until

HERE = pathlib.Path(__file__).resolve().parent
SECRET = "zq7-password"
NOTE = {"name": "door", "text": "left", "password": SECRET}


class Page(unittest.TestCase):
    def test_it_shows_the_whole_compiled_file_in_under_100_lines(self) -> None:
        code = (HERE / "notes_feature.cpp").read_text()
        self.assertTrue(f"\n```cpp\n{code}```\n" in (HERE.parents[1] / "docs/extending.md").read_text(),
                        "copy notes_feature.cpp into docs/extending.md")
        self.assertLess(code.count("\n"), 100)


class Notes(unittest.TestCase):
    def setUp(self) -> None:
        self.node = harness.Node(verbose=False)
        self.addCleanup(self.node.close)
        self.file = self.node.folders.state / "notes.json"

    def stored(self) -> Any:
        return json.loads(self.file.read_text())

    def delete(self, path: str) -> Answer:
        return self.node.request("DELETE", path, token=self.node.token())

    def records(self) -> list[tuple[str, str]]:
        return [(row["action"], row["outcome"]) for row in self.node.audit(starts=True) if "door" in row["object"]]

    def test_each_route_changes_the_table_once_between_two_audit_records(self) -> None:
        self.assertEqual(self.node.post("/notes", NOTE).json, {"version": 1, "notes": {"door": {"text": "left"}}})
        self.assertEqual(self.stored(), {"version": 1, "notes": {"door": {"text": "left", "password": SECRET}}})
        self.assertEqual(self.delete("/notes/door/password").status, 200)
        self.assertEqual(self.stored(), {"version": 2, "notes": {"door": {"text": "left", "password": ""}}})
        self.assertEqual(self.delete("/notes/door").status, 200)
        self.assertEqual(self.delete("/notes/door").status, 404)
        self.assertEqual(self.stored(), {"version": 3, "notes": {}})
        self.assertEqual([action for action, _ in self.records()[::2]], ["call.start"] * 4)
        self.assertEqual(self.records()[1::2],
                         [("note.set", "ok"), ("note.clear", "ok"), ("note.remove", "ok"), ("note.remove", "not_found")])
        self.assertNotIn(SECRET, str(self.node.audit(starts=True)) + self.node.log())

    def test_dry_runs_and_refused_requests_change_nothing(self) -> None:
        self.assertEqual(self.node.post("/notes", {**NOTE, "dry_run": True}).json["notes"], {"door": {"text": "left"}})
        for wrong, code in (({"colour": 1}, "invalid_request"), ({"password": SECRET * 10}, "invalid_params")):
            answer = self.node.post("/notes", {**NOTE, **wrong})
            self.assertEqual(answer.code, code, answer)
            self.assertNotIn(SECRET.encode(), answer.body)
        self.assertEqual(self.node.post("/notes", NOTE, role="operator").status, 403)
        self.assertEqual(self.records(), [])
        self.assertFalse(self.file.exists())

    def test_what_a_later_release_has_stored_is_kept_but_not_returned(self) -> None:
        later = {"text": "x", "min_level": 999}
        self.file.touch(0o600)
        self.file.write_text(json.dumps({"version": 5, "new": 1, "notes": {"door": {"text": "", "pin": 2}, "safe": later}}))
        self.assertEqual(self.node.post("/notes", NOTE).json, {"version": 6, "notes": {"door": {"text": "left"}}})
        self.assertEqual(self.stored(), {"version": 6, "new": 1,
                                         "notes": {"door": {"text": "left", "pin": 2, "password": SECRET}, "safe": later}})
        until(lambda: b"note safe" in self.node.get("/cluster/problems").body, "the skipped row is reported")
        self.assertEqual(self.delete("/notes/safe").status, 200)
        self.assertEqual(list(self.stored()["notes"]), ["door"])

    def test_the_handler_does_not_run_if_the_start_cannot_be_recorded(self) -> None:
        self.node.post("/notes", NOTE)
        size = (self.node.folders.state / f"nodes/{self.node.port}/audit.jsonl").stat().st_size
        self.assertGreater(size, self.file.stat().st_size, "the table can still be written")
        _, hard = resource.prlimit(self.node.pid, resource.RLIMIT_FSIZE)
        resource.prlimit(self.node.pid, resource.RLIMIT_FSIZE, (size, hard))
        for _ in ("the write fails", "the log is known to be unwritable"):
            self.assertEqual(self.delete("/notes/door").code, "audit_unavailable")
            self.assertEqual(self.stored()["version"], 1)

    def test_openapi_has_the_secret_only_in_the_request(self) -> None:
        operation = self.node.get("/openapi.json").json["paths"]["/notes"]["post"]
        self.assertIn("password", str(operation["requestBody"]))
        self.assertIn("'text'", str(operation["responses"]["200"]))
        self.assertNotIn("password", str(operation["responses"]["200"]))


if __name__ == "__main__":
    harness.main()
