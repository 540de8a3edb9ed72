#!/usr/bin/env python3
"""Runs the tests of a build tree, and notes which were skipped.

    tools/run_tests.py [--skips FILE] [--retry FILE] TREE [CTEST ARGUMENTS...]
    tools/run_tests.py build/quick --parallel 3 -L unit

--skips appends a line to FILE for each test that has skipped something, for tools/skipped_tests.py.

With --retry, failed tests are run once more, alone. One that passes then counts as passed, and is appended to FILE as flaky, with
the reason of its first failure.
Nothing is repeated after more than ten failures, or after one that a busy machine cannot explain: that of a
unit test or a simulation, any in a tree with a sanitizer, a sanitizer's report, or a crashed node.

The exit code is ctest's, or 0 when every failure was a flaky one.
"""
import argparse
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import xml.etree.ElementTree as ElementTree
from typing import NamedTuple

from skipped_tests import reasons_in

MOST_REPEATED = 10
LONGEST_REASON = 400
LONGEST_OUTPUT = 1 << 30   # by default ctest keeps 300 KiB, which could leave out a report
NEVER_REPEATED_LABELS = "^(unit|simulation)$"
# A sanitizer's report, or the line of tests/testbed/crashes.py.
FATAL_LINE = re.compile(r"(?:WARNING|ERROR|FATAL|SUMMARY): \w+Sanitizer.*|(?<=\d: )runtime error: .*|NODE CRASHED: .*")

# What says why a test failed, the most telling first: an exception of Python, a failure of GoogleTest with its place,
# and what ctest says itself.
REASONS = [re.compile(pattern, re.MULTILINE) for pattern in
           (r"^(?:\w+\.)*\w*(?:Error|Exception|Expired)\b.*", r"^\S+:\d+: Failure\n.*", r"^(?:FAIL|ERROR): .*")]


class Failure(NamedTuple):
    reason: str
    is_fatal: bool


def reason_of(failure: str, output: str) -> str:
    """One line that says why a test failed, from ctest's word for it and the test's output."""
    if "timeout" in failure.lower():
        return "timeout"
    for pattern in REASONS:
        found = pattern.findall(output)
        if found:
            return " ".join(found[-1].split())[:LONGEST_REASON]
    lines = output.split("\n")
    last = next((line.strip() for line in reversed(lines) if line.strip()), "")
    return (last or failure or "no output")[:LONGEST_REASON]


def failed_tests(report: pathlib.Path) -> dict[str, Failure]:
    """The names of the failed tests in ctest's JUnit report, and the reason of each."""
    failed: dict[str, Failure] = {}
    for case in ElementTree.parse(report).getroot().iter("testcase"):
        if case.get("status") == "fail":
            failure = case.find("failure")
            output = case.findtext("system-out") or ""
            fatal = FATAL_LINE.search(output)
            reason = fatal[0] if fatal else reason_of("" if failure is None else failure.get("message", ""), output)
            failed[case.get("name", "")] = Failure(reason[:LONGEST_REASON], fatal is not None)
    return failed


def skip_lines(report: pathlib.Path) -> str:
    cases = ElementTree.parse(report).getroot().iter("testcase") if report.exists() else ()
    return "".join(f"{case.get('name')}\t{reason}\n" for case in cases
                   for reason in reasons_in(case.findtext("system-out") or "", case.get("status") in ("run", "fail")))


def append(file: pathlib.Path | None, text: str) -> None:
    if file:
        with file.open("a", encoding="utf-8") as out:
            out.write(text)


def never_repeated(tree: str, configuration: list[str]) -> set[str]:
    """The tests whose first failure counts, whatever they print."""
    cache = pathlib.Path(tree, "CMakeCache.txt")
    is_sanitized = cache.exists() and re.search(r"(?m)^CMAKE_CXX_FLAGS\w*:.*-fsanitize", cache.read_text(encoding="utf-8"))
    labels = [] if is_sanitized else ["-L", NEVER_REPEATED_LABELS]
    listed = subprocess.check_output(["ctest", "--show-only=json-v1", *configuration, *labels], cwd=tree)
    return {test["name"] for test in json.loads(listed)["tests"]}


def sanitizer_settings() -> dict[str, str]:
    """Debian's symbolizer has a version in its name, which the sanitizers would not find by themselves."""
    path = shutil.which("llvm-symbolizer-19")
    if path is None:
        return {}
    settings = {"ASAN_OPTIONS": "detect_stack_use_after_return=1:strict_string_checks=1",
                "UBSAN_OPTIONS": "print_stacktrace=1", "TSAN_OPTIONS": "second_deadlock_stack=1"}
    return {name: f"external_symbolizer_path={path}:{value}:{os.environ.get(name, '')}" for name, value in settings.items()}


def environment_of_tests() -> dict[str, str]:
    """Without the variables that would make tests select fewer cases, or overwrite what they compare with."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith(("GTEST_", "P2P_GOLDEN_WRITE"))}
    return kept | sanitizer_settings()


def run_ctest(tree: str, report: pathlib.Path, arguments: list[str]) -> tuple[int, dict[str, Failure]]:
    command = ["ctest", "--test-dir", tree, "--output-on-failure", "--no-tests=error", "--output-junit", str(report),
               "--test-output-size-failed", str(LONGEST_OUTPUT), "--test-output-size-passed", str(LONGEST_OUTPUT), *arguments]
    # Tests see no terminal, wherever this is started: the demo would go on until Ctrl-C.
    code = subprocess.run(command, env=environment_of_tests(), stdin=subprocess.DEVNULL, check=False).returncode
    return code, failed_tests(report) if code != 0 and report.exists() else {}


def chosen_configuration(arguments: list[str]) -> list[str]:
    """-C NAME, without which ctest does not know the tests of that configuration."""
    return arguments[arguments.index("-C"):][:2] if "-C" in arguments else []


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--skips", type=pathlib.Path)
    parser.add_argument("--retry", type=pathlib.Path)
    parser.add_argument("tree")
    parser.add_argument("selection", nargs=argparse.REMAINDER)
    asked = parser.parse_args(arguments)
    tree, selection = asked.tree, asked.selection
    strict = never_repeated(tree, chosen_configuration(selection))   # first, because it overwrites ctest's log
    with tempfile.TemporaryDirectory(prefix="run_tests.") as place:
        code, failed = run_ctest(tree, pathlib.Path(place, "first.xml"), selection)
        append(asked.skips, skip_lines(pathlib.Path(place, "first.xml")))
        if not asked.retry:
            return code
        final = [name for name, failure in failed.items() if failure.is_fatal or name in strict]
        for name in final:
            print(f"never retried: {name} ({failed[name].reason})")
        if code == 0 or final or not 0 < len(failed) <= MOST_REPEATED:
            return code
        print(f"\n{len(failed)} failed; each is run once more, alone", flush=True)
        code, failed_again = run_ctest(tree, pathlib.Path(place, "second.xml"),
                                       [*chosen_configuration(selection), "--rerun-failed", "--parallel", "1"])
        append(asked.skips, skip_lines(pathlib.Path(place, "second.xml")))
    if code != 0 and not failed_again:
        return code
    flaky = "".join(f"flaky: {name} ({failure.reason})\n" for name, failure in failed.items() if name not in failed_again)
    append(asked.retry, flaky)
    return code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
