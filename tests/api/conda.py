"""Servers that Debian lacks, from conda-forge."""

import fcntl
import os
import subprocess
from pathlib import Path


def conda_program(tree, name, version):
    """Its path. The first use installs it into the build tree, or into $P2P_CONDA_PROGRAMS."""
    prefix = Path(os.environ.get("P2P_CONDA_PROGRAMS", tree), name)
    with open(f"{prefix}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (prefix / "bin" / name).exists():
            subprocess.run(["micromamba", "create", "-q", "-y", "-p", prefix, "-c", "conda-forge", f"{name}={version}"],
                           check=True)
    return prefix / "bin" / name
