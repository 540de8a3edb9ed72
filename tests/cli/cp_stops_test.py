"""How cp ends early: after Ctrl-C, at --timeout, and after a failed batch."""

import fcntl
import os
import pathlib
import signal
import tempfile
import termios

from fleet import Fleet
from session import start
from testbed.local.node import main
from testbed.wire import until

AT_ONCE = 10  # seconds; a channel has 30 to open


class Stopping(Fleet):
    def setUp(self):
        self.place = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.file, self.copy = self.place / "file", self.place / "copy"
        self.file.write_bytes(os.urandom(3 << 20))

    def start(self, *words):
        process = self.enterContext(start(self.folders, "cp", *words, env=self.environment()))
        self.addCleanup(process.kill)
        return process

    def test_ctrl_c_does_not_wait_for_a_node_that_hangs(self):
        hung = self.workers[0].process
        hung.send_signal(signal.SIGSTOP)
        self.addCleanup(self.wait_together)
        self.addCleanup(hung.send_signal, signal.SIGCONT)
        process = self.start(self.file, f":{self.copy}", "--node", ",".join(self.ids), "--yes")
        self.assertIn(self.workers[1].id, process.stdout.readline())
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(AT_ONCE), 130)
        self.assertIn(f"{self.workers[0].id}: interrupted", process.stderr.read())

    def test_ctrl_c_does_not_wait_for_the_reader_of_standard_output(self):
        process = self.start(f"{self.coordinator.id}:{self.file}", "-")
        until(lambda: any(fcntl.ioctl(process.stdout, termios.FIONREAD, bytes(4))), "the first bytes arrive", 60)
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(AT_ONCE), 130)

    def test_the_timeout_does_not_wait_for_the_reader_of_standard_output(self):
        process = self.start(f"{self.coordinator.id}:{self.file}", "-", "--timeout", "2s")
        self.assertNotEqual(process.wait(2 + AT_ONCE), 0)

    def test_a_pipe_gets_the_whole_file(self):
        process = self.start(f"{self.coordinator.id}:{self.file}", "-")
        self.assertEqual((process.stdout.buffer.read() == self.file.read_bytes(), process.wait(60)), (True, 0))

    def test_the_nodes_after_a_failed_batch_are_called_skipped(self):
        words = "cp", self.file, f":{self.copy}", "--yes", "--batch", "1", "--validate", "false %s"
        done = self.cli(*words)
        self.assertEqual((done.code, [line.split()[1] for line in done.lines]), (7, ["failed", "skipped,", "skipped,"]))
        self.assertIn("3 nodes: 0 changed, 0 unchanged, 1 failed, 2 skipped\n", done.err)
        report = self.cli(*words, "-o", "json").json
        self.assertEqual([(row["status"], row.get("skipped")) for row in report["nodes"]],
                         [("failed", None), ("failed", True), ("failed", True)])
        self.assertEqual((report["failed"], report["skipped"], self.copy.exists()), (3, 2, False))


if __name__ == "__main__":
    main()
