"""Compiled services that tests share, kept beside the program from one test to the next.

A node looks in `build/` of its state directory before it compiles (src/runtime/hosting/compiling/build_store.hpp).
It gets what an earlier node made of the same files, and judges by itself whether that still holds: a newer header or compiler,
and it compiles. What is there to be compiled is put into the folder without this.
"""

import contextlib
import hashlib
import os
import shutil
import time

WEEK = 7 * 24 * 3600


class KeptBuilds:
    def __init__(self, program):
        """Without a build tree of ours around the program nothing is kept."""
        ours = (program.parent / "sdk").is_dir() and os.access(program.parent, os.W_OK)
        self.place = program.parent / "test-builds" if ours else None

    def of(self, name, files):
        return self.place / f"{name}-{hashlib.sha256(repr(sorted(files.items())).encode()).hexdigest()[:16]}"

    def give(self, state, name, files):
        """Before the service is there."""
        if self.place is None or not (kept := self.of(name, files)).is_dir():
            return
        build = state / "build" / name
        for folder in (build.parent, build):
            folder.mkdir(mode=0o700, exist_ok=True)
        with contextlib.suppress(FileNotFoundError):  # another test puts a newer one there
            copy(kept, build)
            os.utime(kept)

    def take(self, state, folder, files):
        """After the end of all that ran there, when `folder` still holds these files: their library is the one touched last."""
        name = folder.name
        if self.place is None or any(not same(folder / file, content) for file, content in files.items()):
            return
        kept, build = self.of(name, files), state / "build" / name
        libraries = [path for path in build.glob("*.so") if not path.name.startswith("run-")]
        last = max(libraries, key=lambda path: path.stat().st_mtime, default=None)
        if last is None or (kept / last.name).exists():
            return
        fresh = self.place / f"fresh-{os.getpid()}-{name}"
        fresh.mkdir(parents=True, exist_ok=True)
        copy(build, fresh, last.stem)
        shutil.rmtree(kept, ignore_errors=True)
        try:
            fresh.rename(kept)
        except OSError:  # another test was quicker
            shutil.rmtree(fresh)
        self.forget_old()

    def file(self, name, make):
        """The bytes of a file that `make` gives when there is none."""
        if self.place is None:
            return make()
        file = self.place / name
        if file.exists():
            os.utime(file)
            return file.read_bytes()
        content = make()
        self.place.mkdir(exist_ok=True)
        fresh = self.place / f"fresh-{os.getpid()}-{name}"
        fresh.write_bytes(content)
        fresh.rename(file)
        return content

    def forget_old(self):
        for path in self.place.iterdir():
            with contextlib.suppress(FileNotFoundError):
                if time.time() - path.stat().st_mtime > WEEK:
                    shutil.rmtree(path) if path.is_dir() else path.unlink()


def same(file, content):
    return file.is_file() and file.read_bytes() == (content.encode() if isinstance(content, str) else content)


def copy(source, target, stem="*"):
    """Libraries and the lists of the files that they were made of."""
    for end in (".so", ".d"):
        for path in source.glob(stem + end):
            shutil.copy2(path, target)
