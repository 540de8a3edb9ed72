#!/usr/bin/env python3
"""Says which tests were skipped, wholly or in part, and why.

    tools/skipped_tests.py report FILE...   prints the skips that tools/run_tests.py has written to the files
    tools/skipped_tests.py check FILE...    exits with 1 if the reason of one is not in tests/schedule/expected_skips.txt
"""
import collections
import pathlib
import re
import sys
import textwrap

EXPECTED = pathlib.Path("tests/schedule/expected_skips.txt")
# In the output of unittest, GoogleTest and node:test.
REASONS = [re.compile(pattern, re.MULTILINE) for pattern in
           (r"""(?:^|[.]{3} )skipped ['"](.*)['"]$""", r"^\S+:\d+: Skipped\n(.*)", r"^ *ok \d+ .*# SKIP ?(.*)")]

# Cases that were left out without a reason: by unittest or GoogleTest, which found none or had disabled some, and by pytest.
UNEXPLAINED = re.compile(r"^Ran 0 tests|^\[  PASSED  \] 0 tests|YOU HAVE \d+ DISABLED TEST|\d+ skipped.* in [\d.]+s",
                         re.MULTILINE)

Skips = dict[str, list[str]]   # the names of tests, by reason


def reasons_in(output: str, has_run: bool) -> list[str]:
    """A script that skips itself gives the reason in its last line."""
    reasons = [reason for pattern in REASONS for reason in pattern.findall(output)]
    if not reasons and not has_run:
        reasons = [output.strip().rpartition("\n")[2].removeprefix("skipped: ")]
    if not reasons and "\nOK (skipped=" in output:
        reasons = [""]
    if not reasons:
        reasons = UNEXPLAINED.findall(output)
    return sorted({reason or "no reason was given" for reason in reasons})


def read_skips(files: list[str]) -> Skips:
    skips = collections.defaultdict(list)
    for line in sorted({line for file in files for line in pathlib.Path(file).read_text(encoding="utf-8").splitlines()}):
        test, _, reason = line.partition("\t")
        skips[reason].append(test)
    return skips


def is_expected(reason: str) -> bool:
    lines = EXPECTED.read_text(encoding="utf-8").splitlines()
    return any(reason.startswith(line) for line in lines if line and not line.startswith("#"))


def print_skips(title: str, skips: Skips) -> None:
    if skips:
        print(title)
    for reason, tests in sorted(skips.items()):
        print(textwrap.fill(f"{reason}: {', '.join(tests)}", 120, initial_indent="  ", subsequent_indent="      ",
                            break_on_hyphens=False))


def summary(skips: Skips, unexpected: Skips) -> str:
    if not unexpected:
        return "Nothing else was skipped." if skips else "Nothing was skipped."
    count = len({test for tests in unexpected.values() for test in tests})
    return f"{count} {'test was' if count == 1 else 'tests were'} NOT RUN, wholly or in part, for the reasons above."


def main(arguments: list[str]) -> int:
    if arguments[:1] not in (["report"], ["check"]):
        print(__doc__, file=sys.stderr)
        return 2
    skips = read_skips(arguments[1:])
    unexpected = {reason: tests for reason, tests in skips.items() if not is_expected(reason)}
    if arguments[0] == "check":
        return 1 if unexpected else 0
    print_skips("Cases that do not apply to this machine or build:", {key: skips[key] for key in skips.keys() - unexpected})
    print_skips("Skipped, because something is missing:", unexpected)
    print(summary(skips, unexpected))
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
