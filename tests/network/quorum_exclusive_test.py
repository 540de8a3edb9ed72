"""An exclusive service with three coordinators and a real etcd. The lease has its real length, so this mostly sleeps.

`simulation.services` covers the loss of the holder and of the majority.
"""

import signal
import unittest

from testbed.local.exclusive_kit import Solo
from testbed.network.quorum import QuorumCase


class Exclusive(QuorumCase):
    def test_it_keeps_its_lease_when_the_writer_dies(self) -> None:
        self.start_three()
        solo, writer = Solo(self.net.folder, self.logs), self.writer()
        writer.run("deploy", solo.write(writer.home, "exclusive = true\nrestart.max_failures = 1"), "--copies", "1",
                   "--node", ",".join(each.name for each in self.others(writer)), "--healthy-for", "0s")
        holder = self.net[solo.next_run().node]
        self.assertEqual(holder.run("call", "solo.count").strip(), "1")

        writer.stop(signal.SIGKILL)
        solo.keeps_running(32)
        self.assertEqual(holder.run("call", "solo.count").strip(), "2")


if __name__ == "__main__":
    unittest.main()
