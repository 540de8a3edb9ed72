"""Long-lived clients notice a lost connection within 35 s, and take neither a slow link nor a paused reader for one."""

import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import time
import unittest

from standby_kit import StandbyCase
from testbed.network.machines import IP, cluster, done, network_of
from testbed.wire import until

CLIENT = pathlib.Path(__file__).resolve().parents[2] / "sdk/client/p2p_client"
PROMISED_SECONDS = 35 + 5  # and some for a busy machine
SIZE = 32 << 20


class LostConnections(StandbyCase):
    def log_in(self, machine):
        machine.run(*self.hub.run("user", "add", machine.name, "--role", "admin").split()[1:])
        shutil.copytree(CLIENT, machine.home / "p2p_client")
        with (machine.home / "big").open("wb") as file:
            file.truncate(SIZE)

    def limit(self, machine, rate):
        done(IP, "netns", "exec", machine.space, shutil.which("tc", path="/usr/sbin:/sbin:/usr/bin"),
             *f"qdisc replace dev eth0 root tbf rate {rate} burst 32k latency 200ms".split())

    def spawn(self, machine, *args, program=None, stdin=subprocess.PIPE):
        process = self.enterContext(subprocess.Popen(machine.words(*args, program=program), env=machine.env, cwd=machine.home,
                                                     text=True, bufsize=1, stdin=stdin, stdout=subprocess.PIPE,
                                                     stderr=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def start_copies(self, machine):
        """One by the command and one by the Python client."""
        folder = self.web.home / machine.name
        self.web.tool("mkdir", folder)
        self.limit(machine, "2mbit")
        script = f"import p2p_client; print(p2p_client.Cluster().cp('big', 'web:{folder}/python')[0].error)"
        command = self.spawn(machine, "cp", "big", f"web:{folder}/command")
        until(lambda: any(part.stat().st_size for part in folder.iterdir()), "there is something to resume")
        return folder, (command, self.spawn(machine, "-c", script, program="/usr/bin/python3"))

    def test_clients_fail_over_or_exit_and_a_repeated_copy_resumes(self):
        """All at once, since each takes half a minute: `moved` gets another address, and the coordinator of `left` hangs."""
        net = self.enterContext(cluster("hub", "web", spare=("hub2", "moved", "left", "slow")))
        self.hub, self.web, hub2, moved, left, slow = (net[name] for name in ("hub", "web", "hub2", "moved", "left", "slow"))
        self.add_standby(hub2, self.hub)
        for machine in (moved, left, slow):
            self.log_in(machine)
        for machine in (moved, slow):
            until(lambda: machine.ran("login", hub2.at).returncode == 0, "the standby knows the user")
        with network_of(self.web):
            server = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        server.settimeout(30)
        port = server.getsockname()[1]

        events = self.spawn(left, "events", "--timeout", "3m")
        shell = self.spawn(left, "shell", "web")
        shell.stdin.write("word=kept; echo ready\n")
        self.assertEqual(shell.stdout.readline(), "ready\n")
        local_port = int(self.spawn(left, "forward", "web", port, "--local", "0").stdout.readline().split(":")[1])
        paused = self.spawn(slow, "forward", "web", port, "--stdio", stdin=self.enterContext((slow.home / "big").open()))
        paused_end = self.enterContext(server.accept()[0])
        doomed = []
        for machine in (moved, left):
            doomed += [self.spawn(machine, "forward", "web", port, "--stdio"), self.spawn(machine, "logs", "-f", "--tail", "1")]
            self.enterContext(server.accept()[0])
            doomed[-1].stdout.readline()
        folders, (*lost_copies, slow_copies) = zip(*map(self.start_copies, (moved, left, slow)))
        until(lambda: all(len(os.listdir(folder)) == 2 for folder in folders), "all copies have begun")

        net.change_address("moved", moved.address.rpartition(".")[0] + ".99")
        self.hub.node.send_signal(signal.SIGSTOP)
        self.addCleanup(self.hub.node.send_signal, signal.SIGCONT)
        deadline = time.monotonic() + PROMISED_SECONDS
        for machine in (moved, left):
            self.limit(machine, "1gbit")
        repeated = self.spawn(moved, "cp", "big", f"web:{folders[0]}/command", "-o", "json")
        for process in doomed:
            process.stdin.write("unanswered\n")

        self.assertEqual(shell.communicate("echo $word\n", deadline - time.monotonic())[0], "kept\n")
        with network_of(left), socket.create_connection(("127.0.0.1", local_port)):
            server.accept()[0].close()
        for process in doomed:
            self.assertNotEqual(process.wait(deadline - time.monotonic()), 0, process.args)
        for command, python in lost_copies:
            self.assertEqual(command.wait(deadline - time.monotonic()), 7)
            self.assertIn("was lost", command.stderr.read())
            python.wait(deadline - time.monotonic())
            self.assertIn("was lost", python.stdout.read())
        self.assertTrue(any(f"{hub2.at} is responding" in line for line in events.stderr))
        self.assertIn("resumed after", repeated.communicate(timeout=30)[0])
        self.assertEqual((folders[0] / "command").stat().st_size, SIZE)

        self.limit(slow, "1gbit")
        paused_end.settimeout(30)
        self.assertEqual(sum(map(len, iter(lambda: paused_end.recv(1 << 20), b""))), SIZE)
        paused_end.close()
        self.assertEqual([process.wait(30) for process in (paused, *slow_copies)], [0, 0, 0])
        self.assertEqual({file.name: file.stat().st_size for file in folders[2].iterdir()}, {"command": SIZE, "python": SIZE})

    def test_the_saved_nodes_stay_current(self):
        net = self.enterContext(cluster("hub", spare=("web", "laptop")))
        self.hub, web, laptop = net["hub"], net["web"], net["laptop"]
        self.log_in(laptop)
        web.joins(self.hub)
        laptop.wait_nodes("hub", "web")
        saved, = (laptop.home / ".cache/p2p_admin").glob("token-*-nodes")
        self.assertIn(web.at, json.loads(saved.read_text()))

        saved.write_text(json.dumps([self.hub.at]))
        os.utime(saved, (0, 0))
        laptop.run("whoami")
        self.hub.stop(signal.SIGKILL)
        self.assertIn("web", laptop.nodes())


if __name__ == "__main__":
    unittest.main()
