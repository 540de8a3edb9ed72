#!/usr/bin/env python3
"""tools/choose_tests.py and `./run test --ci` on a small repository."""

import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
TESTS = {"quick": "api", "lint": "slow", "a": "slow", "a.more": "machines", "b": "slow", "b.more": "slow", "old": "releases"}
AREAS = """
always = "lint"
parts = { tsan = 600 }
sources = { b = "b/*_test.cpp" }
area.a = { paths = "a/*", suites = "a a.*" }
area.b = { paths = "b/*", suites = "b part:tsan b.more" }
area.core = { paths = "core/*", suites = "b.more", wide = true }
area.texts = { paths = "*.md *.sh .ci/*", suites = "" }
"""
EVERYTHING = ["a", "b", "b.more", "a.more", "part:tsan"]
# Replaces the last line of ./run, so that nothing is installed or compiled.
STAND_INS = """
bootstrap() { :; }; configure() { :; }; build() { :; }
part_web() { echo web >>build/ran; }; part_tidy() { echo tidy >>build/ran; }; part_tsan() { echo tsan >>build/ran; }
SECONDS=$1
main test "${@:2}"
"""


class Repository(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        shutil.copytree(ROOT / "tools", self.root / "tools")
        self.append("run", (ROOT / "run").read_text().removesuffix('main "$@"\n') + STAND_INS)
        self.append(".gitignore", "build\ntools\n")
        self.append("tests/schedule/areas.toml", AREAS)
        for name, label in TESTS.items():
            self.add_test(name, label)
        self.git("init", "-q")
        self.commit("a/x", "b/x_test.cpp", "core/x")
        self.append(".ci/base", self.git("rev-parse", "HEAD"))
        self.commit()

    def append(self, name: str, text: str) -> None:
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        with open(self.root / name, "a", encoding="utf-8") as file:
            file.write(text)

    def add_test(self, name: str, label: str) -> None:
        self.append(f"{name}.sh", f"echo {name} >>../ran; test ! -e ../{name}.fails\n")
        self.append("build/release/CTestTestfile.cmake", f"add_test({name} /bin/sh {self.root}/{name}.sh)\n"
                    f"set_tests_properties({name} PROPERTIES LABELS {label} COST 100 PROCESSORS 2)\n")

    def git(self, *words: str) -> str:
        return subprocess.check_output(["git", "-c", "user.name=t", "-c", "user.email=t@example.com", *words],
                                       cwd=self.root, text=True)

    def commit(self, *names: str) -> None:
        for name in names:
            self.append(name, "\n")
        self.git("add", ".")
        self.git("commit", "-q", "-m", "Change")

    def output(self, *command: str, code: int = 0) -> str:
        done = subprocess.run(command, cwd=self.root, capture_output=True, text=True, check=False, timeout=120)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout


class Choice(Repository):
    def choose(self, *words: str, code: int = 0) -> list[str]:
        return self.output(sys.executable, "tools/choose_tests.py", "build/release", *words, code=code).split()

    def test_a_fresh_clone_counts_all_commits_since_the_base_and_a_branch_only_its_own(self) -> None:
        self.commit("a/x")
        self.commit("README.md")
        self.git("update-ref", "refs/remotes/origin/main", "HEAD")
        self.assertEqual(self.choose("next", "9000"), ["a", "a.more"])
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

    def test_an_unknown_base_concerns_all_suites(self) -> None:
        (self.root / ".ci/base").write_text("1" * 40)
        self.assertEqual(self.choose("next", "9000"), EVERYTHING)
        shutil.rmtree(self.root / ".git")
        self.assertEqual(self.choose("next", "9000"), EVERYTHING)

    def test_edited_and_new_tests_are_required_or_named(self) -> None:
        self.commit("a.sh", "b/x_test.cpp", "quick.sh", "old.sh")
        self.add_test("new", "rare")
        self.assertEqual(self.choose("required"), ["lint", "a", "b", "new"])
        self.assertIn("--part=releases", self.choose("report"))

    def test_the_check_names_a_test_in_no_area_and_stale_entries(self) -> None:
        self.choose("check")
        self.add_test("new", "slow")
        self.append("tests/schedule/areas.toml", 'area.c = { paths = "moved/*", suites = "gone" }\n')
        self.assertLessEqual({"new", "moved/*", "gone"}, set(self.choose("check", code=1)))


class Run(Repository):
    def ran(self) -> list[str]:
        return (self.root / "build/ran").read_text().split()

    def test_the_chosen_suites_run_once(self) -> None:
        self.commit("b/x")
        self.assertIn("b part:tsan b.more", self.output("bash", "run", "0", "--ci", "--dry-run"))
        self.assertRegex(self.output("bash", "run", "0", "--ci"), r"does not concern.*\n.*\^a\$ \^a.more\$\n")
        self.assertCountEqual(self.ran(), ["web", "quick", "lint", "tidy", "b", "tsan", "b.more"])

    def test_a_late_run_keeps_edited_tests_and_prints_commands_that_run_the_rest(self) -> None:
        self.commit("b/x_test.cpp")
        said = self.output("bash", "run", "3000", "--ci")
        self.assertCountEqual(self.ran(), ["web", "quick", "lint", "tidy", "b"])
        for words in re.findall(r"lack of time.*\n +./run test (.*)", said):
            self.output("bash", "-c", f"bash run 0 {words}")
        self.assertEqual(self.ran()[5:], ["tsan", "b.more"])

    def test_a_failure_of_a_required_or_a_chosen_test_fails_the_run(self) -> None:
        self.commit("a/x")
        for name in ("lint", "a"):
            self.append(f"build/{name}.fails", "")
            self.output("bash", "run", "0", "--ci", code=1)
            (self.root / f"build/{name}.fails").unlink()


if __name__ == "__main__":
    if shutil.which("git") is None:
        sys.exit(77)
    unittest.main()
