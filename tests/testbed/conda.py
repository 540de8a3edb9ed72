"""Programs that Debian lacks, from conda-forge."""

import fcntl
import os
import subprocess
from pathlib import Path


def conda_program(tree, name, version, program=None):
    """Its path. The first use installs it into the build tree, or into $P2P_CONDA_PROGRAMS.

    `name` is that of the package, and by default of the `program` too."""
    prefix = Path(os.environ.get("P2P_CONDA_PROGRAMS", tree), f"{name}-{version}")
    path = prefix / "bin" / (program or name)
    with open(f"{prefix}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not path.exists():
            subprocess.run(["micromamba", "create", "-q", "-y", "-p", prefix, "-c", "conda-forge", f"{name}={version}"],
                           check=True)
    return path
