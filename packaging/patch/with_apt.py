"""Updates with apt."""

from __future__ import annotations

import re
import shlex
from itertools import dropwhile
from pathlib import Path
from typing import NamedTuple

from automatic import matches_start
from locks import Waiting
from manager import BLOCKED_NOTE, HOME, OWN, OWN_NOTE, Manager, Plan
from output import Failure
from report import NONE, Row, Versions, latest

PINS = HOME / "preferences"
# Several of these only override what apt.conf may say.
SETTINGS = ("DPkg::Lock::Timeout=0", "Dpkg::Use-Pty=0", "Dpkg::Options::=--force-confdef", "Dpkg::Options::=--force-confold",
            "APT::Get::AutomaticRemove=0", "APT::Ignore-Hold=0", "APT::Get::allow-change-held-packages=0", "APT::Color=0",
            f"Dir::Etc::Preferences={PINS}")
APT = ("apt-get", "--yes", "--quiet=1", "--no-remove", "--allow-downgrades", *(f"-o{setting}" for setting in SETTINGS))
OPT_IN_PRIORITIES = (1, 100)  # of experimental and backports


class Version(NamedTuple):
    number: str
    priority: int
    is_phased: bool
    sources: dict[str, int]  # with their priorities


def newer_versions(policy: str) -> list[Version]:
    """Those above the installed one in a package's table of `apt-cache policy`, the newest first."""
    found = re.findall(r"^ {5}(\S+) (-?\d+)( \(.*)?\n((?: {6}.*\n)*)", policy.partition(" *** ")[0], re.M)
    return [Version(number, int(priority), "phased" in remark,
                    {source: int(value) for value, source in re.findall(r"(-?\d+) (.*)", sources)})
            for number, priority, remark, sources in found]


def is_opt_in(version: Version) -> bool:
    return version.priority in OPT_IN_PRIORITIES and version.priority in version.sources.values()


