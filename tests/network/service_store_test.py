"""The stores of services in local mode, on one coordinator, with a standby and in etcd.

Most clusters keep their stores as documents, as after an unfinished upgrade. The tests store_*_test.py cover converted ones.
"""

from __future__ import annotations

import contextlib
import fcntl
import json
import os
import pathlib
import signal
import time
import unittest
from collections.abc import Iterator
from typing import Any

from store_faults import as_node, batch_of
from testbed.network.dial_out import HubCase, hub_cluster
from testbed.network.machines import Machine, Machines, NetworkCase
from testbed.network.quorum import IS_LONG, QuorumCase, etcd_of
from testbed.network.store_kit import (POOL, SOURCE, allow_conversion, ask, ask_all, call_directly, deploy, forbid_conversion,
                                       is_converted, outcomes, saved, writing)
from testbed.wire import until


@contextlib.contextmanager
def stalled_disk(machine: Machine) -> Iterator[None]:
    folder = os.open(machine.state / "stores", os.O_RDONLY)
    try:
        fcntl.flock(folder, fcntl.LOCK_EX)
        yield
    finally:
        os.close(folder)


def is_writing(machine: Machine) -> bool:
    with contextlib.suppress(OSError):
        return any(fd.readlink().name == "stores" for fd in pathlib.Path(f"/proc/{machine.node.pid}/fd").iterdir())
    return False


def ping_seconds(machine: Machine) -> float:
    begun = time.monotonic()
    call_directly(machine, "system/ping", {"target": machine.name})
    return time.monotonic() - begun


def destroy_database(machine: Machine) -> None:
    """Also removes its snapshot, from which a node would repair it."""
    stores = machine.state / "stores"
    until((stores / "notes.snapshot").exists, machine.text)
    with (stores / ".snapshots.lock").open() as lock:  # no node writes another snapshot meanwhile
        fcntl.flock(lock, fcntl.LOCK_EX)
        (stores / "notes.snapshot").unlink()
        (stores / "notes.db").write_text("")


class Local(NetworkCase):
    def test_nodes_share_the_store_of_a_service_that_was_installed_by_hand(self) -> None:
        self.share(is_database=True)

    def test_they_also_share_a_document(self) -> None:
        self.share(is_database=False)

    def share(self, is_database: bool) -> None:
        own = self.enterContext(Machines("own"))["own"]
        own.serve("notes", {"main.py": SOURCE})
        own.start("coordinator")
        if not is_database:
            forbid_conversion(own)
        own.beside("worker", "--port", "8002")
        until(lambda: own.ran("health", "--coord", "127.0.0.1:8002").returncode == 0, own.text)
        until(lambda: ask_all(own, [("epoch",)], 8002) and ask_all(own, [("epoch",)]), own.text)
        first, second = POOL.map(lambda port: ask_all(own, [("store_put", "a/b", [1], "")] * 10, port), (8001, 8002))
        self.assertEqual(outcomes(first + second), ["conflict"] * 19 + ["ok"])
        self.assertEqual((ask(own, "epoch"), ask(own, "store_keys", "a/"), ask(own, "store_get", "b")), (0, ["a/b"], [None, ""]))
        self.assertEqual(is_converted(own), is_database)
        if not is_database:
            self.assertRegex(ask(own, "store_put", "big", "x" * 262_100)["message"], "256 KiB.*format-5.allowed")
        self.assertEqual(own.run("store", "ls", "-o", "name") + own.run("store", "ls", "notes", "-o", "name"), "notes\na/b\n")
        self.assertNotEqual(own.ran("store", "rm", "notes", "", "--yes").returncode, 0)
        self.assertEqual((own.json("store", "get", "notes", "a/b"), own.json("store", "get", "notes")), ([1], {"a/b": [1]}))
        own.run("store", "rm", "notes", "a/b")
        self.assertIn("has no key a/b", own.ran("store", "get", "notes", "a/b").stderr)
        self.assertEqual(own.json("store", "get", "notes"), {})
        for verb in ("get", "ls"):
            refused = own.ran("store", verb, "ntoes")
            self.assertTrue(refused.returncode and "there is no store named ntoes" in refused.stderr, refused)
        self.assertRegex(own.run("audit"), r"store\.remove +notes a/b")

        limit = ("prlimit", f"--pid={own.node.pid}")
        own.tool(*limit, "--fsize=200000:")
        self.assertEqual((ask(own, "store_put", "a", "x" * 250_000)["error"], ask(own, "store_keys")), ("unavailable", []))
        self.assertIn("cannot be saved", own.ran("status").stdout)
        own.tool(*limit, "--fsize=unlimited:")
        if is_database:
            destroy_database(own)
        else:
            (own.state / "stores/notes.json").write_text("")
        self.assertEqual(ask(own, "store_put", "a", 1, "")["reason"], "store_damaged")
        until(lambda: "is damaged" in own.ran("status").stdout, own.text)
        own.run("store", "rm", "notes", "--yes")
        self.assertEqual(ask(own, "store_keys"), [])


