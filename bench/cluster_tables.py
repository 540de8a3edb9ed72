"""What a cluster does when one dies, and what it costs while nothing happens: processes of ours and Debian's serf agents, by
turns, all on 127.0.0.1 and with a key. Each says in its log when it knows a death; the logs are looked at 100 times a second.

Packets are seen by a socket on `lo`, for which one must be root; they are counted for who sent them, with their IP headers."""
import contextlib
import os
import shutil
import socket
import statistics
import struct
import sys
import threading
import time

from harness import BUILD, cpu_ns, goal
os.environ.setdefault("P2P_ADMIN", str(BUILD / "p2p_admin"))   # `node` reads it when it is imported
from testbed.gossip.agent import SERF, Agent
from testbed.local.node import Folders, Node
from testbed.wire import free_ports

ETH_P_ALL, PACKET_OUTGOING = 3, 4
SETTLE, IDLE = 25.0, 60.0   # seconds; the extra push/pulls after a join are over by then
# "No later than the agents" is asked of the medians over the kills. When the first prober comes to the killed one is chance,
# the same for both kinds, and moves a kill by up to a second or so; that is what these seconds are for. They are few for few
# kills: a miss is believed only when AGAIN times as many further kills, counted with the first ones, show it too.
CHANCE, AGAIN = 0.3, 3


class Ours:
    kind, word = "p2p_admin", "{} ("

    def __init__(self, place, count):
        self.folders = Folders()
        self.ports = free_ports(count)
        self.members = [Node("coordinator", folders=self.folders, port=self.ports[0], verbose=False)]
        for port in self.ports[1:]:
            self.members.append(self.joining(port))

    def joining(self, port):
        return Node("worker", folders=self.folders, port=port, verbose=False, args=["--coord", f"127.0.0.1:{self.ports[0]}"])

    def add(self):
        self.ports += free_ports(1)
        self.members.append(self.joining(self.ports[-1]))

    def sees(self, member):
        return member.request("GET", "/health").json["active_nodes"]

    def says(self, victim):
        return f"{victim.id} (127.0.0.1:{victim.port}) is dead"

    def again(self, victim):
        victim.start()

    def close(self):
        for member in self.members:
            member.close()
        self.folders.close()


class QuietAgent(Agent):
    """Logs no more than our nodes do here."""
    log_level = "info"


class Agents:
    kind = "serf agent"

    def __init__(self, place, count):
        self.place = place / f"agents{count}"
        self.place.mkdir()
        self.key = key = os.urandom(32)
        self.members = [QuietAgent(self.place, "a0", key)]
        self.members += [QuietAgent(self.place, f"a{i}", key, [self.members[0].at], wait=False) for i in range(1, count)]
        self.ports = [member.port for member in self.members]

    def add(self):
        self.members.append(QuietAgent(self.place, f"a{len(self.members)}", self.key, [self.members[0].at]))
        self.ports.append(self.members[-1].port)

    def sees(self, member):
        return len(member.seeing())

    def says(self, victim):
        return f"EventMemberFailed: {victim.id} "

    def again(self, victim):
        victim.start(wait=False)

    def close(self):
        for member in self.members:
            member.close()
        shutil.rmtree(self.place)


def wait_whole(cluster):
    end = time.monotonic() + 120
    for member in cluster.members:
        while cluster.sees(member) != len(cluster.members):
            if time.monotonic() > end:
                sys.exit(f"{cluster.kind}: {member.id} sees {cluster.sees(member)} of {len(cluster.members)}")
            time.sleep(0.1)


def death(cluster, victim):
    """Kills it: after how many seconds the first, the middle and the last of the others know; then it is back."""
    logs = {m: open(m.log_path, "rb") for m in cluster.members if m is not victim}
    for log in logs.values():
        log.seek(0, os.SEEK_END)
    begin = time.monotonic()
    victim.process.kill()
    victim.process.wait()
    word, took, kept = cluster.says(victim).encode(), {}, dict.fromkeys(logs, b"")
    while len(took) < len(logs):
        if time.monotonic() - begin > 60:
            sys.exit(f"{cluster.kind}: only {len(took)} of {len(logs)} know of a death after 60 s")
        time.sleep(0.01)
        for member, log in logs.items():
            if member not in took and (more := log.read()):
                kept[member] = (kept[member] + more)[-4096:]
                if word in kept[member]:
                    took[member] = time.monotonic() - begin
    for log in logs.values():
        log.close()
    cluster.again(victim)
    wait_whole(cluster)
    times = sorted(took.values())
    return times[0], statistics.median(times), times[-1]


