"""What a job does, and at what pace. Each class gives its members of POST /jobs; the node fills in the defaults. No I/O."""

from __future__ import annotations

import base64
import os
import pathlib
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, field

from .calls import Accept, accept_member, amount, milliseconds, without_none
from .documents import Document
from .errors import InvalidParams

Word = str | os.PathLike[str]


def _text(name: str, word: Word) -> str:
    if not isinstance(word, (str, os.PathLike)):
        raise InvalidParams(f"{name}: expected a text or a path, not {type(word).__name__}", "convert it with str()")
    return word.as_posix() if isinstance(word, pathlib.WindowsPath) else os.fsdecode(word)  # nodes run Linux


def texts(name: str, words: Word | Sequence[Word]) -> list[str]:
    return [_text(name, word) for word in ([words] if isinstance(words, (str, os.PathLike)) else words)]


def variables(env: Mapping[str, Word] | None) -> dict[str, str] | None:
    return {name: _text("env", value) for name, value in env.items()} if env else None


def input_flag(stdin: bool) -> bool:
    if not isinstance(stdin, bool):
        raise InvalidParams("stdin: expected True or False", "pass the input itself to attach()")
    return stdin


@dataclass(frozen=True, kw_only=True)
class JobSpec:
    """The options of every kind of job. `timeout` is for each machine, and `batch` implies max_failures=0."""
    name: str | None = None
    timeout: float | None = None
    batch: int | str | None = None
    batch_wait: float | None = None
    max_failures: int | str | None = None
    accept: Accept = ()  # the risks of the job, such as "outage:db"

    def members(self) -> Document:
        return accept_member(self.accept) | without_none(
            name=self.name, timeout_ms=milliseconds(self.timeout), batch=amount("batch", self.batch),
            batch_wait_ms=milliseconds(self.batch_wait or None),
            max_failures=0 if self.max_failures is None and self.batch is not None else self.max_failures)


@dataclass(frozen=True)
class Command(JobSpec):
    """A command or a script, as for `run`. With stdin=True, it reads the input that is passed to `attach`."""
    command: Word | Sequence[Word] | None = None
    _: KW_ONLY
    script: str | bytes | None = None
    args: Sequence[Word] = ()
    user: str | None = None
    stdin: bool = False
    env: Mapping[str, Word] | None = field(default=None, repr=False)
    vars: str | Sequence[str] = ()
    cwd: Word | None = None
    wait_offline: float | None = None
    in_service: str | None = None  # run in this service's environment; without selectors, on one of its machines

    def members(self) -> Document:
        # `stdin` is always sent: the releases that reject it would also alter the output, and leave out machines that are off.
        return super().members() | self._what_runs() | without_none(**{"in": self.in_service}) | without_none(
            stdin=input_flag(self.stdin), env=variables(self.env), wait_offline_ms=milliseconds(self.wait_offline),
            working_dir=None if self.cwd is None else _text("cwd", self.cwd), vars=texts("vars", self.vars) or None)

    def _what_runs(self) -> Document:
        command, script, args = self.command, self.script, self.args
        if (command is None) == (script is None) or isinstance(args, (str, os.PathLike)) or (args and script is None):
            raise InvalidParams("expected either a command, or a script with an optional list of args")
        if isinstance(command, str):
            return {"command": command}
        if command is not None:
            words = texts("command", command)
            return {"command": f"exec {shlex.join(words)}" if words else ""}
        if isinstance(script, bytes):
            return {"script_base64": base64.b64encode(script).decode(), "arguments": texts("args", args)}
        return {"script": script, "arguments": texts("args", args)}


