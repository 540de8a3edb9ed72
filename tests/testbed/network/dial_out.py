"""A cluster with hubs, and machines behind a NAT router that lets nothing in, no UDP out, and TCP only to port 443 and to a
proxy.

    with hub_cluster(hubs=("dmz1",), edges=("edge1",)) as net:
        net.dial("edge1", "--roaming")

The coordinator is `ctl`. Each hub forwards port 443 to its port 8443. Needs nft."""

import contextlib
import shutil
import socket
import subprocess
import unittest

from testbed.network.machines import IP, NFT, PATH, WHY_NOT, Machines, done, network_of
from testbed.wire import until

TC, TINYPROXY = (shutil.which(name, path=PATH) for name in ("tc", "tinyproxy"))
ROUTER, PROXY_PORT = "10.78.0.99", 3128
ROUTER_RULES = f"""
add table ip nat; add chain ip nat post {{ type nat hook postrouting priority 100; }};
add rule ip nat post oifname eth0 masquerade;
add table inet wall; add chain inet wall pass {{ type filter hook forward priority 0; policy drop; }};
add rule inet wall pass iifname inside oifname inside accept;
add rule inet wall pass ct state established accept;
add rule inet wall pass iifname inside tcp dport {{ 443, {PROXY_PORT} }} accept"""
HUB_RULES = """
add table ip nat; add chain ip nat pre { type nat hook prerouting priority -100; };
add rule ip nat pre tcp dport 443 redirect to :8443"""


class HubNetwork(Machines):
    def __init__(self, hubs, edges, others):
        super().__init__("ctl", *hubs, *others, *edges)
        try:
            self.router = self.space("nat")
            self.add_router()
            for number, name in enumerate(edges):
                self.put_inside(self[name], f"192.168.78.{number + 2}")
        except BaseException:
            self.close()
            raise
        self.ctl, self.hubs = self["ctl"], [self[name] for name in hubs]

    def add_router(self):
        self.wire(self.router, "vnat", f"{ROUTER}/24")
        for words in ("link add inside type bridge", "addr add 192.168.78.1/24 dev inside", "link set inside up"):
            done(IP, "-n", self.router, *words.split())
        done(IP, "netns", "exec", self.router, "sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_forward")
        self.nft(self.router, ROUTER_RULES)

    def put_inside(self, machine, address):
        done(IP, "-n", machine.space, "link", "del", "eth0")
        done(IP, "link", "add", machine.name, "netns", self.router, "type", "veth", "peer", "name", "eth0", "netns",
             machine.space)
        done(IP, "-n", self.router, "link", "set", machine.name, "master", "inside", "up")
        done(IP, "-n", machine.space, "link", "set", "eth0", "up")
        self.move(machine, address)

    def move(self, machine, address):
        """Gives a machine behind the router another address."""
        self.change_address(machine.name, address)
        done(IP, "-n", machine.space, "route", "replace", "default", "via", "192.168.78.1")

    @staticmethod
    def nft(space, rules):
        done(IP, "netns", "exec", space, NFT, " ".join(rules.split()))

    def add_hub(self, hub, *options):
        self.nft(hub.space, HUB_RULES)
        return self.ctl.run("hub", "add", hub.name, "--address", f"{hub.address}:443", *options)

    def token(self, *options):
        return self.ctl.run("token", "join", "--dial-out", "-q", *options).strip()

    def dial(self, name, *options, token=(), env=None):
        """Joins through the first hub, and waits until it is connected to all of them."""
        hub = self.hubs[0] if self.hubs else self.ctl
        self[name].start("worker", "--hub", f"{hub.address}:443", "--join-token", self.token(*token), *options, env=env)
        self.wait_via(name, *(each.name for each in self.hubs or [self.ctl]))
        return self[name]

    def row(self, name):
        return next((row for row in self.ctl.json("nodes")["nodes"] if row["node_id"] == name), {})

    def wait_via(self, name, *hubs, seconds=60):
        until(lambda: self.row(name).get("via") == list(hubs), lambda: self.ctl.run("nodes") + self[name].text()[-3000:], seconds)

    def answers(self, caller, target):
        return "pong" in caller.ran("call", "system.ping", "--target", target, "--timeout", "3s").stdout

    @contextlib.contextmanager
    def dropping(self, space, hook, match=""):
        """Within the block these packets vanish without a reply."""
        self.nft(space, f"add table inet cut; add chain inet cut here {{ type filter hook {hook} priority -10; }}; "
                        f"add rule inet cut here {match} drop")
        try:
            yield
        finally:
            self.nft(space, "delete table inet cut")

    def slow_down(self, rate, delay):
        """Both directions between the router and the outside; `delay` applies to each."""
        for space, device in ((self.router, "eth0"), (self.bridge, "vnat")):
            done(IP, "netns", "exec", space, TC, "qdisc", "add", "dev", device, "root", "netem", "delay", delay, "rate", rate,
                 "limit", "200")

    @contextlib.contextmanager
    def proxy(self, machine, login=None):
        """Debian's tinyproxy, which allows CONNECT to port 443 only. Yields its log."""
        log, settings = machine.home / "proxy.log", machine.home / "proxy.conf"
        settings.write_text(f'Port {PROXY_PORT}\nListen {machine.address}\nConnectPort 443\nLogLevel Connect\n'
                            + (f"BasicAuth {login[0]} {login[1]}\n" if login else ""))
        with log.open("w") as out, subprocess.Popen(machine.words("-d", "-c", settings, program=TINYPROXY), stdout=out,
                                                    stderr=out) as process:
            try:
                until(lambda: accepts(machine, PROXY_PORT), log.read_text)
                yield log
            finally:
                process.kill()


def accepts(machine, port):
    with network_of(machine), socket.socket() as probe:
        return probe.connect_ex((machine.address, port)) == 0


@contextlib.contextmanager
def hub_cluster(hubs=("dmz1",), edges=(), workers=(), spare=(), env=None):
    """Without `hubs` the coordinator is the hub. The machines in `edges` and `spare` run no node yet."""
    with HubNetwork(hubs, edges, (*workers, *spare)) as net:
        for name in ("ctl", *hubs, *workers, *edges):
            net[name].env |= env or {}
        net.ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        for name in (*hubs, *workers):
            net[name].joins(net.ctl)
        for name in ("ctl", *hubs, *workers):
            net[name].wait_nodes("ctl", *hubs, *workers)
        for hub in net.hubs or [net.ctl]:
            net.add_hub(hub)
        yield net


@unittest.skipIf(WHY_NOT or not NFT, WHY_NOT or "nft is not installed")
class HubCase(unittest.TestCase):
    """Skipped where there can be no such network."""
