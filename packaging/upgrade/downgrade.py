"""What an earlier release would refuse or ignore on this machine. docs/upgrading.md has the same lists for people."""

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

# With the release that has added each. Earlier ones refuse a file that has the key.
NODE_SETTINGS = {"services.health_interval": (1, 3), "services.retry_failed": (1, 4), "audit.service_calls": (1, 4),
                 "ui.url": (1, 4), "services.require_account": (1, 4), "services.allow_shared_account": (1, 4),
                 "endpoints.write": (1, 4), "endpoints.dir": (1, 4), "endpoints.expect": (1, 4)}
SERVICE_SETTINGS = {"interchangeable": (1, 3), "exclusive": (1, 3), "vars": (1, 3), "events": (1, 3), "health": (1, 3),
                    "health.warm_up": (1, 4), "limits.tasks": (1, 4), 'isolation = "account"': (1, 4),
                    'isolation = "auto"': (1, 4), "nodejs": (1, 4), "vars.*.type": (1, 4),
                    "promote_late_calls": (1, 5), 'start = "debug"': (1, 5), "restart.if_unhealthy_for": (1, 5),
                    "program.release": (1, 5), "stateful": (1, 5), "limits.threads": (2, 0),
                    "limits.stream_threads": (2, 0)}
CRON_NAMES = {name: number for names, first in (("jan feb mar apr may jun jul aug sep oct nov dec", 1),
                                                ("sun mon tue wed thu fri sat", 0))
              for number, name in enumerate(names.split(), first)}
TEAM_RULE = re.compile(r"(until:\d+:)?(audit|rights|mute)")
OWNER_RULE = re.compile(r"(until:\d+:)?(own:.+|review)")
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


def _service_settings(text: str) -> set[str]:
    """The keys, `isolation` also with its value, and `vars.*.type`. Top-level keys come first in a file."""
    keys = keys_in(text)
    if any(re.fullmatch(r"vars\..+\.type", key) for key in keys):
        keys.add("vars.*.type")
    if "isolation" in keys and (found := re.search(r"""(?m)^\ufeff?\s*["']?isolation["']?\s*=\s*["']+\s*(\w+)""", text)):
        keys.add(f'isolation = "{found[1]}"')
    return keys


def _variables_typed_by_config(text: str) -> list[str]:
    keys, texts = keys_in(text), text_keys_in(text)
    names = [key[len("vars."):] for key in keys if re.fullmatch(r"vars\.[^.]+", key)]
    return [name for name in names if f"config.{name}" in keys - texts and f"vars.{name}.type" not in keys]


def _relies_on_defaults(job: dict[str, Any]) -> bool:
    return bool("reboot" in job or job.get("patch", {}).get("reboot") or "|" in job.get("command", "") + job.get("script", ""))


def _is_extended_cron(expression: str) -> bool:
    """As CronFields::is_extended in the node."""
    fields = expression.lower().split()
    if len(fields) != 5:
        return False
    if re.search("[#l]", fields[2] + fields[4]):
        return True
    ranges = [(index, *(int(CRON_NAMES.get(end, end)) for end in ends))
              for index, field in enumerate(fields) for ends in re.findall(r"(\d+|[a-z]{3})-(\d+|[a-z]{3})", field)
              if all(end.isdigit() or end in CRON_NAMES for end in ends)]
    return any(first > last and (index, last) != (4, 0) for index, first, last in ranges)  # fri-sun is older


def _listed(names: list[str]) -> str:
    names = sorted(set(names))
    return ", ".join(names[:MAX_NAMES]) + (f" and {len(names) - MAX_NAMES} more" if len(names) > MAX_NAMES else "")


