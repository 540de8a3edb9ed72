#!/usr/bin/env python3
"""Chooses the slow suites of `./run test --ci`, from the changed files and tests/schedule/areas.toml.

    tools/choose_tests.py TREE required                 the tests that run however long they take
    tools/choose_tests.py TREE next SECONDS [DONE...]   the suites of the next round, when SECONDS are left
    tools/choose_tests.py TREE report [DONE...]         what was left out, why, and how to run it
    tools/choose_tests.py TREE plan SECONDS             the whole choice, if SECONDS are left after the required tests
    tools/choose_tests.py TREE check                    exits with 1 if areas.toml lacks a slow test, or is out of date

Run it in the root of the repository. TREE is the configured quick or release tree, and DONE are the suites of earlier rounds.
A suite is a test of ctest, or a part of ./run, which is written `part:NAME`.
"""
import fnmatch
import itertools
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import textwrap
import tomllib
from collections.abc import Iterable
from typing import NamedTuple

from changes import changed_files, default_base

AREAS = "tests/schedule/areas.toml"
CHOSEN_LABELS = {"slow", "machines"}
SET_UP_LABELS = {"package", "portable", "releases", "limits", "windows", "provider"}   # they need what their part sets up
PARALLEL = 4   # tests at a time on two cores
UNLISTED_SECONDS = 100   # for a test that schedule.cmake does not list
ROUND_SHARE = 2 / 3   # of the time left, so that a round may take 50% longer than estimated


class Suite(NamedTuple):
    seconds: float
    slots: int   # how many of PARALLEL it occupies
    labels: set[str]
    sources: list[str]


class Area(NamedTuple):
    paths: list[str]
    suites: list[str]
    is_wide: bool


def matching(names: Iterable[str], patterns: list[str]) -> list[str]:
    """In the order of the patterns."""
    return list(dict.fromkeys(name for pattern in patterns for name in fnmatch.filter(names, pattern)))


def tests_of(tree: str, sources: dict[str, str]) -> dict[str, Suite]:
    with tempfile.TemporaryDirectory() as folder:   # in the tree itself, ctest would overwrite the log of the last run
        pathlib.Path(folder, "CTestTestfile.cmake").write_text(f'subdirs("{os.path.abspath(tree)}")\n')
        listed = json.loads(subprocess.check_output(["ctest", "--show-only=json-v1"], cwd=folder))["tests"]
    if not listed:
        sys.exit(f"{tree}: has no tests; run `cmake --preset release` first")
    tests = {}
    for test in listed:
        values = {each["name"]: each["value"] for each in test.get("properties", [])}
        if "FIXTURES_SETUP" not in values:   # ctest adds those to the tests that need them
            files = [os.path.relpath(word) for word in test.get("command", []) if word and not word.endswith("/run.py")]
            tests[test["name"]] = Suite(values.get("COST", UNLISTED_SECONDS), values.get("PROCESSORS", 1),
                                        set(values.get("LABELS", [])), files + sources.get(test["name"], "").split())
    return tests


class Catalogue:
    """The suites, and the files that they depend on."""

    def __init__(self, tree: str) -> None:
        table = tomllib.loads(pathlib.Path(AREAS).read_text(encoding="utf-8"))
        self.always: list[str] = table["always"].split()
        self.sources: dict[str, str] = table["sources"]
        self.areas = [Area(row["paths"].split(), row["suites"].split(), row.get("wide", False)) for row in table["area"].values()]
        self.tests = tests_of(tree, self.sources)
        self.suites = {name: test for name, test in self.tests.items() if test.labels & CHOSEN_LABELS}
        self.suites |= {f"part:{name}": Suite(seconds, PARALLEL, set(), []) for name, seconds in table["parts"].items()}

    def in_turns(self, areas: list[Area]) -> list[str]:
        """The first suite of each area, then the second of each, and so on."""
        turns = itertools.zip_longest(*(matching(self.suites, area.suites) for area in areas))
        return [name for turn in turns for name in turn if name]

    def seconds(self, names: list[str]) -> float:
        suites = [self.suites.get(name) or self.tests[name] for name in names]
        return max([sum(suite.seconds * suite.slots for suite in suites) / PARALLEL, *(suite.seconds for suite in suites)])

    def errors(self) -> list[str]:
        patterns = self.always + [pattern for area in self.areas for pattern in area.suites]
        unmapped = sorted(self.suites.keys() - matching(self.suites, patterns))
        paths = [path for area in self.areas for path in area.paths] + " ".join(self.sources.values()).split()
        return [*(f"{name} is in no area; add it to those whose code it tests" for name in unmapped),
                *(f"{name} names no slow test" for name in [*patterns, *self.sources] if not matching(self.suites, [name])),
                *(f"{path} names no file" for path in paths if not path.startswith("*") and not any(pathlib.Path().glob(path)))]


