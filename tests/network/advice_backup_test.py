"""Each problem of an interrupted restore is caused, and ends when its advice is followed."""

import io
import re
import unittest
import warnings
from unittest import mock

import p2p_client as p2p
from backup_kit import BackupCase, archive
from p2p_client import service_data
from testbed.network.machines import done, network_of
from testbed.wire import until


class InterruptedRestores(BackupCase):
    def await_problem(self, code, is_listed=True):
        until(lambda: (code in self.ctl.ran("status", "-o", "json").stdout) == is_listed, lambda: self.ctl.ran("status"), 60)
        return " ".join(self.ctl.ran("status").stdout.split())

    def test_restore_unsettled_ends_when_its_cause_is_removed(self):
        work = self.data / ".p2p-restore"

        def cut_while_replacing():
            for part in ("outgoing", "placing"):
                (work / part).mkdir(parents=True)
            (self.data / "rows").rename(work / "outgoing/rows")
            (work / "placing/rows").write_text("new\n")
            (marker := self.data.parents[1] / "restores").write_text("db replacing\n")
            done("chown", "-R", self.db1.user, work, marker)
            (work / "placing").chmod(0)
        self.restart_node(cut_while_replacing)
        said = self.await_problem("restore_unsettled")
        self.assertRegex(said, "cannot be completed or undone.*: .*placing.*remove that cause")
        self.assertNotIn("service enable", said)
        (work / "placing").chmod(0o700)
        until(lambda: "start new" in self.log(), self.db1.text, 60)
        self.await_problem("restore_unsettled", False)

    def test_restore_not_moved_ends_with_the_move(self):
        upload = service_data._upload

        async def die_after_upload(*arguments):
            await upload(*arguments)
            raise InterruptedError
        with network_of(self.ctl), p2p.Cluster(environ={"HOME": str(self.ctl.home)}) as client, warnings.catch_warnings():
            warnings.simplefilter("ignore", p2p.ClusterWarning)
            with mock.patch.object(service_data, "_upload", die_after_upload), self.assertRaises(InterruptedError):
                client.restore_service("db", io.BytesIO(archive(("rows", b"moved\n"))), node="db2", accept="data")
        self.ctl.run(*re.search("`p2p_admin (service move .*?)`", self.await_problem("restore_not_moved"))[1].split())
        self.await_problem("restore_not_moved", False)
        log = self.db2.state / "nodes/8001/data/db.log"
        until(lambda: log.exists() and self.log(self.db2) == ["start moved"], self.db2.text, 60)
        self.restore(archive(("rows", b"old\n")), "--node", "db1")


if __name__ == "__main__":
    unittest.main()