@dataclass(frozen=True)
class Downgrade:
    version: str  # of the earlier package
    state_check: str  # its copy of packaging/preinst.in
    state: Path
    settings: Path  # the folder of config.toml
    services: dict[Path, bool]  # whether the service in each folder runs

    def obstacles(self) -> list[str]:
        """Why the earlier release cannot take over. An attempt would be undone, but only after an outage."""
        return [*self._newer_format(), *self._refused_settings(), *self._refused_services(running=True),
                *self._lost_accounts(), *self._lost_types(), *self._lost_drain(), *self._unreadable_runbooks(),
                *self._silenced_receivers()]

    def losses(self) -> list[str]:
        found = list(self._refused_services(running=False))
        # Early builds of 1.4.0 read state format 5, but know nothing of teams.
        for is_lacking, uses in ((self._is_before((1, 3)), self._uses_of_1_3), (self._is_before((1, 4)), self._uses_of_1_4),
                                 ("# knows teams" not in self.state_check, self._uses_of_teams),
                                 (self._is_before((1, 5)), self._uses_of_1_5), (self._is_before((2, 0)), self._uses_of_2_0)):
            try:
                if is_lacking:
                    found += [f"{self.version} {effect}: {_listed(names)}" for effect, names in uses().items() if names]
            except Failure as failure:  # it may be the reason for the rollback
                found.append(f"{self.version} may ignore more than is listed, because {failure}")
        return list(dict.fromkeys(found))

    def _is_before(self, release: tuple[int, int]) -> bool:
        return tuple(map(int, re.findall(r"\d+", self.version.rpartition(":")[2]))) < release

    def _unknown(self, keys: set[str], added: dict[str, tuple[int, int]]) -> list[str]:
        return [key for key, release in added.items() if key in keys and self._is_before(release)]

    def _newer_format(self) -> Iterator[str]:
        known = re.search(r"(?m)^known=(\d+)", self.state_check)
        current = _document(self.state / "cluster.json").get("format", 1)
        if known and current > int(known[1]):
            yield (f"the state has format {current}, and {self.version} reads only up to format {known[1]}; keep this version, "
                   "or restore a backup from before the upgrade")

    def _managed_keys(self) -> set[str]:
        return {key for path in self.settings.glob("managed-*.json") for key in _document(path).get("values", {})}

    def _refused_settings(self) -> Iterator[str]:
        path = self.settings / "config.toml"
        if keys := self._unknown(keys_in(_text(path)), NODE_SETTINGS):
            yield f"{self.version} refuses {_listed(keys)}; remove that from {path}"
        if not self._is_before((1, 3)) and (keys := self._unknown(self._managed_keys(), NODE_SETTINGS)):
            yield f"{self.version} refuses {_listed(keys)}; remove that with `p2p_admin config unset`"

    def _refused_services(self, running: bool) -> Iterator[str]:
        for folder, runs in sorted(self.services.items()):
            used = _service_settings(_text(folder / "service.toml")) if runs == running else set()
            if "program" in used and "# runs programs" not in self.state_check:
                yield f"{self.version} cannot run the program {folder.name}; remove that service, or move it to another machine"
            elif keys := self._unknown(used, SERVICE_SETTINGS):
                yield f"{self.version} would not start the service {folder.name}; remove {_listed(keys)} from its service.toml"

    def _lost_accounts(self) -> Iterator[str]:
        """Release 1.5.0 gives an account only to a service that asks for one and has the name of its folder."""
        if not self._is_before((2, 0)):
            return
        for folder in sorted(self.services):
            used = _service_settings(_text(folder / "service.toml"))
            records = [_text(path).splitlines() for path in self.state.glob(f"nodes/*/accounts/{glob.escape(folder.name)}")]
            if any(name not in ("", folder.name) for lines in records for name in lines[1:2]):
                yield (f"{self.version} would not start the service {folder.name}, which has its own account and another name "
                       'than its folder; deploy it with `isolation = "process"`')
            elif records and not used & {"isolation", "program"}:
                yield (f"{self.version} would run the service {folder.name} under the node's account, without its data; "
                       'deploy it with `isolation = "auto"`')

    def _lost_types(self) -> Iterator[str]:
        """Release 1.5.0 gives text to a variable that declares no type, so "false" would count as true."""
        if not self._is_before((2, 0)):
            return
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
        if self._is_before((2, 0)) and any(self.state.glob("nodes/*/drain.json")):
            yield f"{self.version} would end the drain of this machine; end it yourself with `p2p_admin resume` first"

    def _unreadable_runbooks(self) -> Iterator[str]:
        if not self._is_before((2, 0)):
            return
        try:
            names = [runbook["name"] for runbook in self._runbooks() if "accept" in runbook.get("job", {})]
        except Failure:  # `losses` reports it
            return
        if names:
            yield f"{self.version} cannot run the runbooks {_listed(names)}; set them again without --accept, or remove them"

    def _silenced_receivers(self) -> Iterator[str]:
        if self._is_before((1, 3)) or not self._is_before((1, 4)):
            return
        try:
            rows = self._rows("notify.json", "extended_receivers")
        except Failure:  # `losses` reports it
            return
        if names := [row["name"] for row in rows if row.get("format") not in (None, "ntfy", "get")]:
            yield (f"{self.version} cannot notify {_listed(names)}, because it lacks --format; replace or remove these "
                   "receivers with `p2p_admin notify`")

    def _rows(self, file: str, member: str) -> list[Any]:
        return list(_document(self.state / file).get(member, []))

    def _runbooks(self) -> list[Any]:
        return [row["definition"] for row in self._rows("runbooks.json", "runbooks")]

    def _uses_of_1_3(self) -> dict[str, list[str]]:
        own_variables = [row for path in self.state.glob("nodes/*/own-vars.json") for row in _document(path)]
        return {
            "ignores these variables and secrets":
                [row["name"] for row in self._rows("vars.json", "vars") + own_variables if not row["removed"]],
            "ignores these runbooks": [runbook["name"] for runbook in self._runbooks()],
            "ignores these schedules": [runbook["name"] for runbook in self._runbooks() if runbook.get("schedule")],
            "ignores these receivers of notifications": [row["name"] for row in self._rows("notify.json", "receivers")],
            "ignores the stores of these services": [path.stem for path in self.state.glob("stores/*.json")],
            "does not know these deployments with --copies":
                [row["service"] for row in self._rows("deployments.json", "deployments") if row.get("copies")],
            "ignores these values of `config set`": list(self._managed_keys()),
            "ignores the rules for runbooks, and those that expire, of these users":
                [user["name"] for user in self._rows("access.json", "users")
                 if any(rule["action"].startswith(("runbook:", "until:")) for rule in user.get("rules", []))],
        }

    def _uses_of_1_4(self) -> dict[str, list[str]]:
        return {
            "ignores the data in the accounts of these services (copy it back, and delete nodes/PORT/accounts/NAME)":
                [path.name for path in self.state.glob("nodes/*/accounts/*") if "." not in path.name],
            "ignores the problems that these services have raised":
                [row["service"] for path in self.state.glob("nodes/*/raised-problems.json")
                 for row in _document(path).get("problems", [])],
            "ignores --reload of the running change of these variables":
                [row["name"] for change in self._rows("vars.json", "changes") if change.get("phase") != "ended"
                 for row in change.get("vars", []) if row.get("reload")],
            "ignores --replace-unhealthy of these deployments": list(_document(self.state / "deployment-options.json")),
            "ignores --format and --skip-watched of these receivers":
                [row["name"] for row in self._rows("notify.json", "extended_receivers")],
            "does not run these runbooks, even for users or on a schedule, because of --for":
                [runbook["name"] for runbook in self._runbooks() if runbook.get("for")],
            "does not run these runbooks, because of keep_available or ignore_services":
                [runbook["name"] for runbook in self._runbooks() if {"keep_available", "ignore_services"} & set(runbook["job"])],
            "does not run these runbooks, even for users, because their schedules have #, L or a wrapping range":
                [runbook["name"] for runbook in self._runbooks()
                 if _is_extended_cron((runbook.get("schedule") or {}).get("cron", ""))],
            "may find the patterns of these runbooks too large, because of a count such as \\pL{1,64}":
                [runbook["name"] for runbook in self._runbooks()
                 if any(re.search(r"(?s)\\[pP].*\{\d", param["pattern"]) for param in runbook.get("params", []))],
        }

    def _uses_of_1_5(self) -> dict[str, list[str]]:
        return {
            "starts these services although their restore is unfinished (let the present release run until it has ended)":
                [line.split()[0] for path in self.state.glob("nodes/*/restores") for line in path.read_text().splitlines()
                 if line.endswith(" replacing")],
            "cannot install these services on another machine or roll them back, until you deploy them again":
                [row["service"] for row in self._rows("deployments.json", "deployments")
                 if any((self.state / "packages" / f"{package}.index").exists()
                        for package in [row.get("package"), *row.get("previous", []), *row.get("canaries", {}).values()])],
            "ignores the rules own: and review of these users and groups":
                [user["name"] for user in self._rows("access.json", "users") + self._rows("access.json", "groups")
                 if any(OWNER_RULE.fullmatch(rule["action"]) for rule in user.get("rules", []))],
            "gives these variables to jobs, although owners have set them":
                [row["name"] for row in self._rows("vars.json", "vars") if row.get("by_owner") and not row["removed"]],
            "may run these services under the node's account, although owners have deployed them":
                [row["service"] for row in self._rows("deployments.json", "deployments") if row.get("owner_packages")],
            "does not roll back the versions on trial of these services":
                [row["service"] for row in self._rows("deployments.json", "deployments")
                 if row.get("rollout", {}).get("on_trial")],
            "does not notice a forgotten --file in an update of these services":
                [row["service"] for row in self._rows("deployments.json", "deployments") if row.get("files")],
            "does not run these runbooks, even for users or on a schedule, because of --in":
                [runbook["name"] for runbook in self._runbooks() if runbook["job"].get("in")],
            "may move the copies of these stateful services away from their data":
                [row["service"] for row in self._rows("deployments.json", "deployments")
                 if {row.get("package"), *row.get("canaries", {}).values()} & set(row.get("stateful", []))],
            "no longer warns that these services have started without their data":
                [row["service"] for row in self._rows("deployments.json", "deployments")
                 if row.get("package") and (row.get("data_lost_on") or row.get("data_left_on"))],
            "keeps the cluster's title and colour, but shows them nowhere":
                [row[member] for row in _document(self.state / "notify.json").get("titles", {}).values()
                 for member in ("title", "color") if member in row],
        }

    def _uses_of_2_0(self) -> dict[str, list[str]]:
        return {
            "lets these runbooks stop the last copy of a service, and hides a failure in their pipelines":
                [row["definition"]["name"] for row in self._rows("runbooks.json", "runbooks")
                 if row.get("safe_defaults") and _relies_on_defaults(row["definition"]["job"])],
        }

    def _uses_of_teams(self) -> dict[str, list[str]]:
        users = self._rows("access.json", "users")
        return {
            "ignores single sign-on with this provider":
                [row["issuer"] for row in _document(self.state / "sso.json").get("providers", {}).values()],
            "cannot log in these users of single sign-on": [user["name"] for user in users if user.get("sso")],
            "ignores these groups and their rules": [group["name"] for group in self._rows("access.json", "groups")],
            "ignores the rules for audit, rights and mute of these users":
                [user["name"] for user in users if any(TEAM_RULE.fullmatch(rule["action"]) for rule in user.get("rules", []))],
            "may give these users their former roles if a coordinator is restored from a backup":
                [user["name"] for user in users if user.get("role_change")],
        }
