"""What a hub costs: many light nodes behind one address, and `cp` through a hub beside a direct one. It needs root and etcd.

The light nodes are p2p_bench_hub_clients. They share this machine's cores with three coordinators and the hubs.
There are 1,000, with `full` 10,000, or as many as P2P_BENCH_MACHINES says. More than 5,000 are divided between two hubs;
unlike a real machine, each has a tunnel to only one of them.
P2P_BENCH_ROWS selects among cp, run, steps, restart and waiting."""
import contextlib
import json
import os
import pathlib
import re
import resource
import shutil
import signal
import statistics
import time

from file_tables import CopyNetwork, in_turns, random_file
from harness import BUILD, chosen_rows, cpu_ns, goal, status_kib, wait_until
from network import Host

PROGRAM, CLIENTS = BUILD / "p2p_admin", BUILD / "p2p_bench_hub_clients"
NODES_PER_PROCESS = 1000   # each takes eight open files
MOST_ON_ONE_HUB = 5000


class HubNetwork(CopyNetwork):
    """web-1 is the hub, and web-2 the second one."""

    def __init__(self, stack, place):
        super().__init__(stack, place)
        self.hub, self.direct = self.workers(2)
        self.rows, self.peaks, self.hubs = {}, {}, []
        self.address = f"{self.hub.address}:8443"
        self.add_hub(self.hub)

    def add_hub(self, host):
        self.cli("hub", "add", host.name, "--address", f"{host.address}:8443")
        self.hubs.append(host)

    def cli(self, *words, check=True):
        return self.client.run(PROGRAM, *words, check=check)

    def machines(self):
        """The sum over the hubs; None while one does not respond."""
        counts = [hub["machines"] for hub in json.loads(self.cli("hub", "ls", "-o", "json", check=False).stdout)["hubs"]]
        return None if None in counts else sum(counts)

    def add_edge(self):
        edge = Host(self.stack, self.place, "edge", 100, self.switch)
        token = self.cli("token", "join", "--dial-out", "-q").stdout.strip()
        edge.serve(PROGRAM, "worker", "--hub", self.address, "--join-token", token, "--node-id", "edge", "--proxy", "none",
                   "--services-dir", edge.env["HOME"])
        wait_until("the machine that dials out", lambda: self.machines() == 1, 60, 0.2)
        self.nodes.append(edge)
        return edge

    def add_coordinators(self):
        self.coordinators = [self.ctl]
        for number in (2, 3):
            host = Host(self.stack, self.place, f"ctl{number}", 100 + number, self.switch)
            token = self.cli("token", "join", "--coordinator", "-q").stdout.strip()
            host.node_pid = host.serve(PROGRAM, "coordinator", "--listen", "0.0.0.0", "--node-id", host.name,
                                       "--join-token", token,
                                       "--coord", f"{self.ctl.address}:8001", "--services-dir", host.env["HOME"])
            self.coordinators.append(host)
            wait_until("a coordinator", lambda: host.name in self.cli("coordinators", check=False).stdout, 60, 0.5)

        def all_vote():
            quorum = json.loads(self.cli("coordinators", "-o", "json", check=False).stdout or "{}").get("quorum", {})
            return (quorum.get("state"), quorum.get("voters")) == ("ok", 3)
        wait_until("the coordinators to vote", all_vote, 120, 0.5)

    def add_light_nodes(self, count):
        edges = self.machines()
        if count > MOST_ON_ONE_HUB:
            self.add_hub(self.direct)
        self.count, self.all_links, self.all_machines = count, count + edges, count + edges * len(self.hubs)
        self.token = self.cli("token", "issue", "-q").stdout.strip()
        self.light, self.light_pids = Host(self.stack, self.place, "light", 101, self.switch), []
        for first in range(0, count, NODES_PER_PROCESS):
            more = min(NODES_PER_PROCESS, count - first)
            hub = self.hubs[len(self.light_pids) % len(self.hubs)]
            self.light_pids.append(self.light.serve(CLIENTS, self.place / "state", f"{hub.address}:8443", first, more))
            wait_until("the light nodes", lambda: self.machines() == self.all_machines - count + first + more, 600, 0.5)
        self.wait_for_links()

    def wait_for_links(self):
        def links(host):
            metrics = host.run("curl", "-sk", "-H", f"Authorization: Bearer {self.token}", "https://127.0.0.1:8001/metrics")
            return int(re.search(r'^p2p_peer_links.*"open".* (\d+)', metrics.stdout, re.M)[1])
        wait_until("the links", lambda: all(links(host) >= self.all_links for host in self.coordinators), 600, 1)

    def run_true(self, *flags):
        summary = self.cli("run", "--node", "light-*", "--yes", *flags, "--", "true").stderr
        assert f"{self.count} of {self.count} ok" in summary.replace(",", ""), summary

    def measure(self, name, action, rounds=1):
        """Prints a row. The CPU time does not include etcd and the command line."""
        groups = [[host.node_pid for host in hosts] for hosts in ([self.ctl], self.coordinators[1:], self.hubs)]
        groups.append(self.light_pids)

        def counters():
            written = re.search(r"^write_bytes: (\d+)", pathlib.Path(f"/proc/{self.ctl.node_pid}/io").read_text(), re.M)
            return [time.monotonic(), *(sum(map(cpu_ns, pids)) / 1e9 for pids in groups), int(written[1]) / 1e6]

        def once():
            before = counters()
            action()
            return [now - then for now, then in zip(counters(), before)]
        row = [statistics.median(column) for column in zip(*(once() for _ in range(rounds)))]
        print(f"  {name:<56}" + "".join(f"{figure:>9.2f}" for figure in row), flush=True)
        self.rows[name] = row
        for host in (*self.coordinators, *self.hubs):
            self.peaks[host.name] = max(self.peaks.get(host.name, 0), status_kib(host.node_pid, "VmHWM")[0] / 1024)
        return row[0]

    def restart_hub(self):
        os.kill(self.hub.node_pid, signal.SIGKILL)
        os.waitid(os.P_PID, self.hub.node_pid, os.WEXITED | os.WNOWAIT)
        wait_until("the loss of the hub", lambda: self.machines() is None, 30, 0.05)
        self.hub.node_pid = self.hub.serve(PROGRAM, "worker", "--listen", "0.0.0.0", "--port", 8002, "--node-id", self.hub.name,
                                           "--state-dir", self.place / "state", "--services-dir", self.hub.env["HOME"])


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


