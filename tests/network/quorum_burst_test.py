"""A writer whose loop is busy with commits does not take that for the loss of its majority."""

import concurrent.futures
import contextlib
import time
import unittest

from testbed.network.machines import PROGRAM
from testbed.network.quorum import QuorumCase, table_of, users
from testbed.wire import UnixConnection, exchange, until

CLIENTS, CHANGES = 12, 36
LONG_SYNC = 1.7   # seconds; longer than the time limit of a read from etcd
STEPPED_DOWN = "this node is no longer the writer"


class Burst(QuorumCase):
    def post(self, path, body, token=None):
        with contextlib.closing(UnixConnection(str(self.hub2.state / "nodes/8001/run/api.sock"))) as node:
            return exchange(node, "POST", path, body, token)

    def test_a_writer_with_a_slow_disk_makes_all_of_many_simultaneous_changes(self):
        self.start_single()
        writer = self.hub2
        writer.env |= {"LD_PRELOAD": str(PROGRAM.parent / "p2p_held_syncs.so"), "SYNC_FOLDER": str(writer.home),
                       "ASAN_OPTIONS": writer.env.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
        for machine in self.hubs[1:]:
            self.add(machine)
        self.wait_for_all()
        self.elect(writer)
        until(lambda: writer.ran("user", "add", "first").returncode == 0, self.logs)
        token = self.post("/auth/token", {"node_id": "test"}).json["access_token"]
        earlier = writer.text().count(STEPPED_DOWN)

        (writer.home / "slow").touch()
        names = [f"user{n}" for n in range(CHANGES)]
        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            responses = pool.map(lambda name: self.post("/admin/users", {"name": name, "role": "viewer"}, token), names)
            until(lambda: names[CLIENTS] in str(table_of(writer)), self.logs)
            (writer.home / "stall").touch()
            time.sleep(LONG_SYNC)
            (writer.home / "stall").unlink()
        (writer.home / "slow").unlink()

        self.assertEqual([each.json["detail"] for each in responses if each.status >= 300], [], self.logs())
        self.assertEqual(writer.text().count(STEPPED_DOWN), earlier, writer.text()[-3000:])
        until(lambda: set(names) <= set(users(self.hub3)), self.logs)


if __name__ == "__main__":
    unittest.main()
