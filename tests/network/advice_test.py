"""Each problem of a service's copies is caused, and ends when the command that `status` prints is run.

advice_deployments_test.py does the same for deployments, and advice_vars_test.py for variables."""

import pathlib
import re
import unittest

from advice_kit import GIVES_UP, SETTINGS, AdviceCase
from testbed import ROOT
from testbed.local.programs import program_files
from testbed.wire import until

KINDS = {"deployment", "folder", "endpoints", "draining", "variable"}  # besides those whose scope is a service
# Kinds about a service's data and its kernel. event_failures_test.py and machines/accounts_inherited_test.py have the other two.
OTHER_SUBJECTS = {"store", "limit", "event", "account"}
# Only a table that release 1.5.0 has written causes these. tests/releases/inherited_data_test.py follows their advice.
INHERITED = {"data_loss_inherited", "data_pinned"}


class Coverage(unittest.TestCase):
    def test_every_code_about_deployments_or_variables_has_a_case(self):
        page = (ROOT / "docs/reference/problems.md").read_text()  # a unit test compares it with the table of problems
        rows = re.findall(r"^\| `(\w+)`(?: \(warning\))? \| (\w+) \| ((?:machine|cluster).*?) \|", page, re.MULTILINE)
        codes = {code for code, kind, scope in rows
                 if (kind in KINDS or "service" in scope) and not {kind, code} & OTHER_SUBJECTS}
        self.assertLessEqual({"service_unhealthy", "node_draining", "variables_not_saved"}, codes)
        texts = {path.name: path.read_text() for path in pathlib.Path(__file__).parent.glob("advice*_test.py")}
        of_variables = texts.pop("advice_vars_test.py", "")
        self.assertEqual([code for code in sorted(codes - INHERITED) if code not in of_variables
                          and not any(f"def test_{code}_" in text for text in texts.values())], [])


