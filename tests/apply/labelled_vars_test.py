"""A secret that selects its machines by another label than the program that reads it."""

import os
import signal
import unittest

from testbed.network.apply_kit import REMAINS, ApplyCase
from testbed.network.recorded_changes import loads_recorded
from testbed.wire import until

SECRET = "hunter2-Zq81-never-shown"
PROGRAM = 'vars = { PW = "PW" }\n[program]\nrun = ["sh", "run.sh"]\n'
GOOD = """
[labels]
web1 = { app = "shop", db = "1" }
[[vars.PW]]
labels = ["app=shop"]
for = ["db"]
secret = true
healthy_for_ms = 0
[deployments.db]
folder = "db"
select = { labels = ["db=1"] }
healthy_for_ms = 0
"""
MISSPELT_LABEL = GOOD.replace('app = "shop"', 'app = "shpo"')


class LabelledVariables(ApplyCase):
    NAMES = "hub", "web1"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        code, output = cls.hub.tool(cls.hub.program, "var", "set", "PW", "--label", "app=shop", "--for", "db", text=SECRET)
        assert code == 0, output

    def setUp(self):
        self.started = self.net["web1"].home / "started"
        self.write("db/service.toml", PROGRAM)
        self.write("db/run.sh", f'echo "$$ $PW" >{self.started}.new; mv {self.started}.new {self.started}; exec sleep 3600\n')
        # The previous case may have left the program starting.
        until(lambda: self.ran_apply(GOOD, "--yes").returncode == 0, self.hub.text, 60)

    def crash(self):
        web1 = self.net["web1"]
        loads = loads_recorded(web1, "db")
        self.addCleanup(until, lambda: loads_recorded(web1, "db") > loads, web1.text, 60)  # or a later case sees a change
        pid = int(self.started.read_text().split()[0])
        self.started.unlink()
        os.kill(pid, signal.SIGKILL)

    def assert_runs_with(self, value):
        until(self.started.exists, self.hub.text, 60)
        self.assertEqual(self.started.read_text().split()[1], value)

    def lose_the_secret(self):
        self.hub.run("label", "web1", "app=shpo")
        self.crash()
        until(lambda: "PW has no value" in self.hub.ran("deploy", "ls").stdout, self.hub.text, 60)

    def test_a_misspelt_label_does_not_take_the_secret_from_an_unchanged_deployment(self):
        pinned = self.export().replace('app = "shop"', 'app = "shpo"').encode()
        counted = MISSPELT_LABEL + "copies = 1"
        for text, options in (MISSPELT_LABEL, ()), (MISSPELT_LABEL, ("--keep-available",)), (pinned, ()), (counted, ()):
            with self.nothing_written():
                printed = self.apply(text, *options, code=REMAINS)
            self.assertIn("db cannot start on web1 without the variable PW, which the file's labels would take away", printed)
            self.assertIn("cannot apply label web1: it waits until deployment db can be applied", printed)
            self.assertNotIn("withdraw", printed)
        self.crash()
        self.assert_runs_with(SECRET)

    def test_a_number_of_copies_needs_the_secret_only_where_it_runs(self):
        self.assertEqual(self.plan(GOOD.replace('labels = ["db=1"]', 'nodes = ["*"]') + "copies = 1")["steps"], ["deploy db"])

    def test_correcting_the_label_succeeds_at_once(self):
        self.hub.run("label", "web1", "app=shpo")
        self.assertNotIn("cannot apply", self.apply(GOOD))
        self.lose_the_secret()
        self.assertNotIn("cannot apply", self.apply(GOOD))
        self.assert_runs_with(SECRET)

    def test_a_deployment_can_follow_a_label_at_once(self):
        self.lose_the_secret()
        self.hub.run("label", "web1", "app=shop")
        self.hub.run("deploy", str(self.hub.home / "db"), "--label", "db=1", "--healthy-for", "0s", "--yes")
        self.assert_runs_with(SECRET)

    def test_the_result_is_compared_after_the_program_has_taken_the_value_of_its_new_label(self):
        self.addCleanup(self.apply, GOOD)
        self.apply(GOOD.replace('app = "shop"', 'app = "blog"') + '[[vars.PW]]\nlabels = ["app=blog"]\nfor = ["db"]\nvalue = "b"')
        self.assert_runs_with("b")
        self.apply(GOOD + '[[vars.PW]]\nlabels = ["app=blog"]\nfor = ["db"]\nvalue = "b"')
        self.assert_runs_with(SECRET)

    def test_a_misspelt_selector_is_named_and_the_stored_secret_is_not_to_be_removed(self):
        printed = self.refused(GOOD.replace("app=shop", "app=shpo"), "its selector matches no machine", at="vars.PW")
        self.assertIn("correct the file", printed)
        for words in "var rm", "var set", "set all that is missing":
            self.assertNotIn(words, printed)

    def test_a_move_that_is_held_back_gets_no_warning(self):
        moved = GOOD.replace('labels = ["app=shop"]', 'nodes = ["hub", "web1"]')
        self.assertIn("extends the secret PW to hub", self.dry_run(moved))
        printed = self.dry_run(moved.replace("db=1", "db=2"), code=REMAINS)
        self.assertIn("it waits until deployment db can be applied", printed)
        self.assertNotIn("extends", printed)


if __name__ == "__main__":
    unittest.main()
