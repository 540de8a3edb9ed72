#!/usr/bin/env python3
"""Runs one Python file of the tests, as ctest does.

    tests/run.py FILE [ARGUMENTS...]
    tests/run.py tests/api/cache_test.py -k invalidation

The file can import its neighbours, the package `testbed`, and the project's own Python code. This is not left to PYTHONPATH,
because the programs that a test starts would inherit that, and use the checkout instead of what was installed.
"""
import pathlib
import runpy
import sys
import unittest

sys.dont_write_bytecode = True
from testbed import ROOT, user_namespace

SOURCES = ["sdk/python", "sdk/client", "tools", "packaging/upgrade", "bench"]
DEBIANS_PACKAGES = "/usr/lib/python3/dist-packages"   # ./run installs libraries there, also for a Python that is not Debian's


class ResultWithSkips(unittest.TextTestResult):
    """Gives the reason of each skip in the words of `unittest -v`, which tools/skipped_tests.py reads."""

    def printErrors(self) -> None:
        super().printErrors()
        for test, reason in [] if self.showAll else self.skipped:
            print(f"{test} ... skipped {reason!r}", file=sys.stderr)


def main() -> None:
    if len(sys.argv) < 2 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    del sys.argv[0]
    file = pathlib.Path(sys.argv[0]).resolve()
    user_namespace.enter_if_needed(file)
    sys.path = [str(file.parent), *(str(ROOT / folder) for folder in SOURCES), *sys.path, DEBIANS_PACKAGES]
    unittest.TextTestRunner.resultclass = ResultWithSkips
    runpy.run_path(str(file), run_name="__main__")


if __name__ == "__main__":
    main()
