"""doctor names closed ports, wrong clocks, and the commands that repair them."""

import json
import shutil
import subprocess
import unittest

from other_day import OTHER_DAY
from testbed.network.machines import IP, PATH, PROGRAM, Machines, why_not
from testbed.wire import until

NFT = shutil.which("nft", path=PATH)
WHY_NOT = why_not() if NFT else "nft is needed (Debian: apt install nftables)"


def firewall(machine, *closed):
    """New packets to this machine's port are dropped for these protocols, as a firewall without a rule for it does."""
    rules = "".join(f"{protocol} dport 8001 ct state new drop\n" for protocol in closed)
    chain = f"chain input {{\ntype filter hook input priority 0; policy accept;\n{rules}}}\n"
    text = f"flush ruleset\ntable inet filter {{\n{chain}}}\n"
    subprocess.run([IP, "netns", "exec", machine.space, NFT, "-f", "-"], input=text, text=True, timeout=60, check=True)


@unittest.skipIf(WHY_NOT, WHY_NOT)
class Doctor(unittest.TestCase):
    def setUp(self):
        self.net = Machines("web1", "web2", "web3")
        self.addCleanup(self.net.close)
        self.first, self.second, self.third = (self.net[name] for name in ("web1", "web2", "web3"))

    def start(self, env=None):
        self.first.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1", env=env)
        self.token = self.first.run("token", "join", "--uses", "9", "-q").strip()

    def join(self, machine, name, env=None):
        machine.start("worker", "--coord", f"{self.first.address}:8001", "--node-id", name,
                      env={"P2P_JOIN_TOKEN": self.token, **(env or {})})

    def alive(self, count):
        until(lambda: [row["status"] for row in self.first.json("nodes")["nodes"]].count("alive") == count,
              lambda: self.first.run("nodes"), 60)

    def checks(self, machine, *names):
        """{check: [(level, text, repair)]} of `doctor`, which fails when a line says so."""
        words = machine.words("doctor", "-o", "json")
        found = {name: [] for name in names}
        ran = subprocess.run(words, cwd=machine.home, env=machine.env, capture_output=True, text=True, timeout=60, check=False)
        for check in json.loads(ran.stdout)["checks"]:
            if check["check"] in found:
                found[check["check"]].append((check["level"], check["text"], check.get("repair", "")))
        return found

    def test_a_closed_port_is_named_with_the_rule_from_both_sides(self):
        self.start()
        firewall(self.second, "udp")
        self.join(self.second, "web2")
        self.join(self.third, "web3")
        until(lambda: f"web1 cannot reach this node at {self.second.address}:8001 over UDP: open the port on this machine: "
                      "ufw allow 8001/udp " in self.second.text(), self.second.text, 30)
        until(lambda: f"web1 reaches this node at {self.third.address}:8001 over TCP and UDP" in self.third.text(),
              self.third.text, 30)
        self.alive(3)
        found = self.checks(self.first, "network", "clocks", "certificates")
        self.assertEqual([line[0] for line in found["network"]], ["fail"], found)
        self.assertIn(f"web2 at {self.second.address}:8001 does not respond to web1 over UDP", found["network"][0][1])
        self.assertTrue(found["network"][0][2].startswith("on web2: ufw allow 8001/udp "), found)
        self.assertIn("the clocks of 3 nodes differ by ", found["clocks"][0][1])
        self.assertIn("web1 is valid until ", found["certificates"][0][1])
        found = self.checks(self.second, "network")["network"]
        self.assertEqual([line[1] for line in found],
                         [f"web2 at {self.second.address}:8001 does not respond to web1, web3 over UDP"])

        firewall(self.second, "tcp")
        found = self.checks(self.first, "network")["network"]
        self.assertIn("does not respond to web1 over TCP", found[0][1])
        firewall(self.second)
        found = self.checks(self.first, "network")["network"]
        self.assertEqual(found, [("ok", "web1 and 2 other nodes reach each other over TCP and UDP", "")])

    def test_a_wrong_address_is_named_on_the_terminal_of_the_machine_that_joins(self):
        self.start()
        self.second.start("worker", "--coord", f"{self.first.address}:8001", "--node-id", "web2", "--advertise", "10.78.0.99",
                          "--log-file", self.second.home / "node.log", env={"P2P_JOIN_TOKEN": self.token})
        until(lambda: "warning: web1 cannot reach this node at 10.78.0.99:8001 over TCP or UDP: " in self.second.text(),
              self.second.text, 30)
        self.assertIn("; if the address is wrong, start this node with --advertise ADDRESS", self.second.text())

    @unittest.skipIf(not OTHER_DAY.exists(), "this tree has no p2p_other_day.so")
    def test_a_clock_that_is_two_days_ahead_is_named(self):
        self.start()
        self.join(self.second, "web2")
        self.join(self.third, "web3", env={"LD_PRELOAD": str(OTHER_DAY)})
        self.alive(3)
        found = self.checks(self.first, "clocks")["clocks"]
        self.assertEqual(found, [("fail", "web3's clock is 2 days ahead, compared with most nodes",
                                  "on web3: timedatectl set-ntp true")])

    @unittest.skipIf(not OTHER_DAY.exists(), "this tree has no p2p_other_day.so")
    def test_a_machine_that_cannot_join_because_of_the_clocks_says_so(self):
        self.start(env={"LD_PRELOAD": str(OTHER_DAY)})  # its certificate begins in two days
        error = self.second.run("worker", "--coord", f"{self.first.address}:8001", "--node-id", "web2", "--join-timeout", "1s",
                                "--join-token", self.token, code=3)
        self.assertIn("certificate is not yet valid; its clock is 2 days ahead of that of this machine", error)

    @unittest.skipIf(not OTHER_DAY.exists(), "this tree has no p2p_other_day.so")
    def test_nodes_that_clocks_separate_say_which_one_is_ahead(self):
        self.start()
        self.join(self.second, "web2")
        self.alive(2)
        self.first.stop()
        self.first.start("coordinator", env={"LD_PRELOAD": str(OTHER_DAY)})  # with a new certificate
        self.alive(2)
        self.second.wait_nodes("web1", "web2")
        error = self.second.run("call", "system.ping", "--target", "web1", code=3)
        self.assertIn("certificate is not yet valid; its clock is 2 days ahead of that of this machine", error)
        error = self.first.run("call", "system.ping", "--target", "web2", code=3)
        self.assertIn("the certificate of web1 is not valid yet by the clock of web2; its clock is 2 days behind", error)
        self.assertIn("web2 and web1 cannot call each other", self.checks(self.second, "network")["network"][0][1])
        self.assertIn("its clock is 2 days ahead", self.second.text())

    def test_root_checks_the_state_directory_of_the_packaged_node(self):
        full = ("mount -t tmpfs -o size=1m none /var/lib && mkdir -p -m 700 /var/lib/p2p_admin"
                " && mkdir /var/lib/p2p_admin/nodes && chown -R 64000 /var/lib/p2p_admin")
        ran = subprocess.run([IP, "netns", "exec", self.first.space, "unshare", "--mount", "sh", "-c",
                              full + ' && exec "$0" doctor -o json', PROGRAM],
                             env=self.first.env, capture_output=True, text=True, timeout=120, check=False)
        [disk] = [check for check in json.loads(ran.stdout)["checks"] if check["check"] == "disk"]
        self.assertEqual(disk["level"], "fail")
        self.assertIn("/var/lib/p2p_admin", disk["text"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
