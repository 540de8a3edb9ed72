"""Lets a user without root run the tests of networks, as root of a user namespace.

That namespace has only one account, so its machines share their files. A test that needs more is marked `needs_real_root`. For
the slow tests, which fill disks and cut power, the schedule sets P2P_NEEDS_REAL_ROOT.
"""

import contextlib
import os
import pathlib
import subprocess
import sys
import unittest

from testbed import RUN, TESTS

FOLDERS = ("network", "sso", "apply")
IS_ENTERED = "P2P_IN_USER_NAMESPACE" in os.environ
ENTER = ["unshare", "--map-root-user", "--net", "--mount", str(TESTS / "testbed/own_root.sh")]

needs_real_root = unittest.skipIf(IS_ENTERED, "needs root")


def enter_if_needed(test: pathlib.Path) -> None:
    """Starts the test again in the namespace. Where the kernel refuses one, it returns, and the test skips itself."""
    if os.geteuid() == 0 or test.parent.name not in FOLDERS or "P2P_NEEDS_REAL_ROOT" in os.environ:
        return
    if subprocess.run([*ENTER, "unshare", "--user", "true"], capture_output=True, check=False).returncode != 0:
        return
    install_npm_packages()
    os.execvpe(ENTER[0], [*ENTER, *RUN, *sys.argv], os.environ | {"P2P_IN_USER_NAMESPACE": "1"})


def install_npm_packages() -> None:
    """The namespace reaches no registry. Without them, the tests that need them skip themselves."""
    from testbed import npm_packages  # not at the top, because it reads the whole program

    for folder in ("sso", "browser"):
        with contextlib.suppress(unittest.SkipTest):
            npm_packages.install(TESTS / folder)
