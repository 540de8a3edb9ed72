"""Five nodes in network namespaces, with default settings: partitions, loss, a flapping link, stops and kills; no node is
wrongly dead for long.

    namespaces_test.py [--long] [TEST...]      --long: a cut of a minute, ten minutes of loss, ... (an hour)

Needs root and nft; without them it is skipped, and tests/simulation stands in for it."""

import os
import signal
import sys
import time
import unittest

from testbed.gossip.gossip_node import GOSSIP_NODE
from testbed.network.bridge import why_not
from testbed.network.world import World
from testbed.wire import until

LONG = "--long" in sys.argv
EVERYBODY = range(5)
ONE_VIEW_S = 10  # all see the same so long after the first contact of two sides (docs/guide/cluster.md)
WHY_NOT = why_not(with_rules=True)


def pass_time(seconds):
    """What is tested takes this long: a cut lasts, loss goes on."""
    end = time.monotonic() + seconds
    until(lambda: time.monotonic() > end, "", seconds + 60)


@unittest.skipIf(WHY_NOT, WHY_NOT)
class Namespaces(unittest.TestCase):
    """One world for all tests; each leaves it whole. n0 is the others' seed, n4's clock is two days ahead."""

    @classmethod
    def setUpClass(cls):
        cls.world = World()
        cls.addClassCleanup(cls.world.close)

    def setUp(self):
        self.world.rule()
        self.world.whole()
        self.failed = self.world.count("failed")
        self.addCleanup(self.world.rule)

    def deaths(self):
        """The number of failures reported since this test began."""
        return self.world.count("failed") - self.failed

    def one_view_soon(self, ones, others, since, what):
        """All views become equal within the bound after the first contact of the two sides after `since`."""
        contact, equal = until(lambda: self.world.healing(ones, others, since),
                               lambda: f"{what}: views {[node.members() for node in self.world.nodes]}", 60)
        print(f"{what}: first contact after {contact:.1f} s, all views equal {equal:.1f} s later")
        self.assertLessEqual(equal, ONE_VIEW_S, what)

    def test_a_clock_two_days_ahead_is_harmless(self):
        walls = [node.said("wall") for node in self.world.nodes]
        self.assertGreater(walls[4] - walls[0], 47 * 3600)
        self.world.nodes[4].tell("tags zone=tomorrow")
        for node in self.world.nodes:
            until(lambda node=node: node.members()["n4"]["tags"].get("zone") == "tomorrow", "its tag is seen", 60)
        self.assertEqual(self.deaths(), 0)

    def test_after_a_partition_live_nodes_return_and_nodes_killed_meanwhile_stay_dead(self):
        world, left, right = self.world, (0, 1), (2, 3, 4)
        world.cut(left, right)
        begin = time.monotonic()
        world.wait_dead(left, right)
        world.wait_dead(right, left)
        print(f"cut: both sides know after {time.monotonic() - begin:.1f} s")
        world.nodes[4].kill()
        survivors = (0, 1, 2, 3)
        world.wait_dead((2, 3), (4,))
        if LONG:
            pass_time(60 - min(60, time.monotonic() - begin))
        returned = world.count("joined", 4) + world.count("alive_again", 4)
        healed = world.now()
        world.rule()
        world.wait(survivors, survivors)
        self.one_view_soon(left, (2, 3), healed, "healed")
        # Two rounds of push/pull would bring back a stale record of the dead node.
        pass_time(60 if LONG else 5)
        self.assertEqual(world.count("joined", 4) + world.count("alive_again", 4), returned, "no zombie comes back")
        world.wait(survivors, survivors)
        world.nodes[4].start()
        world.whole()

    def test_packets_lost_in_one_direction_between_two_nodes_cause_no_death(self):
        self.world.one_way([1], [2])
        pass_time(120 if LONG else 12)
        self.assertEqual(self.deaths(), 0)
        self.world.whole()
        print(f"one way: {self.world.count('suspected')} suspicions so far, no death")

    def test_a_flapping_link_causes_no_failure(self):
        flaps, cut, others = 120 if LONG else 10, [3], [0, 1, 2, 4]
        before = self.world.count("failed", *others)
        for _ in range(flaps):
            self.world.cut(cut, others)
            pass_time(0.5)
            self.world.rule()
            pass_time(0.5)
        over = self.world.now()
        self.world.whole()
        print(f"{flaps} s of flapping at 1 Hz: {self.deaths()} deaths told")
        self.one_view_soon(cut, others, over, "it flaps no more")
        self.assertEqual(self.world.count("failed", *others), before, "who was never cut off was never dead")

    def test_packet_loss_causes_no_failure(self):
        for per_cent in (10, 20, 30) if LONG else (10,):
            before, suspected = self.world.count("failed"), self.world.count("suspected")
            self.world.lose(per_cent)
            pass_time(600 if LONG else 20)
            over = self.world.now()
            self.world.rule()
            self.world.whole()
            died = self.world.count("failed") - before
            print(f"{per_cent} % loss: {self.world.count('suspected') - suspected} suspicions, {died} false deaths")
            if per_cent == 10:
                self.assertEqual(died, 0)
            self.one_view_soon((0,), (1, 2, 3, 4), over, f"after {per_cent} % loss")

    def test_a_pause_of_three_seconds_is_suspected_and_causes_no_failure(self):
        suspected = self.world.count("suspected", 2)
        self.stop(3, until_true=lambda: self.world.count("suspected", 2) > suspected)
        self.world.whole()
        self.assertEqual(self.deaths(), 0)

    if LONG:

        def test_a_pause_of_a_minute_is_a_failure_until_it_ends(self):
            self.stop(60)
            self.world.whole(60)
            self.assertGreaterEqual(self.deaths(), 4)

    def stop(self, seconds, until_true=lambda: True):
        """Pauses node 2 for this time, and until the condition holds: without a probe meanwhile, no node would notice."""
        self.world.nodes[2].signal(signal.SIGSTOP)
        try:
            pass_time(seconds)
            until(until_true, "the stop is noticed", 30)
        finally:
            self.world.nodes[2].signal(signal.SIGCONT)

    def test_a_seed_killed_repeatedly_rejoins(self):
        seed = self.world.nodes[0]
        for _ in range(20 if LONG else 2):
            seed.kill()
            begin = time.monotonic()
            seed.start()
            self.world.whole()
            print(f"the seed killed and started: all see all after {time.monotonic() - begin:.1f} s")
        self.assertEqual(self.deaths(), 0)


if __name__ == "__main__":
    sys.argv = [word for word in sys.argv if word != "--long"]
    if not os.access(GOSSIP_NODE, os.X_OK):
        sys.exit(f"{GOSSIP_NODE} is missing: build it")
    unittest.main(verbosity=2)
