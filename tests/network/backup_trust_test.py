"""An archive proves whose it is and that it is whole, and a backup after a loss replaces nothing unasked."""

import gzip
import io
import json
import os
import pty
import select
import shutil
import signal
import subprocess
import tarfile
import unittest
import warnings
from pathlib import Path

import p2p_client as p2p
from backup_kit import LARGE, LEDGER, SCRIPT, SETTINGS, BackupCase, archive
from testbed.network.machines import network_of
from testbed.wire import until


class BackupTrust(BackupCase):
    def deploy(self, name: str, settings: str = SETTINGS) -> None:
        (folder := self.ctl.home / name).mkdir()
        (folder / "service.toml").write_text(settings)
        (folder / "db.sh").write_text(SCRIPT.replace("db.log", "other.log"))
        self.ctl.run("deploy", name, "--node", "db2", "--healthy-for", "0s")
        self.await_known_data(name)

    def await_known_data(self, name: str) -> None:
        def is_remembered() -> bool:
            table = json.loads(json.loads((self.ctl.state / "deployments.json").read_text())["table"])
            return any(row["service"] == name and row.get("data_nodes") for row in table["deployments"])
        until(is_remembered, self.ctl.text, 60)

    def lose(self, data: Path) -> None:
        self.db2.stop(signal.SIGTERM)
        shutil.rmtree(data)
        self.db2.start("worker", ready=False)
        until(lambda: "data_lost" in self.ctl.ran("status").stdout, self.db2.text, 90)

    def client(self) -> p2p.Cluster:
        self.enterContext(warnings.catch_warnings())
        warnings.simplefilter("ignore", p2p.ClusterWarning)
        return p2p.Cluster(environ={"HOME": str(self.ctl.home)})

    def assert_untouched(self) -> None:
        self.assertEqual((self.log(), (self.data / "rows").read_text()), ([], "old\n"))
        self.assertFalse((self.data / ".p2p-restore").exists())

    def test_a_dry_run_verifies_the_archive_and_no_acceptance_restores_a_damaged_one(self) -> None:
        (self.data / "large").write_bytes(LARGE[:1_000_000])
        self.works("backup", "db", "db.tar", "--live")
        good = self.file.read_bytes()
        said = self.ctl.json("service", "restore", "db", "db.tar", "--dry-run")
        self.assertEqual((said["entries"], said["archive"] | {"time": ""}),
                         (2, {"service": "db", "node": "db1", "version": self.ctl.json("deploy", "ls", "db")["package"],
                              "time": "", "live": True}))
        for damaged in (good[:500_000] + bytes(4096) + good[504_096:], good[1536:], good[:-2048] + bytes(2048)):
            for options in ((), ("--dry-run",)):
                self.assertIn("incomplete or damaged", self.restore(damaged, *options, code=2))
        self.assert_untouched()

        (self.data / "large").unlink()
        with self.piped("restore", "db", "-") as client:
            out, err = client.communicate(gzip.compress(good), 60)
        self.assertIn(b"the checksum is correct; the archive is of db", out, err)
        self.assertEqual((self.data / "large").read_bytes(), LARGE[:1_000_000])

    def test_an_archive_of_another_service_or_without_a_manifest_must_be_accepted(self) -> None:
        self.deploy("wiki")
        self.works("backup", "wiki", "wiki.tar", "--live")
        self.file.write_bytes(archive(("rows", b"new\n")))
        for file, why in (("wiki.tar", "data of wiki, not of db"), ("db.tar", "no manifest")):
            for options in (("--yes",), ("--dry-run",), ("--accept", "data:wiki")):
                self.assertRegex(self.works("restore", "db", file, *options, code=1), why + ".*--accept data:db")
        with network_of(self.ctl), self.client() as client:
            with self.assertRaises(p2p.RiskNotAccepted) as refused:
                client.restore_service("db", self.ctl.home / "wiki.tar")
            tried = client.restore_service("db", self.ctl.home / "wiki.tar", accept=refused.exception.accept, dry_run=True)
        self.assertEqual((tried.archive["service"], tried.state), ("wiki", None))
        self.assert_untouched()
        self.works("restore", "db", "wiki.tar", "--accept", "data:db")
        self.assertEqual(self.log()[-1], "start first")

    def test_the_answer_on_a_terminal_restores_the_archive_from_its_beginning(self) -> None:
        self.file.write_bytes(archive(("rows", b"new\n"), ("large", LARGE)))
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        screen = bytearray()

        def asks() -> bool:
            if select.select([keyboard], [], [], 0)[0]:
                screen.extend(os.read(keyboard, 65536))
            return b"This accepts data:db. Continue?" in screen

        with subprocess.Popen(self.ctl.words("service", "restore", "db", self.file), env=self.ctl.env, stdin=terminal,
                              stdout=subprocess.DEVNULL, stderr=terminal) as restore:
            try:
                until(asks, screen.decode, 60)
                self.assert_untouched()
                os.write(keyboard, b"y\n")
                until(lambda: asks() and restore.poll() is not None, screen.decode, 120)
            finally:
                restore.kill()
        self.assertEqual((restore.returncode, self.log()[-1]), (0, "start new"), screen)
        self.assertTrue((self.data / "large").read_bytes() == LARGE)

    def test_after_a_reported_loss_a_backup_writes_only_a_new_file(self) -> None:
        self.deploy("cache", SETTINGS.replace("stateful = true\n", ""))
        data = self.db2.state / "nodes/8001/data/cache"
        (data / "rows").write_text("precious\n")
        self.works("backup", "cache", "db.tar", "--live")
        good = self.file.read_bytes()
        self.lose(data)

        for words in (("db.tar", "--yes"), ("db.tar", "--live"), ("db.tar", "--dry-run"), ("-",), ("/dev/null",)):
            ran = self.ctl.ran("service", "backup", "cache", *words)
            self.assertRegex(ran.stderr, "without its data.*--accept data:cache")
            self.assertEqual((ran.returncode, "ustar" in ran.stdout), (1, False))
        with network_of(self.ctl), self.client() as client:
            self.assertRaises(p2p.RiskNotAccepted, client.backup_service, "cache", self.file, dry_run=True)
            self.assertRaises(p2p.RiskNotAccepted, client.backup_service, "cache", io.BytesIO())
            self.assertRaises(p2p.RiskNotAccepted, client.open_channel, "db2", "backup", {"service": "cache"})
            self.assertEqual(client.backup_service("cache", self.ctl.home / "python.tar", live=True).entries, 1)
        self.assertEqual(self.file.read_bytes(), good)

        self.works("backup", "cache", "new.tar", "--live")
        self.works("backup", "cache", "new.tar", "--live", "--accept", "data:cache")
        self.db2.stop(signal.SIGKILL)
        self.db2.start("worker", ready=False)
        until(lambda: self.ctl.ran("service", "restore", "cache", "db.tar", "--dry-run").returncode == 0, self.db2.text, 60)
        (self.ctl.home / "plain.tar").write_bytes(archive(("rows", b"new\n")))
        for file, why in ("new.tar", "made after the loss"), ("plain.tar", "nothing proves"):
            self.assertRegex(self.works("restore", "cache", file, "--accept", "data:cache"), "data_lost stays.*" + why)
        self.works("backup", "cache", "new.tar", "--live", code=1)
        self.assertNotIn("data_lost", self.works("restore", "cache", "db.tar"))
        self.assertNotIn("data_lost", self.ctl.ran("status").stdout)
        self.works("backup", "cache", "new.tar", "--live")
        with tarfile.open(self.ctl.home / "new.tar") as tar:
            self.assertEqual(tar.extractfile("rows").read(), b"precious\n")

    def test_a_restore_ends_the_report_of_its_loss_after_the_writer_and_the_node_were_away_but_not_that_of_the_next(self) -> None:
        self.deploy("photos", SETTINGS.replace("stateful = true\n", ""))
        data = self.db2.state / "nodes/8001/data/photos"
        (data / "rows").write_text("precious\n")
        self.works("backup", "photos", "photos.tar", "--live")
        self.lose(data)
        token = self.ctl.run("token", "issue", "--role", "admin").strip()
        self.ctl.stop()
        restored = self.ctl.ran("service", "restore", "photos", "photos.tar", "--node", "db2", "--coord", self.db2.at,
                                env={"P2P_API_TOKEN": token})
        self.assertIn("ends when the writer has heard", restored.stderr)
        self.db2.stop(signal.SIGKILL)
        self.ctl.start("coordinator")
        until(lambda: "data_lost" in self.ctl.ran("status").stdout, self.ctl.text, 60)
        self.db2.start("worker", ready=False)
        until(lambda: self.ctl.ran("service", "backup", "photos", "photos.tar", "--live").returncode == 0, self.db2.text, 90)
        self.assertNotIn("data_lost", self.ctl.ran("status").stdout)

        self.lose(data)
        self.assertIn("made after the loss",
                      self.works("backup", "photos", "empty.tar") + self.works("restore", "photos", "empty.tar"))
        self.works("accept-loss", "photos", "--node", "db2")
        until(lambda: self.net.answers(self.ctl, "db1"), self.db1.text, 60)

    def test_a_loss_that_the_writer_has_not_heard_of_protects_the_archive_too(self) -> None:
        self.deploy("mail", SETTINGS.replace("stateful = true\n", ""))
        data = self.db2.state / "nodes/8001/data/mail"
        (data / "rows").write_text("precious\n")
        self.works("backup", "mail", "mail.tar", "--live")
        good = (self.ctl.home / "mail.tar").read_bytes()
        token = self.ctl.run("token", "issue", "--role", "admin").strip()
        self.db2.stop(signal.SIGTERM)
        self.ctl.stop()
        try:
            shutil.rmtree(data)
            self.db2.start("worker", ready=False)
            until(lambda: "mail: running as pid" in self.db2.text().rpartition("no coordinator has responded")[2]
                  and (data / "rows").exists(), self.db2.text, 90)
            ran = self.ctl.ran("service", "backup", "mail", "mail.tar", "--live", "--node", "db2", "--coord", self.db2.at,
                               env={"P2P_API_TOKEN": token})
        finally:
            self.ctl.start("coordinator")
            until(lambda: "data_lost" in self.ctl.ran("status").stdout, self.ctl.text, 60)
            self.works("accept-loss", "mail", "--node", "db2")
            until(lambda: self.net.answers(self.ctl, "db1"), self.db1.text, 60)
        self.assertIn("without its data", ran.stderr)
        self.assertEqual((self.ctl.home / "mail.tar").read_bytes(), good)

    def test_a_refusal_by_the_machine_of_the_copy_reaches_the_client_with_its_risks(self) -> None:
        (folder := self.ctl.home / "ledger").mkdir()
        (folder / "main.py").write_text(LEDGER)
        self.ctl.run("deploy", "ledger", "--node", "db2", "--healthy-for", "0s")
        until(lambda: self.ctl.run("call", "accounts.write", "text=good") is not None, self.ctl.text, 30)
        self.works("backup", "ledger", "ledger.tar", "--live")
        self.await_known_data("ledger")
        self.lose(self.db2.state / "nodes/8001/data/accounts")
        # Only db2 knows which folder has the service of this name.
        with network_of(self.ctl), self.client() as client, self.assertRaises(p2p.RiskNotAccepted) as refused:
            client.open_channel("db2", "backup", {"service": "accounts"})
        self.assertEqual(list(refused.exception.accept), ["data:ledger"])
        self.works("accept-loss", "ledger", "--node", "db2")


if __name__ == "__main__":
    unittest.main()
