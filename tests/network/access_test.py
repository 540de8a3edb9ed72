"""Every route of a node on the network, with every kind of caller: nobody gets more than the table of roles says."""

import json
import shutil
import signal
import unittest

from credentials import INTERNAL_NAME
from testbed.local.route_roles import RANK, ROUTES  # the same table as on loopback
from testbed.network.machines import NetworkCase, cluster
from testbed.wire import until

CREDENTIALS = ("/auth/token", "/auth/join", "/auth/claim")
# What a worker's certificate opens. Orders to nodes are the coordinator's, and so is a link's WebSocket-like upgrade.
OF_ALL_NODES = {("GET", "/peer"), ("GET", "/peer/access"), ("POST", "/peer/access"), ("POST", "/peer/certificate"),
                ("GET", "/peer/reachability"), ("GET", "/peer/catalog/{catalog}"), ("POST", "/peer/catalog"),
                ("POST", "/peer/inventory"), ("POST", "/peer/audit"), ("GET", "/peer/idle-services"),
                ("GET", "/peer/traces/0af7651916cd43dd8448eb211c80319c"), ("GET", "/peer/pages/probe/index.html"),
                ("GET", f"/peer/packages/{'0' * 64}/0"), ("GET", "/peer/deployments"), ("POST", "/peer/deployments"),
                ("GET", f"/peer/package-index/{'0' * 64}"), ("POST", f"/peer/package-chunks/{'0' * 64}"),
                ("POST", "/peer/facts/report"), ("POST", "/peer/facts/query"), ("POST", "/peer/facts/refresh"),
                ("POST", "/peer/history"), ("POST", "/peer/vars/own"), ("GET", "/peer/coordinators"),
                ("POST", "/peer/config/probe"), ("POST", "/peer/stores/ticket"),
                ("POST", "/peer/stores/requests"), ("POST", "/peer/leases/batch"), ("POST", "/peer/reservations"),
                ("POST", "/peer/endpoints"), ("POST", "/peer/service-jobs"), ("POST", "/peer/deployments/data"),
                ("POST", "/peer/deployments/version"), ("POST", "/peer/deployments/data-place"), ("GET", "/peer/title"),
                ("POST", "/peer/leases/copy")}
BETWEEN_COORDINATORS = {"/peer/notify/queue", "/peer/stores/heads", "/peer/stores/rows", "/peer/stores/merge",
                        "/peer/stores/confirm"}


