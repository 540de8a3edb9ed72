"""A machine with nothing inbound and no UDP is a full member of the cluster (docs/guide/dial-out.md)."""

import os
import subprocess
import time
import unittest

from dial_out_service import service_folder
from testbed.network.dial_out import HUB_RULES, PROXY_PORT, ROUTER, TINYPROXY, HubCase, accepts, hub_cluster
from testbed.wire import until


@unittest.skipUnless(TINYPROXY, "tinyproxy is not installed")
class FullMember(HubCase):
    """edge1 is behind NAT. edge2 may not even dial out, and uses a proxy."""

    @classmethod
    def setUpClass(cls):
        cls.net = net = cls.enterClassContext(hub_cluster(edges=("edge1", "edge2"), workers=("web1",), spare=("gate",)))
        cls.ctl = net.ctl
        cls.proxy_log = cls.enterClassContext(net.proxy(net["gate"], ("ann", "s3cret")))
        cls.enterClassContext(net.dropping(net["edge2"].space, "output", "tcp dport 443"))
        cls.edges = [net.dial("edge1"),
                     net.dial("edge2", env={"https_proxy": f"http://ann:s3cret@{net['gate'].address}:{PROXY_PORT}/"})]
        for machine in (net.ctl, net["web1"], *cls.edges):
            machine.wait_nodes("ctl", "dmz1", "web1", "edge1", "edge2")

    def test_lists_say_through_which_hub_a_machine_is_connected(self):
        self.assertRegex(self.ctl.run("nodes"), r"edge1 .* via dmz1")
        self.assertEqual([self.net.row(name)["address"] for name in ("edge1", "edge2")], [ROUTER, self.net["gate"].address])
        self.assertRegex(self.ctl.run("hub", "ls"), r"dmz1 +10.78.0.2:443 +8443 .* running +2\n")
        self.assertIn("CONNECT 10.78.0.2:443", self.proxy_log.read_text())
        self.assertFalse(accepts(self.edges[0], 8002) or accepts(self.edges[0], 8001), "it listens on loopback only")

    def test_calls_work_in_every_direction(self):
        for caller in (self.ctl, self.net["web1"], self.net["dmz1"], *self.edges):
            for target in ("ctl", "web1", "dmz1", "edge1", "edge2"):
                self.assertEqual(caller.json("call", "system.get_system_info", "--target", target)["hostname"], target)
        self.assertEqual(self.edges[1].json("broadcast", "system.ping", "--node", "*")["success_count"], 5)

    def test_the_copies_of_a_service_are_listed_on_both_sides_of_the_hub(self) -> None:
        for caller in (self.ctl, self.edges[0]):
            text = caller.run("services", "system")
            self.assertIn("5 copies: 5 running", text)
            self.assertIn("\nedge2 | ", text)

    def test_run_cp_and_shell_reach_the_machines(self):
        source = self.ctl.home / "data"
        source.write_bytes(os.urandom(20_000_000))
        self.assertEqual(sorted(self.ctl.run("run", "--node", "edge*", "--", "hostname").splitlines()),
                         ["edge1 | edge1", "edge2 | edge2"])
        for edge in self.edges:
            self.ctl.run("cp", source, f":{edge.home}/", "--node", edge.name)
            self.assertEqual((edge.home / "data").read_bytes(), source.read_bytes())
            self.ctl.run("cp", f":{edge.home}/data", self.ctl.home / f"{edge.name}.back", "--node", edge.name)
            self.assertEqual((self.ctl.home / f"{edge.name}.back").read_bytes(), source.read_bytes())
            self.assertEqual(self.ctl.tool(self.ctl.program, "shell", edge.name, text="hostname\n"), (0, edge.name + "\n"))

    def test_a_deployed_service_streams_and_serves_its_page(self):
        self.assertIn("runs on 2 nodes",
                      self.ctl.run("deploy", service_folder(self.ctl, "one"), "--node", "edge*", "--healthy-for", "1s"))
        token = self.ctl.run("token", "issue", "-q").strip()
        for edge in self.edges:
            until(lambda e=edge: "one" in self.ctl.ran("call", "greeter.version", "--target", e.name).stdout, edge.text)
            self.assertEqual(self.ctl.json("call", "greeter.count", "to=5000", "--target", edge.name), list(range(5000)))
        page = self.ctl.tool("curl", "-sk", "-H", f"Authorization: Bearer {token}", f"https://{self.ctl.at}/ui/services/greeter/")
        self.assertIn("page one", page[1])

    def test_logs_and_facts_arrive(self):
        follow = self.enterContext(subprocess.Popen(self.ctl.words("logs", "-f", "--node", "edge2", "--tail", "100"),
                                                    env=self.ctl.env,
                                                    stdout=subprocess.PIPE, text=True))
        self.addCleanup(follow.kill)
        self.assertTrue(any("connected to the hub dmz1" in line for line in follow.stdout))
        self.ctl.run("drain", "edge2")
        self.ctl.run("resume", "edge2")
        self.assertTrue(any("drain" in line for line in follow.stdout))
        until(lambda: self.ctl.ran("nodes", "--where", "hostname=edge2", "-o", "name").stdout == "edge2\n", "its facts are known")

    def test_doctor_checks_each_step_and_never_shows_the_password(self):
        direct, proxied = ([(line["check"], line["level"]) for line in edge.ran_json("doctor")["checks"]
                            if line["check"] in ("dns", "connect", "proxy", "tls", "tunnel", "network",
                                                 "cluster")] for edge in self.edges)
        self.assertEqual(direct, [(check, "ok") for check in ("dns", "connect", "tls", "tunnel", "cluster", "network")])
        self.assertEqual(proxied, [(check, "ok") for check in ("dns", "proxy", "tls", "tunnel", "cluster", "network")])
        self.assertNotIn("s3cret", self.edges[1].ran("doctor").stdout + self.edges[1].text())
        self.assertEqual([line for line in self.ctl.ran_json("doctor")["checks"]
                          if line["check"] in ("hubs", "network", "cluster") and line["level"] != "ok"], [])


