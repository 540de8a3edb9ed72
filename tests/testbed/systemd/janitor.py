"""janitor.py CGROUP FOLDER: when standard input ends, ends the processes of CGROUP and removes it and FOLDER.

A test holds the other end of that pipe, so its machines are removed even if it is killed.
"""

import contextlib
import os
import shutil
import signal
import sys
import time
from pathlib import Path


def remove_cgroup(cgroup: Path) -> None:
    deadline = time.monotonic() + 60
    while cgroup.exists():
        if time.monotonic() > deadline:
            raise TimeoutError(f"{cgroup}: its processes do not end")
        for folder, _, _ in os.walk(cgroup, topdown=False):
            with contextlib.suppress(OSError):   # a process has just ended, or has not yet: the next round decides
                for pid in filter(None, map(int, Path(folder, "cgroup.procs").read_text().split())):
                    os.kill(pid, signal.SIGKILL)
                os.rmdir(folder)
        time.sleep(0.01)


if __name__ == "__main__":
    sys.stdin.read()
    remove_cgroup(Path(sys.argv[1]))
    shutil.rmtree(sys.argv[2])
