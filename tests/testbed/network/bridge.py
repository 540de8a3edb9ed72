"""Network namespaces that are connected by a bridge in another one, whose rules can cut links and drop packets.

Names begin with the test's process id, so that neither another test nor the machine's own network is touched."""

import contextlib
import ctypes
import itertools
import os
import shutil
import subprocess

from testbed.local.node import libc

PATH = os.environ.get("PATH", "") + ":/usr/sbin:/sbin"
IP, NFT = (shutil.which(name, path=PATH) for name in ("ip", "nft"))


def done(*words, stdin=None):
    ran = subprocess.run([str(word) for word in words], input=stdin, capture_output=True, text=True, timeout=60, check=False)
    if ran.returncode:
        raise OSError(f"{' '.join(map(str, words))}: {ran.stderr.strip()}")
    return ran.stdout


class Bridge:
    numbers = itertools.count()

    def __init__(self):
        self.prefix = f"p2pn{os.getpid()}n{next(self.numbers)}-"
        self.spaces = []

    def build(self):
        """Call `close` even if this fails."""
        self.bridge = self.space("br")
        done(IP, "-n", self.bridge, "link", "add", "br0", "type", "bridge")
        done(IP, "-n", self.bridge, "link", "set", "br0", "up")

    def space(self, name):
        """Makes a namespace, and returns its full name."""
        full = f"{self.prefix}{name}"
        done(IP, "netns", "add", full)
        self.spaces.append(full)
        done(IP, "-n", full, "link", "set", "lo", "up")
        return full

    def wire(self, space, cable, address, device="eth0"):
        """Connects a namespace with the bridge."""
        done(IP, "link", "add", cable, "netns", self.bridge, "type", "veth", "peer", "name", device, "netns", space)
        done(IP, "-n", self.bridge, "link", "set", cable, "master", "br0", "up")
        done(IP, "-n", space, "addr", "add", address, "dev", device, *(["nodad"] if ":" in address else []))
        done(IP, "-n", space, "link", "set", device, "up")

    def rule(self, *lines):
        """Replaces the bridge's rules."""
        chain = "\n".join(["chain f { type filter hook forward priority 0; policy accept;", *lines, "}"])
        table = f"table bridge t {{}}\ndelete table bridge t\ntable bridge t {{ {chain}\n}}\n"
        done(IP, "netns", "exec", self.bridge, NFT, "-f", "-", stdin=table)

    def close(self):
        for space in reversed(self.spaces):
            subprocess.run([IP, "netns", "del", space], capture_output=True, timeout=60, check=False)


def why_not(with_rules=False):
    """Why there can be no bridge here; None if there can."""
    if os.geteuid() != 0:
        return "needs root" if "P2P_NEEDS_REAL_ROOT" in os.environ else "needs root, or user namespaces"
    if not IP or (with_rules and not NFT):
        return "needs ip and nft (apt install iproute2 nftables)"
    with contextlib.closing(Bridge()) as trial:
        try:
            trial.build()
            if with_rules:
                trial.rule("ip protocol udp numgen random mod 100 < 1 drop")
        except OSError as error:
            return f"no network namespaces here: {str(error).partition(': ')[2]}"
    return None


@contextlib.contextmanager
def inside(space):
    """The processes and sockets that this thread makes within the block belong to that namespace."""
    with open("/proc/thread-self/ns/net", "rb") as home, open(f"/run/netns/{space}", "rb") as there:
        enter(there)
        try:
            yield
        finally:
            enter(home)


def enter(space):
    if libc.setns(space.fileno(), 0) != 0:
        raise OSError(ctypes.get_errno(), "setns")
