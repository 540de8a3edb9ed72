"""What a round trip of 100 ms costs: output from a distant machine, and `run` and `cp` from a distant laptop.

The machines are network namespaces, so it needs root. The link has no loss and no limit of bandwidth. ssh and rsync go straight
to the worker, on a connection that is already open and whose TCP window has grown in earlier turns. p2p_admin opens a new TLS
connection to the coordinator for each command. Every run's output or files are checked."""
import contextlib
import os
import subprocess

from file_tables import random_file
from fleet_tables import OURS, Fleet, has_lines
from harness import BUILD, chosen_rows, goal

ROUND_TRIP_MS, OUTPUT_BYTES, FILES = 100, 40_000_000, 500


def compare_output(fleet, rounds, way, client, host, *options):
    text, source = os.urandom(OUTPUT_BYTES // 2).hex("\n", 40)[:OUTPUT_BYTES], fleet.place / "text"
    source.write_text(text)
    commands = {OURS: [BUILD / "p2p_admin", "run", "--raw", "--node", host.name, *options, "--", "cat", source],
                "ssh": [*fleet.ssh, host.address, "cat", source]}
    title = " ".join([f"{OUTPUT_BYTES // 10**6} MB of output {way} {ROUND_TRIP_MS} ms away", *options])
    table = fleet.compare(title, commands, lambda output: output == text, rounds, client)
    return table | {"goals": [goal(f"{title} beside ssh", table["rows"]["ssh"]["ratio"], 1.1, "x")]}


def output_tables(fleet, rounds, options=()):
    network = fleet.network
    if len(network.nodes) == 2:
        network.add("far", "worker", "--coord", f"{network.ctl.address}:8001", round_trip_ms=ROUND_TRIP_MS)
        fleet.keep_connection(network.client, network.workers(2)[-1])
    yield compare_output(fleet, rounds, "from a machine", network.client, network.nodes[-1], *options)


def root_output_tables(fleet, rounds):
    return output_tables(fleet, rounds, ("--as", "root"))


def laptop_output_tables(fleet, rounds):
    yield compare_output(fleet, rounds, "to a laptop", fleet.client, fleet.workers[0])


def run_tables(fleet, rounds):
    host = fleet.workers[0]
    commands = {OURS: [BUILD / "p2p_admin", "run", "--node", host.name, "--", "echo", "hi"],
                "ssh": [*fleet.ssh, host.address, "echo hi"]}
    table = fleet.compare(f"echo hi from a laptop {ROUND_TRIP_MS} ms away", commands, has_lines("hi", 1), rounds)
    near = fleet.compare("the same from nearby", {OURS: commands[OURS]}, has_lines("hi", 1), rounds, fleet.network.client)
    trips = (table["rows"][OURS]["seconds"] - near["rows"][OURS]["seconds"]) * 1000 / ROUND_TRIP_MS
    print(f"  the distance adds {trips:.2f} round trips")
    yield table | {"goals": [goal("run from a distant laptop, round trips", round(trips), 3)]}


def copy_tables(fleet, rounds):
    """With the larger files, most of the time of a new connection is TCP's slow start."""
    host, source, target = fleet.workers[0], fleet.place / "small", fleet.network.target

    def has_arrived(output):
        arrived = subprocess.run(["diff", "-rq", source, host.disk / source.name], check=False).returncode == 0
        fleet.network.empty_disks()
        return arrived

    def rsync(*options):
        return ["rsync", "-r", "-e", " ".join([*fleet.ssh, *options]), source, f"{host.address}:{target}"]

    commands = {OURS: [BUILD / "p2p_admin", "cp", source, f":{target}", "--node", host.name],
                "rsync": rsync(), "rsync, new connection": rsync("-S", "none")}
    for kib in (1, 8):
        for i in range(FILES):
            (source / str(i // 100)).mkdir(parents=True, exist_ok=True)
            random_file(source / str(i // 100) / str(i), 1 + i * 397 % (kib * 1024))
        title = f"{FILES} files of up to {kib} KiB from a laptop {ROUND_TRIP_MS} ms away"
        table = fleet.compare(title, commands, has_arrived, rounds)
        yield table | {"goals": [goal(f"cp of {title} beside rsync", table["rows"]["rsync"]["ratio"], 1.1, "x")]}


def distance_tables(place, full):
    if os.geteuid() != 0:
        print("\ndistance: not measured, because its network namespaces need root")
        return []
    rows = chosen_rows({"run": run_tables, "cp": copy_tables, "output": output_tables, "root": root_output_tables,
                        "laptop": laptop_output_tables})
    with contextlib.ExitStack() as stack:
        fleet = Fleet(stack, place, 1, ROUND_TRIP_MS)
        return [table for row in rows for table in row(fleet, 7 if full else 3)]
