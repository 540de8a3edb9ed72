"""A node whose gossip port is flooded: with random bytes, with replayed datagrams of its cluster, with those of another
one.

The packets to send again are taken from `lo`, for which one must be root; else the test is skipped."""

import os
import random
import re
import select
import socket
import struct
import time
import unittest

from testbed.gossip.gossip_node import GossipNode
from testbed.local import node as harness
from testbed.local.node import Folders, Node
from testbed.wire import LOOP, until

A_SECOND, SECONDS, FLOODERS = 50_000, 10, 2
AT_LEAST = 10_000  # datagrams a second that came in and were refused; less would be no flood
ANSWERED_S = 2.0  # silent for longer, a loop is called degraded
ETH_P_ALL = 3


def wire():
    """Sees every packet on `lo`; None without the right to it."""
    try:
        sniffer = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL))
    except PermissionError:
        return None
    sniffer.bind(("lo", 0))
    return sniffer


def taken(sniffer, ports, count, seconds=60):
    """`count` datagrams to one of the ports, as they were sent."""
    found, end = set(), time.monotonic() + seconds
    while len(found) < count and time.monotonic() < end:
        if select.select([sniffer], [], [], 0.2)[0]:
            packet = sniffer.recv(65536)
            if packet[12:14] == b"\x08\x00" and packet[23] == socket.IPPROTO_UDP:
                if struct.unpack_from("!H", packet, 36)[0] in ports:
                    found.add(packet[42:])
    return list(found)


def flood(port, ours, theirs):
    """Sends packets in another process until it is killed. Returns its pid and a pipe with the number of packets."""
    telling, told = os.pipe()
    if pid := os.fork():
        os.close(told)
        return pid, telling
    harness.die_with(os.getppid())()
    chance = random.Random(port)
    junk = [chance.randbytes(chance.randrange(1, 1400)) for _ in range(500)]
    # Bytes of a message's first ones, so that more than the first look is taken at them.
    junk += [bytes([chance.choice((0, 1, 2, 4, 7, 9, 10, 12, 244))]) + chance.randbytes(60) for _ in range(500)]
    mixed = junk + ours + theirs
    out, sent, begin = socket.socket(type=socket.SOCK_DGRAM), 0, time.monotonic()
    while (passed := time.monotonic() - begin) < SECONDS:
        if sent > passed * A_SECOND / FLOODERS:
            time.sleep(0.001)
            continue
        for _ in range(100):
            out.sendto(chance.choice(mixed), (LOOP, port))
        sent += 100
    os.write(told, str(sent).encode())
    os._exit(0)


class Flood(unittest.TestCase):
    def setUp(self):
        self.sniffer = wire()
        if self.sniffer is None:
            self.skipTest("packets are taken from lo, for which one must be root")
        self.addCleanup(self.sniffer.close)
        self.folders = Folders()
        self.addCleanup(self.folders.close)

    def kept(self, one):
        self.addCleanup(one.close)
        return one

    def test_a_flood_affects_neither_membership_nor_http(self):
        first = self.kept(Node("coordinator", folders=self.folders))
        others = [self.kept(Node("worker", folders=self.folders, args=["--coord", f"{LOOP}:{first.port}"])) for _ in range(2)]
        nodes = [first, *others]
        strange_key = self.folders.path / "other.keys"
        strange_key.write_bytes(os.urandom(32))
        strangers = [self.kept(GossipNode(self.folders.path, "s0", strange_key))]
        strangers.append(self.kept(GossipNode(self.folders.path, "s1", strange_key, seeds=[strangers[0].at])))
        for one in nodes:
            until(lambda one=one: one.request("GET", "/health").json["active_nodes"] == 3, "all see all", 60)
        ours = taken(self.sniffer, {first.port}, 20)
        theirs = taken(self.sniffer, {int(one.at.rpartition(":")[2]) for one in strangers}, 10)
        self.assertTrue(ours and theirs)
        before = {one.id: len(one.log()) for one in nodes}
        refused = {reason: first.metric("p2p_gossip_rejected_total", reason=reason) for reason in ("key", "replay")}
        floods = [flood(first.port, ours, theirs) for _ in range(FLOODERS)]
        answers, took, sent = 0, [], 0
        for pid, telling in floods:
            while not select.select([telling], [], [], 0)[0]:
                begin = time.monotonic()
                for one in nodes:
                    self.assertEqual(one.request("GET", "/health").status, 200)
                    answers += 1
                took.append(time.monotonic() - begin)
                select.select([telling], [], [], 0.05)
            sent += int(os.read(telling, 100) or 0)
            os.close(telling)
            os.waitpid(pid, 0)
        print(f"{sent / SECONDS:,.0f} datagrams a second for {SECONDS} s; {answers} answers of HTTP meanwhile, "
              f"three took {max(took) * 1000:.0f} ms at most")
        for reason in refused:
            refused[reason] = first.metric("p2p_gossip_rejected_total", reason=reason) - refused[reason]
        print(f"refused a second: {', '.join(f'{count / SECONDS:,.0f} ({reason})' for reason, count in refused.items())}")
        self.assertGreater(sum(refused.values()), AT_LEAST * SECONDS)
        self.assertGreater(min(refused.values()), 0, refused)  # random bytes, datagrams of another cluster, and replayed ones
        self.assertLess(sorted(took)[-2], ANSWERED_S)  # but for one: the machine may have stood still
        ids = {one.id for one in nodes}
        for one in nodes:
            rows = one.get("/cluster/nodes").json["nodes"]
            self.assertEqual({row["node_id"] for row in rows}, ids, one.id)
            self.assertNotRegex(one.log()[before[one.id]:], r"\) is dead", one.id)
        said = first.log()[before[first.id]:]
        complaints = re.findall(r"\| WARN +\| Gossip +\| .*", said)
        self.assertGreaterEqual(len(complaints), 1)
        self.assertLessEqual(len(complaints), 2, "one for the source, and another when a minute ends meanwhile")
        suspicions = len(re.findall("is suspected", said))
        print(f"{suspicions} suspicions, {len(complaints)} complaints")
        for one in nodes:
            until(lambda one=one: one.request("GET", "/health").json["active_nodes"] == 3, "all see all again", 60)


if __name__ == "__main__":
    harness.main()
