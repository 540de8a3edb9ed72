"""Variables on several machines: who gets a value, who loses it, and what survives the loss of a coordinator."""

import contextlib
import json
import shutil
import signal
import unittest

from node_requests import as_node
from testbed.local.vars_kit import SHOP, Vars
from testbed.network.dial_out import HubCase, hub_cluster
from testbed.network.machines import Machine, Machines, NetworkCase, cluster, done
from testbed.network.quorum import QuorumCase
from testbed.wire import Answer, UnixConnection, exchange, until


def vars_of(machine: Machine) -> Vars:
    def request(method: str, path: str, body: object) -> Answer:
        with contextlib.closing(UnixConnection(str(next(machine.state.glob("nodes/*/run/api.sock"))))) as node:
            token = exchange(node, "POST", "/auth/token", {"node_id": "test"}).json["access_token"]
            return exchange(node, method, path, body, token)
    return Vars(request, labels=["env=prod"])


def files_with(machine: Machine, secret: str) -> list[str]:
    """Searches all of its files, the log included. Those that have the secret must be private."""
    found = []
    for path in machine.home.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            if path.is_file() and secret.encode() in path.read_bytes():
                assert path.stat().st_mode & 0o777 == 0o600, path
                found.append(path.name)
    return sorted(found)


def holders(net: Machines, secret: str) -> dict[str, list[str]]:
    return {name: files for name, machine in net.all.items() if (files := files_with(machine, secret))}


class Delivery(HubCase):
    def test_only_selected_machines_hold_a_value_and_only_while_they_are_selected(self) -> None:
        net = self.enterContext(hub_cluster(hubs=(), edges=("edge",), workers=("web",), spare=("other",)))
        ctl, web, edge, other = net.ctl, net["web"], net.dial("edge"), net["other"]
        other.joins(ctl, "--tag", "env=prod")
        ctl.wait_nodes("ctl", "web", "edge", "other")
        ctl.run("label", "web", "edge", "env=prod", "--yes")
        api = vars_of(ctl)
        api.set("first-password")
        api.set("only-for-jobs", name="TOKEN", **{"for": []})
        for machine in (web, edge):
            machine.serve("shop", SHOP)
        for machine in (web, edge):
            vars_of(machine).wait_password("first-password")
        api.set("second-password")
        self.assertEqual(vars_of(edge).look()["offered"], ["second-password"])
        self.assertEqual([holders(net, secret) for secret in ("first-password", "second-password", "only-for-jobs")],
                         [{}, {"ctl": ["vars.json"], "web": ["own-vars.json"], "edge": ["own-vars.json"]},
                          {"ctl": ["vars.json"]}])

        self.assertEqual(as_node(other, ctl.at, "/peer/vars")[0], 403)
        self.assertEqual(as_node(other, ctl.at, "/peer/vars/own", "-d", '{"labels": {"env": "prod"}}')[0], 409)
        self.assertEqual(json.loads(as_node(other, ctl.at, "/peer/vars/own", "-d", '{"labels": {}}')[1])["vars"], [])
        self.assertEqual(vars_of(other).request("GET", "/vars", None).status, 503)

        for label, files in (("env=prod", ["own-vars.json"]), ("env=test", [])):
            ctl.run("label", "other", label, "--yes")
            until(lambda f=files: files_with(other, "second-password") == f, other.text)
        self.assertTrue(vars_of(other).ask("POST", "/admin/removal-plan", {"nodes": ["web"]})["secrets_unknown"])
        api.set("own-token", name="TOKEN", nodes=["web"], **{"for": []})
        for name in ("edge", "web"):
            ctl.run("forget", name, "--remove", "--yes")
        until(lambda: list(holders(net, "second-password")) == ["ctl"], lambda: holders(net, "second-password"), 60)
        until(lambda: "var rm TOKEN --node web`" in api.problems(), api.problems)


class Placement(NetworkCase):
    def test_a_copy_that_moves_undoes_a_trial_and_starts_with_the_accepted_value(self) -> None:
        net = self.enterContext(cluster("ctl", "web1", "web2"))
        ctl, api = net["ctl"], vars_of(net["ctl"])
        ctl.run("label", "web1", "web2", "env=prod", "--yes")
        api.set("first-password")
        (ctl.home / "shop").mkdir()
        for name, text in SHOP.items():
            (ctl.home / "shop" / name).write_text(text)
        done("chown", "-R", ctl.user, ctl.home / "shop")
        ctl.run("deploy", "./shop", "--copies", "1", "--label", "env=prod", "--healthy-for", "0s")
        rows = sorted(api.set("second-password")["nodes"], key=lambda row: row["reads"])
        spare, holder = (net[row["node_id"]] for row in rows)
        path = api.start("untried-password", healthy_for_ms=600_000)
        vars_of(holder).wait_password("untried-password")
        ctl.run("drain", holder.name)
        self.assertIn("stopped or moved", api.wait(path, "undone")["error"])
        vars_of(spare).wait_password("second-password")


class NodeSettings(NetworkCase):
    def test_a_worker_keeps_its_values_without_a_coordinator_and_returns_at_another_address(self) -> None:
        net = self.enterContext(cluster("ctl", spare=("web",)))
        ctl, web = net["ctl"], net["web"]
        web.joins(ctl, "--port", "8001")
        for machine in ctl, web:
            machine.wait_nodes("ctl", "web")
        ctl.run("config", "set", "node.threads=2", "--node", "web")
        web.stop()
        net.unplug("web")
        web.start("worker", ready=False)
        until(lambda: json.loads((web.state / "nodes/8001/managed.json").read_text())["proven"], web.text)
        net.unplug("web", out=False)
        until(lambda: ctl.run("config", "set", f"join.coordinators={ctl.at}", "--node", "web"), web.text, 60)
        web.stop(signal.SIGKILL)
        until(lambda: ctl.nodes("dead"), ctl.text)
        address = web.address.rpartition(".")[0] + ".99"
        net.change_address("web", address)
        web.start("worker", "--advertise", address, ready=False)
        self.assertEqual(json.loads((web.state / "network.json").read_text())["worker"]["advertise"], address)
        until(lambda: not ctl.nodes("dead"), ctl.text, 90)   # its earlier address stays registered for a while
        ctl.wait_nodes("ctl", "web")
        self.assertNotIn("ctl cannot reach this node", web.text().rpartition("worker web, pid")[2])


