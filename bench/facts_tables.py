"""Facts: queries over 1,000 machines with 2,000 packages each, and what collecting costs an idle node.

The machines are off: their inventory entries and facts are written into the state directory of a coordinator. No two have the
same packages, so none are shared in memory. A query is the whole command, from its start to its exit."""
import contextlib
import ctypes
import hashlib
import json
import os
import pathlib
import socket
import statistics
import subprocess
import time

from harness import BESIDE, BUILD, CORES, NETWORK_MODE, Node, free_port, goal, process, status_kib, wait_until

MACHINES, PACKAGES = 1000, 2000
QUERIES = (["facts", "os.version", "kernel", "packages.openssl"],
           ["facts", "packages.openssl", "--count"],
           ["facts", "packages.openssl", "--where", "packages.openssl<3.0.15", "--where", "os.id=debian", "-o", "csv"],
           ["nodes", "--where", "packages.openssl<3.0.15", "-o", "name"],
           ["facts", "packages.*ssl*"])


def write_facts(path, facts):
    text = "".join(f"{key}\t{json.dumps(value)}\n" for key, value in sorted(facts.items()))
    path.write_text(f"{int(time.time())} {hashlib.sha256(text.encode()).hexdigest()[:32]}\n{text}")
    path.chmod(0o600)


def add_machines(state, port, closed_port):
    inventory = json.loads((state / "inventory.json").read_text())
    own = inventory["machines"][0]
    packages = {f"packages.lib{i:04}-common": f"{i % 9}.{i % 23}.4-1+deb12u1" for i in range(PACKAGES - 1)}
    for i in range(MACHINES):
        name, folder = f"web-{i:04}", state / f"nodes/{port}/facts"
        inventory["machines"].append({key: value for key, value in own.items() if key != "labels"} | {
            "name": name, "hostname": name, "address": "127.0.0.1", "port": closed_port, "state": "left",
            "tags": own["tags"] | {"role": "worker"}})
        write_facts(folder / f"{name}.general",
                    {"hostname": name, "os.id": "debian", "os.version": "12", "kernel": "6.1.0-18-amd64"})
        write_facts(folder / f"{name}.packages", packages | {"packages.openssl": f"3.0.{11 + i % 8}-1", "packages.site": str(i)})
    (state / "inventory.json").write_text(json.dumps(inventory))


def queries(place, full):
    print(f"\nfacts of {MACHINES:,} machines with {PACKAGES:,} packages each", flush=True)
    place.mkdir(parents=True, exist_ok=True)
    port, state = free_port(), place / "state"
    env = {k: v for k, v in os.environ.items() if not k.startswith(("P2P_", "XDG_"))}
    env |= {"P2P_STATE_DIR": str(state), "HOME": str(place)}

    def command(*words):
        return subprocess.run([BUILD / "p2p_admin", "--coord", f"127.0.0.1:{port}", *words], env=env, capture_output=True,
                              text=True, check=False)

    @contextlib.contextmanager
    def coordinator():
        argv = [BUILD / "p2p_admin", "coordinator", *NETWORK_MODE, "--port", port]
        with open(place / "node.log", "ab") as log, process(argv, CORES, env=env, cwd=place, stderr=log) as node:
            wait_until("the coordinator", lambda: command("facts").returncode == 0, 120, 0.05)
            yield node

    with coordinator():
        pass
    goals = []
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        add_machines(state, port, closed.getsockname()[1])
        began = time.perf_counter()
        with coordinator() as node:
            print(f"  the coordinator answers after {time.perf_counter() - began:.2f} s, "
                  f"with {status_kib(node.pid, 'VmRSS')[0] / 1024:.0f} MiB", flush=True)
            assert len(command("facts", "--where", "packages.site=*", "-o", "name").stdout.split()) == MACHINES
            for words in QUERIES:
                times = []
                for _ in range(15 if full else 5):
                    began = time.perf_counter()
                    done = command(*words)
                    times.append(time.perf_counter() - began)
                    assert done.returncode == 0, done.stderr
                goals.append(goal(" ".join(words), statistics.median(times), 0.3, " s"))
    return [{"case": "facts queries", "goals": goals}]


def cpu_seconds(pid):
    """Including threads and children that have ended."""
    clock = ctypes.c_int()
    ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock))
    of_children = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[13:15]
    return time.clock_gettime(clock.value) + sum(map(int, of_children)) / os.sysconf("SC_CLK_TCK")


def idle(place, full):
    """Both kinds of nodes run at the same time. Five minutes contain each collector's usual share of work."""
    seconds, share = 600 if full else 300, 1 if BESIDE else 0.75
    what = "facts and history" if BESIDE else "facts"
    print(f"\nwhat {what} add to an idle node, over {seconds} s", flush=True)
    baseline = {"build": BESIDE} if BESIDE else {"settings": {"P2P_FACTS_INTERVAL": "0"}}
    with contextlib.ExitStack() as stack:
        pairs = [(Node(stack, place / f"with-{i}", cores=CORES), Node(stack, place / f"without-{i}", cores=CORES, **baseline))
                 for i in range(5)]

        def added(measure):
            return [measure(one.pid) - measure(other.pid) for one, other in pairs]

        time.sleep(15)
        before = added(cpu_seconds)
        time.sleep(seconds)
        percent = statistics.median(100 * (end - start) / seconds for start, end in zip(before, added(cpu_seconds)))
        private, resident = (statistics.median(added(lambda pid, name=name: status_kib(pid, name, file="smaps_rollup")[0])) / 1024
                             for name in ("Private_Dirty", "Rss"))
    print(f"  resident memory, with the pages of the program: {resident:.2f} MiB more")
    return [{"case": f"{what} when idle", "goals": [goal("CPU", percent, 0.02 * share, "% of a core"),
                                                    goal("private memory", private, share, " MiB")]}]


def facts_tables(place, full):
    return queries(place / "facts-queries", full) + idle(place / "facts-idle", full)
