"""A service is deployed to several machines: over node links, from the table that the coordinator signs."""

import os
import signal
import time
import unittest

from small_disks import fill_disk, small_disk
from testbed.local.deployed_service import SOURCE
from testbed.network.machines import Machines, NetworkCase, cluster
from testbed.wire import until


class Deploying(NetworkCase):
    @staticmethod
    def folder(machine, word):
        folder = machine.home / "work/greeter"
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "main.py").write_text(SOURCE.format(word=word))
        os.chown(folder, machine.user, machine.user)
        return folder

    def wait_version(self, machine, word):
        until(
            lambda: word in machine.ran("call", "greeter.version", "--target", "local").stdout,
            lambda: machine.run("deploy", "ls") + machine.text()[-3000:],
            60,
        )

    def test_a_version_reaches_all_machines_and_those_that_return(self):
        with cluster("web1", "web2", "web3") as net:
            first, second, third = (net[name] for name in ("web1", "web2", "web3"))
            printed = first.run("deploy", self.folder(first, "one"), "--healthy-for", "1s", "--batch", "50%")
            self.assertIn("runs on 3 nodes", printed)
            for machine in (first, second, third):
                self.wait_version(machine, "one")

            third.stop(signal.SIGKILL)
            until(lambda: first.nodes("dead") == ["web3"], lambda: first.run("nodes"), 60)
            printed = first.run("deploy", self.folder(first, "two"), "--healthy-for", "1s", code=7)
            self.assertIn("greeter on web3: the machine is off; the change is pending", printed)
            third.start("worker")
            self.wait_version(third, "two")

            refused = second.ran("deploy", "rm", "greeter", "--yes")
            self.assertIn(first.at, refused.stdout + refused.stderr)
            first.run("deploy", "rollback", "greeter")
            self.wait_version(third, "one")

    def test_a_deployment_of_local_mode_reaches_a_machine_that_joins_later(self):
        with Machines("web1", "web2") as net:
            first, second = net["web1"], net["web2"]
            first.start("coordinator", "--node-id", "web1")
            first.run("deploy", self.folder(first, "one"), "--healthy-for", "100ms")
            first.stop()
            first.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1")
            second.joins(first)
            self.wait_version(second, "one")

    def assert_disk_full(self, machine, ran, code):
        self.assertEqual(ran.returncode, code, ran.stdout + ran.stderr)
        self.assertIn("No space left on device", ran.stdout + ran.stderr)
        left = [*(path for pattern in ("*.part", "*.index", "chunks/*/*") for path in (machine.state / "packages").glob(pattern)),
                *(machine.home / "services/.deploy/new").glob("*")]
        self.assertEqual(left, [])

    def test_a_full_disk_on_a_node_fails_its_batch_and_leaves_nothing_behind(self):
        with cluster("web1", spare=("web2",)) as net, small_disk(net["web2"]):
            first, second = net["web1"], net["web2"]
            second.joins(first)
            first.wait_nodes("web1", "web2")
            deploy = ("deploy", self.folder(first, "one"), "--node", "web2", "--healthy-for", "100ms")
            first.run(*deploy)
            data = self.folder(first, "two") / "data"
            for size in (12_000_000, 5_000_000):  # too much to download, and too much to unpack
                data.write_bytes(os.urandom(size))
                self.assert_disk_full(second, first.ran(*deploy), 7)
                self.assertEqual(len(list((second.state / "packages").glob("*.tar"))), 1)
            data.unlink()
            filler = fill_disk(second)
            self.assert_disk_full(second, first.ran(*deploy), 7)
            self.wait_version(second, "one")
            filler.unlink()
            first.run(*deploy)
            self.wait_version(second, "two")

    def test_a_slow_node_is_not_failed_for_a_disk_that_was_full_before_the_rollout(self):
        with Machines("web1", "web2") as net, small_disk(net["web2"]):
            first, second = net["web1"], net["web2"]
            for machine in first, second:  # gossip overlooks the pause below
                machine.env |= {"P2P_GOSSIP_PROBE_INTERVAL": "2s", "P2P_GOSSIP_PROBE_TIMEOUT": "1500ms"}
            first.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1")
            second.joins(first)
            first.wait_nodes("web1", "web2")
            deploy = ("deploy", self.folder(first, "one"), "--node", "web2", "--healthy-for", "100ms")
            filler = fill_disk(second)
            self.assert_disk_full(second, first.ran(*deploy), 7)
            table = first.state / "deployments.json"
            before = table.read_bytes()
            with second.output_rule("tcp dport 8001 counter drop"):  # it cannot fetch the table, and so keeps its problem
                filler.unlink()
                command = first.beside(*deploy)
                while table.read_bytes() == before and command.poll() is None:
                    pass  # without a pause, because the node reports again within milliseconds
                second.node.send_signal(signal.SIGSTOP)
                time.sleep(1.2)  # the writer has only the report from before the commit
                second.node.send_signal(signal.SIGCONT)
            self.assertEqual(command.wait(60), 0, first.text()[-3000:])
            self.wait_version(second, "one")

    def test_a_full_disk_on_the_coordinator_ends_the_command_with_the_cause(self):
        with Machines("web1", "laptop") as net, small_disk(net["web1"]):
            first, folder = net["web1"], self.folder(net["laptop"], "one")
            first.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1")
            (folder / "data").write_bytes(os.urandom(12_000_000))
            refused = first.ran("deploy", folder)
            self.assert_disk_full(first, refused, 3)
            self.assertRegex(refused.stderr, r"disk full \(No space left on device\).*nothing was deployed")
            (folder / "data").unlink()
            first.run("deploy", folder, "--healthy-for", "5s", "--detach")
            self.wait_version(first, "one")
            filler = fill_disk(first)
            self.assert_disk_full(first, first.ran("deploy", "watch", "greeter"), 3)
            filler.unlink()
            until(lambda: first.ran("deploy", "watch", "greeter").returncode == 0, first.text, 60)


if __name__ == "__main__":
    unittest.main()
