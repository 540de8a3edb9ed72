"""Services as ready-made libraries, compiled as an author would.

Each is compiled once for a source, and again when a header of the SDK has changed: what is tested with them is how a node loads
them.
"""

import concurrent.futures
import hashlib
import pathlib
import subprocess
import tempfile

from testbed.local.node import PROGRAM, kept_builds

FLAGS = ["-std=c++23", "-O1", "-g1", "-fPIC", "-shared", "-fvisibility=hidden", "-fno-plt", "-fuse-ld=lld-19"]
HEADERS = PROGRAM.parent / "sdk/include"


def compile_library(source):
    with tempfile.TemporaryDirectory() as folder:
        file, made = pathlib.Path(folder) / "main.cpp", pathlib.Path(folder) / "ready.so"
        file.write_text(source)
        sdk = ["-isystem", HEADERS, file, PROGRAM.parent / "libp2psdk.so"]
        subprocess.run(["clang++-19", *FLAGS, *sdk, "-o", made], check=True, timeout=300)
        return made.read_bytes()


def build(sources):
    """{name: source} -> {name: bytes of the library}; two compilers at a time."""
    state = hashlib.sha256(" ".join(FLAGS).encode())
    for header in sorted(HEADERS.rglob("*.hpp")):
        state.update(header.read_bytes())

    def made(source):
        key = state.copy()
        key.update(source.encode())
        return kept_builds.file(f"ready-{key.hexdigest()[:32]}.so", lambda: compile_library(source))

    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        return dict(zip(sources, pool.map(made, sources.values()), strict=True))