class OneCoordinator(HubCase):
    def test_only_the_placed_copy_writes_also_behind_a_hub(self) -> None:
        net = self.enterContext(hub_cluster(hubs=(), edges=("edge",), workers=("web",)))
        ctl, web, edge = net.ctl, net["web"], net.dial("edge")
        forbid_conversion(ctl)
        deploy(ctl, "--copies", "1", "--node", "web")
        epoch, version = ask(web, "epoch"), ask(web, "store_put", "kept", 1)
        self.assertEqual(saved(ctl), {"kept": [version, 1]})
        for store, claimed in (("other", epoch), ("notes", epoch + 1)):
            batch = batch_of(web, ctl, store, claimed)
            self.assertEqual(as_node(web, ctl, "requests", batch).json["results"][0]["code"], "forbidden")
        self.assertEqual(as_node(web, ctl, "requests", batch).status, 409, "a batch counts once")
        self.assertEqual(as_node(web, ctl, "copy", {}).status, 403)
        batch = batch_of(web, ctl, "notes", epoch)
        batch["requests"][0]["wait_ms"] = 0
        self.assertEqual(as_node(web, ctl, "requests", batch).json["results"][0]["detail"]["sent"], False)

        ask(web, "store_put", "spare", 1)
        with stalled_disk(ctl):
            removal = POOL.submit(ctl.ran, "store", "rm", "notes", "spare")
            until(lambda: is_writing(ctl), ctl.text)
            queued = POOL.submit(as_node, web, ctl, "requests", batch_of(web, ctl, "notes", epoch))
            ctl.run("deploy", "rm", "notes", "--yes")
        removal.result()
        self.assertIn(queued.result().json["results"][0].get("code"), ("forbidden", "unavailable"))
        allow_conversion(ctl)

        # The holder continues to gossip, but is replaced without learning of it.
        deploy(ctl, "--copies", "1", "--node", "web")
        deploy(ctl, "--node", "web,edge", "--replace-after", "1s")
        epoch = ask(web, "epoch")
        with web.output_rule(f"ip daddr {ctl.address} meta l4proto tcp reject with tcp reset"):
            until(lambda: (edge.home / "services/notes").exists() and ask(edge, "epoch") != epoch, ctl.text)
            stale = POOL.submit(ask, web, "store_put", "stale", 1)
            self.assertIn("web", ctl.nodes())
            self.assertEqual(ask(web, "epoch"), epoch)
        self.assertEqual(stale.result()["reason"], "not_placed")
        self.assertGreater(ask(edge, "epoch"), epoch)
        self.assertEqual(ask(edge, "store_keys"), ["kept"])
        self.assertEqual(outcomes(ask_all(edge, [("store_put", "kept", 2, version)] * 20)), ["conflict"] * 19 + ["ok"])

        # A copy whose node no longer matches stops before it loses the store.
        ctl.run("label", "edge", "notes=yes")
        deploy(ctl, "--label", "notes=yes", "--accept", "removal:notes")
        ctl.run("label", "web", "notes=yes")
        ctl.run("label", "edge", "notes-", "--accept", "outage:notes")
        results: list[Any] = []

        def has_moved() -> bool:
            results.extend(ctl.ran("call", "notes.ask", 'requests=[["store_keys"]]') for _ in range(2))
            return not (edge.home / "services/notes").exists()
        until(has_moved, ctl.text, 60)
        self.assertEqual([each for each in results if "kept" not in each.stdout], [])


