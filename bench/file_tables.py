"""What `cp` costs beside scp, rsync and clush: one large file, one file to many nodes, and many small files.

The client, the coordinator and each worker have a network namespace and a target folder of their own, so it needs root.
All share this machine's cores and disk. Every command makes a new connection. `cp` verifies each file and waits for the
disk; the others do neither, so they are also shown with a `sync` after them."""
import contextlib
import os
import statistics
import subprocess
import time

from harness import BUILD, goal
from network import Network

SIZES = {True: {"large": 1_000_000_000, "spread": 200_000_000, "nodes": 30, "files": 10_000, "rounds": 5},
         False: {"large": 100_000_000, "spread": 10_000_000, "nodes": 6, "files": 1_000, "rounds": 3}}


class CopyNetwork(Network):
    def cp(self, source, nodes):
        return [BUILD / "p2p_admin", "cp", source, ":" + self.target, "--node", nodes]

    def timed(self, argv, source, hosts):
        """Seconds, without and with a `sync` after the command."""
        self.empty_disks()
        began = time.monotonic()
        self.client.run(*argv)
        returned = time.monotonic()
        os.sync()
        synced = time.monotonic()
        for host in hosts:
            subprocess.run(["diff", "-rq", source, host.disk / source.name], check=True)
        return returned - began, synced - began

    def peaks_mib(self, argv):
        """In a run of its own, because sampling takes CPU."""
        self.empty_disks()
        peaks = {}
        with subprocess.Popen([*self.client.enter, *argv], env=self.client.env, stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL) as child:
            while child.poll() is None:
                for host in (self.client, *self.nodes):
                    peaks |= {name: max(mib, peaks.get(name, 0)) for name, mib in host.peaks_mib().items()}
        if child.returncode:
            raise SystemExit(f"{argv} exited with {child.returncode}")
        return peaks


def random_file(path, size):
    with path.open("wb") as out:
        out.writelines(os.urandom(min(1 << 20, size - at)) for at in range(0, size, 1 << 20))
    return path


def in_turns(network, source, commands, rounds):
    """Prints a row for each command, and returns the medians of their times."""
    turns = [{name: network.timed(argv, source, [host]) for name, (argv, host) in commands.items()} for _ in range(rounds)]
    medians = {name: [statistics.median(turn[name][i] for turn in turns) for i in (0, 1)] for name in commands}
    print(f"  {f'median of {rounds} turns':<44}{'seconds':>9}{'with sync':>11}")
    for name, (returned, synced) in medians.items():
        print(f"  {name:<44}{returned:>9.2f}{synced:>11.2f}")
    return {name: times[0] for name, times in medians.items()}


def large_file_table(network, sizes):
    source, web = random_file(network.place / "large", sizes["large"]), network.workers(1)[0]
    print(f"\n{sizes['large'] // 10**6:,} MB to one node")
    commands = {"cp to the coordinator": (network.cp(source, "ctl"), network.ctl),
                "cp to a worker, through the coordinator": (network.cp(source, web.name), web),
                "scp": (["scp", *network.ssh.split(), source, f"{web.address}:{network.target}"], web)}
    seconds = in_turns(network, source, commands, sizes["rounds"])
    peaks = network.peaks_mib(network.cp(source, web.name))
    peaks = {name: mib for name, mib in peaks.items() if name.startswith("p2p")}
    print("  peak MiB: " + ", ".join(f"{name} {mib:.0f}" for name, mib in peaks.items()))
    source.unlink()
    goals = [goal(f"{name} beside scp", seconds[name] / seconds["scp"], 1, "x") for name in commands if name != "scp"]
    return {"case": "a large file", "seconds": seconds, "peak_mib": peaks,
            "goals": [*goals, goal("cp: memory of the largest process", max(peaks.values()), 64, " MiB")]}


def small_files_table(network, sizes):
    source, web = network.place / "small", network.workers(1)[0]
    for i in range(sizes["files"]):
        (source / str(i // 100)).mkdir(parents=True, exist_ok=True)
        random_file(source / str(i // 100) / str(i), 1 + i * 37 % 8192)
    print(f"\n{sizes['files']:,} files of up to 8 KiB to a worker")
    commands = {"cp": (network.cp(source, web.name), web),
                "rsync -r": (["rsync", "-r", "-e", f"ssh {network.ssh}", source, f"{web.address}:{network.target}"], web)}
    seconds = in_turns(network, source, commands, sizes["rounds"])
    return {"case": "small files", "seconds": seconds,
            "goals": [goal("cp of small files beside rsync", seconds["cp"] / seconds["rsync -r"], 1, "x")]}


def many_nodes_table(network, sizes):
    source, workers = random_file(network.place / "spread", sizes["spread"]), network.workers(sizes["nodes"])
    print(f"\n{sizes['spread'] // 10**6} MB to {len(workers)} workers; what each machine has sent, in copies of the file")
    print(f"  {'':<14}{'seconds':>9}{'with sync':>11}{'client':>8}{'ctl':>7}  workers")
    clush = ["clush", "-S", "-o", network.ssh, "-w", ",".join(host.address for host in workers), "--copy", source,
             "--dest", network.target]
    hosts, rows = [network.client, *network.nodes], {}
    for name, argv in {"cp": network.cp(source, "web-*"), "clush --copy": clush}.items():
        before = [host.bytes_sent() for host in hosts]
        returned, synced = network.timed(argv, source, workers)
        copies = [(host.bytes_sent() - old) / sizes["spread"] for host, old in zip(hosts, before)]
        rows[name] = {"seconds": returned, "copies": dict(zip((host.name for host in hosts), copies))}
        print(f"  {name:<14}{returned:>9.2f}{synced:>11.2f}{copies[0]:>8.2f}{copies[1]:>7.2f}  "
              + " ".join(f"{each:.1f}" for each in copies[2:]))
    return {"case": "many nodes", "rows": rows,
            "goals": [goal("cp to many nodes: copies sent by the busiest machine", max(rows["cp"]["copies"].values()), 4, "x")]}


def file_tables(place, full):
    if os.geteuid() != 0:
        print("\nfiles: not measured, because its network namespaces need root")
        return []
    with contextlib.ExitStack() as stack:
        network = CopyNetwork(stack, place)
        return [table(network, SIZES[full]) for table in (large_file_table, small_files_table, many_nodes_table)]
