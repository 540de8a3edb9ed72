"""The upgrade's rpm commands while another program has rpm's lock."""

import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import rpms

LOCKED = "error: can't create transaction lock on /var/lib/rpm/.rpm.lock (Resource temporarily unavailable)"


class RpmLock(unittest.TestCase):
    def restore(self, *errors):
        results = [subprocess.CompletedProcess([], int(bool(text)), "", text) for text in errors]
        with (tempfile.TemporaryDirectory() as folder, mock.patch("rpms.KEPT", Path(folder, "kept")), mock.patch("time.sleep"),
              mock.patch("subprocess.run", side_effect=results) as run):
            rpms.Rpms().restore([rpms.Package(Path(__file__), "p2p-admin", "1-1", "x86_64", 0)])
        return run.call_count

    def test_a_rollback_waits_for_the_lock(self):
        self.assertEqual(self.restore(LOCKED, LOCKED, ""), 3)

    def test_the_wait_is_bounded_and_other_failures_are_not_repeated(self):
        self.assertRaisesRegex(rpms.Failure, "transaction lock", self.restore, *[LOCKED] * 1000)
        self.assertRaisesRegex(rpms.Failure, "disk full", self.restore, "disk full", "")


if __name__ == "__main__":
    unittest.main()