class Coordinators(QuorumCase):
    state_format = 4

    def setUp(self) -> None:
        self.start_single("web")
        self.web = self.workers[0]
        if self.state_format == 4:
            forbid_conversion(self.hub)
        deploy(self.hub, "--node", "web")
        self.first = ask(self.web, "store_put", "first", 1)

    def grow(self) -> None:
        for machine in self.hubs[1:]:
            self.add(machine)
        self.wait_for_all()

    def wait_for_copy(self, machine: Machine, writer: Machine) -> None:
        until(lambda: saved(machine) == saved(writer), machine.text)
        self.assertEqual(json.loads((machine.state / "cluster.json").read_text())["format"], self.state_format)

    def stall_etcd(self, writer: Machine) -> None:
        etcd, = etcd_of(writer)
        with writing(self.web, "stall"):
            os.kill(etcd, signal.SIGSTOP)
            self.addCleanup(lambda: etcd in etcd_of(writer) and os.kill(etcd, signal.SIGCONT) if writer.node else None)
            end = time.monotonic() + 2
            while time.monotonic() < end:
                self.assertLess(ping_seconds(writer), 1.4, "store requests delay no other call")
        os.kill(etcd, signal.SIGCONT)
        self.wait_for_all()

    def test_no_confirmed_write_is_lost_while_one_becomes_three_loses_its_writer_and_shrinks(self) -> None:
        with writing(self.web, "grow"):
            self.grow()
        self.assertEqual(outcomes(ask_all(self.web, [("store_put", "one", 1, "")] * 20)), ["conflict"] * 19 + ["ok"])
        lost = self.writer()
        for machine in self.hubs:
            self.wait_for_copy(machine, lost)
        self.assertEqual(self.others(lost)[0].json("store", "get", "notes", "one"), 1)
        self.stall_etcd(lost)
        lost = self.writer()
        lost.stop(signal.SIGKILL)
        self.assertIsInstance(ask(self.web, "store_put", "election", 1, ""), str)
        writer = self.writer(self.others(lost)[0])
        with writing(self.web, "shrink"):
            self.assertIn(writer.ran("coordinators", "rm", lost.name, "--yes").returncode, (0, 7))
        standby, = set(self.hubs) - {lost, writer}
        self.wait_for_copy(standby, writer)
        keys = ask(self.web, "store_keys")
        writer.stop()
        until(lambda: standby.ran("coordinators", "recover", "--yes", "--accept", "data").returncode in (0, 7), standby.text)
        self.assertEqual((ask(self.web, "store_keys"), ask(self.web, "store_get", "first")), (keys, [1, self.first]))

    def test_a_lost_response_is_reported_and_a_backup_repairs_damage(self) -> None:
        self.hub.run("backup", "state.tar.gz")
        forgotten = ask(self.web, "store_put", "first", 2)
        (self.hub.state / "stores").chmod(0o500)
        self.assertEqual(ask(self.web, "store_put", "first", 2)["error"], "unavailable")
        self.assertIn("hub: the store of notes cannot be saved", self.hub.ran("status").stdout)
        (self.hub.state / "stores").chmod(0o700)
        until(lambda: "cannot be saved" not in self.hub.ran("status").stdout, self.hub.text)
        with stalled_disk(self.hub):
            write = POOL.submit(ask, self.web, "store_put", "lost", 1)
            until(lambda: is_writing(self.hub), self.hub.text)
            self.hub.run("call", "system.ping", "--target", "hub")
            self.assertFalse(write.done())
            self.hub.stop(signal.SIGKILL)
        self.assertEqual(write.result()["reason"], "outcome_unknown")
        (self.hub.state / "stores/notes.json").write_text('{"format":1,')
        self.hub.start("coordinator")
        until(lambda: ask(self.web, "store_get", "first")["reason"] == "store_damaged", self.hub.text)
        self.assertIn("is damaged", self.hub.ran("status").stdout)
        self.hub.stop()
        self.hub.run("restore", "state.tar.gz")
        self.hub.start("coordinator")
        until(lambda: ask(self.web, "store_keys") == ["first"], self.hub.text)
        self.assertIsInstance(ask(self.web, "store_put", "first", 2, self.first), str)
        self.assertEqual(ask(self.web, "store_put", "first", 3, forgotten)["error"], "conflict", "versions never repeat")
        self.keep_the_only_good_copy()

    def keep_the_only_good_copy(self) -> None:
        self.add(self.hub2)
        self.wait_for_copy(self.hub2, self.hub)
        file = self.hub.state / "stores/notes.json"
        good = file.read_text()
        self.hub.stop()
        file.write_text("{")
        self.hub.start("coordinator")
        until(lambda: "cannot join yet: the store of notes" in self.hub.ran("token", "join", "--coordinator").stderr, self.logs)
        self.hub.stop()
        file.unlink()
        self.hub.start("coordinator")
        until(file.exists, self.logs)
        self.assertEqual(file.read_text(), good)

    if IS_LONG:
        def test_a_stall_is_reported_etcd_stays_small_and_a_followers_backup_has_the_store(self) -> None:
            with stalled_disk(self.hub):
                self.assertEqual(ask(self.web, "store_put", "slow", 1)["reason"], "outcome_unknown")
                self.assertIn("does not respond in time", self.hub.ran("status").stdout)
            self.grow()
            for _ in range(400):
                self.assertIsInstance(ask(self.web, "store_put", "big", os.urandom(125_000).hex()), str)
            self.assertEqual(outcomes(ask_all(self.web, [("store_get", "big")] * 12)), ["ok"] * 12)
            self.assertLess(next(self.hub.state.glob("etcd/**/db")).stat().st_size, 64 << 20)
            ask(self.web, "store_delete", "big")
            with writing(self.web, "death"):
                lost = self.writer()
                lost.stop(signal.SIGKILL)
            writer = self.writer(self.others(lost)[0])
            follower, = set(self.hubs) - {lost, writer}
            keys = ask(self.web, "store_keys")
            until(lambda: sorted(saved(follower)) == keys, follower.text)
            follower.run("backup", "state.tar.gz")
            writer.stop()
            follower.forget_state()
            self.assertEqual(ask(self.web, "store_put", "refused", 1)["reason"], "no_writer")
            follower.run("restore", "state.tar.gz")
            follower.start("coordinator", ready=False)
            until(lambda: follower.ran("coordinators", "recover", "--yes", "--accept", "data").returncode in (0, 7),
                  follower.text)
            until(lambda: ask(self.web, "store_keys") == keys, follower.text, 60)


if IS_LONG:
    class ConvertedCoordinators(Coordinators):
        state_format = 5
        # These two stall and damage a document's file; store_disk_test.py does that to a database.
        test_a_lost_response_is_reported_and_a_backup_repairs_damage = None
        test_a_stall_is_reported_etcd_stays_small_and_a_followers_backup_has_the_store = None


if __name__ == "__main__":
    unittest.main(verbosity=2)
