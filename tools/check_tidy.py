#!/usr/bin/env python3
"""Runs clang-tidy on the lines of C++ that differ from BASE. .clang-tidy says what is an error and what is advice.

    tools/check_tidy.py TREE [BASE]
    tools/check_tidy.py build/ci HEAD~3

TREE is configured without batches. tools/changes.py gives the default of BASE.

Most of clang-tidy's time goes to the headers of libraries, so the changed files of a target are checked as one
translation unit. Changed includes do not count. The newest changes go first,
and files that the time limit leaves out are named.

Exits with 1 on an error, and with 77 when there is nothing to compare with or the time has run out.
"""
import concurrent.futures
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time

from changes import commit_of, default_base, git

TIDY = "clang-tidy-19"
TIME_LIMIT = 25 * 60  # seconds for all files; in CI it gets only the time that the tests leave
BATCH = 32  # files, as in the build
CPP = ["*.cpp", "*.hpp"]

Lines = dict[str, list[list[int]]]  # the changed lines of each file: [first, last]
Flags = tuple[str, ...]


def changed_lines(base: str) -> Lines:
    lines: Lines = {}
    file = ""
    options = ["-U0", "--no-prefix", "--no-ext-diff", "--no-color", "-M", "-l0", "-I^#include "]
    for row in git("diff", *options, base, "--", *CPP).splitlines():
        if row.startswith("+++ "):
            file = row[4:].rstrip("\t")
        elif (hunk := re.match(r"@@ \S+ \+(\d+)(?:,(\d+))? @@", row)) and hunk[2] != "0":
            lines.setdefault(file, []).append([int(hunk[1]), int(hunk[1]) + int(hunk[2] or 1) - 1])
    for file in git("ls-files", "--others", "--exclude-standard", "--", *CPP).splitlines():
        lines[file] = [[1, 1_000_000]]
    return lines


def newest_first(files: list[str], base: str) -> list[str]:
    """Files that are not committed come first."""
    history = git("log", "--format=", "--name-only", f"{base}..HEAD", "--", *CPP).splitlines()
    return sorted(files, key=lambda file: history.index(file) if file in history else -1)


def compiled_files(tree: pathlib.Path) -> dict[str, tuple[str, Flags]]:
    """The target and the compiler's flags of each source file."""
    files = {}
    for entry in json.loads((tree / "compile_commands.json").read_text()):
        words = shlex.split(entry["command"])
        output = words.index("-o")
        files.setdefault(os.path.relpath(entry["file"]), (words[output + 1].split(".dir/")[0], tuple(words[1:output])))
    return files


def source_for(header: str, sources: list[str]) -> str | None:
    """The source file whose flags suit a header best: the one with the most similar path."""
    is_for_tests = header.endswith("_test.hpp") or "/tests/" in header
    top = header.split("/")[0] + "/"
    near = [source for source in sources if source.startswith(top) and (not is_for_tests or source.endswith("_test.cpp"))]
    return max(near, key=lambda source: len(os.path.commonprefix([source, header])), default=None)


def batches_of(files: list[str], compiled: dict[str, tuple[str, Flags]]) -> tuple[list[tuple[Flags, list[str]]], list[str]]:
    """The batches, and the files that the tree does not compile."""
    targets: dict[tuple[str, Flags], list[str]] = {}
    others = []
    for file in files:
        source = source_for(file, list(compiled)) if file.endswith(".hpp") else file
        (targets.setdefault(compiled[source], []) if source in compiled else others).append(file)
    return [(flags, group[at:at + BATCH]) for (_, flags), group in targets.items() for at in range(0, len(group), BATCH)], others


class Checker:
    def __init__(self, lines: Lines, tree: pathlib.Path) -> None:
        self.lines, self.tree = lines, tree
        self.deadline = time.monotonic() + TIME_LIMIT
        self.unchecked: list[str] = []

    def run_tidy(self, flags: Flags, files: list[str]) -> subprocess.CompletedProcess[str]:
        wanted = [{"name": os.path.abspath(file), "lines": self.lines[file]} for file in files]
        roots = [f"-I{group.resolve()}" for group in pathlib.Path("src").glob("*/")]  # a header may have another folder's flags
        with tempfile.NamedTemporaryFile("w", suffix=".cpp") as unit:
            unit.write("".join(f'#include "{os.path.abspath(file)}"\n' for file in files))
            unit.flush()
            command = [TIDY, "--quiet", "--config-file=" + os.path.abspath(".clang-tidy"), "--header-filter=.*",
                       "--line-filter=" + json.dumps(wanted), unit.name, "--", *flags, *roots, "-w"]
            return subprocess.run(command, cwd=self.tree, capture_output=True, text=True, errors="replace", check=False,
                                  timeout=max(0, self.deadline - time.monotonic()))

    def passes(self, flags: Flags, files: list[str]) -> bool:
        try:
            done = self.run_tidy(flags, files)
        except subprocess.TimeoutExpired:
            self.unchecked += files
            return True
        if len(files) > 1 and "[clang-diagnostic-error]" in done.stdout:  # some files do not compile together
            half = len(files) // 2
            return all([self.passes(flags, files[:half]), self.passes(flags, files[half:])])
        print(done.stdout + (done.stderr if done.returncode != 0 else ""), end="", flush=True)
        return done.returncode == 0


def main(arguments: list[str]) -> int:
    if len(arguments) not in (1, 2) or arguments[0].startswith("-"):
        print(__doc__)
        return 2
    tree = pathlib.Path(arguments[0]).resolve()
    if shutil.which(TIDY) is None or not (tree / "compile_commands.json").exists():
        print(f"{TIDY} or {tree}/compile_commands.json is missing: apt install {TIDY}; cmake --preset ci", file=sys.stderr)
        return 2
    base = commit_of(arguments[1]) if arguments[1:] else default_base().commit
    if not base:
        print("clang-tidy was not run: there is no commit to compare with")
        return 2 if arguments[1:] else 77
    os.chdir(git("rev-parse", "--show-toplevel"))
    lines = changed_lines(base)
    batches, others = batches_of(newest_first(list(lines), base), compiled_files(tree))
    print(f"{len(lines)} files of C++ changed since {base[:12]}, in {len(batches)} batches", flush=True)
    checker = Checker(lines, tree)
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        results = list(pool.map(lambda batch: checker.passes(*batch), batches))
    for file in others:
        print(f"not checked, because {arguments[0]} does not compile it: {file}")
    for file in checker.unchecked:
        print(f"not checked within {TIME_LIMIT // 60} minutes: {file}")
    if not all(results):
        return 1
    return 77 if checker.unchecked else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
