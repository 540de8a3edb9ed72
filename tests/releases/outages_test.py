"""Accepted outages in a cluster that still has nodes of release 1.5.0. Run it like mixed_test.py."""

import unittest

from mixed_cluster import OLD, Cluster, check_programs, result
from testbed.network.machines import PROGRAM as NEW
from testbed.network.machines import Machine, NetworkCase


def setUpModule() -> None:
    check_programs()


class Outages(Cluster):
    def drains_web_only_with_both_acceptances(self, client: Machine) -> None:
        for service in "mail", "shop":
            self.assert_exit(self.deploy(service, "one", "--node", "web"))
        self.assertIn("--accept outage:mail,outage:shop", client.run("drain", "web", code=1))
        self.assertRegex(client.run("drain", "web", "--accept", "outage:mail", code=1), "--accept outage:shop$")
        self.assertEqual(result(self.web, "shop.version"), "one")
        client.run("drain", "web", "--accept", "outage:mail,outage:shop")
        self.assertIsNone(result(self.web, "shop.version"))
        client.run("resume", "web")


class OldWorkerOutages(Outages, NetworkCase):
    coordinator_program, other_program = NEW, OLD

    def test_the_coordinator_judges_each_service(self) -> None:
        self.drains_web_only_with_both_acceptances(self.hub)


class OldWriterOutages(Outages, NetworkCase):
    coordinator_program, other_program = OLD, NEW

    def test_the_worker_judges_each_service(self) -> None:
        self.drains_web_only_with_both_acceptances(self.web)


if __name__ == "__main__":
    unittest.main()
