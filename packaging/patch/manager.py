"""What apt and dnf have in common."""

import os
import re
import subprocess
import tempfile
import time
from abc import ABC, abstractmethod
from pathlib import Path
from typing import NamedTuple

from locks import Waiting, holder, is_queued
from output import Failure, Follower, quote, say
from report import Row, Versions

HOME = Path("/run/p2p_admin-patch")
OWN, OWN_NOTE = ("p2p-admin", "p2p-admin-dev"), "use p2p_admin upgrade"
BLOCKED_NOTE = "needs a removal, or a package that is held or missing"
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "LC_ALL": "C.UTF-8", "DEBIAN_FRONTEND": "noninteractive",
               "UCF_FORCE_CONFFOLD": "1", "APT_LISTCHANGES_FRONTEND": "none", "APT_LISTBUGS_FRONTEND": "none",
               "NEEDRESTART_SUSPEND": "1", **{key: value for key, value in os.environ.items() if key.lower().endswith("_proxy")}}


class Plan(NamedTuple):
    rows: list[Row]  # pending and held
    command: list[str]


class Ran(NamedTuple):
    status: int
    out: str
    messages: str
    was_queued: bool = False  # it was killed while it waited for a lock


class Manager(ABC):
    name: str
    repair_advice: str
    download_option: str
    automatic: str  # the program that installs updates unattended
    hold_advice: str  # how to keep the package {} at its version
    lock_files: list[Path]
    endless_locks: list[Path] = []  # the program waits for these without a limit, before it changes anything
    # Patterns, since the exit statuses tell neither that a lock was taken nor what else went wrong.
    lock_message: str
    error_message: str

    def __init__(self, waiting: Waiting) -> None:
        self.waiting = waiting

    @abstractmethod
    def installed(self) -> Versions:
        """Includes unfinished packages."""

    @abstractmethod
    def unfinished(self, log: str = "") -> dict[str, str]:
        """The packages whose installation is incomplete, with the reason. `log` is the output of a transaction."""

    @abstractmethod
    def refresh(self) -> None:
        """Fails unless there are repositories, and all of them answer."""

    @abstractmethod
    def has_security_data(self) -> bool:
        """Whether any repository marks security updates."""

    @abstractmethod
    def plan(self, security: bool) -> Plan:
        """Installs nothing. The command fails rather than waits for a lock, where a cancel could not reach it."""

    @abstractmethod
    def excluded_from_automatic(self, coming: list[Row]) -> set[str]:
        """The names of those that the lists of `automatic` leave out."""

    def kill_if_queued(self, process: "subprocess.Popen[bytes]") -> bool:
        """The wait then continues in `wait_after_lost_lock`, which names the holder and has a limit."""
        if not is_queued(process.pid, self.endless_locks):
            return False
        process.kill()
        process.wait()
        return True

    def has_lost_lock(self, ran: Ran) -> bool:
        return ran.was_queued or (ran.status != 0 and bool(re.search(self.lock_message, ran.messages)))

    def wait_for_locks(self) -> None:
        self.waiting.until_free(lambda: next(filter(None, map(holder, self.lock_files)), ""))

    def wait_after_lost_lock(self) -> None:
        self.wait_for_locks()
        self.waiting.pause(f"a lock of {self.name}", 2)

    def cause(self, ran: Ran) -> str:
        lines = re.findall(self.error_message, ran.messages, re.M) or ran.messages.strip().splitlines()[-1:]
        return " ".join("; ".join(lines[:3]).split()) or f"status {ran.status}"

    def run(self, *words: str, activity: str = "", accept: tuple[int, ...] = (0,)) -> Ran:
        """For programs that may be killed. With `activity`, all output is shown, and is returned as `messages`."""
        if activity:
            say(activity)
        while self.has_lost_lock(ran := _run_once(self, words, activity)):
            self.wait_after_lost_lock()
        if ran.status not in accept:
            if not activity:
                quote(ran.out[-4000:] + ran.messages)
            raise Failure(f"{activity or words[0]} failed: {self.cause(ran)}")
        return ran


def _run_once(manager: Manager, words: tuple[str, ...], activity: str) -> Ran:
    with tempfile.TemporaryFile(dir=HOME) as out, tempfile.TemporaryFile(dir=HOME) as messages:
        follower = Follower(messages, activity or f"running {words[0]}")
        process = subprocess.Popen(words, env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=messages if activity else out,
                                   stderr=messages)
        was_queued = False
        try:
            while process.returncode is None:
                time.sleep(0.02)
                was_queued = manager.kill_if_queued(process)
                has_ended = process.poll() is not None
                follower.show(follower.size() if activity else 0, has_ended)
        finally:
            process.terminate()
        out.seek(0)
        messages.seek(0)
        return Ran(process.returncode, out.read().decode(errors="replace"), messages.read().decode(errors="replace"),
                   was_queued)
