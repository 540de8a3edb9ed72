"""What an administrator waits for: `run`, `cp` and output, beside ssh, clush and Ansible over OpenSSH.

Each machine is a network namespace with a node and sshd, so it needs root. The other tools get every advantage: connections
that are already open, all machines at once, and Ansible's module `raw`, which starts no Python on the machines. p2p_admin
opens a new TLS connection for each command, and resumes the session of the first. Every run's output or files are checked."""
import contextlib
import filecmp
import os
import shlex
import signal
import statistics

from ansible_tables import PYTHON, SSH_OPTIONS
from file_tables import random_file
from harness import BUILD, chosen_rows, goal
from network import Network

SIZES = {True: {"machines": 100, "rounds": 3}, False: {"machines": 10, "rounds": 3}}
ROUNDS_ON_ONE, ROUNDS_WITHOUT_ANSIBLE, LINES, FILE_BYTES = 51, 21, 20_000, 1_000_000
OURS = "p2p_admin"
# Inside the namespace, because the time to enter it would bring all ratios closer to 1.
STOPWATCH = 'began=$EPOCHREALTIME; "$@" >"$0" || exit; echo "$began $EPOCHREALTIME"'


class Fleet:
    def __init__(self, stack, place, machines, round_trip_ms=0):
        self.network, self.place = Network(stack, place), place
        self.client = self.network.add_client("laptop", 252, round_trip_ms) if round_trip_ms else self.network.client
        self.workers = self.network.workers(machines)
        for host in self.network.nodes:   # a clean stop takes seconds for each node
            stack.callback(os.kill, host.node_pid, signal.SIGKILL)
        options = f"{self.network.ssh} {SSH_OPTIONS} -oControlPath={place}/%h.ssh"
        self.ssh = ["ssh", *options.split()]
        for host in self.workers:
            self.keep_connection(self.client, host)
        addresses = ",".join(host.address for host in self.workers)
        self.clush = ["clush", "-S", "-f", machines, "-o", options.replace("%", "%%"), "-w", addresses]
        (place / "ansible.cfg").write_text(f"[defaults]\nforks = {machines}\ninterpreter_python = {PYTHON}\ntimeout = 120\n"
                                           f"[connection]\npipelining = true\n[ssh_connection]\n"
                                           f"ssh_args = {options}\n"
                                           "transfer_method = piped\nusetty = false\n")
        self.ansible = ["env", f"ANSIBLE_CONFIG={place}/ansible.cfg", "LANG=C.UTF-8", "ansible", "all", "-i", addresses + ","]

    def keep_connection(self, client, host):
        client.run(*self.ssh, host.address, "true")
        self.network.stack.callback(client.run, *self.ssh, "-O", "exit", host.address, check=False)

    def commands(self, command):
        return {OURS: [BUILD / "p2p_admin", "run", "--node", "web-*", "--", *command.split()],
                "clush": [*self.clush, command], "Ansible": [*self.ansible, "-m", "raw", "-a", command]}

    def seconds(self, argv, has_worked, client):
        """`has_worked` gets the command's output."""
        output = self.place / "output"
        ran = client.run("env", "LC_NUMERIC=C", "bash", "-c", STOPWATCH, output, *argv, input="")
        began, ended = ran.stdout.split()
        if not has_worked(output.read_text()):
            raise SystemExit(f"{argv}: the work was not done:\n{output.read_text()[-2000:]}")
        return float(ended) - float(began)

    def compare(self, title, commands, has_worked, rounds, client=None):
        """Returns the median of each tool's time, and of our time divided by it. The first turn is not counted."""
        commands = {name: argv for name, argv in commands.items() if name != "Ansible" or "P2P_BENCH_ROWS" not in os.environ}
        turns = [{name: self.seconds(argv, has_worked, client or self.client) for name, argv in commands.items()}
                 for _ in range(rounds + 1)][1:]
        rows = {name: {"seconds": statistics.median(turn[name] for turn in turns),
                       "ratio": statistics.median(turn[OURS] / turn[name] for turn in turns)} for name in commands}
        print(f"\n{title}: median of {rounds} turns, and our time divided by each")
        for name, row in rows.items():
            print(f"  {name:<22}{row['seconds']:>9.4f} s{row['ratio']:>9.2f}x", flush=True)
        return {"case": title, "rows": rows}


