#!/usr/bin/env -S python3 -IS
"""clang++-19 for the services of tests (services.compiler), with the SDK's headers precompiled.

Two thirds of the time that a small service needs go into p2p/service.hpp. Here the headers are compiled once for each set of
flags and lie beside the SDK's library as `test-headers/`. The service itself is compiled each time, with the flags that the
node gives. Where the headers do not fit them, it is compiled as always.
"""

import hashlib
import os
import pathlib
import subprocess
import sys

COMPILER = "clang++-19"
HEADER = "p2p/service.hpp"
LIBRARY = "libp2psdk.so"


def compiled(words, **more):
    return subprocess.run([COMPILER, *words], capture_output=True, check=False, **more)


def headers(words):
    """The flags that matter to them, their folder, and where they lie compiled; None without a place."""
    own = next(i for i, word in enumerate(words) if word.startswith("-fdebug-compilation-dir="))
    flags = [
        word
        for before, word in zip(["", *words], words[:own])
        if before != "-I" and word != "-c" and not word.startswith(("-D", "-I"))
    ]
    include = words[words.index("-isystem") + 1]
    beside = [pathlib.Path(word) for word in words if word.endswith("/" + LIBRARY)] + [pathlib.Path(include).parents[1] / LIBRARY]
    place = next((library.parent / "test-headers" for library in beside if library.exists()), None)
    name = hashlib.sha256("\0".join([include, *flags]).encode()).hexdigest()[:16] + ".pch"
    return flags, include, place and place / name


def read_headers(flags, include, file):
    """Renamed into place when complete, because several tests may need it at once."""
    file.parent.mkdir(exist_ok=True)
    fresh = file.with_suffix(f".{os.getpid()}")
    source = pathlib.Path(include) / HEADER
    done = compiled([*flags, "-isystem", include, "-x", "c++-header", source, "-o", fresh])
    if done.returncode == 0:
        fresh.rename(file)
    return done.returncode == 0


def is_fresh(file, include):
    """The compiler says that a header is newer, but it may stop at an error in the service before."""
    made = file.stat().st_mtime if file.exists() else 0
    return made > max(header.stat().st_mtime for header in pathlib.Path(include).rglob("*.hpp"))


def quick(words):
    """How the compiler ended; None when this way does not lead there."""
    flags, include, file = headers(words)
    if file is None or not is_fresh(file, include) and not read_headers(flags, include, file):
        return None
    for _ in range(2):
        done = compiled(["-include-pch", file, *words])
        if not any(says in done.stderr for says in (b"precompiled header", b"PCH file")):
            return done
        read_headers(flags, include, file)  # a header is newer
    return None


def main(words):
    try:
        own = {"-include-pch", "c++-header"} & set(words)  # the node has precompiled them itself
        done = quick(words) if "-MF" in words and not own else None
    except OSError:  # the headers' place is another user's
        done = None
    if done is None:
        os.execvp(COMPILER, [COMPILER, *words])
    os.write(2, done.stderr)
    sys.exit(done.returncode if done.returncode >= 0 else 1)


if __name__ == "__main__":
    main(sys.argv[1:])