class Copies(AdviceCase):
    @classmethod
    def setUpClass(cls):
        """Begins the problems that take 30 or 60 seconds to appear."""
        super().setUpClass()
        for name in "stuck", "stuck2":
            cls.deploy_twice(name)
        cls.hangs = [cls.cause("hang", name, 2) for name in ("stuck", "stuck2")]
        cls.deploy("stock", 1, "--node", "web2")
        cls.web1.serve("lonely", cls.files("lonely", needs=["stock"]))
        cls.deploy("ledger", 1, "--node", "web1")
        cls.ctl.run("service", "disable", "ledger", "--node", "web1")
        cls.web1.serve("clerk", cls.files("clerk", needs=["ledger"]))
        cls.deploy("typo", 1, "--node", "web1")
        cls.deploy("typo", 2, "--node", "web1", "--detach", needs=["nosuch"])
        cls.deploy("novice", 1, "--node", "web1", "--detach", needs=["nosuch"])

    @classmethod
    def deploy_twice(cls, name, nodes="web1", **options):
        for version in 1, 2:
            cls.deploy(name, version, "--node", nodes, **options)

    def check_reload_and_rollback(self, code, name, fault=None, provoke=lambda: None, meanwhile=lambda: None, **options):
        """Version 2 has the fault on web1. Only the reload requires that the cause is removed."""
        self.deploy_twice(name, **options)
        for words, version in ("service reload", 2), ("deploy rollback", 1):
            flag = self.cause(fault, name, 2)
            provoke()
            advice = self.see(code, name, meanwhile=meanwhile, shows="web1")
            if version == 2:
                flag.unlink()
            self.follow(advice, words)
            self.assert_fixed(name, version, self.web1)

    def test_service_not_running_after_a_failure_ends_with_a_reload_or_rollback(self):
        def crash():
            self.kill("crashes", self.web1)
            self.see("service_not_running", "crashes", ": failed")
        self.check_reload_and_rollback("service_not_running", "crashes", "start", crash, settings=GIVES_UP)

    def test_service_not_running_in_its_first_version_ends_with_corrected_files(self):
        self.deploy("first", 1, "--node", "web1", settings=GIVES_UP)
        self.cause("start", "first")
        self.kill("first", self.web1)
        advice = self.see("service_not_running", "first", ": failed")
        self.assertNotIn("rollback", str(advice.fixes))
        self.follow(advice, "deploy", FOLDER=self.folder("first", 2))
        self.assert_fixed("first", 2, self.web1)
        self.assertFalse((self.web2.home / "services/first").exists())

    def test_service_not_running_because_it_is_disabled_ends_when_it_is_enabled(self):
        self.deploy("resting", 1, "--node", "web1,web2")
        self.ctl.run("service", "disable", "resting", "--node", "web1,web2", "--yes")
        advice = self.see("service_not_running", "resting", "web1, web2")
        [row] = [row for row in self.ctl.json("status")["problems"] if row["code"] == advice.code and "resting" in row["problem"]]
        self.assertEqual([f"{fix['command']}  # {fix['when']}" for fix in row["fixes"]], advice.fixes)
        self.follow(advice, "service enable")
        self.assert_fixed("resting", 1, self.web1, self.web2)

    def test_service_waiting_for_a_dependency_elsewhere_ends_when_it_is_deployed_beside_it(self):
        advice = self.see("service_waiting", "lonely", shows="stock runs on web2")
        self.follow(advice, "deploy", FOLDER=self.folder("stock"))
        self.assert_fixed("lonely", 1, self.web1)
        self.assert_fixed("stock", 1, self.web1, self.web2)

    def test_service_waiting_for_a_disabled_dependency_ends_when_that_is_enabled(self):
        advice = self.see("service_waiting", "clerk", "which is not running", shows="wait for ledger")
        self.follow(advice, "service enable")
        self.assert_fixed("clerk", 1, self.web1)

    def test_service_waiting_for_a_misspelt_dependency_ends_with_a_rollback(self):
        self.follow(self.see("service_waiting", "typo", shows="wait for nosuch"), "deploy rollback")
        self.assert_fixed("typo", 1, self.web1)

    def test_service_waiting_in_its_first_version_ends_with_a_rollback_that_removes_it(self):
        self.follow(self.see("service_waiting", "novice", shows="wait for nosuch"), "deploy rollback")
        self.assert_ended("novice")
        self.assertFalse((self.web1.home / "services/novice").exists())

    def test_service_update_failed_ends_with_a_reload_or_rollback(self):
        for name, words, version in ("updated", "service reload", 2), ("undone", "deploy rollback", 1):
            self.deploy(name, 1, "--node", "web1")
            flag = self.cause("start", name, 2)
            self.deploy(name, 2, "--node", "web1", "--no-rollback", code=7)
            advice = self.see("service_update_failed", name, shows="update failed")
            if version == 2:
                flag.unlink()
            self.follow(advice, words)
            self.assert_fixed(name, version, self.web1)

    def test_service_impaired_ends_with_a_rollback_or_when_the_file_is_renamed(self):
        self.deploy("misnamed", 1, "--node", "web1")
        self.deploy("misnamed", 2, "--node", "web1", more={"requirement.txt": ""})
        self.follow(self.see("service_impaired", "misnamed", shows="rename it"), "deploy rollback")
        self.assert_fixed("misnamed", 1, self.web1)

        files = self.files("manual")
        self.web1.serve("manual", {"main.py": files["main.py"], "servce.toml": files["service.toml"]})
        advice = self.see("service_impaired", "manual")
        self.assertNotIn("deploy", str(advice.fixes))
        old, new = re.search(r"(\S+) is ignored: rename it to (\S+)", advice.text).groups()
        self.shell(f"cd services/manual && mv {old} {new}", self.web1)
        self.assert_fixed("manual", 1, self.web1)

    def test_service_unhealthy_ends_with_a_reload_or_rollback(self):
        self.check_reload_and_rollback("service_unhealthy", "sick", "health")

    def test_service_unhealthy_everywhere_is_reloaded_one_copy_at_a_time(self):
        self.deploy("plague", 1, "--node", "web1,web2")
        flags = [self.cause("health", "plague", node=node) for node in ("web1", "web2")]
        advice = self.see("service_unhealthy", "plague", "2 of 2")
        for flag in flags:
            flag.unlink()
        self.follow(advice, "service reload")
        self.follow(self.see("service_unhealthy", "plague", "1 of 2"), "service reload")
        self.assert_fixed("plague", 1, self.web1, self.web2)

    def test_service_unhealthy_as_a_program_ends_with_a_reload(self):
        self.deploy("site", 1, "--node", "web1", more=program_files(top=SETTINGS))

        def status_of(path):
            listed = re.search(rf"{self.web1.address}:\d+", self.ctl.run("endpoints", "-o", "nginx"))
            return listed and self.ctl.tool("curl", "-so", "/dev/null", "-w", "%{http_code}", f"http://{listed[0]}{path}")[1]
        until(lambda: status_of("/sick") == "500", self.web1.text)
        self.follow(self.see("service_unhealthy", "site", shows="unhealthy"), "service reload")
        self.assert_ended("site")
        until(lambda: status_of("/") == "200", self.web1.text)

    def test_health_warning_ends_with_its_cause(self):
        self.deploy("slow", 1, "--node", "web1")
        flag = self.cause("warning", "slow")
        self.assertEqual(self.see("health_warning", "slow", "a slow database", shows="a slow database").fixes, [])
        flag.unlink()
        self.assert_fixed("slow", 1, self.web1)

    def test_service_restarting_ends_with_a_reload_or_rollback(self):
        def crash_twice():
            for _ in range(2):
                self.kill("flaps", self.web1)
                until(lambda: "service_not_running" in str(self.listed("flaps")), self.status)
                self.assert_answers("flaps", 2, self.web1)
        self.check_reload_and_rollback("service_restarting", "flaps", provoke=crash_twice)

    def test_copy_avoided_ends_with_a_reload_or_rollback(self):
        self.check_reload_and_rollback("copy_avoided", "shunned", "method", nodes="web1,web2",
                                       meanwhile=lambda: [self.ctl.ran("call", "shunned.version") for _ in range(10)])

    def test_method_broken_ends_with_a_reload_or_rollback(self):
        self.check_reload_and_rollback("method_broken", "fails", "method",
                                       provoke=lambda: [self.web1.ran("call", "fails.version") for _ in range(25)])

    def test_method_failing_ends_with_a_reload(self):
        self.deploy("flaky", 1, "--node", "web1")
        for _ in range(8):
            self.web1.run("call", "flaky.version")
        flag = self.cause("method", "flaky")
        for _ in range(14):
            self.web1.ran("call", "flaky.version")
        advice = self.see("method_failing", "flaky", shows="web1")
        flag.unlink()
        self.follow(advice, "service reload")
        self.assert_fixed("flaky", 1, self.web1)

    def test_task_crashed_ends_with_a_reload_or_rollback(self):
        self.check_reload_and_rollback("task_crashed", "consumer", "task")

    def test_timer_failing_ends_with_a_reload_or_rollback(self):
        self.check_reload_and_rollback("timer_failing", "sweeper", "timer")

    def test_timer_overdue_ends_with_a_reload_or_rollback(self):
        advice = self.see("timer_overdue", "stuck")
        self.hangs[0].unlink()
        self.follow(advice, "service reload")
        self.assert_fixed("stuck", 2, self.web1)
        self.follow(self.see("timer_overdue", "stuck2"), "deploy rollback")
        self.assert_fixed("stuck2", 1, self.web1)

    def test_service_raised_ends_when_the_copy_is_disabled_and_enabled(self):
        self.deploy("grumbler", 1, "--node", "web1")
        self.web1.run("call", "grumbler.complain")
        self.follow(self.see("service_raised", "grumbler"), "service disable")
        self.assert_fixed("grumbler", 1, self.web1)


if __name__ == "__main__":
    unittest.main()
