"""The copies of converted stores on a standby and on etcd's followers. P2P_LONG_TESTS=1 fills the store and slows the network."""

import contextlib
import itertools
import json
import pathlib
import shutil
import signal
import tempfile
import threading
import time
import types
import unittest

from restores import superseded, values
from store_faults import as_node, fault, prepare_faults, status
from testbed.network.machines import IP, PATH, done
from testbed.network.quorum import IS_LONG, QuorumCase
from testbed.network.store_kit import POOL, ask, deploy, forbid_conversion, is_converted, saved
from testbed.wire import until

ROWS = 49_000 if IS_LONG else 2000
SLOTS = 40  # of 20 kB, so that their changes need two pages
CANNOT_COPY = "cannot copy the stores of services"


def step(number):
    """Later steps overwrite some of its keys at once, and one much later."""
    return [("put", "step/last", number), ("delete", f"step/at/{number - 1}"), ("put", f"step/at/{number}", 0),
            ("put", f"step/slot/{number % SLOTS}", f"{number:20000}")]


def last_step(machine):
    """Fails unless its file holds exactly the steps up to that one."""
    found = {key: value for key, value in values(machine).items() if key.startswith("step/")}
    last, expected = found.get("step/last", 0), {}
    for number in range(max(1, last - SLOTS), last + 1):
        expected.pop(f"step/at/{number - 1}", None)
        expected.update(change[1:] for change in step(number) if change[0] == "put")
    assert found == expected, f"{machine.name} has a part of a commit near {last}"
    return last


def full_copies(machine):
    return machine.text().count("fetched the whole store")


def remove_files(machine, *suffixes):
    for suffix in suffixes:
        (machine.state / f"stores/notes.{suffix}").unlink(missing_ok=True)