class Access(NetworkCase):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(cluster("web1", "web2", spare=("laptop", "other")))
        cls.first, cls.worker, cls.laptop, cls.other = (cls.net[name] for name in ("web1", "web2", "laptop", "other"))
        cls.other.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web2")  # another cluster

    def certificate(self, machine, node):
        """curl's options for the certificate of a node, as someone has it who has copied its files."""
        files = []
        for ending in ("pem", "key"):
            copied = self.laptop.home / f"{machine.name}-{node}.{ending}"
            shutil.copy(machine.state / f"tls/node-{node}.{ending}", copied)
            shutil.chown(copied, self.laptop.user)
            files.append(copied)
        return ["--cert", str(files[0]), "--key", str(files[1])]

    def statuses(self, at, routes, options=(), token=None):
        """The status of each route, for one caller."""
        lines = []
        for verb, path, _ in routes:
            path = path.replace("{self}", "nobody").replace("{catalog}", "0")
            lines += [f'url = "https://{INTERNAL_NAME}{path}"', f'request = "{verb}"', f'connect-to = "{INTERNAL_NAME}:443:{at}"',
                      "insecure", "silent", 'output = "/dev/null"', "max-time = 10", r'write-out = "%{http_code}\n"']
            if verb == "POST":
                lines += ['header = "Content-Type: application/json"', 'data = "{}"']
            if token:
                lines.append(f'header = "Authorization: Bearer {token}"')
            for name, value in zip(options[::2], options[1::2]):
                lines.append(f'{name[2:]} = "{value}"')
            lines.append("next")
        _, text = self.laptop.tool("curl", "--config", "-", text="\n".join(lines[:-1]))
        found = [int(line) for line in text.split()]
        self.assertEqual(len(found), len(routes), text)
        return dict(zip(((verb, path) for verb, path, _ in routes), found))

    def test_a_token_opens_what_its_role_may(self):
        guarded = [route for route in ROUTES if route[2] != "open" and route[1] not in CREDENTIALS and route[1] != "/events"
                   and "/probe/" not in route[1] and "/probe." not in route[1]]
        callers = {"nobody": (None, 0), "garbage": ("x.y.z", 0),
                   "another cluster": (self.other.run("token", "issue", "-q").strip(), 0),
                   "a worker's token at the coordinator": (self.worker.run("token", "issue", "-q").strip(), 0)}
        callers |= {role: (self.first.run("token", "issue", "--role", role, "-q").strip(), RANK[role])
                    for role in ("viewer", "operator", "admin")}
        for caller, (token, rank) in callers.items():
            for (verb, path), status in self.statuses(self.first.at, guarded, token=token).items():
                least = next(row[2] for row in ROUTES if row[:2] == (verb, path))
                with self.subTest(caller=caller, route=f"{verb} {path}"):
                    if least == "node" or rank == 0:
                        self.assertEqual(status, 401)
                    elif rank < RANK[least]:
                        self.assertEqual(status, 403)
                    else:
                        self.assertNotIn(status, (0, 401, 403))

    def test_a_certificate_opens_what_its_role_may(self):
        peers = [route for route in ROUTES if route[2] == "node"]
        users = [route for route in ROUTES if route[2] in RANK and route[2] != "open"][:12]
        coordinator, worker = self.certificate(self.first, "web1"), self.certificate(self.worker, "web2")
        for at, options, is_coordinator in ((self.worker.at, coordinator, True), (self.first.at, worker, False)):
            for route, status in self.statuses(at, peers, options).items():
                with self.subTest(coordinator=is_coordinator, route=route):
                    needs_ticket = route == ("POST", "/peer/pieces")
                    needs_two_coordinators = route[1] in BETWEEN_COORDINATORS
                    if (is_coordinator or route in OF_ALL_NODES) and not needs_ticket and not needs_two_coordinators:
                        self.assertNotIn(status, (0, 401, 403))
                    else:
                        self.assertEqual(status, 403)
            self.assertEqual(set(self.statuses(at, users, options).values()), {401}, "a node is no user")
        foreign = self.statuses(self.first.at, peers, self.certificate(self.other, "web2"))
        self.assertLessEqual(set(foreign.values()), {0, 401}, "a certificate of another cluster")

    def test_a_worker_reads_only_its_own_audit_log(self):
        token = self.first.run("token", "issue", "--role", "admin", "-q").strip()

        def nodes(machine, path):
            _, text = self.laptop.tool("curl", "-sk", f"https://{machine.at}{path}", "-H", f"Authorization: Bearer {token}")
            return {row["node_id"]: row for row in json.loads(text)["nodes"]}

        def outcomes(machine, path):
            return {node: row["outcome"] for node, row in nodes(machine, path).items()}

        self.assertEqual(outcomes(self.first, "/cluster/audit"), {"web1": "ok", "web2": "ok"})
        self.assertEqual(outcomes(self.worker, "/cluster/audit"), {"web1": "denied", "web2": "ok"})
        self.assertIn("coordinator", nodes(self.worker, "/cluster/audit")["web1"]["error"]["data"]["hint"])
        for path in "/cluster/logs", "/cluster/traces":
            self.assertEqual(outcomes(self.worker, path), {"web1": "ok", "web2": "ok"})

    def test_what_was_revoked_stays_so_after_a_power_failure(self):
        token = self.first.run("token", "issue", "--subject", "eve", "--role", "viewer", "-q").strip()
        route = [("GET", "/services", "viewer")]
        for machine in (self.first, self.worker):
            self.assertEqual(set(self.statuses(machine.at, route, token=token).values()), {200})
        self.first.run("token", "revoke", token)
        for machine in (self.first, self.worker):
            until(lambda m=machine: set(self.statuses(m.at, route, token=token).values()) == {401}, "it is refused", 2)
        for machine, role in ((self.first, "coordinator"), (self.worker, "worker")):
            machine.stop(signal.SIGKILL)
            machine.start(role)
            self.assertEqual(set(self.statuses(machine.at, route, token=token).values()), {401})
        self.first.wait_nodes("web1", "web2")


if __name__ == "__main__":
    unittest.main(verbosity=2)
