"""A person's machine goes on when the coordinator is down or has moved, and a machine with a node after a logout."""

import unittest

from testbed.network.machines import PROGRAM, NetworkCase, cluster
from testbed.wire import until

OTHER_DAY = PROGRAM.parent / "p2p_other_day.so"  # tests/namespaces/other_day.cpp
INVENTORY = """#include <p2p/service.hpp>
using namespace p2p;
class Inv : public BaseService {
 public:
  SERVICE_METHOD(count, (), public = true, role = "viewer");
  int count() { return 7; }
};
EXPORT_SERVICE(Inv)
"""


def log_in(machine, coordinator, *words, name="ann", role="admin"):
    line = coordinator.run("user", "add", name, "--role", role).split()
    return machine.run(*line[1:], *words)


class OnTheMove(NetworkCase):
    def setUp(self):
        self.net = self.enterContext(cluster("web1", "web2", "web3", spare=["laptop"]))
        self.first, self.second, self.third, self.laptop = (self.net[name] for name in ("web1", "web2", "web3", "laptop"))
        log_in(self.laptop, self.first)

    def test_a_login_follows_the_coordinator_to_another_address(self):
        old = self.first.at
        self.first.stop()
        self.net.change_address("web1", "10.78.0.50")
        self.first.start("coordinator")
        ran = self.laptop.ran("login", self.first.at)
        self.assertIn(f"context 'default' now uses {self.first.at} instead of {old}\n", ran.stderr)
        ran = self.laptop.ran("whoami", "-o", "json")
        self.assertIn(f'"address":"{self.first.at}"', ran.stdout)
        self.assertNotIn("does not respond", ran.stderr)

    def test_another_node_takes_the_place_of_one_that_is_down(self):
        self.first.stop()
        for words in (["nodes", "-o", "name"], ["call", "system.ping"], ["status"]):
            ran = self.laptop.ran(*words)
            self.assertEqual(ran.returncode, 0, ran.stderr)
            self.assertIn(f"{self.first.at} does not respond; connected to {self.second.address[:8]}", ran.stderr)
        for words in (["health"], ["drain", "web2", "-y"], ["nodes", "--coord", self.first.at]):
            self.assertEqual(self.laptop.ran(*words).returncode, 3, "these are for the node that was named")
        self.assertIn("on 10.78.0.1: start the node", self.laptop.ran("doctor").stdout)
        self.net.unplug("web1")
        self.assertEqual(self.laptop.ran("nodes", "-o", "name").returncode, 0, "it is off")

    def test_doctor_knows_a_machine_that_only_logs_in(self):
        self.assertNotIn("services dir", self.laptop.ran("doctor").stdout)
        self.laptop.run("logout")
        text = self.laptop.ran("doctor", "--coord", self.first.at).stdout
        self.assertNotIn("is not a p2p_admin node", text)
        self.assertIn("p2p_admin login", text)

    def test_after_a_logout_commands_use_the_node_of_the_machine(self):
        log_in(self.first, self.first, name="eve")
        self.assertEqual(self.first.json("whoami")["user"], "eve")
        self.assertIn("eve is logged in with context 'default'", self.first.run("context", "rm", "default", code=1))
        self.assertIn("commands now connect to the node on this machine again\n", self.first.ran("logout").stderr)
        self.assertEqual(self.first.json("whoami")["user"], f"uid {self.first.user}")
        self.assertEqual(self.first.run("context", "ls", "-o", "name"), "")
        self.assertIn("p2p_admin login", self.laptop.run("context", "add", "b", "--coord", self.second.at, code=4))

    def test_a_running_worker_is_named_to_who_starts_another(self):
        for words in (["worker"], ["worker", "--coord", "10.78.0.50:8001"], ["worker", "--port", "8001"],
                      ["worker", "--node-id", "web2"]):
            error = self.second.run(*words, code=1)
            self.assertIn("a worker is already running on this machine: web2 at port 8001", error)
            self.assertIn("stop it before starting it", error)

    @unittest.skipIf(not OTHER_DAY.exists(), "this tree has no p2p_other_day.so")
    def test_a_refused_token_names_the_clock_that_differs(self):
        self.second.stop()
        self.second.start("worker", env={"LD_PRELOAD": str(OTHER_DAY)})
        self.first.wait_nodes("web1", "web2", "web3")
        error = self.laptop.run("nodes", "--coord", self.second.at, code=4)
        self.assertIn(" behind that of web2", error)
        error = self.laptop.run("call", "system.ping", "--target", "web2", code=4)
        self.assertIn("web2 refused the token: its clock is 2 days ahead of that of this machine", error)
        token = self.laptop.run("token", "issue", "-q", "--subject", "ann").strip()
        error = self.laptop.run("nodes", "--coord", self.second.at, "--token", token, code=4)
        self.assertIn(f"{self.second.at} refused the token: its clock is 2 days ahead of that of this machine", error)

    def test_the_ca_is_printed_on_every_machine(self):
        authority = (self.first.state / "tls/ca.pem").read_text()
        for machine in (self.laptop, self.first, self.second):
            self.assertEqual(machine.run("ca"), authority, machine.name)

    def test_a_call_names_the_node_that_has_the_service(self):
        self.second.serve("inv", INVENTORY)
        until(lambda: "inv" in self.second.run("services", "-o", "name"), self.second.text, 90)
        until(lambda: self.first.ran("call", "inv.count").returncode == 0, self.first.text, 30)
        refused = "call", "inv.count", "--target", "web3"  # names web2 as soon as web3 knows its services
        until(lambda: "web2 has it: --target web2" in self.first.ran(*refused).stderr, self.first.text, 30)
        self.assertIn("no service inv on web3\n", self.first.run(*refused, code=5))


if __name__ == "__main__":
    unittest.main(verbosity=2)
