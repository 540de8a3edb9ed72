"""Backups and restores meet commands, release commands, drains and services of other kinds."""

import re
import time
import unittest

from backup_kit import SETTINGS, BackupCase, archive
from testbed.wire import until

LEDGER = """from service_framework import BaseService, service_method

class Run(BaseService):
    SERVICE_NAME = "accounts"

    @service_method(public=True)
    async def rows(self) -> str:
        return (self.data_dir / "rows").read_text()
"""


class BackupConflicts(BackupCase):
    def release(self, command):
        (self.ctl.home / "db/service.toml").write_text(f"{SETTINGS}release = ['sh', '-c', '{command}']\n")
        return self.ctl.beside("deploy", "db", "--node", "db1", "--healthy-for", "0s")

    def test_a_copy_on_hold_is_not_taken_for_a_disabled_one(self):
        with self.stalled_backup() as client:
            until(lambda: "being backed up" in self.ctl.ran("status").stdout, lambda: self.ctl.ran("status"), 30)
            self.assertNotIn("service enable db", self.ctl.ran("status").stdout)
            plan = self.ctl.ran("deploy", "db", "--node", "db1", "--dry-run")
            self.assertNotRegex(plan.stdout + plan.stderr, "disabled|service enable")
            drain = self.ctl.ran("drain", "db1")
            self.assertNotEqual(drain.returncode, 0, drain)
            self.assertIn("no ready copy remains", drain.stderr)
            client.communicate(timeout=60)
        self.assertEqual(client.returncode, 0)

    def test_commands_are_refused_during_a_backup_and_a_release_command_waits(self):
        with self.stalled_backup() as client:
            said = self.ctl.run("run", "--in", "db", "--", 'touch "$DATA_DIR/dump"', code=7)
            self.assertIn("a backup or restore is using", said)
            rollout = self.release("touch $DATA_DIR/migrated")
            time.sleep(4)
            self.assertEqual((rollout.poll(), (self.data / "migrated").exists()), (None, False))
            client.communicate(timeout=60)
        self.assertEqual((client.returncode, rollout.wait(60)), (0, 0), self.ctl.text()[-2000:])
        self.assertTrue((self.data / "migrated").exists())

    def test_a_restore_waits_for_a_release_command_even_if_the_copy_is_down(self):
        self.restore(archive(("broken", b"")), code=3)
        rollout = self.release("cd $DATA_DIR; rm broken; touch begun; sleep 4; touch ended")
        until((self.data / "begun").exists, self.ctl.text, 60)
        self.restore(archive(("rows", b"new\n")))
        self.assertTrue((self.data / ".p2p-restore/replaced-1/ended").exists())
        self.assertEqual(rollout.wait(60), 0, self.ctl.text()[-2000:])

    def test_a_running_command_is_named_and_its_write_fails_the_backup(self):
        job = self.ctl.beside("run", "--in", "db", "--",
                              'cd "$DATA_DIR"; touch began; until [ -e ../go ]; do sleep 0.1; done; echo late >began')
        until((self.data / "began").exists, self.ctl.text, 60)
        with self.stalled_backup() as client:
            self.data.with_name("go").touch()
            self.assertEqual(job.wait(60), 0)
            said = client.communicate(timeout=60)[1].decode()
        self.assertNotEqual(client.returncode, 0)
        self.assertRegex(said, r"(?s)still running.*sh \(pid.*the data has changed.*began")
        self.await_log("stop", "start old")

    def test_a_job_that_has_waited_for_the_machine_leaves_its_lost_data_missing(self):
        until(lambda: "data_nodes" in (self.ctl.state / "deployments.json").read_text(), "the writer knows of the data", 90)
        jobs, fill = [], ("--", 'echo filled >"$DATA_DIR/rows"')

        def lose_data():
            until(lambda: "db1" not in self.ctl.nodes(), self.ctl.text, 90)
            (self.data / "rows").unlink()
            said = self.ctl.run("run", "--in", "db", "--wait-offline", "2m", *fill, code=7)
            jobs.append(re.search(r"jobs attach (\S+)", said)[1])
        self.restart_node(lose_data)
        until(lambda: "db: its data is missing on this machine" in str(self.ctl.ran("jobs", "attach", jobs[0])),
              lambda: self.ctl.ran("jobs", "attach", jobs[0]), 60)
        until(lambda: "stateful_data_missing" in self.ctl.ran("status", "-o", "json").stdout, lambda: self.ctl.ran("status"), 90)
        self.assertIn("is missing", self.ctl.run("run", "--in", "db", "--node", "db1*", *fill, code=7))
        self.assertFalse((self.data / "rows").exists())
        ran = self.ctl.ran("run", "--in", "db", "--node", "db1", *fill)
        self.assertIn("any file in DATA_DIR lets the copy start", ran.stderr)
        self.assertEqual((self.data / "rows").read_text(), "filled\n")

    def test_a_service_with_another_name_finds_its_restored_data_and_a_removed_one_is_refused(self):
        (folder := self.ctl.home / "ledger").mkdir()
        (folder / "main.py").write_text(LEDGER)
        (folder / "service.toml").write_text("stateful = true\n")
        self.ctl.run("deploy", "ledger", "--node", "db1", "--healthy-for", "0s")
        (self.ctl.home / "ledger.tar").write_bytes(archive(("rows", b"restored")))
        self.works("restore", "ledger", "ledger.tar", "--node", "db2", "--accept", "data")
        self.assertEqual((self.db2.state / "nodes/8001/data/accounts/rows").read_text(), "restored")
        self.ctl.run("deploy", "rm", "ledger", "--yes")
        refused = self.ctl.ran("service", "restore", "ledger", "ledger.tar", "--node", "ctl")
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("deploy it first", refused.stderr)

    def test_a_command_has_a_port_while_the_copy_is_down(self):
        (folder := self.ctl.home / "site").mkdir()
        (folder / "service.toml").write_text('[program]\nport = "auto"\nrun = ["python3", "-m", "http.server", "${PORT}"]\n'
                                             'release = ["sh", "-c", "printenv PORT"]\n')
        self.ctl.run("deploy", "site", "--node", "db2", "--healthy-for", "0s")
        self.works("disable", "site", "--node", "db2", "--yes")
        self.assertEqual(self.ctl.run("run", "--in", "site", "--", "printenv PORT"), "db2 | 0\n")


if __name__ == "__main__":
    unittest.main()