def has_lines(word, count):
    return lambda output: sum(line.split()[-1:] == [word] for line in output.splitlines()) == count


def one_machine_table(fleet, rounds):
    host = fleet.workers[0]
    commands = {OURS: [BUILD / "p2p_admin", "run", "--node", host.name, "--", "echo", "hi"],
                "ssh": [*fleet.ssh, host.address, "echo hi"]}
    table = fleet.compare("echo hi on one machine", commands, has_lines("hi", 1), ROUNDS_ON_ONE)
    return table | {"goals": [goal("run on one machine beside ssh", table["rows"]["ssh"]["ratio"], 1.5, "x")]}


def run_table(fleet, rounds):
    count, rounds = len(fleet.workers), ROUNDS_WITHOUT_ANSIBLE if "P2P_BENCH_ROWS" in os.environ else rounds
    table = fleet.compare(f"echo hi on {count} machines", fleet.commands("echo hi"), has_lines("hi", count), rounds)
    return table | {"goals": [goal(f"run on {count} machines beside clush", table["rows"]["clush"]["ratio"], 0.1, "x")]}


def output_table(fleet, rounds):
    count, line, source = len(fleet.workers), "2026-01-01T00:00:00 web app[812]: request {} done\n", fleet.place / "lines"
    source.write_text("".join(map(line.format, range(LINES))))
    return fleet.compare(f"{LINES:,} lines from each of {count} machines", fleet.commands(f"cat {source}"),
                         has_lines("done", count * LINES), rounds)


def copy_table(fleet, rounds):
    source, target = random_file(fleet.place / "file", FILE_BYTES), fleet.network.target

    def has_arrived(output):
        arrived = all(filecmp.cmp(source, host.disk / source.name, shallow=False) for host in fleet.workers)
        fleet.network.empty_disks()
        return arrived

    copy = [*fleet.clush, "--copy", source, "--dest", target]
    sync = [*fleet.clush, f"sync {target}{source.name} {target}"]   # a plain `sync` would also wait for the other machines
    both = [*fleet.clush, f"cat >{target}{source.name} && {sync[-1]}"]   # one session; neither atomic nor verified
    commands = {OURS: [BUILD / "p2p_admin", "cp", source, f":{target}", "--node", "web-*"],
                "clush": copy,
                "clush, cat and sync": ["sh", "-c", 'exec "$@" <"$0"', source, *both],
                "clush, then sync": ["sh", "-c", " && ".join(shlex.join(map(str, argv)) for argv in (copy, sync))],
                "Ansible": [*fleet.ansible, "-m", "copy", "-a", f"src={source} dest={target}"]}
    table = fleet.compare(f"{FILE_BYTES // 10**6} MB to {len(fleet.workers)} machines", commands, has_arrived, rounds)
    return table | {"goals": [goal(f"cp beside {name}", table["rows"][name]["ratio"], 0.5, "x")
                              for name in commands if name.endswith("sync")]}


def fleet_tables(place, full):
    if os.geteuid() != 0:
        print("\nfleet: not measured, because its network namespaces need root")
        return []
    rows = chosen_rows({"one": one_machine_table, "run": run_table, "output": output_table, "cp": copy_table})
    with contextlib.ExitStack() as stack:
        fleet = Fleet(stack, place, int(os.environ.get("P2P_BENCH_MACHINES", SIZES[full]["machines"])))
        return [row(fleet, SIZES[full]["rounds"]) for row in rows]
