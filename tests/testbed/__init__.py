"""What the tests of several folders share. tests/run.py makes this package importable; tests/README.md describes its parts."""

import os
import pathlib
import sys

TESTS = pathlib.Path(__file__).resolve().parents[1]
ROOT = TESTS.parent
# The build tree under test. By default it is the one that the link ./p2p_admin points into.
TREE = pathlib.Path(os.environ.get("P2P_TREE") or (ROOT / "p2p_admin").resolve().parent).resolve()
# Followed by a file and its arguments, the command that runs it with this package.
RUN = [sys.executable, str(TESTS / "run.py")]
