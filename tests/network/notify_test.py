"""Notifications on several machines: failovers, a lost majority, planned reboots and a full disk."""

import signal
import unittest

from small_disks import fill_disk, small_disk
from testbed.local.notify_kit import Receiver
from testbed.network.dial_out import HubCase, HubNetwork
from testbed.network.machines import done
from testbed.network.quorum import QuorumCase
from testbed.network.receivers import receiver_on
from testbed.seeded.host import Host
from testbed.seeded.ledger import Ledger
from testbed.wire import until


def wait_beats(monitor: Receiver, count: int) -> None:
    count += len(monitor.messages)
    until(lambda: len(monitor.messages) >= count, "heartbeats", 90)


class Failover(QuorumCase):
    def test_the_survivors_continue_the_queue_and_announce_the_lost_writer_and_majority(self) -> None:
        self.start_three("web")
        ops = receiver_on(self, self.hubs, 9001, "ops", "--after", "3s")
        monitor = receiver_on(self, self.hubs, 9002, "monitor", "--heartbeat", "1s")
        self.assertEqual(list(self.net["web"].state.glob("notify*")), [])
        self.net["web"].stop(signal.SIGKILL)
        ops.wait("problem", kind="missing", nodes=["web"])

        ops.status = 502
        first = self.writer()
        other, third = self.others(first)
        other.ran("run", "--node", other.name, "--", "false")
        for machine in (other, third):
            until(lambda m=machine: "502" in m.run("notify", "ls"), self.logs, 60)
        self.assertRegex(third.ran("status").stdout, r"502 \([1-9]\d* waiting")
        first.stop(signal.SIGKILL)
        refused, ops.status = ops.attempts[-1][1], 200
        ops.wait("problem", kind="missing", nodes=[first.name])
        self.assertEqual(ops.messages.count(refused), 1)
        wait_beats(monitor, 1)

        second = self.writer(other)
        second.stop(signal.SIGKILL)
        beats = len(monitor.messages)
        ops.wait("problem", "no majority")
        self.assertLessEqual(len(monitor.messages), beats + 1)  # one may have been on its way
        for machine in (first, second):
            machine.start("coordinator", ready=False)
        ops.wait("resolved", "no majority")
        wait_beats(monitor, 1)
        self.assertEqual([len(ops.events("failed")), len(ops.events("problem", kind="missing", nodes=["web"])),
                          len(ops.events("resolved", "web", kind="missing"))], [1, 1, 0], ops.texts())


class Maintenance(HubCase):
    def test_a_planned_reboot_is_silent_until_it_fails_and_a_full_disk_is_announced(self) -> None:
        net = self.enterContext(HubNetwork(("dmz",), ("edge",), ()))
        ctl, dmz = net.ctl, Host(net["dmz"], "worker", Ledger(net.folder / "traces"))
        net.all["dmz"] = dmz
        self.addCleanup(done, "umount", "--lazy", dmz.home)
        self.addCleanup(dmz.namespaces.communicate)
        self.enterContext(small_disk(ctl))
        ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        dmz.boot("--coord", ctl.at, "--join-token", ctl.run("token", "join", "-q").strip())
        ctl.wait_nodes("ctl", "dmz")
        net.add_hub(dmz)
        net.dial("edge")
        ops = receiver_on(self, [ctl], 9001, "ops", "--after", "2s")
        monitor = receiver_on(self, [ctl], 9002, "monitor", "--heartbeat", "1s")

        job = ctl.json("reboot", "--node", "dmz", "--accept", "cluster", "--yes", "--detach", "--timeout", "20s")["job_id"]
        until((dmz.root / "run/reboot").exists, lambda: ctl.ran("jobs", "show", job))
        dmz.stop()
        failure = ops.wait("failed", job_id=job)
        for name in ("dmz", "edge"):
            self.assertGreater(ops.wait("problem", name, kind="missing")["time"], failure["time"], ops.texts())

        filler = fill_disk(ctl)
        ctl.ran("notify", "mute", "--node", "edge", "--for", "1s")
        dmz.boot()
        ops.wait("resolved", "dmz")
        beats = len(monitor.messages)
        ops.wait("problem", "only in memory")
        self.assertEqual(len(monitor.messages), beats)
        filler.unlink()
        wait_beats(monitor, 1)
        ops.wait("resolved", "only in memory")


if __name__ == "__main__":
    unittest.main()
