"""A node for which pidfd_open fails, as on RHEL 8."""

import ctypes
import errno
import os
import signal
import struct
import subprocess
import unittest

from session import run
from testbed.local.node import Folders, Node, main
from testbed.wire import LOOP

PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, PIDFD_OPEN = 22, 38, 434


def refuse_pidfd_open(error):
    """For this process and its children. The latest filter decides the error."""
    load_number, skip_unless, give, failure, allowed = 0x20, 0x15, 6, 0x50000, 0x7FFF0000
    program = ctypes.create_string_buffer(struct.pack(
        "HBBI" * 4, load_number, 0, 0, 0, skip_unless, 0, 1, PIDFD_OPEN, give, 0, 0, failure | error, give, 0, 0, allowed))
    prctl = ctypes.CDLL(None).prctl
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
    prctl(PR_SET_SECCOMP, 2, struct.pack("HP", 4, ctypes.addressof(program)), 0, 0)


class NoPidfd(unittest.TestCase):
    def test_commands_run_and_processes_can_be_terminated(self):
        for error in errno.ENOSYS, errno.EPERM:
            refuse_pidfd_open(error)
            self.assertRaisesRegex(OSError, os.strerror(error), os.pidfd_open, os.getpid())
            folders = Folders()
            self.addCleanup(folders.close)
            node = Node(folders=folders)
            self.addCleanup(node.close)
            env = {"P2P_COORD": f"{LOOP}:{node.port}"}
            done = run(folders, "run", "--node", node.id, "--", "expr 6000 + 42", env=env)
            self.assertEqual((done.code, "6042" in done.out), (0, True), done)
            sleeper = subprocess.Popen(["sleep", "60"])
            self.addCleanup(sleeper.kill)
            done = run(folders, "call", "system.terminate_process", f"pid={sleeper.pid}", env=env)
            self.assertEqual(done.code, 0, done)
            self.assertEqual(sleeper.wait(10), -signal.SIGTERM)


if __name__ == "__main__":
    main()
