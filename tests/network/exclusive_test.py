"""An exclusive service with one coordinator. The leases have their real length, so this mostly sleeps."""

import shutil
import signal
import time
import unittest

from testbed.local.exclusive_kit import Solo
from testbed.network.machines import NetworkCase, cluster, done
from testbed.wire import until


class Exclusive(NetworkCase):
    def test_copies_never_overlap(self) -> None:
        self.net = self.enterContext(cluster("hub", "web1", "web2"))
        self.hub = self.net["hub"]
        self.solo = Solo(self.net.folder, lambda: "\n\n".join(each.text()[-3000:] for each in self.net.all.values()))
        self.install_by_hand()
        self.deploy_and_drain()
        self.restart_nodes()
        self.cut_off_during_a_rollout()

    def test_the_first_exclusive_version_waits_until_an_ordinary_copy_has_ended(self) -> None:
        """The new node has never run the service, so it knows only the name of its folder."""
        self.net = self.enterContext(cluster("hub", "web1", "web2"))
        self.hub = self.net["hub"]
        self.solo = Solo(self.net.folder, lambda: "\n\n".join(each.text()[-3000:] for each in self.net.all.values()))
        ordinary = self.solo.write(self.hub.home, "isolation = 'process'\ntimeouts.stop = '50s'", cleanup=25, name="ledger")
        self.hub.run("deploy", ordinary, "--copies", "1", "--node", "web1", "--healthy-for", "0s")
        first = self.solo.next_run()
        until(lambda: self.net["web2"].ran("call", "ledger.health_check").returncode == 0, self.solo.logs)
        self.hub.run("deploy", self.solo.write(self.hub.home, name="ledger"), "--node", "web2", "--healthy-for", "0s",
                     "--accept", "removal:solo")
        self.assertEqual((first.node, self.solo.next_run().node), ("web1", "web2"))
        self.assertEqual(self.solo.pids("cleanups"), [first.pid])
        self.assertIn("its copy is no longer placed on this node", self.net["web1"].text(), "it was not stopped at once")

    def test_a_rollout_fails_if_another_copy_keeps_running(self) -> None:
        self.net = self.enterContext(cluster("hub", "web1", "web2"))
        self.hub, other = self.net["hub"], self.net["web1"]
        self.solo = Solo(self.net.folder, lambda: "\n\n".join(each.text()[-3000:] for each in self.net.all.values()))
        draft = self.solo.write(other.home, "isolation = 'process'")
        done("chown", "-R", other.user, draft)
        draft.rename(other.home / "services/solo")
        manual = self.solo.next_run()
        failed = self.hub.ran("deploy", self.solo.write(self.hub.home), "--copies", "1", "--node", "web2")
        self.assertEqual(failed.returncode, 7, failed)
        self.assertIn("another copy keeps running on web1", failed.stdout + failed.stderr)
        self.assertEqual(self.solo.pids("imports"), [manual.pid])

    def test_a_copy_that_has_failed_for_another_starts_when_that_is_gone(self) -> None:
        self.net = self.enterContext(cluster("hub", "web1", "web2"))
        self.hub, other = self.net["hub"], self.net["web1"]
        self.solo = Solo(self.net.folder, lambda: "\n\n".join(each.text()[-3000:] for each in self.net.all.values()))
        draft = self.solo.write(other.home, "isolation = 'process'")
        done("chown", "-R", other.user, draft)
        folder = draft.rename(other.home / "services/solo")
        self.solo.next_run()
        self.hub.run("deploy", self.solo.write(self.hub.home), "--copies", "1", "--node", "web2", "--no-rollback", code=7)
        shutil.rmtree(folder)
        self.assertEqual(self.solo.next_run(90).node, "web2")

    def install_by_hand(self) -> None:
        draft = self.solo.write(self.hub.home)
        done("chown", "-R", self.hub.user, draft)
        folder = draft.rename(self.hub.home / "services/solo")
        until(lambda: "--copies 1" in self.hub.ran("status").stdout, self.solo.logs)
        self.assertEqual(self.solo.pids("imports"), [])
        shutil.rmtree(folder)

    def deploy_and_drain(self) -> None:
        began = time.monotonic()
        self.hub.run("deploy", self.solo.write(self.hub.home), "--copies", "1", "--node", "web1,web2", "--healthy-for", "0s")
        self.assertLess(time.monotonic() - began, 25, "no earlier writer can have granted this lease")
        first = self.solo.next_run()
        until(lambda: self.hub.ran("call", "solo.health_check").returncode == 0, self.solo.logs)   # gossip brings its catalogue
        call = self.hub.beside("call", "solo.count", "pause=7")
        until(lambda: self.solo.pids("calls"), self.solo.logs)
        self.hub.run("drain", first.node)
        self.assertEqual(call.wait(30), 0, "a running call keeps the store" + self.solo.logs())
        second = self.solo.next_run()
        self.assertLess(second.first - first.first, 25, "the lease was released")
        self.assertEqual(self.solo.pids("cleanups"), [first.pid])
        self.hub.run("resume", first.node)
        self.holder = self.net[second.node]

    def restart_nodes(self) -> None:
        self.holder.stop(signal.SIGKILL)
        until(self.solo.runs()[-1].has_ended, "its processes die with the node", 5)
        self.holder.start("worker")
        self.assertEqual(self.solo.next_run(20).node, self.holder.name)
        self.hub.stop(signal.SIGKILL)
        self.hub.start("coordinator")
        restarted_at = time.monotonic()
        self.hub.wait_nodes(*self.net.all)
        self.net.unplug(self.holder.name)  # it returns before its replacement
        until(lambda: self.holder.name not in self.hub.nodes(), self.solo.logs)
        self.net.unplug(self.holder.name, out=False)
        self.solo.keeps_running(max(0, restarted_at + 38 - time.monotonic()))

    def cut_off_during_a_rollout(self) -> None:
        self.assertEqual(self.hub.run("call", "solo.count").strip(), "2")
        self.hub.beside("deploy", self.solo.write(self.hub.home, cleanup=0.4), "--healthy-for", "10m")
        self.assertEqual(self.solo.next_run().node, self.holder.name)
        imports = self.solo.pids("imports")
        self.net.unplug(self.holder.name)
        cut_at = time.monotonic()
        until(self.solo.runs()[-1].has_ended, self.solo.logs, 32)
        self.holder.stop(signal.SIGKILL)
        self.holder.start("worker", ready=False)
        for command in ("services", "status"):
            until(lambda c=command: "waiting for its lease: no writer" in self.holder.ran(c).stdout,
                  lambda c=command: self.holder.ran(c))
        successor = self.solo.next_run()
        self.assertLess(successor.first - cut_at, 60)
        self.assertEqual(until(lambda: self.hub.run("call", "solo.count"), self.solo.logs).strip(), "3")
        self.net.unplug(self.holder.name, out=False)
        until(lambda: not (self.holder.home / "services/solo").exists(), self.solo.logs, 60)
        self.solo.keeps_running(0)
        self.assertEqual(self.solo.pids("imports"), [*imports, successor.pid], "no code has run without a lease")


if __name__ == "__main__":
    unittest.main()