class Apt(Manager):
    name, repair_advice, download_option = "apt", "fix the cause and run dpkg --configure -a", "--download-only"
    automatic, hold_advice = "unattended-upgrades", "run apt-mark hold {}"
    lock_message, error_message = r"E: Could not get lock|dpkg: error: .* locked by another process", r"^E: (.*)"

    def __init__(self, waiting: Waiting) -> None:
        super().__init__(waiting)
        self._native = self.run("dpkg", "--print-architecture").out.strip()
        paths = self.run("apt-config", "shell", "a", "Dir::State::status/f", "b", "Dir::State::lists/d",
                         "c", "Dir::Cache::archives/d", "d", "Dir::Etc::preferences/f").out
        status, lists, archives, self._preferences = (Path(word[2:]) for word in shlex.split(paths))
        self.lock_files = [status.with_name("lock-frontend"), status.with_name("lock"), lists / "lock", archives / "lock"]

    def installed(self) -> Versions:
        return {name: [version] for name, version in self._field("Version").items()}

    def unfinished(self, log: str = "") -> dict[str, str]:
        return {name: status.split()[2] if " ok " in status else "must be reinstalled"
                for name, status in self._field("Status").items() if not status.endswith(" ok installed")}

    def refresh(self) -> None:
        activity = "refreshing the package lists"
        ran = self.run("apt-get", "update", "--quiet=1", "-oAPT::Update::Error-Mode=any", activity=activity)
        if missed := re.search(r"^W: (Failed to fetch .*)", ran.messages, re.M):  # an older apt has no Error-Mode
            raise Failure(f"{activity} failed: {missed[1]}")
        if not self.run("apt-get", "update", "--print-uris").out.strip():
            raise Failure("apt has no repositories")
        stamp = Path("/var/lib/apt/periodic/update-success-stamp")  # unchanged lists keep their old dates
        stamp.parent.mkdir(exist_ok=True)
        stamp.touch()

    def has_security_data(self) -> bool:
        # A suite that has no packages yet is missing from the policy.
        return bool(self._security_sources()) or "-security/InRelease" in self.run("apt-get", "update", "--print-uris").out

    def plan(self, security: bool) -> Plan:
        installed = self.installed()
        self._pin_own_packages(installed)
        updates = self._updates(installed, security)
        command = [*APT, "upgrade", "--with-new-pkgs"]
        pending = self._simulate(command)
        if security:
            names = [row.name for row in updates if pending.get(row.name) == row.new]
            command = [*APT, "install", "--only-upgrade", "--mark-auto", *names]  # keeps both kinds of mark
            pending = self._simulate(command) if names else {}
        rows = [Row("pending", name, latest(installed, name), new) for name, new in sorted(pending.items())]
        return Plan(rows + [row for row in updates if pending.get(row.name) != row.new], command)

    def excluded_from_automatic(self, coming: list[Row]) -> set[str]:
        excluded = matches_start(self._list("Unattended-Upgrade::Package-Blacklist"), coming)
        if not (whitelist := self._list("Unattended-Upgrade::Package-Whitelist")):
            return excluded
        allowed = matches_start(whitelist, coming)
        is_strict = "true" in self.run("apt-config", "shell", "a", "Unattended-Upgrade::Package-Whitelist-Strict/b").out
        if allowed and not is_strict:  # then their dependencies are allowed too
            allowed.update(self._simulate([*APT, "install", "--only-upgrade", *sorted(allowed)]))
        return excluded | ({row.name for row in coming} - allowed)

    def _list(self, key: str) -> list[str]:
        """The items of a list in apt.conf. The first line is the list itself."""
        return self.run("apt-config", "dump", "--format", "%v%n", key).out.splitlines()[1:]

    def _field(self, field: str) -> dict[str, str]:
        """By the names that apt prints, which have an architecture only if it is foreign."""
        shown = self.run("dpkg-query", "--show", "--showformat=${Package}:${Architecture} ${db:Status-Status} ${%s}\n" % field)
        return {name.removesuffix(":all").removesuffix(f":{self._native}"): value or NONE
                for name, state, value in (line.split(" ", 2) for line in shown.out.splitlines())
                if state not in ("not-installed", "config-files")}

    def _pin_own_packages(self, installed: Versions) -> None:
        """Unlike a hold, this leaves nothing to undo. The first pin that matches a version counts."""
        pins = [(name, latest(installed, name), 1001) for name in OWN if name in installed] + [(name, "*", -1) for name in OWN]
        text = "".join(f"Package: {name}\nPin: version {version}\nPin-Priority: {value}\n\n" for name, version, value in pins)
        PINS.write_bytes(text.encode() + (self._preferences.read_bytes() if self._preferences.exists() else b""))

    def _simulate(self, command: list[str]) -> dict[str, str]:
        return dict(re.findall(r"^Inst (\S+) (?:\[\S+\] )?\((\S+)", self.run(*command, "--simulate").out, re.M))

    def _security_sources(self) -> set[str]:
        sources = re.findall(r"^ *-?\d+ (.*)\n +release (.*)", self.run("apt-cache", "policy").out, re.M)
        return {source for source, release in sources if re.search(r"(^|,)[anl]=([^,]*-)?security(,|$)", release, re.I)}

    def _updates(self, installed: Versions, security: bool) -> list[Row]:
        """Every update, as the row that it gets if apt leaves it out."""
        secure = self._security_sources() if security else set()
        selections = self._field("db:Status-Want")
        rows = []
        for name, policy in re.findall(r"^(\S+):\n((?: .*\n)+)", self.run("apt-cache", "policy", *installed).out, re.M):
            newer = newer_versions(policy)
            allowed = list(dropwhile(lambda version: f"Candidate: {version.number}\n" not in policy, newer))
            pinned = [version for version in newer if version not in allowed and not is_opt_in(version)]
            for versions in (allowed, pinned):
                if any(not security or secure.intersection(version.sources) for version in versions):
                    reason = (OWN_NOTE if name in OWN else "on hold" if selections.get(name) == "hold" else
                              "phased update" if versions[0].is_phased else "pinned" if versions is pinned else
                              BLOCKED_NOTE)
                    rows.append(Row("held", name, latest(installed, name), versions[0].number, reason))
                    break
        return rows
