"""A stalled disk stops no calls, because the main loop syncs nothing that a timer has started."""

import contextlib
import re
import signal
import unittest

from testbed.local.exclusive_kit import Solo
from testbed.local.notify_kit import Receiver
from testbed.local.schedules_kit import Clock, Schedules
from testbed.network.machines import PROGRAM, Machines, network_of
from testbed.network.quorum import HUBS, QuorumCase
from testbed.wire import UnixConnection, exchange, until


def socket_of(machine):
    return machine.state / "nodes/8001/run/api.sock"


def request(machine, *words):
    with contextlib.closing(UnixConnection(str(socket_of(machine)))) as node:
        return exchange(node, *words)


def token_of(machine):
    return request(machine, "POST", "/auth/token", {"node_id": "test"}).json["access_token"]


def main_loop_syncs(*machines):
    """Those that each node counts, and those that bypass its count."""
    return {each.name: (re.search(rb"\np2p_main_loop_syncs_total (\d+)",
                                  request(each, "GET", "/metrics", None, token_of(each)).body)[1],
                        (each.home / "main").read_text().split().count(str(each.node.pid))) for each in machines}


@contextlib.contextmanager
def stalled(machine):
    (machine.home / "stall").touch()
    try:
        yield
    finally:
        (machine.home / "stall").unlink()


class StalledDisk(QuorumCase):
    def start(self, hubs, workers):
        self.net = self.enterContext(Machines(*hubs, *workers))
        self.hubs, self.workers = [self.net[name] for name in hubs], [self.net[name] for name in workers]
        self.hub, self.clock = self.hubs[0], Clock(self.net.folder)
        for machine in self.net.all.values():
            machine.env |= self.clock.env | {"SYNC_FOLDER": str(machine.home)}
            machine.env["LD_PRELOAD"] += f" {PROGRAM.parent / 'p2p_held_syncs.so'}"
        self.hub.start("coordinator", "--listen", "0.0.0.0", "--node-id", "hub")
        for machine in self.workers:
            machine.joins(self.hub)
        self.hub.wait_nodes("hub", *workers)
        self.api, self.solo = Schedules(socket_of(self.hub)), Solo(self.net.folder, self.logs)

    def receiver(self, port, *words):
        receiver = Receiver(self)
        for machine in self.hubs:
            with network_of(machine):
                url = receiver.listen(port)
        self.assertEqual(self.hub.tool(self.hub.program, "notify", "set", *words, text=url)[0], 0)
        return receiver

    def test_timers_and_received_tables_sync_nothing_on_the_main_loop(self):
        self.start(HUBS, ["web1", "web2"])
        for machine in self.hubs[1:]:
            self.add(machine)
        self.wait_for_all()
        of_workers = main_loop_syncs(*self.workers)
        ops = self.receiver(9001, "ops", "--after", "3s")
        monitor = self.receiver(9002, "monitor", "--heartbeat", "1s")
        self.api.set("trim", "false", {"nodes": ["web1", "web2"]})
        self.hub.run("user", "add", "ann", "--role", "admin")
        self.hub.run("var", "set", "COLOUR=red", "--node", "*", "--for", "solo")
        self.hub.run("deploy", self.solo.write(self.hub.home, ""), "--copies", "1", "--node", "web1,web2",
                     "--healthy-for", "0s", "--replace-after", "5s")
        self.assertEqual(main_loop_syncs(*self.workers), of_workers)

        holder = self.net[self.solo.next_run().node]
        others = [each for each in self.net.all.values() if each is not holder]
        before = main_loop_syncs(*others)
        holder.stop(signal.SIGKILL)
        self.api.wait("trim", self.clock.next_hour(), "failed")
        ops.wait("failed")
        ops.wait("problem", kind="missing")
        until(lambda: self.solo.runs()[-1].node != holder.name, self.logs, 90)
        self.assertTrue(monitor.messages)
        self.assertEqual(main_loop_syncs(*others), before, self.logs())

        first = self.writer()
        other = self.others(first)[0]
        with stalled(first):  # the next heartbeat notices it
            until(lambda: self.writer(other) is not first, self.logs, 60)
            Schedules(socket_of(other)).wait("trim", self.clock.next_hour(), "failed")
        self.assertEqual(main_loop_syncs(*others), before, self.logs())

    def test_a_coordinator_serves_calls_reports_the_stall_and_starts_nothing_unrecorded(self):
        self.start(["hub"], ["web"])
        ops, trace = self.receiver(9001, "ops", "--after", "1s"), self.workers[0].home / "trace"
        self.api.set("trim", f"echo ran >>{trace}", {"nodes": ["web"]})
        self.clock.next_hour(-60)
        token, before = token_of(self.hub), main_loop_syncs(self.hub)
        with stalled(self.hub):
            due = self.clock.next_hour()
            ops.wait("problem", kind="stalled_disk")
            self.assertIn("hub: the disk is stalled", self.workers[0].ran("status").stdout)
            call = request(self.hub, "POST", "/rpc/system/get_system_info", {"params": {}, "id": 1}, token)
            self.assertEqual(call.status, 200, call)
            self.assertFalse(trace.exists())
        self.api.wait("trim", due, "done")
        self.assertEqual(trace.read_text(), "ran\n")
        self.assertEqual(main_loop_syncs(self.hub), before)
        self.assertNotIn("stalled", self.hub.ran("status").stdout)

        with stalled(self.workers[0]):  # the main loop itself saves a machine's own labels, and must give up
            self.hub.ran("label", "web", "colour=red")
            until(lambda: "web: the disk is stalled" in self.hub.ran("status").stdout, self.logs)
            self.assertIn("web", self.hub.ran("user", "add", "ann", "--role", "admin").stderr)


if __name__ == "__main__":
    unittest.main()
