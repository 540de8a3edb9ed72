"""Machines whose addresses are not as simple as one for each: IPv6, two networks, address translation, changes."""

import unittest

from testbed.network.machines import Machines, NetworkCase, cluster


class Addresses(NetworkCase):
    def reach_each_other(self, *machines):
        names = [machine.name for machine in machines]
        for machine in machines:
            machine.wait_nodes(*names)
            for name in names:
                self.assertIn(f'"{name}"', machine.run("call", "system.get_system_info", "--target", name))

    def test_ipv6_only(self):
        with cluster("web1", "web2", v6=True) as net:
            self.reach_each_other(net["web1"], net["web2"])

    def test_a_node_that_starts_before_its_network(self):
        with Machines("web1", "web2") as net:
            first, second = net["web1"], net["web2"]
            net.unplug("web1")
            first.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1")
            net.unplug("web1", False)
            first.wait_address("web1", first.address)
            second.joins(first)
            self.reach_each_other(first, second)

    def test_a_worker_announces_the_network_of_its_coordinator(self):
        with Machines("web1", "web2") as net:
            first, second = net["web1"], net["web2"]
            net.add_network("web2", "172.31.0.2")  # with the default route
            first.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1")
            second.joins(first)
            self.reach_each_other(first, second)

    def test_a_coordinator_with_two_networks_is_told_which_one(self):
        with Machines("web1", "web2") as net:
            first, second = net["web1"], net["web2"]
            net.add_network("web1", "172.31.0.1")
            first.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1", "--advertise", first.address)
            second.joins(first)
            self.reach_each_other(first, second)

    def test_a_worker_behind_address_translation(self):
        with Machines("web1", "web2", "web3") as net:
            first, second, third = (net[name] for name in ("web1", "web2", "web3"))
            router = net.put_behind_router("web2")
            first.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1")
            second.joins(first, "--advertise", router)
            third.joins(first)
            self.reach_each_other(first, second, third)

    def test_addresses_that_change_while_nodes_are_stopped(self):
        with cluster("web1", "web2", "web3") as net:
            first, second, third = (net[name] for name in ("web1", "web2", "web3"))
            for machine, role, address in ((second, "worker", "10.78.0.22"), (first, "coordinator", "10.78.0.11")):
                machine.stop()
                net.change_address(machine.name, address)
                machine.start(role)
                self.reach_each_other(first, second, third)

    def test_an_address_that_changes_while_the_node_runs(self):
        with cluster("web1", "web2", "web3") as net:
            first, second, third = (net[name] for name in ("web1", "web2", "web3"))
            for machine, address in ((second, "10.78.0.22"), (first, "10.78.0.11")):
                net.change_address(machine.name, address)
                for other in (first, third):
                    other.wait_address(machine.name, address)
                self.reach_each_other(first, second, third)


if __name__ == "__main__":
    unittest.main(verbosity=2)
