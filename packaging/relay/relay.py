"""Runs HAProxy with the node's listeners, and replaces it when they change. The old process finishes its connections.

HAProxy's own reload is not enough: if one port is taken, it closes all ports for two seconds and keeps the old list.
What is wrong goes to .cache/problems, which the service's check reads.
"""

import contextlib
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

RETRY_SECONDS = 2
QUIET_SECONDS = 3  # the first check must pass, or one taken port would keep all others closed
SIGNALS = {signal.SIGUSR2, signal.SIGTERM}


def usable_listeners(text: str, problems: "list[str]") -> str:
    usable = ""
    for section, name, port in re.findall(r"(?m)^(listen p2p-(\S+)\n  bind 127.0.0.1:(\d+)\n(?:  .*\n)*)", text):
        with socket.socket() as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)  # our own HAProxy is no obstacle
            try:
                probe.bind(("127.0.0.1", int(port)))
                usable += section
            except OSError as error:
                problems.append(f"{name}: cannot listen on port {port}: {error.strerror}; free it, or change program.relay")
    return usable


class HAProxy:
    def __init__(self) -> None:
        self.program = shutil.which("haproxy", path=os.environ.get("PATH", os.defpath) + ":/usr/sbin") or sys.exit(
            "haproxy is not installed; install the package haproxy on this machine")
        self.pid, self.loaded = 0, ""

    def load(self, config: str, problems: "list[str]") -> None:
        if self.pid and not Path(f"/proc/{self.pid}").exists():
            sys.exit("haproxy has exited")
        if config == self.loaded:
            return
        Path("haproxy.cfg").write_text(config)
        take_over = ["-x", "haproxy.sock", "-sf", str(self.pid)] if self.pid else []
        started = subprocess.run([self.program, "-D", "-p", "haproxy.pid", "-f", "haproxy.cfg", *take_over],
                                 stderr=subprocess.PIPE, universal_newlines=True)
        if started.returncode == 0:
            self.pid, self.loaded = int(Path("haproxy.pid").read_text()), config
        elif self.pid:
            problems.append("haproxy keeps its previous list: " + " ".join(re.findall(r"ALERT.*? : (.*)", started.stderr)))
        else:
            sys.exit(started.stderr)


def report(text: str) -> None:
    file = Path("problems")
    try:
        if not file.exists() or file.read_text() != text:
            file.write_text(text)
    except OSError:  # on a full disk, keep serving; the missing file fails the check
        print(text, flush=True)
        with contextlib.suppress(OSError):
            file.unlink()


def enter_scratch_folder() -> None:
    """The node discards .cache with the working folder, whereas it would protect files in DATA_DIR as data."""
    for name in ("haproxy.cfg", "haproxy.pid", "haproxy.sock", "problems"):  # where the relay of 1.5.0 kept them
        with contextlib.suppress(OSError):
            Path(os.environ["DATA_DIR"], name).unlink()
    os.makedirs(".cache", exist_ok=True)
    os.chdir(".cache")


def main() -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)
    defaults, listeners = Path("relay.cfg").read_text(), Path(os.environ["ENDPOINTS_DIR"], "haproxy.cfg")
    enter_scratch_folder()
    haproxy, quiet_until = HAProxy(), 0.0
    report("starting")
    while True:
        problems: "list[str]" = []
        try:
            haproxy.load(defaults + usable_listeners(listeners.read_text(), problems), problems)
        except OSError as error:
            if not haproxy.pid:
                raise
            problems.append(f"haproxy keeps its previous list: {error}")
        if quiet_until == 0:
            quiet_until = time.monotonic() + QUIET_SECONDS
        report("\n".join(problems) if time.monotonic() > quiet_until else "")
        received = signal.sigtimedwait(SIGNALS, RETRY_SECONDS)
        if received and received.si_signo == signal.SIGTERM:
            report("stopped")
            return  # the runner ends HAProxy


main()
