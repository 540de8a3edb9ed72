#!/usr/bin/env python3
"""Remembers which parts of the tests have passed, and with which inputs, so that `./run test --all` can be resumed.

    tools/passed_parts.py hash PART          the hash of its inputs in the working tree
    tools/passed_parts.py pass PART HASH     records a pass that began with these inputs
    tools/passed_parts.py fail PART          forgets its last pass
    tools/passed_parts.py due PART...        those that have not passed with their present inputs
    tools/passed_parts.py status PART...     the same as a table; exits with 1 if a part is due

Run it in the root of the repository. tests/schedule/inputs.toml says what the inputs are.
"""
import contextlib
import datetime
import fcntl
import fnmatch
import functools
import hashlib
import os
import pathlib
import re
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from typing import NamedTuple

INPUTS = pathlib.Path("tests/schedule/inputs.toml")
RECORD = pathlib.Path("tests/schedule/passed.txt")
HEADING = "# The last pass of each part of the tests: the hash of its inputs, and the date. Written by ./run test.\n"


class Pass(NamedTuple):
    inputs: str
    date: str


@functools.cache
def file_digests() -> dict[str, bytes]:
    digests = {}
    for name in sorted(os.fsdecode(subprocess.check_output(["tools/files.sh", "*"])).split("\0")):
        path = pathlib.Path(name)
        if path == RECORD or not (path.is_symlink() or path.is_file()):
            continue
        content = os.fsencode(path.readlink()) if path.is_symlink() else path.read_bytes()
        is_program = bool(path.lstat().st_mode & 0o100)
        digests[str(path)] = hashlib.sha256(os.fsencode(f"{path}\0{is_program}\0") + content).digest()
    return digests


def hash_of(part: str) -> str:
    rules = tomllib.loads(INPUTS.read_text(encoding="utf-8"))["unused"]
    unused = [pattern for rule in rules if part in rule["by"].split() for pattern in rule["paths"].split()]
    inputs = (digest for name, digest in file_digests().items() if not any(fnmatch.fnmatch(name, each) for each in unused))
    return hashlib.sha256(b"".join(inputs)).hexdigest()[:16]


def read_record() -> dict[str, Pass]:
    """A line that cannot be read leaves its part due. A conflict of git leaves all due, since one side may have failed."""
    text = RECORD.read_text(encoding="utf-8-sig", errors="replace") if RECORD.exists() else ""
    if re.search(r"(?m)^<{7}", text):
        return {}
    return {part: Pass(inputs, date) for part, inputs, date in re.findall(r"(?m)^(\w+) +([0-9a-f]{16}) +(\S+)$", text)}


@contextlib.contextmanager
def changed_record() -> Iterator[dict[str, Pass]]:
    with RECORD.open("a") as lock:   # two parts can end at once
        fcntl.flock(lock, fcntl.LOCK_EX)
        record = read_record()
        yield record
        lines = (f"{part:10} {last.inputs} {last.date}\n" for part, last in sorted(record.items()))
        RECORD.write_text(HEADING + "".join(lines), encoding="utf-8")


def due_parts(parts: list[str]) -> list[str]:
    record = read_record()
    return [part for part in parts if part not in record or record[part].inputs != hash_of(part)]


def print_status(parts: list[str]) -> int:
    record, due = read_record(), due_parts(parts)
    for part in parts:
        if part not in record:
            print(f"{part:10} due      no pass is recorded")
        elif part in due:
            print(f"{part:10} due      its inputs have changed since it passed on {record[part].date}")
        else:
            print(f"{part:10} current  passed on {record[part].date}")
    print(f"{len(due)} of {len(parts)} parts are due; ./run test --all runs them." if due else "All parts are current.")
    return 1 if due else 0


def main(arguments: list[str]) -> int:
    match arguments:
        case ["hash", part]:
            print(hash_of(part))
        case ["pass", part, inputs] if inputs != hash_of(part):
            print(f"{part}: its pass was not recorded, because its inputs changed while it ran", file=sys.stderr)
        case ["pass", part, inputs]:
            with changed_record() as record:
                record[part] = Pass(inputs, datetime.date.today().isoformat())
        case ["fail", part]:
            with changed_record() as record:
                record.pop(part, None)
        case ["due", *parts]:
            print(*due_parts(parts))
        case ["status", *parts]:
            return print_status(parts)
        case _:
            print(__doc__, file=sys.stderr)
            return 2
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
