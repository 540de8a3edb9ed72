"""An exclusive service with three coordinators. The leases have their real length, so this mostly sleeps."""

import signal
import time
import unittest

from testbed.local.exclusive_kit import Solo
from testbed.network.quorum import QuorumCase
from testbed.wire import until


class Exclusive(QuorumCase):
    def test_it_survives_a_writer_and_stops_without_any(self) -> None:
        self.start_three()
        solo, writer = Solo(self.net.folder, self.logs), self.writer()
        writer.run("deploy", solo.write(writer.home, "exclusive = true\nrestart.max_failures = 1"), "--copies", "1",
                   "--node", ",".join(each.name for each in self.others(writer)), "--healthy-for", "0s")
        holder = self.net[solo.next_run().node]
        self.assertEqual(holder.run("call", "solo.count").strip(), "1")

        writer.stop(signal.SIGKILL)
        solo.keeps_running(32)
        self.assertEqual(holder.run("call", "solo.count").strip(), "2")

        # The worst case for a replacement: the writer dies together with the copy.
        writer.start("coordinator")
        self.wait_for_all()
        self.elect(holder)
        holder.stop(signal.SIGKILL)
        died_at = time.monotonic()
        successor = solo.next_run(60)
        print(f"replaced after {successor.first - died_at:.0f} s")

        writer.stop(signal.SIGKILL)
        until(successor.has_ended, self.logs, 32)
        writer.start("coordinator")
        self.assertEqual(solo.next_run(90).node, successor.node)
        self.assertEqual(until(lambda: writer.run("call", "solo.count"), self.logs).strip(), "3")


if __name__ == "__main__":
    unittest.main()