class Wire(threading.Thread):
    """Counts datagrams and bytes of TCP on `lo` by who sent them; needs root."""

    def __init__(self):
        super().__init__(daemon=True)
        self.socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL))
        self.socket.bind(("lo", 0))
        self.socket.settimeout(0.2)
        self.udp, self.over = {}, False

    def run(self):
        while not self.over:
            with contextlib.suppress(TimeoutError):
                data, address = self.socket.recvfrom(128)
                if address[2] == PACKET_OUTGOING and data[12:14] == b"\x08\x00" and data[23] == socket.IPPROTO_UDP:
                    port, length = struct.unpack_from("!H", data, 34)[0], struct.unpack_from("!H", data, 16)[0]
                    packets, size = self.udp.get(port, (0, 0))
                    self.udp[port] = packets + 1, size + length

    def stop(self):
        self.over = True
        self.join()
        self.socket.close()


def idle(cluster):
    """Packets and bytes a second, and per cent of a core: the mean of the members."""
    time.sleep(SETTLE)
    with contextlib.suppress(PermissionError):
        wire = None
        wire = Wire()
        wire.start()
    before, begin = [cpu_ns(m.process.pid) for m in cluster.members], time.monotonic()
    time.sleep(IDLE)
    cpu, took = [cpu_ns(m.process.pid) for m in cluster.members], time.monotonic() - begin
    shares = [(b - a) / 1e7 / took for a, b in zip(before, cpu)]
    sent = None
    if wire:
        wire.stop()
        counts = [wire.udp.get(port, (0, 0)) for port in cluster.ports]
        sent = [statistics.mean(c[i] for c in counts) / took for i in (0, 1)]
    return {"sent": sent, "cpu": statistics.mean(shares), "cpu_most": max(shares)}


def kill_by_turns(clusters, rows, turns):
    for turn in turns:
        for cluster in clusters:
            rows[cluster.kind]["kills"].append(death(cluster, cluster.members[1 + turn % (len(cluster.members) - 1)]))


def known(row):
    """When the middle one of the others knows of a death: the median over all kills."""
    return statistics.median(kill[1] for kill in row["kills"])


def later(rows):
    """By how many seconds ours know it later than the agents do; without agents by none."""
    return known(rows[Ours.kind]) - known(rows[Agents.kind]) if Agents.kind in rows else 0.0


def cluster_tables(place, full):
    sizes, kills, goals, tables = ((5, 20, 50), 5, [], []) if full else ((5, 20), 3, [], [])
    if only := os.environ.get("P2P_BENCH_NODES"):
        sizes = tuple(int(word) for word in only.split(","))
    kinds = [Ours] + ([Agents] if SERF else [])
    print("\na member is killed: seconds until the first, the middle and the last of the others know; and what idle ones cost")
    print(f"  {'N':>3} {'':<11}{'first':>7}{'median':>8}{'last':>7}{'worst':>7}{'packets/s':>11}{'bytes/s':>9}{'CPU %':>8}"
          f"{'most':>7}{'load':>6}")
    for count in sizes:
        rows = {}
        with contextlib.ExitStack() as stack:
            clusters = []
            for kind in kinds:
                clusters.append(kind(place, count))
                stack.callback(clusters[-1].close)
            for cluster in clusters:
                wait_whole(cluster)
            rows = {c.kind: {"n": count, "idle": idle(c), "kills": []} for c in clusters}
            kill_by_turns(clusters, rows, range(kills))
            if later(rows) > CHANCE:
                kill_by_turns(clusters, rows, range(kills, (1 + AGAIN) * kills))
        for kind, row in rows.items():
            first, middle, last = (statistics.median(kill[i] for kill in row["kills"]) for i in range(3))
            cost = row["idle"]
            sent = cost["sent"] or ("-", "-")
            text = [f"{x:.2f}" if isinstance(x, float) else x for x in sent]
            print(f"  {count:>3} {kind:<11}{first:>7.2f}{middle:>8.2f}{last:>7.2f}{max(k[2] for k in row['kills']):>7.2f}"
                  f"{text[0]:>11}{text[1]:>9}{cost['cpu']:>8.3f}{cost['cpu_most']:>7.3f}{os.getloadavg()[0]:>6.1f}", flush=True)
        ours = rows[Ours.kind]
        if ours["idle"]["sent"]:
            goals += [goal(f"{count} idle nodes: packets each", ours["idle"]["sent"][0], 2.1, "/s"),
                      goal(f"{count} idle nodes: bytes each", ours["idle"]["sent"][1], 300, "/s")]
        goals.append(goal(f"{count} idle nodes: CPU each", ours["idle"]["cpu"], 0.3, " %"))
        if Agents.kind in rows:
            goals.append(goal(f"{count} nodes: death known later than by agents", later(rows), CHANCE, " s"))
        tables.append({"case": f"cluster of {count}", "rows": rows})
    return tables + [{"case": "cluster", "goals": goals}]
