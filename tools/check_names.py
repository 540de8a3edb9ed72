#!/usr/bin/env python3
"""File-local functions of one name in two files of a folder: in a batch they are overloads, and one may be called for the other.

    tools/check_names.py        (the whole tree; exit code 1 when there are any)

Files of a folder are compiled together (docs/adr/0019-files-are-compiled-in-batches.md). Two functions of one signature are an
error of the compiler; what it cannot know is that two overloads have nothing to do with each other.
"""
import collections
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
FUNCTION = re.compile(r"(static )?(?!return|using|template|struct|class|enum|namespace|typedef)[A-Za-z][\w:<>,&* ]*[ &*](\w+)\(")
MACROS = re.compile(r"[A-Z_0-9]+|TEST(_[FP])?")


def batch_of(path: pathlib.PurePath) -> tuple[str, bool]:
    """What may be compiled together: the files of a folder of src, or of any other folder; tests by themselves."""
    folder = "/".join(path.parent.parts[:3]) if path.parts[0] == "src" else str(path.parent)
    return folder, path.name.endswith("_test.cpp")


def local_functions(text: str) -> set[str]:
    """The functions at the left margin that are static or stand in a namespace without a name."""
    found = set()
    is_local = False
    for line in text.splitlines():
        if line.startswith("namespace"):
            is_local = line.startswith("namespace {")
        elif line.startswith("}  // namespace"):
            is_local = False
        elif function := FUNCTION.match(line):
            if (is_local or function[1]) and not MACROS.fullmatch(function[2]):
                found.add(function[2])
    return found


def main() -> int:
    listed = subprocess.run([ROOT / "tools/files.sh", "*.cpp"], check=True, capture_output=True, text=True).stdout
    places = collections.defaultdict(list)
    for name in filter(None, listed.split("\0")):
        path = pathlib.PurePath(name)
        if path.parts[0] in ("src", "services", "sdk"):
            for function in local_functions((ROOT / path).read_text(encoding="utf-8")):
                places[batch_of(path), function].append(name)
    shared = {key: names for key, names in places.items() if len(names) > 1}
    for (_, function), names in sorted(shared.items()):
        print(f"{function}: file-local in {', '.join(sorted(names))}; give each a name of its own")
    return 1 if shared else 0


if __name__ == "__main__":
    sys.exit(main())
