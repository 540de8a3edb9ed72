"""Updates with dnf. It uses the command line, since dnf's library may belong to another Python."""

import re
from pathlib import Path

from automatic import excluded_by_dnf_automatic
from locks import Waiting
from manager import BLOCKED_NOTE, OWN, OWN_NOTE, Manager, Plan
from output import Failure, quote
from report import NONE, Row, Versions, latest

DNF = ("dnf", "--setopt=exit_on_lock=1", "--setopt=color=never", "--setopt=debuglevel=2", "--setopt=skip_if_unavailable=0",
       "--setopt=*.skip_if_unavailable=0")
REFRESHED = (*DNF, "--setopt=*.metadata_expire=-1")
SCRIPT_FAILURES = (r"%\w+\((\S+)-[^-\s]+-[^-\s]+\) scriptlet failed", r"Error in \S+ scriptlet in rpm package (\S+)")
UPDATES_WAIT = 100  # the status of check-update


class Dnf(Manager):
    name, repair_advice, download_option = "dnf", "see dnf history info, and reinstall or remove them", "--downloadonly"
    automatic, hold_advice = "dnf-automatic", "add {} to excludepkgs in /etc/dnf/dnf.conf"
    # Of dnf 5.4 and later. Its place differs between releases and distributions.
    endless_locks = [Path(folder, "system-repo.lock")
                     for folder in ("/var/lib/dnf", "/usr/lib/sysimage/libdnf5", "/var/lib/libdnf5")]
    lock_message = r"already locked by|can't create transaction lock|Failed to obtain (the|rpm) transaction lock"
    error_message = r"^(?:Error: |(?=Problem repository))(.*(?:\n .*)*)"

    def __init__(self, waiting: Waiting) -> None:
        super().__init__(waiting)
        self._native, lock = self.run("rpm", "--eval", "%{_target_cpu}\n%{_rpmlock_path}").out.splitlines()
        self._is_dnf5 = Path("/usr/bin/dnf").resolve().name == "dnf5"
        self.lock_files = [Path(path) for path in (lock, "/var/lib/dnf/rpmdb_lock.pid", "/var/cache/dnf/metadata_lock.pid",
                                                   "/var/cache/dnf/download_lock.pid", "/run/dnf/rpmtransaction.lock")]
        self.lock_files += self.endless_locks

    def installed(self) -> Versions:
        listed = self.run("rpm", "--query", "--all", "--queryformat=%20{INSTALLTIME} %{NAME} %{ARCH} %{EVR}\n").out
        versions: Versions = {}
        for _, name, architecture, version in map(str.split, sorted(listed.splitlines())):
            if name != "gpg-pubkey":
                versions.setdefault(self._name(name, architecture), []).append(version.removeprefix("0:"))
        return versions

    def unfinished(self, log: str = "") -> dict[str, str]:
        """rpm does not record a failed script, and dnf may exit with status 0 after one."""
        found = {}
        if doubled := {name for name, versions in self.installed().items() if versions[1:]}:
            listed = self.run("dnf", "--quiet", "--disablerepo=*", "repoquery", "--duplicates").out  # leaves out kernels
            names = {self._name(*package) for package in re.findall(r"^(\S+)-[^-\s]+-[^-\s]+\.(\w+)$", listed, re.M)}
            found = dict.fromkeys(sorted(names & doubled), "two versions are installed")
        for pattern in SCRIPT_FAILURES:
            found.update(dict.fromkeys(re.findall(pattern, log), "its script failed"))
        return found

    def refresh(self) -> None:
        activity = "refreshing the package lists"
        ran = self.run(*DNF, "--assumeyes", "--refresh", "makecache", activity=activity)
        if skipped := re.search(r"^Ignoring repositories: (.*)", ran.messages, re.M):  # --setopt misses those of plugins
            raise Failure(f"{activity} failed: cannot reach {skipped[1]}")

    def has_security_data(self) -> bool:
        listed = self.run(*REFRESHED, "--quiet", "updateinfo", "list", "--all", "--security").out
        return bool(re.search(r"(?i)(\ssecurity|/Sec\.)\s", listed))

    def plan(self, security: bool) -> Plan:
        installed = self.installed()
        only = ["--security"] if security else []
        command = [*REFRESHED, "--setopt=best=0", f"--exclude={','.join(OWN)}", "upgrade", *only]
        rows = self._simulate(command, installed)
        coming = {row.name for row in rows}
        unhide = "--setopt=disable_excludes=*" if self._is_dnf5 else "--disableexcludes=all"
        held = {name: new for name, new in self._updates(*only, unhide, "--disableplugin=versionlock").items()
                if name not in coming}
        allowed = self._updates(*only) if held.keys() - OWN else {}
        for name, new in held.items():
            reason = (OWN_NOTE if name in OWN else BLOCKED_NOTE if name in allowed else
                      "excluded or version-locked")
            rows.append(Row("held", name, latest(installed, name), new, reason))
        return Plan(rows, [*command, "--assumeyes"])

    def excluded_from_automatic(self, coming: list[Row]) -> set[str]:
        return excluded_by_dnf_automatic(coming, self._native)

    def _name(self, name: str, architecture: str) -> str:
        return name if architecture in (self._native, "noarch") else f"{name}.{architecture}"

    def _updates(self, *options: str) -> dict[str, str]:
        listed = self.run(*REFRESHED, "--quiet", "check-update", *options, accept=(0, UPDATES_WAIT)).out
        found = re.findall(r"^(\S+)\.(\w+)\s+(?:0:)?(\S+-\S+)\s", listed.partition("\nObsoleting ")[0], re.M)
        return {self._name(name, architecture): version for name, architecture, version in found}

    def _simulate(self, command: list[str], installed: Versions) -> list[Row]:
        """Reads the table of the transaction, in which a row with a long name continues on the next line."""
        ran = self.run(*command, "--assumeno", accept=(0, 1))
        rows = []
        for action, table in re.findall(r"^(Installing|Upgrading|Downgrading|Removing).*:\n((?: .*\n)+)", ran.out, re.M):
            for package, architecture, version in re.findall(r"^ (\S+)\s+(\w+)\s+(?:0:)?(\S+-\S+)\s", table, re.M):
                name = self._name(package, architecture)
                old = NONE if action == "Installing" else latest(installed, name)
                rows.append(Row("pending", name, version, NONE) if action == "Removing" else Row("pending", name, old, version))
            for package, architecture, version in re.findall(r"^ +replacing +(\S+)\.(\w+)\s+(\S+-\S+)$", table, re.M):
                rows.append(Row("pending", self._name(package, architecture), version, NONE, "replaced"))
        if ran.status != 0 and not rows:
            quote(ran.out + ran.messages)
            raise Failure(f"dnf failed: {self.cause(ran)}")
        return sorted(set(rows))
