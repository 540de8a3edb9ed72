"""What a hub costs: 1,000 light nodes behind one address, and `cp` through a hub beside a direct one. It needs root.

The light nodes are p2p_bench_hub_clients. They share this machine's cores with the coordinator and the hub."""
import contextlib
import json
import os
import re
import signal
import statistics
import time

from file_tables import CopyNetwork, in_turns, random_file
from harness import BUILD, goal, status_kib, wait_until
from network import Host

PROGRAM = BUILD / "p2p_admin"


class HubNetwork(CopyNetwork):
    """web-1 is the hub."""

    def __init__(self, stack, place):
        super().__init__(stack, place)
        self.hub, self.direct = self.workers(2)
        self.address = f"{self.hub.address}:8443"
        self.admin("hub", "add", self.hub.name, "--address", self.address)

    def admin(self, *words, check=True):
        return self.client.run(PROGRAM, *words, check=check)

    def machines(self):
        return json.loads(self.admin("hub", "ls", "-o", "json", check=False).stdout)["hubs"][0]["machines"]

    def add_edge(self):
        edge = Host(self.stack, self.place, "edge", 100, self.switch)
        token = self.admin("token", "join", "--dial-out", "-q").stdout.strip()
        edge.serve(PROGRAM, "worker", "--hub", self.address, "--join-token", token, "--node-id", "edge", "--proxy", "none",
                   "--services-dir", edge.env["HOME"])
        wait_until("the machine that dials out", lambda: self.machines() == 1, 60, 0.2)
        self.nodes.append(edge)
        return edge

    def restart_hub(self):
        os.kill(self.hub.node_pid, signal.SIGKILL)
        os.waitid(os.P_PID, self.hub.node_pid, os.WEXITED | os.WNOWAIT)
        wait_until("the loss of the hub", lambda: self.machines() is None, 30, 0.05)
        self.hub.node_pid = self.hub.serve(PROGRAM, "worker", "--listen", "0.0.0.0", "--port", 8002, "--node-id", self.hub.name,
                                           "--state-dir", self.place / "state", "--services-dir", self.hub.env["HOME"])


def seconds_of(action):
    began = time.monotonic()
    action()
    return time.monotonic() - began


def copy_table(network, full):
    size = 1_000_000_000 if full else 100_000_000
    source, edge = random_file(network.place / "large", size), network.add_edge()
    print(f"\n{size // 10**6:,} MB to one worker")
    commands = {"cp, direct": (network.cp(source, network.direct.name), network.direct),
                "cp through a hub": (network.cp(source, edge.name), edge)}
    seconds = in_turns(network, source, commands, 5 if full else 3)
    source.unlink()
    network.empty_disks()
    return {"case": "cp through a hub", "seconds": seconds,
            "goals": [goal("cp through a hub: time beside a direct one", seconds["cp through a hub"] / seconds["cp, direct"], 2,
                           "x")]}


def light_nodes_table(network, count):
    print(f"\n{count:,} light nodes behind one address, on one hub")
    all_machines = network.machines() + count
    host = Host(network.stack, network.place, "light", 101, network.switch)
    host.serve(BUILD / "p2p_bench_hub_clients", network.place / "state", network.address, count)
    wait_until("the light nodes", lambda: network.machines() == all_machines, 300, 0.5)

    def run_true():
        summary = network.admin("run", "--node", "light-*", "--yes", "--", "true").stderr
        assert f"{count} of {count} ok" in summary.replace(",", ""), summary

    def has_all_links():
        metrics = network.ctl.run("curl", "-s", "--unix-socket", network.place / "state/nodes/8001/run/api.sock", "-H",
                                  f"Authorization: Bearer {token}", "http://ctl/metrics").stdout
        return int(re.search(r'^p2p_peer_links.*"open".* (\d+)', metrics, re.M)[1]) >= all_machines

    token = network.admin("token", "issue", "-q").stdout.strip()
    rows = {"the coordinator has its links, after the last has connected": seconds_of(
                lambda: wait_until("the links", has_all_links, 120, 0.2)),
            "the first `run -- true`": seconds_of(run_true),
            "`run -- true`, median of 5": statistics.median(seconds_of(run_true) for _ in range(5))}
    peak = status_kib(network.hub.node_pid, "VmHWM")[0] / 1024
    network.restart_hub()
    rows["all are back after the hub was killed and started"] = seconds_of(
        lambda: wait_until("their return", lambda: network.machines() == all_machines, 300, 0.5))
    rows["`run -- true` at once, while the links are opened again"] = seconds_of(run_true)
    peak = max(peak, status_kib(network.hub.node_pid, "VmHWM")[0] / 1024)
    logs = "".join(node.disk.with_suffix(".log").read_text() for node in network.nodes)
    deaths = logs.count("now dead") + sum(f"{name} (" in line for line in logs.splitlines() if " is dead" in line
                                          for name in ("ctl", "web-2"))
    for name, seconds in rows.items():
        print(f"  {name:<62}{seconds:>7.2f} s")
    print(f"  {'peak memory of the hub':<62}{peak:>7.0f} MiB\n  {'nodes wrongly declared dead':<62}{deaths:>7}")
    _, first, usual, back, _ = rows.values()
    return {"case": "light nodes", "seconds": rows, "hub_mib": peak,
            "goals": [goal("the first run on all light nodes", first, 2, " s"), goal("run on all light nodes", usual, 2, " s"),
                      goal("all light nodes are back", back, 60, " s"), goal("memory of the hub", peak, 300, " MiB"),
                      goal("nodes wrongly declared dead", deaths, 0)]}


def hub_tables(place, full):
    if os.geteuid() != 0:
        print("\nhubs: not measured, because its network namespaces need root")
        return []
    with contextlib.ExitStack() as stack:
        network = HubNetwork(stack, place)
        return [copy_table(network, full), light_nodes_table(network, 1000)]
