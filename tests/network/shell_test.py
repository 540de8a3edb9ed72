"""Shells between machines end with their user's access."""

import os
import signal
import subprocess
import unittest

from testbed.network.machines import NetworkCase, cluster
from testbed.network.running_work import is_running
from testbed.wire import until


class Shells(NetworkCase):
    def open_shell(self, machine):
        """The client, and the pids of the task, the shell and a job. The last two ignore SIGHUP."""
        client = self.enterContext(subprocess.Popen(machine.words("shell", "web2"), env=machine.env, text=True, bufsize=1,
                                                    stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.addCleanup(client.kill)
        client.stdin.write("trap '' HUP; sleep 100 & echo pids $PPID $$ $!\n")
        pids = next(line for line in client.stdout if line.startswith("pids")).split()[1:]
        for pid in pids:
            self.addCleanup(lambda pid=pid: is_running(pid) and os.kill(int(pid), signal.SIGKILL))
        return client, pids

    def test_revocation_kills_attached_and_detached_shells_also_after_a_restart(self):
        net = self.enterContext(cluster("web1", "web2", spare=("laptop",)))
        first, second, laptop = (net[name] for name in ("web1", "web2", "laptop"))
        laptop.run(*first.run("user", "add", "ann", "--role", "admin").split()[1:])
        (attached, attached_pids), (killed, detached_pids) = self.open_shell(laptop), self.open_shell(laptop)
        other, _ = self.open_shell(first)
        killed.kill()
        second.stop()
        second.start("worker")
        attached.stdin.write("echo back\n")
        self.assertEqual(attached.stdout.readline(), "back\n")
        self.assertTrue(all(map(is_running, attached_pids + detached_pids)))

        first.run("user", "rm", "ann", "--yes")
        self.assertEqual(attached.wait(30), 255)
        until(lambda: not any(map(is_running, attached_pids + detached_pids)), "the shells and their jobs are killed")
        until(lambda: first.run("audit", "--action", "shell.end").count("access was revoked") == 2, "both ends are recorded")
        self.assertEqual(other.communicate("echo untouched\n", 30)[0], "untouched\n")


if __name__ == "__main__":
    unittest.main()
