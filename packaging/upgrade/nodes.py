"""The packaged nodes of this machine, as systemd and their Unix sockets show them.

This code also judges nodes of later releases, so it uses only the documented API.
"""

from __future__ import annotations

import http.client
import json
import os
import socket
import struct
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from installed import FORMAT
from system import Failure, run

STATE = Path("/var/lib/p2p_admin")
SETTINGS = Path("/etc/p2p_admin")  # also the nodes' working directory
START_SECONDS = 120


@dataclass(frozen=True)
class Health:
    services: list[str]
    sees_coordinator: bool
    sees_others: bool
    works_with_coordinators: bool

    def lack(self, before: Health) -> str:
        """What worked before and does not now; empty when there is nothing."""
        if (before.sees_coordinator and not self.sees_coordinator) or (before.sees_others and not self.sees_others):
            return "it has not rejoined the cluster"
        if before.works_with_coordinators and not self.works_with_coordinators:
            return "it has not rejoined the other coordinators"
        missing = sorted(set(before.services) - set(self.services))
        return f"these services do not run: {', '.join(missing)}" if missing else ""


class Node:
    def __init__(self, unit: str) -> None:
        self.unit = unit
        self._token = ""

    def show(self, name: str) -> str:
        return run("systemctl", "show", "--value", "--property", name, self.unit).strip()

    def runs_installed_program(self) -> bool:
        try:
            return os.path.samefile(f"/proc/{self.show('MainPID')}/exe", FORMAT.program)
        except OSError:
            return False

    def health(self) -> Health:
        status = self._request("GET", "/cluster/status")
        try:
            own = self._request("GET", f"/cluster/nodes?node={status['self_node_id']}")["nodes"][0]
            return Health(own["services"], status["network_health"]["coordinator_available"], status["live_nodes"] > 1,
                          own["role"] == "coordinator" and self._works_with_coordinators(own["node_id"]))
        except (LookupError, TypeError):
            raise Failure("its status is incomplete") from None

    def _works_with_coordinators(self, node_id: str) -> bool:
        """The next coordinator may restart only when this one votes again, or has contact with its partner."""
        try:
            report = self._request("GET", "/cluster/coordinators")
        except Failure:  # as in local mode
            return False
        rows = report["coordinators"]
        if not report.get("quorum"):
            return all(row["status"] == "running" for row in rows)
        return report["quorum"]["state"] == "ok" and any(row["node_id"] == node_id and row.get("votes") for row in rows)

    def services(self) -> dict[Path, bool]:
        """Whether the service in each folder runs under the folder's name."""
        settings = {row["key"]: row.get("value") for row in self._request("GET", "/config")["keys"]}
        names = self.health().services
        return {folder: folder.name in names for folder in (SETTINGS / settings["services.dir"]).glob("[!._]*")}

    def fetch(self, digest: str, keep_seconds: int) -> Path:
        self._request("POST", f"/packages/{digest}/share?seconds={keep_seconds}", seconds=3600)
        return STATE / "packages" / f"{digest}.tar"

    def _connect(self, seconds: float) -> socket.socket:
        pid = int(self.show("MainPID"))
        for path in STATE.glob("nodes/*/run/api.sock"):
            connection = socket.socket(socket.AF_UNIX)
            connection.settimeout(seconds)
            if connection.connect_ex(str(path)) == 0:
                if struct.unpack("3i", connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[0] == pid:
                    return connection
            connection.close()
        raise Failure("it is not running" if pid == 0 else f"it has no socket in {STATE}")

    def _request(self, method: str, path: str, seconds: float = 10) -> Any:
        if not self._token:
            self._token = self._send("POST", "/auth/token", seconds, '{"node_id": "upgrade"}')["access_token"]
        try:
            return self._send(method, path, seconds)
        except Failure:
            self._token = ""  # it may have expired
            raise

    def _send(self, method: str, path: str, seconds: float, body: str | None = None) -> Any:
        connection = http.client.HTTPConnection("localhost")
        connection.sock = self._connect(seconds)
        headers = {"Authorization": f"Bearer {self._token}"} if self._token else {"Content-Type": "application/json"}
        try:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            document = json.load(response)
        except (OSError, ValueError, http.client.HTTPException) as error:
            raise Failure(f"it does not respond: {error}") from error
        finally:
            connection.close()
        if response.status != 200:
            raise Failure(document.get("detail", f"status {response.status}"))
        return document


@contextmanager
def as_owner() -> Iterator[None]:
    """Acts as the owner of the state directory, whose links root must not follow."""
    owner, user, group = STATE.stat(), os.geteuid(), os.getegid()
    try:
        os.setegid(owner.st_gid)
        os.seteuid(owner.st_uid)
        yield
    finally:
        os.seteuid(user)
        os.setegid(group)


def allow_new_format() -> None:
    """Creates `format_permit_file` and `databases_permit_file` of state/cluster_keys.hpp."""
    with as_owner():
        (STATE / "format-4.allowed").touch(0o600)
        (STATE / "format-5.allowed").touch(0o600)
    run("sync", STATE)


def _units(state: str) -> list[str]:
    listed = run("systemctl", "list-units", "--plain", "--no-legend", f"--state={state}", "p2p-admin@*.service")
    return [line.split()[0] for line in listed.splitlines()]


def running() -> list[Node]:
    deadline = time.monotonic() + START_SECONDS  # a job that has waited for this machine arrives while its node starts
    while _units("activating,reloading") and time.monotonic() < deadline:
        time.sleep(1)
    if not (units := _units("active,reloading")):
        raise Failure("no node runs in a unit p2p-admin@ here; start it with `p2p_admin setup`, or upgrade it by hand")
    return [Node(unit) for unit in units]


def check_next_upgrade() -> None:
    """A version must be able to roll itself back, which needs its root socket and its copy of this program."""
    program = Path(FORMAT.program)
    try:
        run("runuser", "--user=p2p_admin", "--", program.with_name("p2p_as_root"), program, "__upgrade", "--help")
    except Failure as failure:
        raise Failure(f"it could not be upgraded or rolled back later: {failure}") from None


def check_running_version() -> None:
    if not FORMAT.is_complete():
        raise Failure(f"the installation of {FORMAT.installed_version()} was not completed; repeat it on the machine")
    for node in running():
        if not node.runs_installed_program():
            raise Failure(f"the version is installed, but {node.unit} still runs another one; restart it")
