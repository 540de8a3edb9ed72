"""The product as a whole, on machines with systemd: `./run test --long operations`.

Three coordinators with nginx, two web machines, two database machines and a machine behind a hub are upgraded from release 1.5.0
(beginning.py), and get the tutorial's application (application.py). They then serve requests for an hour, through planned work
and accidents (incidents.py). After each step, the cluster must recover and have every confirmed write (ledger.py). In the rest
of the hour, nothing may keep growing (growth.py).

The test ends with a table of the hour's counts. It fails if a request has failed, or a write is lost, *unannounced*: outside
the outages and losses of which the manual or a command warns.

A power cut keeps unsynced data, because the machines share the host's page cache.
"""

import time
import unittest

import application
import beginning
import growth
import incidents
from company import Company
from ledger import Ledger
from testbed.systemd import images
from testbed.systemd.machines import MachinesTest

SECONDS, LEAST_STEADY_SECONDS, SAMPLE_SECONDS = 3600, 1200, 20


class Operations(MachinesTest):
    image = staticmethod(images.application_base)
    maxDiff = None

    def play(self, steps):
        for step in steps:
            began = time.time()
            self.starts.append((step.__name__, began))
            try:
                step(self.company, self.ledger)
                self.ledger.check_recovery()
            finally:
                self.ledger.report(step.__name__, began)

    def watch_growth(self, end):
        self.starts.append(("steady load", time.time()))
        samples = {name: [] for name in self.company.nodes}
        while time.time() < end:
            time.sleep(SAMPLE_SECONDS)
            self.ledger.check_items()
            for name, machine in self.company.nodes.items():
                samples[name].append(growth.sample(machine))
        return [excess for name in samples for excess in growth.excesses(name, samples[name])]

    def test_an_upgraded_cluster_keeps_its_promises_for_an_hour(self):
        package = beginning.old_package()
        self.company = Company(self.machines())
        self.ledger = Ledger(self.company)
        self.starts = []
        beginning.install(self.company, package)
        self.play((*beginning.STEPS, application.deploy))

        began, ended, self.starts = time.time(), None, []
        try:
            self.play(incidents.STEPS)
            excesses = self.watch_growth(max(began + SECONDS, time.time() + LEAST_STEADY_SECONDS))
            ended = time.time()   # so that the next check covers every write that is counted
            self.ledger.check_recovery()
            self.ledger.report("the hour", began)
            self.company.enter("p2p_admin apply cluster.toml --check")
        finally:
            self.ledger.print_counts(self.starts, ended or time.time())
        self.assertEqual(self.ledger.unexcused_failures() + excesses, [])


if __name__ == "__main__":
    unittest.main()
