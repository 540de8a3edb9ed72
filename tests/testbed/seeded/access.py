"""The base of workloads that change the access table. It also uses login keys as a client would."""

import dataclasses

from testbed.seeded.host import Host
from testbed.seeded.ledger import Reply
from testbed.seeded.workload import Workload
from testbed.sso.login_key import LoginKey


@dataclasses.dataclass
class Device:
    key: LoginKey
    method: str  # key or sso
    login: Reply = dataclasses.field(default_factory=Reply)

    def token_from(self, host: Host) -> Reply:
        assertion = self.key.assertion(self.login.json, host.name, self.method)
        return host.request("POST", "/auth/token", {}, assertion, quiet=True)


class AccessWorkload(Workload):
    def is_kept(self, change: Reply) -> bool:
        """A change survives a restore or `recover` on the workers that have confirmed it."""
        return change.ok and (not self.losses.was_warned_of(change) or
                              any(host.role == "worker" for host in self.world.confirmers(change)))

    def start_command(self, via: Host, device: Device, name: str, machine: str) -> None:
        """One that never ends."""
        self.ledger.open_trace(name)
        if token := device.token_from(via).json.get("access_token"):
            via.request("POST", "/jobs", {"command": f"trace {name}; exec tail -f /traces/{name}", "as": "nobody",
                                          "select": {"nodes": [machine]}}, token)

    def machines_running(self, name: str) -> list[str]:
        return [host.name for host in self.world.members() if f"/traces/{name}".encode() in b" ".join(host.processes().values())]

    def revoke(self, via: Host, user: str, device: Device) -> Reply:
        rows = via.rows("/admin/users", "users", "name").get(user, {}).get("devices", ())
        ids = [row["id"] for row in rows if row.get("name") == device.key.device]
        return via.command("token", "revoke", ids[0], "--yes") if ids else Reply()
