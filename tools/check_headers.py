#!/usr/bin/env python3
"""Compiles each header of the project alone, with warnings as errors. Exit code 1: one of them lacks an include.

    tools/check_headers.py TREE          # a configured tree, whose compiler and flags are used
    tools/check_headers.py build/release

Source files show no longer that a header includes what it needs: they are compiled in batches, behind what the files
before them included. Here a header sees nothing but its own includes. The one among them that takes longest to compile is
not read again: it has been precompiled.
"""
import concurrent.futures
import graphlib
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

ROOT = pathlib.Path(__file__).resolve().parent.parent
FOLDERS = ("src", "sdk/cpp/include", "services/system", "tests", "bench")
GROUPS = [f"src/{group}" for group in json.loads((ROOT / "src/floorplan.json").read_text(encoding="utf-8"))["groups"]]
INCLUDED_FROM = ("src", *GROUPS, "sdk/cpp/include", "services", ".")
INCLUDE = re.compile(r'^#include [<"]([^>"]+)[>"]', re.MULTILINE)
# What the build tells headers of tests.
DEFINED = ("P2P_GOLDEN_DIR", "P2P_GOSSIP_VECTORS", "P2P_TEST_SDK_INCLUDE", "P2P_TEST_SDK_LIBRARY")


def compiler_of(tree: pathlib.Path) -> list[str]:
    """The compiler and those of its flags that decide what a header means."""
    entries = json.loads((tree / "compile_commands.json").read_text(encoding="utf-8"))
    command = next(entry["command"] for entry in entries if "/src/programs/cli/" in entry["file"])
    words = shlex.split(command)
    kept = [word for word in words if re.match(r"-(D|I|W|std=|isystem)", word) and word != "-Winvalid-pch"]
    compiler = next(word for word in words if "clang++" in word)
    folders = [f"-I{ROOT / folder}" for folder in INCLUDED_FROM]
    return [compiler, *kept, *folders, *(f'-D{name}=""' for name in DEFINED), "-Werror", "-O0", "-fno-crash-diagnostics"]


def includes_of(header: pathlib.Path, known: set[pathlib.Path]) -> list[pathlib.Path]:
    """What a header includes: the project's own headers by their full path, others by their name."""
    found = []
    for name in INCLUDE.findall(header.read_text(encoding="utf-8")):
        places = (header.parent, *(ROOT / folder for folder in INCLUDED_FROM))
        found.append(next((path for place in places if (path := (place / name).resolve()) in known), pathlib.Path(name)))
    return found


class Headers:
    """Compiles headers in the order in which they include one another."""

    def __init__(self, compiler: list[str], scratch: pathlib.Path) -> None:
        self._compiler = compiler
        self._scratch = scratch
        known = {path.resolve() for folder in FOLDERS for path in (ROOT / folder).rglob("*.hpp")}
        self._includes = {header: includes_of(header, known) for header in known}
        self._others = {used for includes in self._includes.values() for used in includes} - known
        self._included = {used for includes in self._includes.values() for used in includes}
        self._precompiled: dict[pathlib.Path, tuple[float, pathlib.Path]] = {}   # seconds, file

    def compile_all(self) -> dict[pathlib.Path, str]:
        """What the compiler said of each header that it refused. A line on a terminal tells how far it is."""
        refused: dict[pathlib.Path, str] = {}
        finished = 0
        order = graphlib.TopologicalSorter(self._includes)
        order.prepare()
        with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
            running = {}
            while order.is_active():
                running |= {pool.submit(self._compile, header): header for header in order.get_ready()}
                done, _ = concurrent.futures.wait(running, return_when=concurrent.futures.FIRST_COMPLETED)
                for future in done:
                    header = running.pop(future)
                    if complaint := future.result():
                        refused[header] = complaint
                    order.done(header)
                finished += len(done)
                if sys.stdout.isatty():
                    print(f"\r\x1b[K{finished} of {len(self._includes) + len(self._others)} headers", end="", flush=True)
        if sys.stdout.isatty():
            print("\r\x1b[K", end="")
        return refused

    def _compile(self, header: pathlib.Path) -> str:
        """What the compiler said against this header, if it refused it."""
        output = self._scratch / (str(header.relative_to(header.anchor)).replace("/", "+") + ".pch")
        source = output.with_suffix(".hpp")
        source.write_text(f"#include <{header}>\n", encoding="utf-8")
        command = [*self._compiler, "-x", "c++-header", str(source)]
        command += ["-o", str(output)] if header in self._included else ["-fsyntax-only"]
        precompiled = [self._precompiled[used] for used in self._includes.get(header, ()) if used in self._precompiled]
        seconds, longest = max(precompiled, default=(0.0, None))
        began = time.monotonic()
        run = None
        if longest:
            run = subprocess.run([*command, "-include-pch", str(longest)], capture_output=True, text=True, check=False)
        if run is None or run.returncode != 0:   # clang 19 cannot use some precompiled headers: that is no fault of this one
            run = subprocess.run(command, capture_output=True, text=True, check=False)
        if run.returncode != 0:
            return run.stderr
        self._precompiled[header] = (seconds + time.monotonic() - began, output)
        return ""

    def __len__(self) -> int:
        return len(self._includes)


def main() -> int:
    if len(sys.argv) != 2:
        print(__doc__, file=sys.stderr)
        return 2
    scratch = pathlib.Path(tempfile.mkdtemp(prefix="headers-"))
    try:
        headers = Headers(compiler_of(pathlib.Path(sys.argv[1])), scratch)
        refused = headers.compile_all()
    finally:
        shutil.rmtree(scratch)
    for header, complaint in sorted(refused.items()):
        print(f"{header.relative_to(ROOT)} does not compile alone:\n{complaint}")
    print(f"{len(headers)} headers, {len(refused)} do not compile alone")
    return 1 if refused else 0


if __name__ == "__main__":
    sys.exit(main())