class Followers(QuorumCase):
    def setUp(self):
        self.start_single("web")
        self.web = self.net["web"]
        self.add(self.hub2)
        deploy(self.hub, "--node", "web")

    def write(self, **changes):
        request = [("delete", key) if value is None else ("put", key, value) for key, value in changes.items()]
        until(lambda: isinstance(ask(self.web, "store_write", request), list), self.logs, 60)

    def wait_for_copy(self):
        until(lambda: is_converted(self.hub) == is_converted(self.hub2) and saved(self.hub) == saved(self.hub2), self.logs, 60)

    def first_read(self, key):
        return until(lambda: not isinstance(got := ask(self.web, "store_get", key), dict) and [got], self.logs, 60)[0][0]

    def take_superseded(self):
        lost = {name.split()[-1]: entry and entry[1] for name, entry in superseded(self.hub).items()}
        until(lambda: ("superseded" in status(self.hub)) == bool(lost), self.logs)
        shutil.rmtree(self.hub.state / "superseded", ignore_errors=True)
        return lost

    @contextlib.contextmanager
    def stepping(self):
        stop = threading.Event()

        def write():
            for number in itertools.count(1):
                until(lambda n=number: isinstance(ask(self.web, "store_write", step(n)), list), self.logs, 60)
                if stop.wait(0.01):
                    return
        writer = POOL.submit(write)
        try:
            yield
        finally:
            stop.set()
            writer.result()

    def watch(self, *followers):
        goal = last_step(self.hub) + SLOTS
        until(lambda: min(map(last_step, followers)) > goal, self.logs, 120)

    def test_a_follower_has_whole_commits_whatever_interrupts_it(self):
        standby = self.hub2
        prepare_faults(standby)
        self.assertEqual(ask(self.web, "fill", "row/", ROWS, 610), ROWS)
        self.wait_for_copy()
        request = {"store": "notes", "offset": 0, "heads": {}}
        for path in ("heads", "rows", "merge"):
            self.assertEqual(as_node(self.web, self.hub, path, request).status, 403)
        self.assertEqual(as_node(standby, self.hub, "rows", request | {"store": "../notes"}).status, 400)
        with self.stepping():
            for rule in ("write 20 kill", "sync 1 kill"):
                standby.stop()
                standby.start("coordinator")
                with fault(standby, rule):
                    self.assertEqual(standby.node.wait(60), -signal.SIGKILL)
                last_step(standby)
            standby.start("coordinator")
            with fault(standby, "write 5 fail"):
                until(lambda: f"the standby {CANNOT_COPY}: notes" in status(self.hub), self.logs, 60)
                last_step(standby)
            self.watch(standby)
            until(lambda: CANNOT_COPY not in status(self.hub), self.logs)
            before = full_copies(standby)
            self.watch(standby)
            self.assertEqual(full_copies(standby), before)
            if IS_LONG:
                self.copy_over_a_slow_network()
            self.add(self.hub3)
            until(lambda: is_converted(self.hub3), self.logs, 120)
            self.wait_for_all()
            self.watch(*self.hubs)
        until(lambda: saved(self.hub) == saved(standby) == saved(self.hub3), self.logs, 60)
        self.assertEqual([superseded(machine) for machine in self.hubs], [{}] * 3)

    def backup_of(self, machine):
        """What the command says of the stores, its warnings, and the value of `last` in the archive."""
        ran = machine.ran("backup", "--force", "state.tar.gz", "-o", "json")
        self.assertEqual(ran.returncode, 0, ran.stderr)
        with tempfile.TemporaryDirectory() as folder:
            done("tar", "-xf", machine.home / "state.tar.gz", "-C", folder, "--strip-components=1")
            unpacked = types.SimpleNamespace(state=pathlib.Path(folder))
            return json.loads(ran.stdout)["stores_current"], ran.stderr, values(unpacked)["last"]

    def test_a_backup_has_every_confirmed_write_or_warns(self):
        def check(*machines):
            for number, machine in enumerate(machines * 2):
                self.write(last=number)
                self.assertEqual(self.backup_of(machine), (True, "", number))

        standby = self.hub2
        self.assertIn("only the writer's backup", standby.ran("backup", "no_stores.tar.gz").stderr)
        prepare_faults(standby)
        self.write(last="first")
        self.wait_for_copy()
        standby.stop()
        self.assertEqual(self.backup_of(standby), (None, "", "first"))
        self.assertIn("only the writer's backup", standby.ran("backup", "stopped.tar.gz").stderr)
        standby.start("coordinator")
        check(self.hub, standby)
        with fault(standby, "write 1 fail"):
            self.write(last="not copied")
            is_current, warning, value = self.backup_of(standby)
        self.assertEqual((is_current, value), (False, 3))
        self.assertIn("has not caught up with the writer", warning)
        self.wait_for_copy()
        self.hub.stop()
        standby.stop()
        standby.start("coordinator")
        self.assertIs(self.backup_of(standby)[0], False, "it has not seen the writer since its start")
        self.hub.start("coordinator")
        until(lambda: self.backup_of(standby)[0], self.logs, 60)
        self.add(self.hub3)
        until(lambda: is_converted(self.hub3), self.logs, 120)
        self.wait_for_all()
        check(*self.hubs)

    def copy_over_a_slow_network(self):
        self.hub2.stop()
        remove_files(self.hub2, "db", "db-wal", "db-shm", "snapshot", "json")
        qdisc = (IP, "netns", "exec", self.net.bridge, shutil.which("tc", path=PATH), "qdisc")
        done(*qdisc, *"add dev v2 root tbf rate 12mbit burst 64kb latency 20ms".split())
        self.hub2.start("coordinator")
        until(lambda: "seconds behind" in status(self.hub), self.logs, 60)
        until(lambda: is_converted(self.hub2), self.logs, 120)
        self.watch(self.hub2)
        done(*qdisc, *"del dev v2 root".split())

    def test_a_standby_returns_its_writes_in_either_form_and_outlives_damage(self):
        hub, standby = self.hub, self.hub2
        forbid_conversion(hub, standby)
        self.write(both=1, gone=1)
        hub.run("backup", "documents.tar.gz")
        done("cp", "-a", hub.state / "stores", hub.state / "store-lineage", hub.home)
        for value, converts in ((2, False), (3, True)):
            self.write(both=value, later=value, gone=None)
            self.wait_for_copy()
            standby.stop(signal.SIGKILL)
            hub.stop()
            done("cp", "-a", hub.home / "stores", hub.home / "store-lineage", hub.state)  # like a disk snapshot
            if converts:  # as if another store had been converted before the standby went off
                file = hub.state / "cluster.json"
                file.write_text(json.dumps(json.loads(file.read_text()) | {"format": 5}))
            hub.start("coordinator")
            self.write(both=0)
            self.assertEqual((is_converted(hub), is_converted(standby)), (converts, False))
            standby.start("coordinator")
            self.wait_for_copy()
            self.assertEqual((values(hub), self.take_superseded()), ({"both": 0, "later": value}, {"both": value}))

        self.assertEqual(ask(self.web, "fill", "row/", ROWS, 610), ROWS)
        self.write(both=None, later=4)
        self.wait_for_copy()
        good = saved(hub)
        hub.forget_state()
        hub.run("restore", "documents.tar.gz")
        self.assertFalse(is_converted(hub))
        hub.start("coordinator")
        self.assertEqual(self.first_read("later"), 4)
        self.assertEqual((saved(hub), self.take_superseded()), (good, {}))
        self.outlive_damage(good)

    def damage(self, machine):
        machine.stop()
        remove_files(machine, "db-wal", "db-shm", "snapshot")
        (machine.state / "stores/notes.db").write_text("damaged")
        machine.start("coordinator")

    def outlive_damage(self, good):
        hub, standby = self.hub, self.hub2
        self.damage(standby)
        self.wait_for_copy()
        until((standby.state / "stores/notes.snapshot").exists, self.logs, 90)
        self.write(later=5)
        self.wait_for_copy()
        good["later"] = saved(hub)["later"]

        prepare_faults(hub)
        self.damage(hub)
        until(lambda: ask(self.web, "store_get", "later")["reason"] == "store_damaged", self.logs)
        with fault(hub, "sync 0 stall") as has_stalled:
            done("install", "-m600", f"-o{hub.user}", standby.state / "stores/notes.snapshot", hub.state / "stores")
            until(has_stalled, self.logs)
            time.sleep(3)  # the standby compares its heads every second, and finds the store still damaged
        until((hub.state / "stores/notes.fallback").exists, self.logs)
        self.assertEqual((self.first_read("later"), saved(hub)), (5, good))

        hub.stop()
        remove_files(hub, "db", "db-wal", "db-shm", "snapshot", "json", "fallback")
        hub.start("coordinator")
        until(lambda: saved(hub) == good, self.logs, 60)

        for _ in range(2):
            self.write(later=6)
            self.wait_for_copy()
            kept = values(standby)
            self.damage(hub)
            until(lambda: hub.ran("store", "rm", "notes", "--yes").returncode == 0, self.logs, 60)
            self.wait_for_copy()
            self.assertEqual((saved(standby), self.take_superseded()), ({}, kept))


if __name__ == "__main__":
    unittest.main(verbosity=2)
