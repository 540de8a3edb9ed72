"""`service backup` and `service restore`, with and without faults. The service runs behind a hub."""

import io
import json
import os
import re
import shutil
import signal
import tarfile
import unittest
import warnings

import p2p_client as p2p
from backup_kit import LARGE, BackupCase, archive
from testbed.network.machines import done, network_of
from testbed.wire import until


class ServiceBackup(BackupCase):
    def test_a_backup_stops_the_copy_and_a_restore_brings_its_data_back(self):
        (self.data / "keys").symlink_to(self.db1.state)
        os.mknod(self.data / "socket", 0o140600)
        self.assertIn("1. stop db on db1", self.works("backup", "db", "db.tar", "--dry-run"))
        self.assertEqual(self.log(), [])
        self.assertRegex(self.works("backup", "db", "db.tar"),
                         r"(?s)ok: backed up db on db1.*it is running.*keys: it is a link.*socket: left out")
        self.await_log("stop", "start old")
        self.assertEqual(done("tar", "-tf", self.file).split(),
                         [".p2p-restore/", ".p2p-restore/manifest.json", "keys", "rows", ".p2p-restore/sha256"])

        (self.data / "rows").write_text("later\n")
        said = self.works("restore", "db", "db.tar")
        self.await_log("stop", "start old", "stop", "start old")
        self.assertIn(f"its former data is in {self.data}/.p2p-restore/former", said)
        self.assertEqual((self.data / ".p2p-restore/former/rows").read_text(), "later\n")
        self.assertEqual((self.data / "keys").readlink(), self.db1.state)
        self.assertRegex(said, "keys: it is a link to .* outside")
        for verb in ("backup", "restore"):
            self.assertRegex(self.ctl.run("audit", "--node", "db1", "--action", f"service.{verb}"), rf"ok +service.{verb} db")

    def test_a_backup_that_the_client_could_not_store_is_not_recorded_as_ok(self):
        def outcomes():
            return re.findall(r"(\w+) +service.backup db", self.ctl.run("audit", "--node", "db1", "--action", "service.backup"))

        before = outcomes()
        with self.piped("backup", "db", "-") as client:
            client.stdout.close()  # the archive is so small that the node sends all of it nevertheless
            self.assertNotEqual(client.wait(60), 0)
        until(lambda: len(outcomes()) > len(before), self.db1.text, 60)
        self.assertEqual(outcomes().count("ok"), before.count("ok"))
        self.await_log("stop", "start old")

    def test_nothing_starts_the_copy_during_a_backup_and_it_returns_without_the_client(self):
        with self.stalled_backup() as client:
            for verb in ("reload", "restart", "enable"):
                self.assertIn("being backed up", self.works(verb, "db", "--node", "db1", code=7))
            self.assertIn("another backup or restore", self.works("backup", "db", "second.tar", code=1))
            (self.ctl.home / "db/version").write_text("2")
            rollout = self.ctl.beside("deploy", "db", "--node", "db1", "--healthy-for", "0s")
            until(lambda: "being backed up" in self.ctl.ran("deploy", "ls", "db").stdout, self.ctl.text, 30)
            self.assertEqual(self.log(), ["stop"])
            beginning = client.stdout.read(1024)
        self.assertEqual(rollout.wait(60), 0, self.ctl.text()[-2000:])
        until(lambda: self.log()[-1] == "start old", self.log)
        self.assertIn("incomplete", self.restore(beginning, code=2))

    def test_an_interrupted_backup_keeps_the_older_file_and_the_copy_starts_with_its_node(self):
        self.file.write_text("older")
        (self.data / "stubborn").touch()
        stops = self.db1.text().count("being backed up")
        with self.piped("backup", "db", "db.tar") as client:
            until(lambda: self.db1.text().count("being backed up") > stops, self.db1.text)
            self.restart_node(meanwhile=(self.data / "stubborn").unlink)
            self.assertNotEqual(client.wait(60), 0)
            self.assertRegex(client.stderr.read(), b"no backup was made.*reads nothing for one minute")
        self.assertEqual([(path.name, path.read_text()) for path in self.ctl.home.glob("db.tar*")], [("db.tar", "older")])
        until(lambda: self.log()[-1:] == ["start old"], self.db1.text, 60)

    def test_a_kill_and_a_failed_start_are_reported(self):
        (self.data / "stubborn").touch()
        self.assertIn("archive is complete, but the copy was killed", self.works("backup", "db", "db.tar", code=3))
        self.works("restore", "db", "db.tar", "--dry-run")
        (self.data / "stubborn").unlink()
        (self.data / "broken").touch()
        self.assertRegex(self.works("backup", "db", "db.tar", code=3), "(?s)archive is complete, but .*unreadable database")

    def test_a_live_backup_names_the_files_that_change(self):
        with self.stalled_backup("--live") as client:
            (self.data / "large").write_text("shorter")
            (self.data / "rows").unlink()
            _, said = client.communicate(timeout=60)
        self.assertEqual((client.returncode, self.log()), (0, []))
        self.assertRegex(said.decode(), "(?s)large: it changed.*rows: left out, because it vanished")

    def test_a_bad_archive_or_a_full_disk_leaves_the_copy_running(self):
        rows, outside = ("rows", b"new\n"), self.data.with_name("outside")
        link = ("link", {"type": tarfile.SYMTYPE, "linkname": str(outside.parent)})
        for content, why in ((archive(rows)[:1024], "its end is missing"), (archive(), "no files"),
                             (archive(rows, ("../../../outside", b"x")), "contains `..`"),
                             (archive(rows, link, ("link/outside", b"x")), "through a link"),
                             (archive(rows, ("disk", {"type": tarfile.BLKTYPE})), "device")):
            self.assertRegex(self.restore(content, code=2), "nothing was replaced: .*" + why)
        work = self.data / ".p2p-restore"
        work.mkdir()
        os.chown(work, self.db1.user, self.db1.user)
        on_db1 = ("nsenter", "--mount", "--target", self.db1.node.pid)
        done(*on_db1, "mount", "-t", "tmpfs", "-o", f"size=8m,uid={self.db1.user}", "tmpfs", work)
        self.addCleanup(done, *on_db1, "umount", "--lazy", work)
        self.assertIn("disk full", self.restore(archive(rows, ("large", LARGE)), code=3))
        self.assertEqual((self.log(), (self.data / "rows").read_text(), outside.exists()), ([], "old\n", False))
        self.assertEqual(done(*on_db1, "ls", work), "")

    def test_a_restore_that_a_power_cut_interrupts_is_settled_before_the_copy_starts(self):
        work = self.data / ".p2p-restore"
        with self.piped("restore", "db", "-", "--accept", "data") as client:
            client.stdin.write(archive(("rows", b"new\n"), ("large", LARGE))[:1_000_000])
            until((work / "incoming/large").exists, self.db1.text)

            def cut_while_replacing():
                """What the exchange leaves when it has moved the old files out, and no new one in."""
                until(lambda: not (work / "incoming").exists(), self.db1.text)
                for part, content in (("outgoing", "old\n"), ("placing", "new\n")):
                    (work / part).mkdir(parents=True)
                    (work / part / "rows").write_text(content)
                (self.data / "rows").unlink()
                done("chown", "-R", self.db1.user, work)
                self.assertEqual((marker := self.data.parents[1] / "restores").read_text(), "db receiving\n")
                marker.write_text("db replacing\n")
            self.restart_node(cut_while_replacing)
        until(lambda: "start new" in self.log(), self.db1.text, 60)
        self.assertEqual([line for line in self.log() if line != "stop"], ["start new"])
        self.assertEqual((work / "former/rows").read_text(), "old\n")

    def test_the_python_client_does_the_same_and_only_for_admins(self):
        with network_of(self.ctl), p2p.Cluster(environ={"HOME": str(self.ctl.home)}) as client, warnings.catch_warnings():
            warnings.simplefilter("ignore", p2p.ClusterWarning)
            self.assertEqual(client.backup_service("db", path := self.ctl.home / "python.tar").state, "running")
            with self.assertRaisesRegex(p2p.InvalidParams, "incomplete"):
                client.restore_service("db", io.BytesIO(path.read_bytes()[:700]))
            self.assertEqual(client.restore_service("db", path).entries, 1)
            self.await_log("stop", "start old", "stop", "start old")
            key = self.ctl.run("user", "add", "olga", "--role", "operator", "--api-key", "-q").strip()
            with p2p.Cluster(environ={"P2P_COORD": self.ctl.at, "P2P_API_TOKEN": key}) as operator:
                self.assertRaises(p2p.Forbidden, operator.backup_service, "db", path)
                self.assertRaises(p2p.Forbidden, operator.open_channel, "db1", "restore", {"service": "db"})

    def test_the_restore_on_another_machine_moves_the_copy_for_good(self):
        self.works("backup", "db", "db.tar")
        self.assertRegex(self.works("backup", "db", "db.tar", "--node", "db2", code=5), "(?s)present data is on db1.*is empty")
        self.db1.stop(signal.SIGKILL)
        until(lambda: "db1" not in self.ctl.nodes(), self.ctl.text, 90)
        before = self.log()
        result = json.loads(self.ctl.run("service", "restore", "db", "db.tar", "--node", "db2", "-o", "json"))
        self.assertEqual((result["node_id"], result["state"], self.log(self.db2)), ("db2", "running", ["start old"]))
        self.restart_node()
        until(lambda: not (self.db1.home / "services/db").exists(), self.db1.text, 60)
        self.assertNotIn("start old", self.log()[len(before):])

        shutil.rmtree(self.data)
        self.works("restore", "db", "db.tar", "--node", "db1")  # while db2 is running
        until(lambda: self.log(self.db2) == ["start old", "stop"], self.db2.text, 60)


if __name__ == "__main__":
    unittest.main()
