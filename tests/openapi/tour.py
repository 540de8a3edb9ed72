"""Uses the routes of a small cluster, and prints the exchanges as JSON for responses.mjs.

openapi_test.py runs it in namespaces. The machines are those of network.seeded, on which reboots, patches, upgrades and units
act on stand-ins."""

import json
import re
import signal
import sys

from testbed.network.machines import IP, Machines, done
from testbed.seeded.host import Host
from testbed.seeded.ledger import Ledger
from testbed.sso.login_key import LoginKey
from testbed.sso.provider import Provider
from testbed.wire import expect_status, until

SHOP = """
from service_framework import BaseService, cluster, service_method


class Run(BaseService):
    @service_method(public=True)
    async def buy(self, count: int = 1) -> None:
        await cluster.store_put(self, "order", {"count": count})
        await self.proxy.system.ping()
"""
WEB, ALL = {"nodes": ["web"]}, {"nodes": ["*"]}
JOBS = {"command": "echo $((6 * 7))", "unit": {"name": "shop", "action": "restart"}, "config": {"log.level": "info"},
        "patch": {"security": True, "check": "true patch-1"}, "upgrade": {"packages": ["a" * 64]},
        "reboot": {"check": "true reboot-1"}}
NO_LABELS = "44136fa355b3678a1146ad16f7e8649e"   # the digest


def part(path, digest="absent", **body):
    return {"path": path, "if_match": digest, "body": body}


def recorded(path, verb, sent, response):
    kind = response.headers.get("content-type", "").partition(";")[0]
    body = response.json if kind.endswith("json") else response.body.decode()
    return {"path": path, "verb": verb, "sent": sent, "status": response.status, "type": kind, "body": body}