@dataclass(frozen=True, kw_only=True)
class _Restarting(JobSpec):
    allow_outage: bool = False  # the same as accept="cluster"
    force: bool = False  # restart a machine although its checks object
    wait_jobs: bool = False  # wait for the other jobs that the restart would end
    keep_available: bool = False  # refuse even the outages that need no `accept`
    ignore_services: bool = False  # do not wait for deployed services

    def members(self) -> Document:
        return super().members() | without_none(allow_outage=self.allow_outage or None, force=self.force or None,
                                                wait_jobs=self.wait_jobs or None, keep_available=self.keep_available or None,
                                                ignore_services=self.ignore_services or None)


@dataclass(frozen=True, kw_only=True)
class Patch(_Restarting):
    """Installs updates with apt or dnf. With `preview`, the job only lists them. `job_packages` returns the packages."""
    security: bool = False
    reboot: bool = False  # where it is needed
    check: str | None = None
    reboot_timeout: float | None = None
    preview: bool = False
    wait_offline: float | None = None

    def members(self) -> Document:
        patch = without_none(security=self.security, reboot=self.reboot, check=self.check, preview=self.preview,
                             reboot_timeout_ms=milliseconds(self.reboot_timeout))
        return super().members() | without_none(patch=patch, wait_offline_ms=milliseconds(self.wait_offline))


@dataclass(frozen=True, kw_only=True)
class Reboot(_Restarting):
    """`check` is a shell command that must succeed after the boot."""
    check: str | None = None
    if_needed: bool = False

    def members(self) -> Document:
        return super().members() | {"reboot": without_none(check=self.check, if_needed=self.if_needed or None)}


@dataclass(frozen=True)
class Configure(JobSpec):
    """Changes settings of the nodes: Configure({"log.level": "debug"}). None unsets a key."""
    settings: Mapping[str, str | None]

    def members(self) -> Document:
        return super().members() | {"config": dict(self.settings)}


@dataclass(frozen=True)
class Unit(JobSpec):
    """Changes a systemd unit: Unit("restart", "nginx")."""
    action: str  # start, stop, restart, reload, enable or disable
    unit: str

    def members(self) -> Document:
        return super().members() | {"unit": {"name": self.unit, "action": self.action}}


@dataclass(frozen=True)
class Runbook(JobSpec):
    """A saved job: Runbook("vacuum", {"table": "users"}). It has its own options, so the node refuses any but `accept`."""
    runbook: str
    params: Mapping[str, str] = field(default_factory=dict)
    keep_available: bool = field(default=False, kw_only=True)  # withdraws the runbook's own acceptance

    def members(self) -> Document:
        return super().members() | without_none(runbook=self.runbook, params=dict(self.params),
                                                keep_available=self.keep_available or None)


@dataclass(frozen=True, kw_only=True)
class _VersionChange(_Restarting):
    healthy_for: float | None = None
    wait_offline: float | None = None  # with 0, machines that are off fail

    def _members_for(self, action: str) -> Document:
        body = super().members()
        healthy_for, wait = (0 if time == 0 else milliseconds(time) for time in (self.healthy_for, self.wait_offline))
        upgrade = without_none(action=action, healthy_for_ms=healthy_for, timeout_ms=body.pop("timeout_ms", None))
        return body | without_none(upgrade=upgrade, wait_offline_ms=wait)


@dataclass(frozen=True)
class Upgrade(_VersionChange):
    """Replaces p2p_admin with the package files. `previous` are the rpms of the installed version, for a rollback."""
    packages: Word | Sequence[Word]
    previous: Word | Sequence[Word] = field(default=(), kw_only=True)

    def members(self) -> Document:
        return self._members_for("install")


@dataclass(frozen=True)
class Rollback(_VersionChange):
    """Undoes the upgrade to these package files, or else the latest upgrade."""
    packages: Word | Sequence[Word] = ()

    def members(self) -> Document:
        return self._members_for("rollback")


@dataclass(frozen=True)
class FinishUpgrade(JobSpec):
    """Deletes what the machines keep for a rollback."""

    def members(self) -> Document:
        return super().members() | {"upgrade": {"action": "finish"}}
