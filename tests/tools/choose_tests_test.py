"""tools/choose_tests.py and `./run test --ci` on a small repository."""

import re
import shutil
import sys
import unittest

from small_repository import Repository

EVERYTHING = ["a", "b", "b.more", "a.more", "part:tsan"]


class Choice(Repository):
    def choose(self, *words: str, code: int = 0) -> list[str]:
        return self.output(sys.executable, "tools/choose_tests.py", "build/quick", *words, code=code).split()

    def test_a_fresh_clone_counts_all_commits_since_the_base_and_a_branch_only_its_own(self) -> None:
        self.commit("a/x")
        self.commit("README.md")
        self.git("update-ref", "refs/remotes/origin/main", "HEAD")
        self.assertEqual(self.choose("next", "9000"), ["a", "a.more"])
        self.base = ""
        self.commit("README.md")
        self.assertEqual(self.choose("next", "9000"), [])

    def test_areas_take_turns_within_the_time_and_the_most_changed_is_first(self) -> None:
        self.commit("a/x", "b/x", "b/y")
        self.assertEqual(self.choose("next", "160"), ["b", "a"])
        self.assertEqual(self.choose("next", "160", "b", "a"), ["a.more", "b.more"])
        self.assertEqual(self.choose("next", "140"), [])

    def test_a_wide_area_concerns_its_own_suites_and_then_all(self) -> None:
        self.commit("core/x")
        self.assertEqual(self.choose("next", "9000"), ["b.more", "a", "b", "a.more", "part:tsan"])

    def test_a_file_in_no_area_concerns_all_suites(self) -> None:
        self.commit("new/x")
        self.assertEqual(self.choose("next", "9000"), EVERYTHING)

    def test_an_unknown_base_concerns_the_suites_of_recent_commits_and_then_all(self) -> None:
        self.base = "1" * 40
        self.commit("b/x")
        self.commit("README.md")
        self.assertEqual(self.choose("next", "9000"), ["b", "part:tsan", "b.more", "a", "a.more"])
        shutil.rmtree(self.root / ".git")
        self.assertEqual(self.choose("next", "9000"), EVERYTHING)

    def test_edited_and_new_tests_go_first_or_are_named(self) -> None:
        self.commit("a.sh", "b/x_test.cpp", "quick.sh", "old.sh")
        self.add_test("new", "rare")
        self.assertEqual(self.choose("next", "9000")[:3], ["b", "a", "new"])
        self.assertIn("--part=releases", self.choose("report"))

    def test_the_check_names_a_test_in_no_area_and_stale_entries(self) -> None:
        self.choose("check")
        self.add_test("new", "slow")
        self.append("tests/schedule/areas.toml", 'area.c = { paths = "moved/*", suites = "gone" }\n')
        self.assertLessEqual({"new", "moved/*", "gone"}, set(self.choose("check", code=1)))


class Run(Repository):
    def test_a_skip_is_named_at_the_end_and_fails_ci_unless_it_is_expected(self) -> None:
        (self.root / "quick.sh").write_text("echo needs root; exit 77")
        self.assertRegex(self.output("bash", "run", "0"), r"needs root: quick\n1 test was NOT RUN.*\n$")
        self.output("bash", "run", "0", "--ci", code=1)
        (self.root / "quick.sh").write_text("echo no IPv6; exit 77")
        self.output("bash", "run", "0", "--ci")

    def test_the_ordinary_run_retries_nothing(self) -> None:
        self.append("build/quick.fails", "")
        self.output("bash", "run", "0", code=1)
        self.assertEqual(self.ran(), ["quick"])

    def test_the_chosen_suites_run_once(self) -> None:
        self.commit("b/x")
        self.assertIn("b part:tsan b.more", self.output("bash", "run", "0", "--ci", "--dry-run"))
        self.assertRegex(self.output("bash", "run", "0", "--ci"), r"does not concern.*\n.*\^a\$ \^a.more\$\n")
        self.assertCountEqual(self.ran(), ["web", "quick", "lint", "tidy", "b", "tsan", "b.more"])

    def test_a_late_run_keeps_the_required_tests_and_prints_commands_that_run_the_rest(self) -> None:
        self.commit("b/x_test.cpp")
        said = self.output("bash", "run", "3000", "--ci")
        self.assertCountEqual(self.ran(), ["web", "quick", "lint", "tidy"])
        for words in re.findall(r"lack of time.*\n +./run test (.*)", said):
            self.output("bash", "-c", f"bash run 0 {words}")
        self.assertCountEqual(self.ran()[4:], ["tsan", "b", "b.more"])

    def test_a_failure_of_a_required_or_a_chosen_test_fails_the_run(self) -> None:
        self.commit("a/x")
        for name in ("lint", "a"):
            self.append(f"build/{name}.fails", "")
            self.output("bash", "run", "0", "--ci", code=1)
            (self.root / f"build/{name}.fails").unlink()


if __name__ == "__main__":
    if shutil.which("git") is None:
        print("git is not installed")
        sys.exit(77)
    unittest.main()