class Tour:
    def __init__(self, net):
        ledger = Ledger(net.folder / "traces")
        ledger.traces.chmod(0o1777)
        net.all = {name: Host(plain, "coordinator" if name == "ctl" else "worker", ledger) for name, plain in net.all.items()}
        self.ctl, self.web, self.off = net.all.values()
        self.ctl.boot("--listen", "0.0.0.0", "--node-id", "ctl")
        until(self.ctl.is_ready, self.ctl.text, 60)
        self.paths = self.ctl.send("GET", "/openapi.json", None, self.ctl.new_token()).json["paths"]
        self.routes = {one["operationId"]: (verb, path) for path, verbs in self.paths.items() for verb, one in verbs.items()}
        self.exchanges = []

    def use(self, operation, *names, query="", refused=False, **body):
        """`names` fill the path."""
        verb, path = self.routes[operation]
        target = re.sub("{.*?}", "{}", path).format(*names) + (query and "?" + query)
        response = self.ctl.send(verb.upper(), target, body or None, self.ctl.token)
        if (exchange := recorded(path, verb, body or None, response)) not in self.exchanges:
            self.exchanges.append(exchange)
        expect_status((response.status >= 400) == refused, f"{operation}: {response}")
        return exchange["body"]

    def wait(self, operation, name, status):
        def is_there():
            self.web.supervise()  # performs the reboots
            return self.use(operation, name)["status"] == status

        until(is_there, lambda: f"{status}: {self.use(operation, name)}", 90)

    def join(self):
        token = self.use("createJoinToken", uses=3, labels={"env": "prod"})
        for host in (self.web, self.off):
            host.boot("--coord", self.ctl.at, "--join-token", token["token"])
        until(lambda: self.use("broadcast", method="system/ping")["success_count"] == 2, "both workers respond", 60)
        self.use("refreshFacts")
        self.use("listJoinTokens")
        self.use("listAccessTokens")
        self.use("deleteJoinToken", token["id"])
        self.off.switch_off(signal.SIGTERM)
        self.wait("getNode", "off", "left")

    def run_job(self, status, **request):
        self.use("startJob", dry_run=True, **request)
        job = self.use("startJob", **request)["job_id"]
        self.wait("getJob", job, status)
        self.use("getJob", job, query="request=1")
        for form in ("lines", "chunks"):
            self.use("getJobOutput", job, query=f"format={form}")
        return job

    def jobs(self):
        ended = {kind: self.run_job("done", select=WEB, **{kind: work}) for kind, work in JOBS.items()}
        self.use("getJobPackages", ended["patch"])
        self.use("retryJob", ended["command"])
        self.use("startJob", upgrade={"action": "rollback"}, select=WEB, dry_run=True)
        failed = self.run_job("failed", script="exit $1", arguments=["3"], name="fail.sh", env={"A": "b"}, batch="50%",
                              key="once", select={"labels": ["env=prod"], "where": ["os.id=*"]}, **{"as": "root"})
        self.use("retryJob", failed, env={"A": "b"}, dry_run=True)
        self.wait("getJob", self.use("retryJob", failed, env={"A": "b"})["job_id"], "failed")
        self.use("cancelJob", self.use("startJob", command="true", select=ALL, wait_offline_ms=60000)["job_id"])
        self.use("compareConfig", select=ALL)

    def runbooks(self):
        book = {"name": "vacuum", "job": {"command": "true", "select": WEB}, "schedule": {"cron": "0 0 29 2 *"},
                "params": [{"name": "table", "pattern": "[a-z]+", "default": "orders"}]}
        self.use("applyRunbooks", runbooks=[book])
        self.use("applyRunbooks", runbooks=[book | {"description": "Frees space"}], dry_run=True)
        self.run_job("done", runbook="vacuum", params={"table": "users"})
        for operation in ("pauseRunbook", "getRunbook", "resumeRunbook"):
            self.use(operation, "vacuum")
        self.use("listRunbooks", query="export=1")
        self.use("setManyRunbooks", parts=[part("/runbooks", runbooks=[{"name": "load", "job": {"command": "uptime"}}])])
        self.use("setReceiver", name="ops", runbook="vacuum", on=["failed"])
        self.use("testReceiver", "ops")
        self.use("muteMachines", duration_ms=60000, **WEB)

    def services(self):
        self.ctl.write("broken/main.py", "raise ValueError('no database')")
        self.ctl.tool("cp", "-r", "/broken", "services")
        self.wait("getVariableChange", self.set_variable("the first secret")["change_id"], "done")
        self.ctl.write("shop/service.toml", 'vars = { password = "DB" }')
        for version in (1, 2):
            self.ctl.write("shop/main.py", f"{SHOP}# {version}\n")
            self.ctl.run("deploy", "/shop", "--node", "web", "--copies", "1", "--healthy-for", "0s")
        self.ctl.write("site/service.toml", '[program]\nrun = ["sleep", "600"]\nport = "auto"\ncheck = ["true"]\nlinger = "0s"')
        self.ctl.run("deploy", "/site", "--node", "web", "--healthy-for", "0s")
        self.use("listEndpoints", query="service=site&format=nginx")
        self.use("planDataTransfer", "site", query="operation=restore")
        package = self.use("getDeployment", "shop")["package"]
        self.use("getPackage", package)
        self.use("sharePackage", package, query="seconds=60")
        self.use("deployService", service="shop", package=package, select={"labels": ["env=prod"]}, dry_run=True)
        until(lambda: self.use("callMethod", "shop", "buy", query="meta=1"), "the service responds", 60)
        self.use("callDottedMethod", "shop.buy", params={"count": "x"}, refused=True)
        self.use("callDottedMethod", "system.ping")
        for operation in ("getMethod", "explainCall"):
            self.use(operation, "shop", "buy")
        for operation in ("listServiceCopies", "listStoreKeys", "getStoreValues"):
            self.use(operation, "shop")
        until(lambda: self.use("getLocalService", "broken")["status"] in ("error", "failed"), "the service fails", 60)
        self.use("listServiceCopies", "broken")
        until(lambda: self.use("listServiceCrashes", "broken")["crashes"], "its failed start", 60)
        until(lambda: self.use("getServiceUsage", "site", query="seconds=20")["copies"], "the first measurement", 60)
        for options in ({"dry_run": True}, {"include_left": True, "batch": 1}, {"quorum": 1}):
            sent = self.use("broadcast", method="shop/buy", select={"where": ["os.id=*"]}, **options)
        self.use("getBroadcast", sent["broadcast_id"])
        self.use("cancelBroadcast", sent["broadcast_id"])
        self.use("getTrace", sent["trace_id"])
        self.use("startJob", reboot={}, select=ALL, dry_run=True, refused=True)
        self.use("startJob", reboot={}, select=ALL, dry_run=True, accept=["outage"])
        self.use("disableService", "shop", query="node=web&dry_run=1")
        self.use("drainNode", "web", query="dry_run=1", refused=True)
        self.use("drainNode", "web", query="dry_run=1&accept=outage")
        self.use("resumeNode", "web", query="dry_run=1")
        self.use("reloadService", "system", query="dry_run=1")
        self.use("invalidateCache", query="dry_run=1", all=True)
        self.use("createUser", query="dry_run=1", name="nobody")
        self.use("createJoinToken", query="dry_run=1")
        self.use("rotateKey", query="dry_run=1", key="jwt")
        self.use("disableService", "shop", query="node=web&keep_available=1", refused=True)

    def set_variable(self, value, **options):
        return self.use("changeVariables", set=[{"name": "DB", "value": value}], **{"for": ["shop"]}, **WEB, **options)

    def variables(self):
        self.use("listVariables", query="node=web")
        self.run_job("done", command="true", vars=["DB"], select=WEB)
        self.set_variable("another secret", dry_run=True)
        change = self.set_variable("another secret", healthy_for_ms=600000)["change_id"]
        self.use("cancelVariableChange", change)
        self.wait("getVariableChange", change, "undone")
        self.use("changeVariables", move=["DB"], nodes=["*"], dry_run=True, **{"from": WEB})

    def access(self):
        self.use("createUser", name="eve")
        self.use("createUser", name="robot", api_key=True)
        rule = self.use("addRule", user="eve", action="unit:shop", labels=["env=prod"])
        self.use("can", user="eve", action="unit:shop", select={"where": ["os.id=*"]})
        self.use("listRules")
        self.use("listRules", query="counts=1")
        self.use("removeRule", rule["rule"]["id"])
        self.use("createToken", node_id="script", role="viewer")
        self.use("revokeTokens", subject="script")
        self.use("changeLabels", set={"team": "shop"}, nodes=["web", "off"])
        self.use("changeManyLabels", parts=[part("/admin/labels", NO_LABELS, nodes=["ctl"], set={"rack": "1"})])
        self.use("addUsersAndRules", parts=[part("/admin/users", name="finn", invite=False),
                                            part("/admin/rules", user="finn", action="logs", nodes=["later"])])
        self.use("changeManyVariables", parts=[part("/vars", set=[{"name": "ZONE", "value": "a", "secret": False}], **WEB)])
        self.use("addHub", "web", address=f"{self.web.address}:8443")
        self.use("planRemoval", **WEB)

    def log_in(self, provider, account, **options):
        key = LoginKey("laptop")
        address = provider.walk(self.use("startSso", **key.start())["authorization_url"], account)
        return key, self.use("finishSso", **options, **key.finish(address))

    def team(self):
        self.use("createUser", name="group:ops", role="admin")
        self.use("createUser", name="bob@example.com", sso=True, role="none")
        self.use("addRule", user="group:ops", action="audit", nodes=["*"])
        done(IP, "link", "set", "lo", "up")  # of the tour's own network
        with Provider(machines=[self.ctl]) as provider:
            provider.account("alice", groups=["ops"])
            provider.account("bob")
            for query in ("dry_run=1", ""):
                self.use("setSso", query=query, issuer=provider.issuer, client_id="p2p", urls=["https://ctl:8001"])
            for account in ("alice", "bob"):
                self.log_in(provider, account, query="dry_run=1")
            key, login = self.log_in(provider, "alice")
        own, self.ctl.token = self.ctl.token, key.assertion(login, "ctl", "sso")
        self.ctl.token = self.use("createToken", node_id="cli", ttl_seconds=600)["access_token"]
        self.use("createUser", name="deployer", role="admin", api_key=True)
        self.ctl.token = own
        for query in ("dry_run=1", ""):
            self.use("updateUser", "group:ops", query=query, role="operator")
        for operation in ("getSsoOffer", "getSso", "listUsers", "listRules"):
            self.use(operation)
        self.use("deleteUser", "alice@example.com")
        for query in ("dry_run=1", ""):
            self.use("removeSso", query=query)

    def lists(self):
        for operation, (verb, path) in self.routes.items():
            if verb == "get" and "{" not in path and operation not in ("followEvents", "getOpenApi", "getSession"):
                self.use(operation)
                if any(one.get("name") == "where" for one in self.paths[path][verb].get("parameters", ())):
                    self.use(operation, query="where=os.id=*")
        for operation in ("getNode", "getNodeHistory"):
            self.use(operation, "web")

    def removals(self):
        for operation in ("reloadService", "restartService", "disableService", "enableService"):
            self.use(operation, "shop", query="node=web")
        self.use("disableService", "broken")
        self.ctl.write("vault/service.toml", 'stateful = true\n[program]\nrun = ["sleep", "600"]')
        self.ctl.run("deploy", "/vault", "--node", "web", "--healthy-for", "0s", "--accept", "data:vault")  # one node is off
        for operation in ("moveStatefulCopy", "acceptDataLoss"):
            self.use(operation, "vault", node="ctl")
        self.use("rollBackDeployment", "shop")
        until(lambda: self.use("getDeployment", "shop")["rollout"]["status"] != "running", "the rollback ends", 60)
        self.use("unmuteMachines", all=True)
        self.use("setTitle", title="production", color="red")
        for operation in ("getTitle", "clearTitle"):
            self.use(operation)
        self.use("removeHub", "web")
        self.use("drainNode", "web", query="accept=outage")
        for operation, name in (("resumeNode", "web"), ("removeDeployment", "shop"),
                                ("removeStoreKeys", "shop"), ("removeReceiver", "ops"), ("removeRunbook", "vacuum"),
                                ("deleteUser", "eve"), ("forgetNode", "off")):
            self.use(operation, name)
        self.use("removeNode", "web", refused=True)
        self.use("removeNode", "web", query="accept=outage,data")
        self.use("dismissRecoveryWarning")
        self.use("rotateKey", key="jwt")
        unmoved = [row["id"] for row in self.use("rotateCa")["unmoved"] if row["kind"] != "coordinator"]
        until(lambda: self.use("finishCaRotation", cut_off=unmoved), "the coordinator has moved", 60)


if __name__ == "__main__":
    with Machines("ctl", "web", "off") as machines:
        tour = Tour(machines)
        for step in (tour.join, tour.jobs, tour.runbooks, tour.services, tour.variables, tour.access, tour.team, tour.lists,
                     tour.removals):
            step()
    json.dump(tour.exchanges, sys.stdout)
