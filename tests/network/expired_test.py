"""Certificates last 30 days. A cluster survives a coordinator that is away for long, and a machine that was off for longer."""

import unittest

from other_day import OTHER_DAY
from testbed.network.machines import Machines, NetworkCase
from testbed.wire import until


@unittest.skipIf(not OTHER_DAY.exists(), "this tree has no p2p_other_day.so")
class Expired(NetworkCase):
    def long_ago(self, days):
        return {"LD_PRELOAD": str(OTHER_DAY), "DAYS_AHEAD": str(-days)}

    def old_cluster(self, net, days):
        """Three machines that formed a cluster so many days ago and were switched off."""
        first, *others = machines = [net[name] for name in ("web1", "web2", "web3")]
        past = self.long_ago(days)
        first.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1", env=past)
        for machine in others:
            token = first.ran("token", "join", "-q", env=past).stdout.strip()
            machine.start("worker", "--coord", first.at, "--join-token", token, "--node-id", machine.name, env=past)
        for machine in machines:
            until(lambda m=machine: len(m.nodes()) == 3, machine.text, 60)
        for machine in reversed(machines):
            machine.stop()
        return machines

    def test_workers_call_one_another_without_the_coordinator_for_nine_days(self):
        with Machines("web1", "web2", "web3") as net:
            _, second, third = self.old_cluster(net, 9)
            second.start("worker")
            third.start("worker")
            until(lambda: "pong" in second.ran("call", "system.ping", "--target", "web3").stdout,
                  lambda: second.text() + third.text(), 60)

    def test_a_machine_that_was_off_for_forty_days_renews_its_certificate(self):
        with Machines("web1", "web2", "web3") as net:
            first, second, third = self.old_cluster(net, 40)
            first.start("coordinator")
            for machine in (second, third):
                machine.start("worker")
            until(lambda: "pong" in second.ran("call", "system.ping", "--target", "web3").stdout,
                  lambda: second.text() + third.text() + first.text(), 60)

    def test_a_removal_holds_although_the_clock_has_gone_back_since_the_join(self):
        with Machines("web1", "web2", "web3") as net:
            first, second, third = self.old_cluster(net, 0)
            yesterday = self.long_ago(1)
            first.start("coordinator", env=yesterday)
            self.assertEqual(first.ran("forget", "web3", "--remove", env=yesterday).returncode, 7, "web2 is off")
            first.stop()
            first.start("coordinator")
            third.start("worker")
            until(lambda: "was removed from the cluster" in third.text(), third.text, 30)
            second.start("worker")
            until(lambda: "pong" in second.ran("call", "system.ping", "--target", "web1").stdout, second.text, 60)


if __name__ == "__main__":
    unittest.main(verbosity=2)
