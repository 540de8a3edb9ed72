"""What a user's mistakes with `service backup` and `service restore` cost, and what the commands say about them."""

import io
import os
import re
import shutil
import signal
import tarfile
import unittest
import warnings
from unittest import mock

import p2p_client as p2p
from backup_kit import SETTINGS, BackupCase, archive
from testbed.network.machines import done, network_of
from testbed.wire import until


class BackupMistakes(BackupCase):
    def set_aside(self):
        return sorted(each.name for each in (self.data / ".p2p-restore").iterdir() if each.is_dir())

    def go_back(self, said):
        """Follows the first advice in the output."""
        folder, options = re.search(r"`tar c -C (\S+) \. \| p2p_admin service restore db - (.*?)`", said).groups()
        done("tar", "cf", self.file, "-C", folder, ".")
        self.works("restore", "db", "db.tar", *options.split())
        self.assertEqual(self.log()[-1], "start old")

    def test_a_second_restore_of_a_corrupt_archive_keeps_the_original_data(self):
        corrupt = archive(("rows", b"junk\n"), ("broken", b""))
        self.assertIn("to go back", self.restore(corrupt, code=3))
        self.go_back(self.restore(corrupt, code=3))
        self.assertEqual(self.set_aside(), ["former", "replaced-1", "replaced-2"])
        self.assertNotIn("earlier restore", self.restore(archive(("rows", b"new\n"))))
        until(lambda: self.set_aside() == ["former"], self.set_aside, 60)

    def test_a_restore_that_would_set_aside_too_much_is_refused_and_deletes_nothing(self):
        wrapped = archive(("wrap/rows", b"new\n"))
        for _ in range(6):
            self.restore(wrapped)
        full, log = ["former", *(f"replaced-{number}" for number in range(1, 6))], self.log()
        self.assertEqual(self.set_aside(), full)
        said = self.restore(archive(("rows", b"new\n")), code=1)
        self.assertIn("nothing was replaced", said)
        self.assertEqual((self.set_aside(), self.log()), (full, log))
        self.ctl.run("run", "--in", "db", "--node", "db1", "--", re.search("'(rm -r .*)'`", said)[1])
        self.restore(archive(("rows", b"new\n")))
        self.assertEqual(self.log()[-1], "start new")
        self.assertEqual((self.data / ".p2p-restore/former/rows").read_text(), "old\n")
        shutil.rmtree(self.data / ".p2p-restore")

    def test_a_restore_replaces_data_whose_folder_has_lost_its_permissions(self):
        self.restore(archive(("rows", b"new\n"), ("base/table", b"damaged\n")))
        (self.data / "base").chmod(0)
        self.restore(archive(("rows", b"new\n"), ("base/table", b"good\n")))
        self.assertEqual((self.data / "base/table").read_text(), "good\n")
        self.assertEqual((self.data / ".p2p-restore/former/base").stat().st_mode & 0o777, 0)
        self.restore(archive(("rows", b"new\n")))
        self.assertEqual((self.data / ".p2p-restore/former/base/table").read_text(), "good\n")

    def test_an_archive_with_a_wrapping_folder_deletes_nothing(self):
        for _ in range(3):
            said = self.restore(archive(("wrap/rows", b"new\n")))
        self.go_back(said)

    def test_a_backup_warns_of_a_misleading_name_and_an_altered_time_but_not_of_former_data(self):
        self.restore(archive(("rows", b"new\n")))
        self.assertNotIn("warning", self.works("backup", "db", "db.tar", "--live"))
        os.utime(self.data / "rows", (0, -315_000_000))
        self.assertRegex(self.works("backup", "db", "db.tgz", "--live"), "(?s)plain tar file.*rows: its time is not between 1970")
        done("tar", "cf", self.file, "-C", self.data, "rows")
        self.works("restore", "db", "db.tar", "--accept", "data")
        self.assertEqual((self.data / "rows").stat().st_mtime, -315_000_000)

    def test_a_backup_of_an_empty_folder_does_not_stop_a_copy_that_needs_its_data_to_start(self):
        self.restore(archive(("rows", b"new\n")))
        until(lambda: "data_nodes" in (self.db1.state / "deployments.json").read_text(), self.db1.text, 60)
        before = self.log()
        (self.data / "rows").unlink()
        self.assertIn("is empty; `p2p_admin deploy ls db`", self.works("backup", "db", "db.tar", code=5))
        self.assertEqual(self.log(), before)

    def test_a_backup_has_the_file_that_the_copy_writes_only_as_it_stops(self):
        (folder := self.ctl.home / "memory").mkdir()
        (folder / "service.toml").write_text(SETTINGS)
        (folder / "db.sh").write_text("""trap 'echo saved >"$DATA_DIR/dump"; exit' TERM; while :; do sleep 0.05; done""")
        self.ctl.run("deploy", "memory", "--node", "db2", "--healthy-for", "0s")
        self.works("backup", "memory", "memory.tar")
        with tarfile.open(self.ctl.home / "memory.tar") as tar:
            self.assertEqual(tar.extractfile("dump").read(), b"saved\n")

    def test_a_backup_can_be_repeated_just_after_ctrl_c(self):
        with self.stalled_backup() as client:
            client.send_signal(signal.SIGINT)
            client.wait(30)
            self.works("backup", "db", "db.tar")

    def test_a_dash_is_a_standard_stream_in_python_too(self):
        with network_of(self.ctl), p2p.Cluster(environ={"HOME": str(self.ctl.home)}) as client, warnings.catch_warnings():
            warnings.simplefilter("error", p2p.ClusterWarning)
            with mock.patch("sys.stdout", stream := io.TextIOWrapper(io.BytesIO())):
                client.backup_service("db", "-", live=True)
            stream.buffer.seek(0)
            with mock.patch("sys.stdin", stream):
                self.assertEqual(client.restore_service("db", "-").entries, 1)
        self.assertFalse(os.path.exists("-"))

    def test_moving_there_and_back_has_the_plans_of_a_restore_and_shows_its_wait(self):
        self.works("disable", "db", "--node", "db1", "--yes")
        until(lambda: "stays stopped" in self.works("backup", "db", "db.tar", "--dry-run"), self.ctl.text, 30)
        self.assertNotIn("start it again", self.works("backup", "db", "db.tar"))
        self.works("restore", "db", "db.tar", "--node", "db2")
        until(lambda: not (self.db1.home / "services/db").exists(), self.db1.text, 60)
        until(lambda: self.ctl.ran("service", "restore", "db", "db.tar", "--node", "db1", "--dry-run").returncode == 0,
              self.ctl.text, 30)
        said = self.works("restore", "db", "db.tar", "--node", "db1")
        self.assertRegex(said, "(?s)on db2 has written since the backup is lost.*waiting for db on db1")
        self.assertNotRegex(said, "no data is copied|outdated files")


if __name__ == "__main__":
    unittest.main()
