"""Runs a whole scenario in namespaces that end with it."""

import shutil
import subprocess
import unittest

from testbed import TESTS, npm_packages
from testbed.network.machines import NFT, PATH, WHY_NOT

# All processes, mounts and networks of a seed end with these namespaces. The shell reaps orphans.
ISOLATED = ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--pid", "--kill-child", "--mount-proc", "sh", "-c",
            'mount -t tmpfs -o mode=755 tmpfs /run && TMPDIR=/run timeout --verbose 550 "$@"; exit', "sh"]


def why_not() -> str | None:
    if not NFT or not shutil.which("etcd", path=PATH):
        return "nft and etcd are needed (Debian: apt install nftables etcd-server)"
    try:
        npm_packages.install(TESTS / "sso")  # the identity provider; a seed's own network reaches no registry
    except unittest.SkipTest as reason:
        return str(reason)
    return WHY_NOT or subprocess.run([*ISOLATED, "unshare", "--user", "true"], capture_output=True, text=True, check=False).stderr
