"""What the output of `run` costs: CPU for each line over all processes, the client's memory, and a large file beside ssh.

The output takes its longest way: from a worker over TLS to the coordinator, through the job's log, and over TLS to the
client. ssh has its default cipher and a connection that is already open."""
import contextlib
import getpass
import os
import pathlib
import shutil
import statistics
import subprocess
import time

from harness import BUILD, CORES, NETWORK_MODE, free_port, goal, process, wait_for_port, wait_until

LINES = 5_000_000
FILE_MB = 200


def process_cpu_s(pid):
    """Also of its threads that have ended, such as that of a command, and of its ended children."""
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


class Cluster:
    """A coordinator, a worker, and a user who is logged in."""

    def __init__(self, stack, place):
        self.place, self.pids = place, []
        self.env = {k: v for k, v in os.environ.items() if not k.startswith(("P2P_", "XDG_"))} | {"REDIS_URL": ""}
        at = self.start(stack, "coordinator")
        self.start(stack, "worker", "--coord", at, "--node-id", "web-1")
        claim = self.on_node(at, "user", "add", "bench", "--role", "admin", "-q").stdout.split()[-1]
        self.user = self.env | {"HOME": str(place)}
        subprocess.run([BUILD / "p2p_admin", "login", at, "--claim", claim], env=self.user, check=True, capture_output=True)
        wait_until("the worker", lambda: self.on_node(at, "run", "--node", "web-1", "--", "true").returncode == 0, 60, 0.2)

    def start(self, stack, role, *flags):
        port = free_port()
        argv = [BUILD / "p2p_admin", role, *NETWORK_MODE, "--port", port, "--state-dir", self.place / "state", *flags]
        log = stack.enter_context(open(self.place / f"{role}.log", "ab"))
        self.pids.append(stack.enter_context(process(argv, CORES, env=self.env, cwd=self.place, stderr=log)).pid)
        wait_until(f"the {role}", lambda: self.on_node(f"127.0.0.1:{port}", "health").returncode == 0, 60, 0.1)
        return f"127.0.0.1:{port}"

    def on_node(self, at, *words):
        return subprocess.run([BUILD / "p2p_admin", "--coord", at, *words], capture_output=True, text=True, check=False,
                              env=self.env | {"P2P_STATE_DIR": str(self.place / "state")}, stdin=subprocess.DEVNULL)

    def cat(self, path, *options):
        before = sum(map(process_cpu_s, self.pids))
        run = measure([BUILD / "p2p_admin", "run", "-q", "--node", "web-1", *options, "--", "cat", path], self.user)
        return run | {"cpu_s": run["cpu_s"] + sum(map(process_cpu_s, self.pids)) - before}


def measure(argv, env=None):
    """Its output goes through a pipe to `wc`, whose CPU is not counted. GNU time reports its memory."""
    began = time.monotonic()
    with subprocess.Popen(["time", "-f", "%U %S %M", *argv], env=env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as child:
        counted = subprocess.run(["wc", "-lc"], stdin=child.stdout, capture_output=True, check=True).stdout
        said = child.stderr.read().decode()
    if child.returncode:
        raise SystemExit(f"{argv}: {said}")
    (lines, size), (user, system, kib) = map(int, counted.split()), map(float, said.split()[-3:])
    return {"seconds": time.monotonic() - began, "cpu_s": user + system, "mib": kib / 1024, "lines": lines, "bytes": size}


def ssh_command(stack, place):
    port = free_port()
    for key in ("host", "user"):
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", place / key], check=True)
    if os.geteuid() == 0:
        os.makedirs("/run/sshd", exist_ok=True)
    sshd = shutil.which("sshd", path=os.environ["PATH"] + ":/usr/sbin")
    settings = [f"ListenAddress=127.0.0.1:{port}", f"AuthorizedKeysFile={place}/user.pub", "StrictModes=no", "PidFile=none",
                f"SetEnv=HOME={place}"]   # the user's .bashrc would count as the time of ssh
    argv = [sshd, "-D", "-f", "/dev/null", "-h", place / "host", *(f"-o{each}" for each in settings)]
    wait_for_port(port, stack.enter_context(process(argv, CORES)))
    ssh = ["ssh", "-F", "none", "-q", "-p", str(port), "-i", place / "user", "-S", place / "kept", "-oStrictHostKeyChecking=no",
           "-oUserKnownHostsFile=/dev/null", f"{getpass.getuser()}@127.0.0.1"]
    stack.enter_context(process([*ssh, "-M", "-N"], CORES))
    wait_until("the connection of ssh", (place / "kept").exists)
    return ssh


def line_table(cluster, place, rounds):
    path = place / "lines"
    with path.open("w") as out:
        out.writelines(f"2026-01-01T00:00:00 web-1 app[812]: request {i} done\n" for i in range(LINES))
    print(f"\n{LINES:,} lines of {path.stat().st_size // LINES} bytes; CPU of client, both nodes and cat; median of {rounds}")
    goals = []
    for options in ([], ["--group"], ["-o", "json"], ["-o", "ndjson"]):
        runs = [cluster.cat(path, *options) for _ in range(rounds)]
        if any(run["bytes"] < path.stat().st_size for run in runs):
            raise SystemExit(f"run {options}: output is missing")
        text = f"{' '.join(['run', *options])}, client {max(run['mib'] for run in runs):.0f} MiB: CPU for each line"
        goals.append(goal(text, statistics.median(run["cpu_s"] for run in runs) / LINES * 1e6, 0.5, " µs"))
    return {"case": "lines of run", "goals": goals}


def file_table(cluster, ssh, place, rounds):
    path = place / "file"
    path.write_bytes(os.urandom(FILE_MB * 1_000_000))
    pairs = [(cluster.cat(path, "--raw"), measure([*ssh, "cat", path])) for _ in range(rounds)]
    if any(run["bytes"] != path.stat().st_size for pair in pairs for run in pair):
        raise SystemExit("run --raw: bytes are missing")
    ours, theirs = (statistics.median(pair[i]["seconds"] for pair in pairs) for i in (0, 1))
    print(f"\ncat of {FILE_MB} MB, median of {rounds} turns: run --raw {ours:.2f} s, ssh {theirs:.2f} s")
    ratio = statistics.median(pair[0]["seconds"] / pair[1]["seconds"] for pair in pairs)
    return {"case": "run --raw", "goals": [goal("run --raw beside ssh, time of the whole command", ratio, 1.5, "x")]}


def output_tables(place, full):
    with contextlib.ExitStack() as stack:
        cluster, rounds = Cluster(stack, place), 7 if full else 3
        return [line_table(cluster, place, rounds), file_table(cluster, ssh_command(stack, place), place, rounds)]
