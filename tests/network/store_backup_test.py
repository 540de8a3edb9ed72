"""Converted stores in backups, in copies by tar, and after `recover`. P2P_LONG_TESTS=1 adds stores of the full size."""

import json
import contextlib
import itertools
import signal
import subprocess
import tarfile
import threading
import unittest

from testbed.network.machines import PROGRAM, done
from testbed.network.quorum import IS_LONG, QuorumCase
from testbed.network.store_kit import POOL, ask, deploy, is_converted, saved
from testbed.wire import until

ROWS = [f"row/{number}" for number in range(20)]


class Backups(QuorumCase):
    def setUp(self):
        self.start_single("web")
        self.web, self.database = self.net["web"], self.hub.state / "stores/notes.db"
        self.numbers, self.versions = itertools.count(), {}
        deploy(self.hub, "--node", "web")
        self.commit()
        until(self.database.with_suffix(".snapshot").exists, self.logs)

    def commit(self):
        """All rows get the same value. Its size is constant, so pages of different commits fit together."""
        number = next(self.numbers)
        versions = ask(self.web, "store_write", [("put", key, f"{number:07} " * 700) for key in ROWS])
        self.assertIsInstance(versions, list)
        self.assertNotIn(versions[0], self.versions.values())
        self.versions[number] = versions[0]
        return number

    def served(self):
        """The number of the commit that the store holds, which must be whole."""
        until(lambda: isinstance(ask(self.web, "store_get", "any"), list), self.logs)
        entries, _ = ask(self.web, "store_scan", "row/")
        if not entries:  # the first snapshot may precede the first commit
            return -1
        number, = {int(word) for _, value, _ in entries for word in value.split()}
        self.assertEqual((len(entries), entries[0][2]), (len(ROWS), self.versions[number]))
        return number

    @contextlib.contextmanager
    def load(self):
        stop = threading.Event()

        def write():
            while not stop.is_set():
                self.commit()
        writer = POOL.submit(write)
        try:
            yield
        finally:
            stop.set()
            writer.result()

    def back_up_as_root(self):
        subprocess.run([PROGRAM, "backup", "root.tar.gz", "--force", "--state-dir", self.hub.state], cwd=self.hub.home,
                       env=self.hub.env, capture_output=True, timeout=300, check=True)
        (self.hub.home / "root.tar.gz").chmod(0o644)
        self.assertEqual(done("find", self.database.parent, "-ignore_readdir_race", "-uid", "0"), "")

    def restore(self, archive):
        self.hub.forget_state()
        ran = self.hub.ran("restore", archive)
        self.assertEqual(ran.returncode, 0, ran.stderr)
        self.hub.start("coordinator")
        return ran.stderr

    def tar(self, archive, *options):
        code, text = self.hub.tool("tar", "-cf", archive, "--ignore-failed-read", *options, "-C", self.hub.state, ".")
        self.assertIn(code, (0, 1), text)  # 1: a file has changed meanwhile

    def test_backups_and_tar_archives_under_load_hold_whole_commits(self):
        with self.load():
            until(lambda: len(self.versions) > 50, self.logs)
            confirmed = len(self.versions) - 1
            self.back_up_as_root()
            archives = [f"{number}.tar" for number in range(20 if IS_LONG else 1)]
            for archive in archives:
                self.tar(archive, "--checkpoint=10", "--checkpoint-action=exec=sleep 0.02")
        with tarfile.open(self.hub.home / "root.tar.gz") as archive:
            self.assertEqual([name.split("/")[-1] for name in archive.getnames() if "/stores/" in name],
                             ["notes.db", "notes.json"])
        self.assertNotIn("snapshot", self.restore("root.tar.gz"))
        self.assertGreaterEqual(self.served(), confirmed)
        last = self.commit()
        self.hub.stop(signal.SIGKILL)
        self.database.with_suffix(".db-shm").unlink()
        self.back_up_as_root()
        self.restore("root.tar.gz")
        self.assertEqual(self.served(), last, "a commit that was only in the WAL")
        for archive in archives:
            self.restore(archive)
            self.served()

    def test_a_torn_database_falls_back_to_its_snapshot_and_replaces_no_good_copy(self):
        last = self.commit()
        self.hub.stop()
        good = self.database.read_bytes()
        torn = good.replace(b"0000001 ", b"0000000 ", 100)
        self.database.write_bytes(torn)
        self.tar("hopeless.tar", "--exclude=*.snapshot")
        backup = self.hub.ran("backup", "torn.tar.gz", "-o", "json")
        self.assertEqual((backup.returncode, json.loads(backup.stdout)["damaged"]), (7, ["stores/notes.db"]))
        self.database.write_bytes(good)
        self.assertIn("is intact; nothing was restored", self.hub.run("restore", "hopeless.tar", code=2))
        self.assertEqual(self.database.read_bytes(), good)

        self.database.write_bytes(torn)
        self.hub.start("coordinator")
        self.check_fallback(last, torn)
        self.assertIn("restored from its snapshot", self.restore("torn.tar.gz"))
        self.check_fallback(last, torn)

        self.assertIn("has no usable snapshot", self.restore("hopeless.tar"))
        until(lambda: ask(self.web, "store_get", ROWS[0])["reason"] == "store_damaged", self.logs)

    def test_a_damaged_log_is_reported(self):
        for _ in range(10):
            last = self.commit()
        self.hub.stop(signal.SIGKILL)
        self.database.with_suffix(".db-wal").unlink()
        self.hub.start("coordinator")
        self.assertLess(self.served(), last)
        until(lambda: "has lost confirmed writes" in self.hub.ran("status").stdout, self.logs)
        self.database.with_suffix(".lost").unlink()
        until(lambda: "confirmed writes" not in self.hub.ran("status").stdout, self.logs)

    def test_a_running_writer_falls_back_to_its_snapshot(self):
        last = self.commit()
        self.database.write_bytes(b"")
        self.assertLess(self.served(), last)
        until(lambda: "restored from its snapshot" in self.hub.ran("status").stdout, self.logs)
        self.assertEqual(self.commit(), self.served())

    def check_fallback(self, last, torn):
        self.assertLess(self.served(), last)
        self.assertEqual(self.database.with_suffix(".db.damaged").read_bytes(), torn)
        until(lambda: "restored from its snapshot" in self.hub.ran("status").stdout, self.logs)
        self.database.with_suffix(".fallback").unlink()
        until(lambda: "snapshot" not in self.hub.ran("status").stdout, self.logs)

    def test_a_standby_completes_a_snapshot_and_recovers_and_the_replaced_writer_returns_no_keys(self):
        self.add(self.hub2)
        last = self.commit()
        until(lambda: saved(self.hub2) == saved(self.hub), self.logs)
        self.hub.stop()
        self.database.unlink()
        self.hub.start("coordinator")
        self.assertEqual(self.served(), last)

        with self.load():
            until(lambda: saved(self.hub2)[ROWS[0]][0] != self.versions[last], self.logs)
            self.hub2.stop(signal.SIGKILL)
        self.assertIsInstance(ask(self.web, "store_put", "stale", 1), str)
        self.hub.stop(signal.SIGKILL)
        self.hub2.start("coordinator")
        until(lambda: self.hub2.ran("coordinators", "recover", "--yes", "--accept", "data").returncode in (0, 7), self.logs)
        self.assertGreater(self.served(), last)
        self.commit()

        self.assertIn("Its folder 'stores' stays", self.hub.ran("coordinator").stderr)
        until(lambda: "hub" not in self.hub2.run("nodes", "--status", "alive,suspected", "-o", "name").split(), self.logs)
        token = self.hub2.run("token", "join", "--coordinator", "-q").strip()
        self.hub.start("coordinator", "--coord", self.hub2.at, "--join-token", token)
        until(lambda: is_converted(self.hub) and saved(self.hub) == saved(self.hub2), self.logs)
        self.assertNotIn("stale", saved(self.hub2))
        self.assertEqual(len(list(self.hub.state.glob("earlier/*/stores/notes.db"))), 1)

    if IS_LONG:
        def test_the_backup_of_one_of_three_coordinators_recovers_the_store_alone(self):
            for machine in self.hubs[1:]:
                self.add(machine)
            self.wait_for_all()
            self.elect(self.hub2)
            last = self.served()
            with self.load():
                until(lambda: saved(self.hub)[ROWS[0]][0] != self.versions[last], self.logs)
                self.back_up_as_root()
            for machine in self.hubs:
                machine.forget_state()
            self.hub.run("restore", "root.tar.gz")
            self.hub.start("coordinator", ready=False)
            until(lambda: self.hub.ran("coordinators", "recover", "--yes", "--accept", "data").returncode in (0, 7),
                  self.logs, 90)
            self.assertGreater(self.served(), last)
            self.assertEqual(self.commit(), self.served())

        def test_full_stores_are_restored_through_a_pipe_and_from_their_snapshots(self):
            shapes = {"notes": (49_000, 630), "medium": (15_500, 2100), "large": (1600, 20_000), "huge": (130, 250_000)}
            for name, (count, size) in shapes.items():
                deploy(self.hub, "--node", "web", name=name)
                self.assertEqual(ask(self.web, "fill", "key/", count, size, name=name), count)
            before = [saved(self.hub, name) for name in shapes]
            self.back_up_as_root()
            self.hub.forget_state()
            code, text = self.hub.tool("sh", "-c", 'cat root.tar.gz | "$0" restore -', PROGRAM)
            self.assertEqual(code, 0, text)
            self.hub.start("coordinator")
            until(lambda: len(list(self.database.parent.glob("*.snapshot"))) == len(shapes), self.logs, 120)
            self.hub.stop()
            for file in self.database.parent.glob("*.db"):
                file.unlink()
            self.hub.start("coordinator")
            self.assertTrue([saved(self.hub, name) for name in shapes] == before)

        def test_a_snapshot_follows_writes_and_forgets_a_removed_store(self):
            snapshot = self.database.with_suffix(".snapshot")
            self.commit()
            until(lambda: b"0000001 " in snapshot.read_bytes(), self.logs, 90)
            self.hub.run("store", "rm", "notes", "--yes")
            until(lambda: b"0000001 " not in snapshot.read_bytes(), self.logs, 20)


if __name__ == "__main__":
    unittest.main(verbosity=2)