class Choice:
    def __init__(self, catalogue: Catalogue, changed: list[str], is_complete: bool) -> None:
        self.catalogue = catalogue
        edited = {name: test for name, test in catalogue.tests.items() if matching(changed, test.sources)}
        self.edited_parts = sorted({label for test in edited.values() for label in test.labels & SET_UP_LABELS})
        self.required = catalogue.always
        touched = [area for area in catalogue.areas if matching(changed, area.paths)]
        touched.sort(key=lambda area: -len(matching(changed, area.paths)))
        by_area = catalogue.in_turns(touched)
        own = [name for name, test in edited.items() if test.labels & (CHOSEN_LABELS | {"rare"})]
        ranked = [name for name in by_area if name in own] + own + by_area
        unmapped = set(changed).difference(*(matching(changed, area.paths) for area in touched))
        if unmapped or not is_complete or any(area.is_wide for area in touched):
            ranked += catalogue.in_turns(catalogue.areas)
        self.relevant = [name for name in dict.fromkeys(ranked) if name not in self.required]

    def next_round(self, seconds: float, done: list[str]) -> list[str]:
        chosen: list[str] = []
        for name in self.relevant:
            if name not in done and self.catalogue.seconds([*chosen, name]) <= seconds * ROUND_SHARE:
                chosen.append(name)
        return chosen


def print_list(title: str, words: list[str], line_end: str = "") -> None:
    lines = textwrap.wrap(" ".join(words), 120, break_on_hyphens=False)
    print(f"{title}\n    " + f"{line_end}\n    ".join(lines))


def print_left_out(reason: str, names: list[str]) -> None:
    if parts := [name.replace("part:", "--part=") for name in names if name.startswith("part:")]:
        print_list(f"Parts LEFT OUT {reason}. To run them:", ["./run test", *parts], " \\")
    if tests := [f"^{name}$" for name in names if not name.startswith("part:")]:
        print_list(f"Tests LEFT OUT {reason} ({len(tests)}). To run them:", ["./run test", *tests], " \\")


def print_report(choice: Choice, done: list[str]) -> None:
    print_left_out("because the change does not concern them",
                   [name for name in choice.catalogue.suites if name not in choice.required + choice.relevant])
    print_left_out("for lack of time, although the change may concern them",
                   [name for name in choice.relevant if name not in done])
    print_left_out("although their tests were edited, because they need builds or tools of their own",
                   [f"part:{name}" for name in choice.edited_parts])
    print("`./run test --all` runs every part, also asan_all, clusters, " + ", ".join(sorted(SET_UP_LABELS)) + ".")


def print_plan(choice: Choice, seconds: float) -> None:
    estimate = choice.catalogue.seconds
    print_list(f"Always run (about {estimate(choice.required) / 60:.0f} min):", choice.required)
    done: list[str] = []
    while chosen := choice.next_round(seconds, done):
        print_list(f"Then, if {seconds / 60:.0f} min are left:", chosen)
        seconds -= estimate(chosen)
        done += chosen
    print_report(choice, done)


def choice_for(tree: str) -> Choice:
    base = default_base()
    changed = changed_files(base.commit) if base.commit else []
    if base.is_known:
        print(f"{len(changed)} files changed since {base.commit[:12]}", file=sys.stderr)
    else:
        print("P2P_CI_BASE names no commit, so the suites of the recent commits go first, and all others follow", file=sys.stderr)
    return Choice(Catalogue(tree), changed, base.is_known)


def main(arguments: list[str]) -> int:
    match arguments:
        case [tree, "required"]:
            print(*choice_for(tree).required)
        case [tree, "next", seconds, *done] if seconds.removeprefix("-").isdecimal():
            print(*choice_for(tree).next_round(int(seconds), done))
        case [tree, "report", *done]:
            print_report(choice_for(tree), done)
        case [tree, "plan", seconds] if seconds.isdecimal():
            print_plan(choice_for(tree), int(seconds))
        case [tree, "check"]:
            errors = Catalogue(tree).errors()
            for error in errors:
                print(f"{AREAS}: {error}")
            return 1 if errors else 0
        case _:
            print(__doc__, file=sys.stderr)
            return 2
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