@unittest.skipUnless(TINYPROXY, "tinyproxy is not installed")
class Diagnosis(HubCase):
    def failure(self, edge):
        def failed():
            return [(line["check"], line["text"]) for line in edge.ran_json("doctor")["checks"]
                    if line["level"] == "fail" and line["check"] in ("dns", "connect", "proxy", "tls", "tunnel")]
        return until(failed, edge.text)[0]

    def test_doctor_names_the_step_that_fails(self):
        net = self.enterContext(hub_cluster(edges=("edge1",), spare=("gate",)))
        edge, proxy = net.dial("edge1"), f"{net['gate'].address}:{PROXY_PORT}"
        self.enterContext(net.proxy(net["gate"], ("ann", "s3cret")))
        for options, step, text in ((("--proxy", "proxy.invalid:3128"), "dns", "proxy.invalid"),
                                    (("--proxy", proxy), "proxy", "requires a password"),
                                    (("--proxy", f"ann:wrong@{proxy}"), "proxy", "rejected the user name or password")):
            edge.stop()
            edge.start("worker", *options, ready=False)
            self.assertEqual(self.failure(edge)[0], step)
            self.assertIn(text, self.failure(edge)[1])
        edge.stop()
        net["dmz1"].stop()
        edge.start("worker", ready=False)
        self.assertEqual(self.failure(edge), ("connect", "cannot reach 10.78.0.2:443: connection refused"))
        stranger = net["dmz1"]
        stranger.forget_state()
        stranger.beside("coordinator", "--listen", "0.0.0.0", "--port", "8443")
        until(lambda: self.failure(edge)[0] == "tls", edge.text)

    def test_a_machine_behind_nat_that_joins_in_the_ordinary_way_is_told_to_use_a_hub_and_stays_dead(self):
        net = self.enterContext(hub_cluster(edges=("edge1",)))
        net.nft(net.router, "add rule inet wall pass iifname inside accept")
        edge = net["edge1"]
        edge.joins(net.ctl)
        until(lambda: "start the worker with --hub 10.78.0.2:443" in edge.text(), edge.text)
        until(lambda: net.ctl.nodes("dead") == ["edge1"], lambda: net.ctl.run("nodes"))
        with self.assertRaisesRegex(AssertionError, "not within"):  # three exchanges of the whole state
            until(lambda: net.ctl.nodes("dead") != ["edge1"], "it is listed as alive again", 16)
        self.assertIn("--hub", edge.ran("doctor").stdout)
        edge.stop()
        edge.start("worker", "--hub", "10.78.0.2:443")
        net.wait_via("edge1", "dmz1")
        self.assertEqual(net.ctl.run("run", "--node", "edge1", "--", "hostname"), "edge1 | edge1\n")


