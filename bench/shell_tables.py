"""How long the echo of a keystroke takes in `shell`, beside ssh.

Both clients run on a terminal of their own. On the far side `cat` waits, and the remote terminal echoes each key. `shell` is
measured on the node that the client is connected to, which is one TLS connection like that of ssh, and on a worker behind
that node, which is two. The clients take turns, key by key."""
import contextlib
import os
import pty
import select
import statistics
import subprocess
import time

from harness import BUILD, CORES, goal, process
from output_tables import Cluster, ssh_command

PAUSE = 0.002   # between keys, so that every process is asleep, as it is when a person types
LINE = 50       # keys, after which the line is erased


class Typist:
    def __init__(self, stack, argv, env=None):
        self.terminal, theirs = pty.openpty()
        stack.callback(os.close, self.terminal)
        stack.enter_context(process(argv, CORES, env=env, stdin=theirs, stdout=theirs, stderr=subprocess.DEVNULL))
        os.close(theirs)
        self.read_until(b"")   # the first output shows that the client has made its terminal raw
        os.write(self.terminal, b"unset HISTFILE; echo ready$?; exec cat\r")
        self.read_until(b"ready0\r\n")

    def read_until(self, wanted):
        seen = b""
        while not seen or wanted not in seen:
            if not select.select([self.terminal], [], [], 30)[0]:
                raise SystemExit(f"waited 30 s for {wanted!r}; got {seen!r}")
            seen += os.read(self.terminal, 65536)

    def echo_us(self):
        time.sleep(PAUSE)
        began = time.perf_counter()
        os.write(self.terminal, b"x")
        self.read_until(b"x")
        return (time.perf_counter() - began) * 1e6

    def erase_line(self):
        os.write(self.terminal, b"\x15!")
        self.read_until(b"!")


def ssh_on_its_own_connection(stack, place):
    """A shared connection would add a process that `shell` does not have."""
    ssh = ssh_command(stack, place)
    ssh[ssh.index("-S") + 1] = "none"
    return ssh


def shell_tables(place, full):
    with contextlib.ExitStack() as stack:
        cluster, lines = Cluster(stack, place), 100 if full else 20
        program = BUILD / "p2p_admin"
        coordinator = subprocess.run([program, "nodes", "--role", "coordinator", "-o", "name"], env=cluster.user, check=True,
                                     capture_output=True, text=True).stdout.strip()
        typists = {"ssh": Typist(stack, ssh_on_its_own_connection(stack, place)),
                   "shell": Typist(stack, [program, "shell", coordinator], cluster.user),
                   "shell through a second node": Typist(stack, [program, "shell", "web-1"], cluster.user)}
        times = {name: [] for name in typists}
        for _ in range(lines):
            for _ in range(LINE):
                for name, typist in typists.items():
                    times[name].append(typist.echo_us())
            for typist in typists.values():
                typist.erase_line()
    print(f"\necho of a keystroke on loopback, {lines * LINE} keys each, in µs")
    medians = {name: statistics.median(each) for name, each in times.items()}
    for name, each in times.items():
        print(f"  {name:28} median {medians[name]:6.0f}   99th percentile {statistics.quantiles(each, n=100)[98]:6.0f}")
    goals = [goal(f"{name} beside ssh, median", medians[name] / medians["ssh"], 1.5, "x") for name in typists if name != "ssh"]
    return [{"case": "keystroke echo", "median_us": medians, "goals": goals}]