def run_rows(network):
    most = 2 if network.count <= 1000 else 5
    first = network.measure("the first `run -- true`", network.run_true)
    usual = network.measure("`run -- true`, median of 5", network.run_true, 5)
    return [goal(f"{name} on {network.count:,} light nodes", seconds, most, " s")
            for name, seconds in (("the first run", first), ("run", usual))]


def step_rows(network):
    network.measure("`run --batch 10 -- true`", lambda: network.run_true("--batch", 10))
    return []


def restart_rows(network):
    network.restart_hub()
    back = network.measure("all are back after the hub was killed and started", lambda: wait_until(
        "their return", lambda: network.machines() == network.all_machines, 300, 0.5))
    network.measure("`run -- true` at once, while the links are opened again", network.run_true)
    return [goal("all light nodes are back", back, 60, " s")]


def waiting_rows(network):
    """The last row, because it stops the light nodes. The coordinators' store has no room for larger jobs."""
    for pid in network.light_pids:
        os.kill(pid, signal.SIGTERM)
    network.light_pids = []
    wait_until("their death",
               lambda: '"dead"' in network.cli("nodes", "--node", "light-0000", "-o", "json", check=False).stdout, 120, 2)
    time.sleep(12)   # until only the inventory knows them
    network.measure("five seconds with all light nodes off", lambda: time.sleep(5))
    selection = [word for hundred in range(7) for word in ("--node", f"light-0{hundred}*")]
    for _ in range(200):
        network.cli("run", *selection, "--yes", "--detach", "--wait-offline", "1h", "--", "true")
    time.sleep(2)
    network.measure("the same while 200 jobs wait for 700 of them", lambda: time.sleep(5))


def light_nodes_table(network, count, rows):
    wanted = count
    _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    # A hub needs one for each, and accepts no connection beyond 90% of its limit.
    if count > (possible := int(files * 0.9 - 1000)):
        print(f"\n{count:,} light nodes: not measured, because `ulimit -Hn` allows only {files:,} open files")
        count = possible
    hubs = "two hubs" if count > MOST_ON_ONE_HUB else "one hub"
    print(f"\n{count:,} light nodes behind one address, on {hubs}, with three coordinators")
    network.add_coordinators()
    began = time.monotonic()
    network.add_light_nodes(count)
    print(f"  all have connected, and have links to all coordinators, after {time.monotonic() - began:.0f} s")
    print(f"  {'':<56}" + "".join(f"{head:>9}" for head in ("seconds", "CPU: ctl", "2 others", "hubs", "nodes", "MB saved")))
    goals = [each for row in rows if row is not waiting_rows for each in row(network)]
    logs = "".join(node.disk.with_suffix(".log").read_text() for node in (*network.nodes, *network.coordinators[1:]))
    deaths = len(re.findall(r"(?:ctl\d?|web-2) \(.* is dead", logs)) + logs.count("now dead")
    if waiting_rows in rows:
        waiting_rows(network)
    print("  peak memory: " + ", ".join(f"{name} {mib:.0f} MiB" for name, mib in network.peaks.items()) + "; web-* are hubs")
    etcd = [mib for host in network.coordinators for name, mib in host.peaks_mib().items() if name.startswith("etcd")]
    print(f"  no figure above includes etcd; the peak memory of its largest process is {max(etcd):.0f} MiB")
    print(f"  nodes wrongly declared dead: {deaths}")
    return {"case": "light nodes", "count": count, "rows": network.rows, "peaks_mib": network.peaks,
            "goals": [*goals, goal("light nodes that could not be measured", wanted - count, 0),
                      goal("nodes wrongly declared dead", deaths, 0),
                      goal("memory of each coordinator and hub", max(network.peaks.values()), 1024, " MiB")]}


def hub_tables(place, full):
    if os.geteuid() != 0 or not shutil.which("etcd"):
        print("\nhubs: not measured, because it needs root and etcd")
        return []
    rows = chosen_rows({"cp": copy_table, "run": run_rows, "steps": step_rows, "restart": restart_rows, "waiting": waiting_rows})
    count = int(os.environ.get("P2P_BENCH_MACHINES", 10_000 if full else 1000))
    with contextlib.ExitStack() as stack:
        network = HubNetwork(stack, place)
        tables = [rows.pop(0)(network, full)] if copy_table in rows else []
        return tables + ([light_nodes_table(network, count, rows)] if rows else [])
