"""Dry runs of the commands for runbooks, jobs and notifications show old and new values, and change nothing."""

import csv

from session import CliCase
from testbed.local.node import main
from testbed.wire import until

URL = "http://127.0.0.1:{}/secret-hook"


class DryRuns(CliCase):
    options = {"args": ["--node-id", "ctl"]}

    def state(self):
        changes = [row for row in self.node.audit(starts=True) if row["action"].startswith(("runbook.", "notify.", "job.cancel"))]
        return self.node.get("/runbooks").json, self.node.get("/notify").json, changes

    def dry(self, line, *expected, stdin=None):
        """Checks the dry run, and then makes the change."""
        words, before = line.split(), self.state()
        shown = self.works(*words[:2], "--dry-run", *words[2:], stdin=stdin)
        document = self.works(*words[:2], "--dry-run", "-o", "json", *words[2:], stdin=stdin)
        self.assertEqual(self.state(), before)
        for text in (*expected, "nothing was changed"):
            self.assertIn(text, shown.out)
        self.assertNotIn("secret-hook", shown.out + shown.err + document.out)
        self.works(*words, stdin=stdin)
        return document.json["changes"]

    def rows(self, *words):
        return list(csv.DictReader(self.works(*words, "-o", "csv").lines))

    def test_runbooks(self):
        self.dry("runbook set a --cron @yearly -- true", "would add runbook a", 'job.command: (none) -> "true"')
        self.dry("runbook set a --cron @yearly -- id", 'job.command: "true" -> "id"')
        self.assertEqual([(row["NAME"], row["KIND"]) for row in self.rows("runbook", "ls")], [("a", "command")])
        self.dry("runbook pause a", "paused: false -> true", '-01-01T00:00:00+00:00" -> (none)')
        self.dry("runbook resume a", "paused: true -> false", 'next: (none) -> "2')
        self.dry("runbook resume a", "no differences")
        self.dry("runbook apply - --prune --yes", "would add runbook b", "would remove runbook a", '"@yearly" -> (none)',
                 stdin='[b.job]\ncommand = "true"\n')
        self.dry("runbook rm b", "would remove runbook b", 'job.command: "true" -> (none)')
        for verb in ("rm", "pause", "resume"):
            self.assertEqual(self.cli("runbook", verb, "b", "--dry-run").code, self.cli("runbook", verb, "b").code)

    def test_a_job_that_is_only_an_empty_table_is_shown(self):
        self.dry("runbook apply - --yes", "would add runbook c", "job.reboot: (none) -> ", stdin="[c.job]\nreboot = {}\n")
        self.dry("runbook rm c", "would remove runbook c", "job.reboot: ")

    def test_receivers_and_mutes(self):
        url = URL.format(self.node.port)
        self.dry("notify set ops", "would add receiver ops", "url: (none) -> (secret)", stdin=url)
        changes = self.dry("notify set other", stdin=url)
        self.assertEqual({row["object"] for row in changes}, {"receiver other"})
        self.dry("notify set ops --after 5m", "after_ms: 60000 -> 300000", "url: (secret) -> (secret)", stdin=url + "2")
        self.assertEqual([row["NAME"] for row in self.rows("notify", "ls")], ["ops", "other"])
        self.assertEqual([row["NAME"] for row in self.rows("notify", "ls", "ops")], ["ops"])
        self.assertEqual(self.works("notify", "ls", "ops", "-o", "json").json["after_ms"], 300_000)
        self.assertNotIn("other", self.works("notify", "ls", "ops").out)
        self.dry("notify mute --node ctl --for 1h", "would add mute", "until: (none) -> ")
        self.dry("notify mute --node ctl --for 2h", "would change mute")
        self.dry("notify unmute --all", "would remove mute")
        for name in ("ops", "other"):
            self.dry(f"notify rm {name}", f"would remove receiver {name}", "url: (secret) -> (none)")
        for words in ("ls ops", "rm ops --dry-run"):
            self.assertRegex(self.cli("notify", *words.split()).err, "no (such )?receiver")

    def test_a_job_continues_and_its_cancel_does_what_was_shown(self):
        job = self.node.post("/jobs", {"command": "sleep 600", "select": {"nodes": ["*"]}}).json["job_id"]
        until(lambda: self.node.get(f"/jobs/{job}").json["nodes"][0]["status"] == "running", "the command runs")
        self.assertIn((job, "running"), [(row["JOB"], row["STATUS"]) for row in self.rows("jobs", "ls")])
        self.works("jobs", "cancel", job, "--dry-run")
        self.assertIsNone(self.node.get(f"/jobs/{job}").json["stopped_by"])
        changes = self.dry(f"jobs cancel {job}", 'status: "running" -> "cancelled"')
        after = self.node.get(f"/jobs/{job}").json
        self.assertEqual({row["member"]: row["new"] for row in changes},
                         {"status": after["status"], "ctl.status": after["nodes"][0]["status"]})
        self.assertIn("no differences", self.works("jobs", "cancel", job, "--dry-run").out)


if __name__ == "__main__":
    main()
