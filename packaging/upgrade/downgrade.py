"""What release 1.5.0 would refuse or ignore on this machine. docs/upgrading.md has the same lists for people."""

from __future__ import annotations

import glob
import hashlib
import json
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from system import Failure
from toml_keys import keys_in, text_keys_in

PREVIOUS = (1, 5)
CURRENT = (2, 0)
# New in this release. The previous one refuses a file that has such a key.
SERVICE_SETTINGS = {"limits.threads", "limits.stream_threads"}
MAX_NAMES = 10  # in one line


def _text(path: Path) -> str:
    """Empty if the node cannot read the file either."""
    try:
        return path.read_text(encoding="utf-8", errors="replace") if path.is_file() else ""
    except PermissionError:
        return ""


def _document(path: Path) -> Any:
    """Empty if the file is missing. Of a signed table, its content."""
    try:
        document = json.loads(_text(path) or "{}")
        return json.loads(document["table"]) if "table" in document else document
    except ValueError:
        raise Failure(f"{path} is damaged") from None


def _variables_typed_by_config(text: str) -> list[str]:
    keys, texts = keys_in(text), text_keys_in(text)
    names = [key[len("vars."):] for key in keys if re.fullmatch(r"vars\.[^.]+", key)]
    return [name for name in names if f"config.{name}" in keys - texts and f"vars.{name}.type" not in keys]


def _relies_on_defaults(job: dict[str, Any]) -> bool:
    return bool("reboot" in job or job.get("patch", {}).get("reboot") or "|" in job.get("command", "") + job.get("script", ""))


def _listed(names: list[str]) -> str:
    names = sorted(set(names))
    return ", ".join(names[:MAX_NAMES]) + (f" and {len(names) - MAX_NAMES} more" if len(names) > MAX_NAMES else "")


@dataclass(frozen=True)
class Downgrade:
    version: str  # of the earlier package
    state_check: str  # its copy of packaging/preinst.in
    state: Path
    services: dict[Path, bool]  # whether the service in each folder runs

    def obstacles(self) -> list[str]:
        """Why the earlier release cannot take over. An attempt would be undone, but only after an outage."""
        if self._is_before(PREVIOUS):
            return [f"this version can go back only to 1.5.0; for {self.version}, restore a backup from before the upgrade"]
        if not self._is_before(CURRENT):
            return list(self._newer_format())
        return [*self._newer_format(), *self._refused_services(running=True), *self._lost_accounts(), *self._lost_types(),
                *self._lost_drain(), *self._unreadable_runbooks()]

    def losses(self) -> list[str]:
        if self._is_before(PREVIOUS) or not self._is_before(CURRENT):
            return []
        return [*self._refused_services(running=False), *self._lost_defaults()]

    def _is_before(self, release: tuple[int, int]) -> bool:
        return tuple(map(int, re.findall(r"\d+", self.version.rpartition(":")[2]))) < release

    def _newer_format(self) -> Iterator[str]:
        known = re.search(r"(?m)^known=(\d+)", self.state_check)
        current = _document(self.state / "cluster.json").get("format", 1)
        if known and current > int(known[1]):
            yield (f"the state has format {current}, and {self.version} reads only up to format {known[1]}; keep this version, "
                   "or restore a backup from before the upgrade")

    def _refused_services(self, running: bool) -> Iterator[str]:
        for folder, runs in sorted(self.services.items()):
            if runs == running and (keys := SERVICE_SETTINGS & keys_in(_text(folder / "service.toml"))):
                yield f"{self.version} would not start the service {folder.name}; remove {_listed([*keys])} from its service.toml"

    def _lost_accounts(self) -> Iterator[str]:
        """Release 1.5.0 gives an account only to a service that asks for one and has the name of its folder."""
        for folder in sorted(self.services):
            used = keys_in(_text(folder / "service.toml"))
            records = [_text(path).splitlines() for path in self.state.glob(f"nodes/*/accounts/{glob.escape(folder.name)}")]
            if any(name not in ("", folder.name) for lines in records for name in lines[1:2]):
                yield (f"{self.version} would not start the service {folder.name}, which has its own account and another name "
                       'than its folder; deploy it with `isolation = "process"`')
            elif records and not used & {"isolation", "program"}:
                yield (f"{self.version} would run the service {folder.name} under the node's account, without its data; "
                       'deploy it with `isolation = "auto"`')

    def _lost_types(self) -> Iterator[str]:
        """Release 1.5.0 gives text to a variable that declares no type, so "false" would count as true."""
        inherited = [line for path in self.state.glob("nodes/*/inherited-types") for line in _text(path).splitlines()]
        for folder in sorted(self.services):
            if not (names := _variables_typed_by_config(_text(folder / "service.toml"))):
                continue
            digest = hashlib.sha256((folder / "service.toml").read_bytes()).hexdigest()
            versions = [digest, *re.findall(r'"package":\s*"(\w+)"', _text(folder / ".deployed"))]
            if not any(f"{folder.name} {version}" in inherited for version in versions):
                yield (f"{self.version} would give the service {folder.name} text for {_listed(names)}; declare the `type` "
                       "in `vars` of its service.toml")

    def _lost_drain(self) -> Iterator[str]:
        if any(self.state.glob("nodes/*/drain.json")):
            yield f"{self.version} would end the drain of this machine; end it yourself with `p2p_admin resume` first"

    def _unreadable_runbooks(self) -> Iterator[str]:
        try:
            names = [row["definition"]["name"] for row in self._runbook_rows() if "accept" in row["definition"].get("job", {})]
        except Failure:  # `losses` reports it
            return
        if names:
            yield f"{self.version} cannot run the runbooks {_listed(names)}; set them again without --accept, or remove them"

    def _lost_defaults(self) -> Iterator[str]:
        try:
            names = [row["definition"]["name"] for row in self._runbook_rows()
                     if row.get("safe_defaults") and _relies_on_defaults(row["definition"]["job"])]
        except Failure as failure:  # it may be the reason for the rollback
            yield f"{self.version} may ignore more than is listed, because {failure}"
            return
        if names:
            yield (f"{self.version} lets these runbooks stop the last copy of a service, and hides a failure in their pipelines: "
                   f"{_listed(names)}")

    def _runbook_rows(self) -> list[Any]:
        return list(_document(self.state / "runbooks.json").get("runbooks", []))
