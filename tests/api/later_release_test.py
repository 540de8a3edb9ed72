"""Receivers, variables and runbooks treat what a later release has stored alike."""

import json

from testbed.local import node as harness
from testbed.local.cluster_kit import ClusterCase
from testbed.local.vars_kit import SHOP, Vars
from testbed.wire import until

# By the name of the file and the route: the member with the rows, and what a problem calls one.
TABLES = {"notify": ("receivers", "receiver"), "vars": ("vars", "variable"), "runbooks": ("runbooks", "runbook")}
UNKNOWN = "a-secret-of-a-later-release"


class LaterRelease(ClusterCase):
    def begin(self, port=0):
        self.node = self.coordinator(port=port)
        self.api = Vars(lambda verb, path, body: self.node.request(verb, path, body, self.node.token()), nodes=["*"])

    def set_each(self, name):
        self.api.ask("POST", "/runbooks", {"runbooks": [{"name": name, "job": {"command": "true"}}]})
        self.api.ask("POST", "/notify/receivers", {"name": name, "runbook": "extended", "on": ["failed"]})
        self.api.set("some-value", name=name, **{"for": []})

    def stored(self, table):
        return json.loads((self.folders.state / f"{table}.json").read_text())

    def store(self, table, document):
        (self.folders.state / f"{table}.json").write_text(json.dumps(document))

    def test_unknown_members_are_kept_and_rows_for_a_later_release_are_kept_skipped_and_reported(self):
        self.begin()
        for name in ("extended", "later_a", "later_b"):
            self.set_each(name)
        self.node.stop()
        written = {table: self.stored(table) | {"added": UNKNOWN} for table in TABLES}
        for table, (member, _) in TABLES.items():
            rows = written[table][member]
            rows[0]["added"] = UNKNOWN
            rows[1]["min_level"] = rows[2]["min_level"] = 999
            self.store(table, written[table])
        self.begin(self.node.port)

        self.set_each("other")
        until(lambda: self.api.problems().count("later_a") >= len(TABLES), self.api.problems)  # once it leads
        problems = self.api.problems()
        for table, (member, noun) in TABLES.items():
            with self.subTest(table):
                self.assertEqual(self.stored(table)["added"], UNKNOWN)
                self.assertEqual(json.dumps(self.stored(table)[member][:3]), json.dumps(written[table][member]))
                self.assertRegex(problems, f"{noun} later_a.*: this release cannot read it")
                self.assertNotIn(f"{noun} extended", problems)
                self.assertNotIn(UNKNOWN, json.dumps(self.api.ask("GET", "/" + table)))
        for name, is_used in (("extended", True), ("later_a", False)):
            self.assertEqual(self.node.post(f"/notify/receivers/{name}/test", {}).status == 200, is_used)
            self.assertEqual(self.node.post("/jobs", {"runbook": name, "dry_run": True}).status == 200, is_used)
            self.assertEqual(name in [row["name"] for row in self.api.ask("GET", "/vars")["vars"]], is_used)

        self.set_each("later_a")
        self.api.ask("DELETE", "/notify/receivers/later_b")
        self.api.ask("DELETE", "/runbooks/later_b")
        self.api.set(None, name="later_b")
        until(lambda: "later_" not in self.api.problems(), self.api.problems)
        for table, (member, _) in TABLES.items():
            names = [row.get("definition", row)["name"] for row in self.stored(table)[member] if not row.get("removed")]
            self.assertEqual(names, ["extended", "later_a", "other"], table)

    def test_a_service_keeps_the_value_of_a_skipped_variable_and_a_job_gets_none(self):
        self.folders.supply("shop", SHOP)
        self.begin()
        self.api.set("own-value", nodes=[self.node.id], force=True)
        self.api.set("general-value", force=True)
        self.node.stop()
        table = self.stored("vars")
        table["vars"][1]["min_level"] = 999
        self.store("vars", table)
        self.begin(self.node.port)

        self.api.set("makes-it-fetch", name="OTHER", force=True)
        self.assertEqual(self.api.look()["password"], "own-value")
        self.assertNotIn("lost a change", self.api.problems())
        path = "/jobs/" + self.api.ask("POST", "/jobs", {"command": "true", "vars": ["PASSWORD"],
                                                         "select": {"nodes": ["*"]}})["job_id"]
        until(lambda: self.api.ask("GET", path)["ended_at"], "the job ends")
        self.assertIn("this release cannot read", json.dumps(self.api.ask("GET", path)))
        self.api.set(None, nodes=[self.node.id], force=True)
        self.api.wait_password("general-value")


if __name__ == "__main__":
    harness.main()