class Administration(HubCase):
    def test_a_node_that_cannot_listen_does_not_become_a_hub_and_the_last_hub_stays(self):
        net = self.enterContext(hub_cluster(edges=("edge1",), workers=("web1",)))
        net.dial("edge1")
        for port, cause in (("8001", "already in use"), ("80", "permission denied")):
            self.assertIn(cause, net.ctl.run("hub", "add", "web1", "--address", "hub2.example.com:443", "--port", port, code=1))
        self.assertIn("dials out itself", net.ctl.run("hub", "add", "edge1", "--address", "hub2.example.com:443", code=1))
        self.assertIn("only hub of edge1", net.ctl.run("hub", "rm", "dmz1", code=1))
        self.assertIn("--accept cluster:dmz1", net.ctl.run("hub", "add", "dmz1", "--address", "typo.example.com:443", code=1))
        self.assertEqual(net.ctl.run("hub", "ls", "-o", "name"), "dmz1\n")
        with net.dropping(net["web1"].space, "input", "tcp dport 8443"):
            self.assertIn("open TCP port 8443 on web1",
                          net.ctl.run("hub", "add", "web1", "--address", "hub2.example.com:443", code=7))

        net.add_hub(net["web1"])
        net.wait_via("edge1", "dmz1", "web1")
        net.ctl.run("hub", "rm", "dmz1")
        net.wait_via("edge1", "web1")
        self.assertFalse(accepts(net["dmz1"], 8443))
        net["edge1"].stop()
        until(lambda: net.ctl.nodes("left") == ["edge1"], lambda: net.ctl.run("nodes"))
        net["edge1"].start("worker")  # it knows the new hub, although --hub named the old one
        net.wait_via("edge1", "web1")
        self.assertEqual(net.ctl.run("audit", "--action", "hub.remove").count("dmz1"), 2)

    def test_the_tunnels_of_a_hub_that_was_just_added_stay_open_for_the_news_of_its_removal(self):
        net = self.enterContext(hub_cluster(edges=("edge1",), workers=("web1", "web2")))
        net.dial("edge1")
        for name in "web1", "web2":
            net.add_hub(net[name])
            retires_at = time.monotonic() + 3  # at the earliest
            net.ctl.run("hub", "rm", name)
            tunnels = [tunnel["hub"] for tunnel in net.ctl.json("hub", "ls")["tunnels"]]
            self.assertTrue(name in tunnels or time.monotonic() > retires_at, tunnels)

    def test_a_machine_finds_the_hub_that_has_replaced_its_own_at_the_same_address(self):
        net = self.enterContext(hub_cluster(edges=("edge1",), workers=("web1",)))
        net.dial("edge1")
        net["dmz1"].stop()
        self.assertIn("this node is a hub", net["dmz1"].run("worker", "--hub", "10.78.0.2:443", code=2))
        net.ctl.run("hub", "rm", "dmz1", "--accept", "cluster:dmz1", code=7)
        net.nft(net.router, "add chain ip nat pre { type nat hook prerouting priority -100; }; "
                            f"add rule ip nat pre tcp dport 443 dnat to {net['web1'].address}")
        net.nft(net["web1"].space, HUB_RULES)
        net.ctl.ran("hub", "add", "web1", "--address", "10.78.0.2:443")
        net.wait_via("edge1", "web1")
        until(lambda: net["edge1"].run("hub", "ls", "-o", "name") == "web1\n", net["edge1"].text)
        until(lambda: net.answers(net.ctl, "edge1"), net["edge1"].text)

    def test_a_hub_with_two_names_gets_one_tunnel(self):
        net = self.enterContext(hub_cluster(edges=("edge1",)))
        edge = net["edge1"]
        net.nft(net.router, "add rule inet wall pass iifname inside tcp dport 8443 accept")
        edge.start("worker", "--hub", "10.78.0.2:8443", "--join-token", net.token())
        net.wait_via("edge1", "dmz1")
        with self.assertRaisesRegex(AssertionError, "not within"):
            until(lambda: edge.text().count("connected to the hub") > 1, "it connects again", 4)
        self.assertEqual(len(edge.json("hub", "ls")["tunnels"]), 1)


if __name__ == "__main__":
    unittest.main()
