"""tools/run_tests.py with a build tree whose tests fail once, always, or never."""
import pathlib
import subprocess
import sys
import tempfile
import unittest
import unittest.mock

from testbed import RUN

TOOL = pathlib.Path(__file__).resolve().parents[2] / "tools/run_tests.py"


class RunTests(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.tree = pathlib.Path(folder.name)

    def run_tool(self, *scripts, arguments=("--retry", "/dev/stderr"), more=""):
        tests = "".join(f'add_test({name} sh -c [==[{script}]==])\n' for name, script in scripts)
        (self.tree / "CTestTestfile.cmake").write_text(tests + more)
        return subprocess.run([sys.executable, TOOL, *arguments, self.tree, "--parallel", "4"], text=True, capture_output=True,
                              cwd=self.tree, timeout=60)

    def fails_once(self, name, output):
        return name, f"test -e {name} && exit 0; touch {name}; printf '%s\\n' \"{output}\"; exit 1"

    def test_a_test_that_passes_when_repeated_alone_is_listed_with_its_first_failure(self):
        run = self.run_tool(("good", "true"), self.fails_once("python", "Traceback ...\nAssertionError: 3 != 4\nFAILED"),
                            self.fails_once("google", "src/a_test.cpp:7: Failure\nExpected equality\n[  FAILED  ]"))
        self.assertEqual(run.returncode, 0, run.stdout)
        self.assertEqual(run.stderr.splitlines()[-2:], ["flaky: python (AssertionError: 3 != 4)",
                                                        "flaky: google (src/a_test.cpp:7: Failure Expected equality)"])

    def test_a_test_that_fails_twice_fails_the_run(self):
        run = self.run_tool(("bad", "exit 1"), self.fails_once("python", "KeyError: 'x'"))
        self.assertNotEqual(run.returncode, 0)
        self.assertIn("flaky: python (KeyError: 'x')", run.stderr)
        self.assertNotIn("flaky: bad", run.stderr)

    def test_nothing_is_repeated_unless_that_is_asked_for(self):
        self.assertNotEqual(self.run_tool(self.fails_once("api", "TimeoutError"), arguments=()).returncode, 0)

    def test_every_kind_of_skip_is_noted_with_its_reason(self):
        (self.tree / "a_test.py").write_text(
            "import unittest\nclass A(unittest.TestCase):\n  def test(self): self.skipTest('no nginx')\nunittest.main()")
        self.run_tool(("good", "true"), ("python", " ".join([*RUN, "a_test.py"])), ("script", "echo no curl; exit 77"),
                      ("google", "seq 9999; echo 'a_test.cpp:7: Skipped'; echo needs root; seq 9999"), ("silent", "exit 77"),
                      arguments=("--skips", "list"), more="set_tests_properties(script silent PROPERTIES SKIP_RETURN_CODE 77)")
        self.assertCountEqual((self.tree / "list").read_text().splitlines(),
                              ["python\tno nginx", "script\tno curl", "google\tneeds root", "silent\tno reason was given"])

    def test_a_program_that_runs_no_case_counts_as_skipped(self):
        self.run_tool(("empty", "echo '[  PASSED  ] 0 tests.'"), arguments=("--skips", "skips"))
        self.assertEqual((self.tree / "skips").read_text(), "empty\t[  PASSED  ] 0 tests\n")

    def test_a_filter_in_the_environment_does_not_reach_the_tests(self):
        with unittest.mock.patch.dict("os.environ", GTEST_FILTER="nothing"):
            self.assertEqual(self.run_tool(("all", 'test -z "$GTEST_FILTER"'), arguments=()).returncode, 0)

    def test_many_failures_are_not_repeated(self):
        run = self.run_tool(*(self.fails_once(f"t{i}", "ValueError") for i in range(11)))
        self.assertNotEqual(run.returncode, 0)
        self.assertNotIn("flaky", run.stderr)

    def assert_final(self, script: tuple[str, str], more: str = "") -> None:
        run = self.run_tool(script, more=more)
        self.assertNotEqual(run.returncode, 0, run.stdout[-1000:])
        self.assertIn(f"never retried: {script[0]} (", run.stdout)

    def test_a_unit_test_is_not_repeated(self) -> None:
        self.assert_final(self.fails_once("base", "no"), 'set_tests_properties(base PROPERTIES LABELS "threads;unit")')

    def test_nothing_is_repeated_in_a_tree_with_a_sanitizer(self) -> None:
        (self.tree / "CMakeCache.txt").write_text("CMAKE_CXX_FLAGS:STRING=-O1 -fsanitize=thread\n")
        self.assert_final(self.fails_once("api", "TimeoutError"))

    def test_a_sanitizer_report_or_a_crash_is_not_repeated_wherever_it_is_in_the_output(self) -> None:
        for name, line in {"race": "WARNING: ThreadSanitizer: data race", "heap": "==7==ERROR: AddressSanitizer: SEGV",
                           "overflow": "a.cpp:3:9: runtime error: signed integer overflow",
                           "crash": "AssertionError: NODE CRASHED: SIGSEGV"}.items():
            with self.subTest(name):
                self.assert_final(self.fails_once(name, f"$(printf '%01000d\\n' $(seq 400))\n{line}\nKeyError: 1"))

    def test_several_runs_share_one_list(self):
        for name in ("one", "two"):
            run = self.run_tool(self.fails_once(name, "TimeoutError: 5 s"), arguments=("--retry", "list"))
            self.assertEqual(run.returncode, 0, run.stdout)
        self.assertEqual((self.tree / "list").read_text(), "flaky: one (TimeoutError: 5 s)\nflaky: two (TimeoutError: 5 s)\n")


if __name__ == "__main__":
    unittest.main()
