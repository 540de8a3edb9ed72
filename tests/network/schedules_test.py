"""Schedules through the loss of coordinators. The tests move the wall clock; the long variant waits for real minutes."""

import collections
import signal
import time
import unittest

from small_disks import filled
from testbed.local.schedules_kit import Clock, Schedules, seconds
from testbed.network.machines import Machine, Machines, done
from testbed.network.quorum import HUBS, IS_LONG, QuorumCase, claim_of, frozen
from testbed.wire import until

WEB = {"nodes": ["web"]}


def api(machine: Machine) -> Schedules:
    return Schedules(machine.state / "nodes/8001/run/api.sock")


def wait_for_claim(machine: Machine, due: int) -> None:
    limit = time.monotonic() + 60
    while f"[{due},{due}]" not in (machine.state / "schedules.json").read_text():
        assert time.monotonic() < limit, machine.text()
        time.sleep(0.001)


class Failover(QuorumCase):
    def start(self, small_disk: bool = False) -> None:
        self.net = self.enterContext(Machines(*HUBS, "web", "laptop"))
        self.hubs, self.workers = [self.net[name] for name in HUBS], [self.net["web"]]
        self.hub, self.hub2, self.hub3 = self.hubs
        self.clock, self.trace = Clock(self.net.folder), self.net["web"].home / "trace"
        for machine in self.net.all.values():
            machine.env |= {"P2P_GOSSIP_PROBE_INTERVAL": "1s", "P2P_GOSSIP_PROBE_TIMEOUT": "500ms"} | self.clock.env
        if small_disk:
            self.hub.state.parent.mkdir(parents=True)
            done("mount", "-t", "tmpfs", "-o", f"size=8m,mode=700,uid={self.hub.user}", "tmpfs", self.hub.state.parent)
            self.addCleanup(done, "umount", "--lazy", self.hub.state.parent)
        self.hub.start("coordinator", "--listen", "0.0.0.0", "--node-id", "hub")
        self.net["web"].joins(self.hub)
        for name in "hub", "web":
            self.net[name].wait_nodes("hub", "web")
        self.command = f"echo $(($(env -u LD_PRELOAD date +%s) + $(tr -d s <{self.clock.file}))) >>{self.trace}"

    def grow_to_three(self) -> None:
        for machine in self.hubs[1:]:
            self.add(machine)
        self.wait_for_all()

    def runs(self, period: int = 3600) -> list[int]:
        """The due time of each command that has really run."""
        return [int(line) // period * period for line in self.trace.read_text().split()]

    def test_one_and_two_coordinators_report_what_they_could_not_run(self) -> None:
        self.start(small_disk=True)
        hub, standby, laptop = self.hub, self.hub2, self.net["laptop"]
        laptop.run("login", hub.at, "--claim", claim_of(hub.run("user", "add", "ann", "--role", "admin")))
        laptop.run("runbook", "set", "trim", "--node", "web", "--cron", "@hourly", "--", self.command)
        removal = hub.ran("user", "rm", "ann", "--yes")
        self.assertIn("trim", removal.stdout + removal.stderr)
        with filled(hub):
            missed = self.clock.next_hour()
            until(lambda: "schedules cannot be saved" in hub.ran("status").stdout, lambda: hub.ran("status"))
            first = self.clock.next_hour()
        self.assertIn("disk full", api(hub).wait("trim", missed, "missed")["reason"])
        api(hub).wait("trim", first, "done")

        standby.env["TZDIR"] = str(standby.home)
        self.add(standby)
        api(hub).set("zoned", "true", zone="Asia/Tokyo")
        until(lambda: "on hub2: the schedule of zoned" in hub.ran("status").stdout, api(hub).problems)
        api(hub).ask("DELETE", "/runbooks/zoned")

        with frozen(standby):  # the writer waits for it between the claim and the start
            wait_for_claim(hub, lost := self.clock.next_hour())
            hub.stop(signal.SIGKILL)
        hub.start("coordinator")
        api(standby).wait("trim", lost, "unknown")

        standby.stop()
        (mark := standby.state / "schedules.restored").write_text("a backup")
        mark.chmod(0o600)
        done("chown", str(standby.user), mark)
        standby.start("coordinator")
        until(lambda: not mark.read_text(), "a restored standby that has caught up will not pause anything")

        standby.stop()
        for verb in ("pause", "resume"):
            self.assertIn("unreachable: hub2", hub.ran("runbook", verb, "trim").stdout)
        api(hub).wait("trim", unseen := self.clock.next_hour(), "done")
        hub.stop(signal.SIGKILL)
        standby.start("coordinator", ready=False)
        until(lambda: standby.ran("coordinators", "recover", "--yes", "--accept", "data").returncode in (0, 7), self.logs, 60)
        api(standby).wait("trim", unseen, "unknown")
        self.assert_retires(hub, hub.beside("coordinator"))
        self.assertEqual([name for name in ("runbooks.json", "schedules.json") if (hub.state / name).exists()], [])
        api(standby).wait("trim", last := self.clock.next_hour(), "done")
        self.assertEqual(self.runs(), [first, unseen, last])

    def test_the_next_writer_follows_the_running_job_and_starts_no_second_one(self) -> None:
        self.start()
        hold = self.net.folder / "hold"
        hold.touch()
        api(self.hub).set("trim", f"{self.command}; while [ -e {hold} ]; do sleep 0.2; done", WEB)
        self.grow_to_three()
        writer = self.writer()
        survivor, first = api(self.others(writer)[0]), self.clock.next_hour()
        until(self.trace.exists, self.logs, 60)
        writer.stop(signal.SIGKILL)
        survivor.wait("trim", self.clock.next_hour(), "skipped")
        hold.unlink()
        survivor.wait("trim", first, "done")

        writer.start("coordinator")
        self.wait_for_all()
        writer = self.writer()
        writer.state.chmod(0o500)  # its writes fail, as on a full disk
        self.addCleanup(writer.state.chmod, 0o700)
        api(self.others(writer)[0]).wait("trim", last := self.clock.next_hour(), "done")
        self.assertEqual(self.runs(), [first, last])

    def ten_kills_of_the_writer(self) -> None:
        self.start()
        self.grow_to_three()
        api(self.hub).set("minutely", f"{self.command}; sleep 2", WEB, cron="* * * * *")
        kills, results = {}, {}

        def read_results() -> dict[int, str]:
            results.update({seconds(run["due"]): run["result"] for run in api(self.hub).show("minutely")["recent"]})
            return results
        for event, delay in [("due", -3), ("due", -0.2), ("due", 0.2),
                             *(("claim", s) for s in (0, 0.01, 0.03, 0.1, 0.5, 1.5, 2.6))]:
            due = int(self.clock.now() + 8) // 60 * 60 + 60
            time.sleep(due - 6 - self.clock.now())
            writer = self.writer()
            if event == "claim":
                wait_for_claim(writer, due)
            time.sleep(delay if event == "claim" else max(0, due + delay - self.clock.now()))
            writer.stop(signal.SIGKILL)
            kills[due] = f"{writer.name} at {event} {delay:+} s"
            print("killed", kills[due], flush=True)
            until(lambda w=writer: self.writer(self.others(w)[0]) is not w, self.logs, 60)
            writer.start("coordinator")
            self.wait_for_all()
            until(read_results, self.logs, 60)
        api(self.hub).wait("minutely", due + 60, "done")
        read_results()
        counts, dues = collections.Counter(self.runs(60)), range(min(results), due + 61, 60)
        print("due    ran  reported     writer killed")
        for due in dues:
            print(f"{time.strftime('%H:%M', time.gmtime(due))}  {counts[due]:3}  {results.get(due, '-'):12}",
                  kills.get(due, "-"))
        for due in dues:
            self.assertIn(counts[due], {"done": [1], "unknown": [0, 1], "interrupted": [0, 1]}.get(results[due], [0]), due)


if __name__ == "__main__":
    unittest.main(defaultTest="Failover.ten_kills_of_the_writer" if IS_LONG else None)
