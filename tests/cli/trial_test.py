"""The command test: the cluster that the program starts and checks."""

import os
import pathlib
import signal
import unittest

from session import run, start
from testbed.local.node import Folders, main
from testbed.wire import until


class Trials(unittest.TestCase):
    def setUp(self):
        self.folders = Folders()
        self.addCleanup(self.folders.close)
        self.place = self.folders.path / "tmp"
        self.place.mkdir()
        self.env = {"TMPDIR": str(self.place)}

    def test_all_checks_pass_and_no_process_or_file_remains(self):
        done = run(self.folders, "test", env=self.env, seconds=280)
        self.assertEqual(done.code, 0, done)
        self.assertRegex(done.lines[-1], r"^(\d+) checks: \d+ ok, 0 failed, \d+ skipped   [\d.]+ s$")
        self.assertGreaterEqual(len(done.lines), 30)
        self.assertEqual(list(self.place.iterdir()), [])

    def test_ctrl_c_ends_it_with_its_nodes(self):
        process = start(self.folders, "test", env=self.env)
        self.addCleanup(lambda: (process.kill(), process.wait(10), process.stdout.close(), process.stderr.close()))
        self.assertIn(" up in ", process.stderr.readline())
        children = pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()
        self.assertEqual(len(children), 3)
        process.send_signal(signal.SIGINT)
        _, err = process.communicate(timeout=60)
        self.assertEqual((process.returncode, err), (130, "error: interrupted\n"))
        until(lambda: not any(os.path.exists(f"/proc/{child}") for child in children), "its nodes are gone")
        self.assertEqual(list(self.place.iterdir()), [])

    def test_logs_are_kept_if_the_cluster_does_not_start(self):
        done = run(self.folders, "test", "--timeout", "1ms", env=self.env)
        self.assertEqual(done.code, 3, done)
        self.assertIn("error: the nodes of the test cluster did not start\n", done.err)
        (folder,) = self.place.iterdir()
        self.assertIn(f"logs:  {folder}\n", done.err)
        self.assertTrue((folder / "coordinator.out").exists())


if __name__ == "__main__":
    main()