class Restoring(NetworkCase):
    def test_services_start_without_a_coordinator_and_keep_values_that_are_newer_than_its_backup(self) -> None:
        net = self.enterContext(cluster("ctl", "web", services={"shop": SHOP}, spare=("new",)))
        ctl, web = net["ctl"], net["web"]
        api, copy = vars_of(ctl), vars_of(web)
        ctl.run("label", "web", "env=prod", "--yes")
        api.set("first-password")
        ctl.run("backup", "state.tar.gz")
        api.set("later-entry", name="LATER")
        web.stop()
        ctl.wait_nodes("ctl")
        self.assertEqual(api.set("second-password", "incomplete")["nodes"][0]["state"], "offline")
        web.start("worker", ready=False)
        copy.wait_password("second-password")
        ctl.forget_state()
        web.stop()
        web.start("worker", ready=False)
        copy.wait_password("second-password")

        shutil.copy(ctl.home / "state.tar.gz", net["new"].home)
        net.unplug("ctl")
        net.change_address("new", ctl.address)
        ctl, api = net["new"], vars_of(net["new"])
        shutil.chown(ctl.home / "state.tar.gz", ctl.user)
        ctl.run("restore", "state.tar.gz")
        ctl.serve("shop", SHOP)
        ctl.start("coordinator", ready=False)
        until(lambda: "lost a change of the variable PASSWORD" in ctl.ran("status").stdout, api.problems, 60)
        ctl.run("label", "ctl", "env=prod", "--yes")
        api.wait_password("first-password")
        job = ("run", "--label", "env=prod", "--var", "PASSWORD", "--yes", "--", 'test "$PASSWORD" = third-password')
        self.assertIn("ctl, web: not run: the coordinator has lost a change", str(ctl.ran(*job)))
        api.set("lower-rank", nodes=["*"], force=True)
        self.assertEqual(copy.look()["offered"], [])
        api.set("refused-value", "undone", batch=2)
        self.assertEqual(copy.look()["password"], "second-password")
        api.set("third-password", batch=2)
        ctl.run(*job)
        api.set(None, name="LATER")
        self.assertEqual((copy.look()["password"], files_with(web, "later-entry")), ("third-password", []))
        until(lambda: "variable" not in api.problems(), api.problems)

    def test_a_restored_coordinator_that_takes_a_machine_for_removed_does_not_delete_its_values(self) -> None:
        net = self.enterContext(cluster("ctl", "web"))
        ctl, web = net["ctl"], net["web"]
        for backup in ("old.tar.gz", "unused.tar.gz"):
            web.stop()
            ctl.run("forget", "web", "--remove", "--yes")
            ctl.run("backup", backup)
            web.joins(ctl)
            ctl.wait_nodes("ctl", "web")
        vars_of(ctl).set("first-password", nodes=["web"])
        ctl.forget_state()
        ctl.run("restore", "old.tar.gz")
        ctl.start("coordinator")
        until(lambda: "this node was removed" in web.text(), web.text, 60)
        self.assertEqual(files_with(web, "first-password"), ["own-vars.json"])


class Failover(QuorumCase):
    def start_shop(self) -> Vars:
        self.start_single("web")
        self.hub.run("label", "web", "env=prod", "--yes")
        vars_of(self.hub).set("first-password")
        self.net["web"].serve("shop", SHOP)
        copy = vars_of(self.net["web"])
        copy.wait_password("first-password")
        return copy

    def recover(self, survivor: Machine, password: str) -> None:
        """Afterwards it gives out the stored value, and makes changes."""
        until(lambda: survivor.run("coordinators", "recover", "--yes", "--accept", "data"), self.logs, 60)
        survivor.run("label", survivor.name, "env=prod", "--yes")
        until(lambda: "own-vars.json" in files_with(survivor, password), self.logs)
        vars_of(survivor).set("last-password")
        self.assertEqual(vars_of(self.net["web"]).look()["password"], "last-password")

    def test_a_standby_recovers_the_values_and_the_old_writer_deletes_them(self) -> None:
        self.start_shop()
        self.add(self.hub2)
        until(lambda: files_with(self.hub2, "first-password"), self.logs)
        self.hub.stop(signal.SIGKILL)
        self.recover(self.hub2, "first-password")
        self.assert_retires(self.hub, self.hub.beside("coordinator"))
        self.assertEqual(holders(self.net, "first-password"), {})

    def test_the_next_writer_finishes_a_change_and_the_last_coordinator_recovers_it(self) -> None:
        copy = self.start_shop()
        for machine in self.hubs[1:]:
            self.add(machine)
        self.wait_for_all()
        writer = self.writer()
        survivor, third = self.others(writer)
        path = vars_of(survivor).start("second-password", healthy_for_ms=3000)
        copy.wait_password("second-password")
        writer.stop(signal.SIGKILL)
        vars_of(survivor).wait(path)
        self.assertEqual(copy.look()["offered"], ["second-password"])
        third.stop(signal.SIGKILL)
        self.recover(survivor, "second-password")


if __name__ == "__main__":
    unittest.main()
