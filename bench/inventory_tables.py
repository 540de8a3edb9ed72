"""What a large inventory costs. It needs root, and etcd for three coordinators. P2P_BENCH_ROWS selects among:

one, three  Joins with one token, one after another over kept connections, at each coordinator in turn. The machines never come
            online. There are 1,000, with `full` 10,000, or as many as P2P_BENCH_MACHINES says.
            P2P_BENCH_PREFILL=9000 first writes that many machines into the inventory; compare with a run without it.
lists       Commands with 1,000 and 10,000 machines that are off, written into the state directory of one coordinator."""
import contextlib
import ctypes
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import ssl
import statistics
import time

from facts_tables import cpu_seconds, write_facts
from harness import BUILD, children, chosen_rows, goal, status_kib, wait_until
from network import Host

PROGRAM = BUILD / "p2p_admin"
COMMANDS = ("nodes", "nodes --role worker", "status", "facts", "var set LEVEL=1 --for shop --node *", "allow ls")


class Coordinator(Host):
    def start(self, *flags):
        self.state = self.disk / "state"
        self.env["P2P_STATE_DIR"] = str(self.state)
        self.node_pid = self.serve(PROGRAM, "coordinator", "--listen", "0.0.0.0", "--node-id", self.name,
                                   "--services-dir", self.env["HOME"], *flags)
        wait_until("a coordinator", lambda: self.name in self.admin("coordinators", check=False), 120, 0.2)
        self.token = self.admin("token", "issue", "-q", "--role", "admin")

    def stop(self):
        os.kill(self.node_pid, signal.SIGTERM)
        os.waitid(os.P_PID, self.node_pid, os.WEXITED | os.WNOWAIT)

    def admin(self, *words, check=True):
        return self.run(PROGRAM, *words, check=check).stdout.strip()

    def connect(self):
        context, setns = ssl.create_default_context(cafile=self.state / "tls/ca.pem"), ctypes.CDLL(None).setns
        context.check_hostname = False
        self.connection = self.stack.enter_context(contextlib.closing(
            http.client.HTTPSConnection(self.address, 8001, context=context)))
        self.connection.auto_open = False   # it would do so outside the namespace
        with open("/proc/thread-self/ns/net") as own, open(f"/proc/{self.pid}/ns/net") as its:
            assert setns(its.fileno(), 0) == 0
            try:
                self.connection.connect()
            finally:
                setns(own.fileno(), 0)

    def request(self, path, body=None):
        headers = {} if path == "/auth/join" else {"Authorization": f"Bearer {self.token}"}
        self.connection.request("POST" if body else "GET", path, body and json.dumps(body),
                                headers | {"Content-Type": "application/json"})
        response = self.connection.getresponse()
        text = response.read()
        assert response.status < 300, text
        return json.loads(text)

    def load_dashboard(self):
        """The requests of its first page."""
        self.connect()
        for path in ("/cluster/status", "/cluster/problems", "/services?limit=1000"):
            self.request(path)
        page = self.request("/cluster/nodes?limit=1000")
        while page["next_cursor"]:
            page = self.request("/cluster/nodes?limit=1000&cursor=" + page["next_cursor"])


@contextlib.contextmanager
def coordinators(place, count, prefill=0):
    (place / "target").mkdir(parents=True)
    with contextlib.ExitStack() as stack:
        switch = Host(stack, place, "switch", 254)
        first, *others = hosts = [Coordinator(stack, place, f"ctl{n}", n, switch) for n in range(1, count + 1)]
        first.start()
        if prefill:
            first.stop()
            add_machines(first.state, prefill)
            first.start()
        for host in others:
            host.start("--coord", f"{first.address}:8001", "--join-token", first.admin("token", "join", "--coordinator", "-q"))

        def votes(host):
            quorum = json.loads(host.admin("coordinators", "-o", "json", check=False) or "{}").get("quorum", {})
            return (quorum.get("state"), quorum.get("voters")) == ("ok", count)
        wait_until("the coordinators to vote", lambda: all(map(votes, others)), 120, 0.5)
        yield hosts


def cost_of(hosts, action, times=1):
    """The mean of milliseconds, milliseconds of CPU, and kB written, of the nodes and their etcd."""
    pids = [host.node_pid for host in hosts]
    if len(hosts) > 1:
        pids += [child for pid in pids for child in children(pid) if pathlib.Path(f"/proc/{child}/comm").read_text() == "etcd\n"]

    def counters():
        written = sum(int(re.search(r"wchar: (\d+)", pathlib.Path(f"/proc/{pid}/io").read_text())[1]) for pid in pids)
        return time.monotonic() * 1e3, sum(map(cpu_seconds, pids)) * 1e3, written / 1e3
    before = counters()
    for _ in range(times):
        action()
    return [(now - then) / times for now, then in zip(counters(), before)]


def joins(place, size, count):
    prefill = int(os.environ.get("P2P_BENCH_PREFILL", 0))
    print(f"\njoins of machines that stay off, after {prefill:,} written entries")
    print(f"{f'one join, with {size} coordinator' + 's' * (size > 1):<36}{'ms':>9}{'CPU ms':>9}{'kB out':>9}", flush=True)
    with coordinators(place / f"joins-{size}", size, prefill) as hosts:
        _, token_id, secret, _ = hosts[0].admin("token", "join", "--uses", count, "--ttl", "24h", "-q").split(".")
        signing = hosts[0].run("openssl", "req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                               "-keyout", place / "key", "-subj", "/CN=web").stdout
        numbers, rows = iter(range(count)), {}

        def join():
            n = next(numbers)
            hosts[n % size].request("/auth/join", {"token_id": token_id, "secret": secret, "node_id": f"new-{n}",
                                                   "certificate_request": signing})
        for host in hosts:
            host.connect()
        cost_of(hosts, join, 70)
        time.sleep(3)   # so that the 100th takes the same path as the last: the coordinators agree on using journals
        ends = sorted({70, 130, count - count // 10, count})
        for begin, end in zip(ends, ends[1:]):
            rows[end] = cost_of(hosts, join, end - begin)
            print(f"  {f'mean of {begin + 1:,} to {end:,}':<34}" + "".join(f"{each:>9.1f}" for each in rows[end]), flush=True)
    return {"case": f"joins with {size}", "rows": rows,
            "goals": [goal(f"{what} of join {count:,} beside join 100, with {size}", rows[count][i] / rows[130][i], 2, "x")
                      for i, what in enumerate(("time", "CPU")) if not prefill]}


def add_machines(state, count):
    inventory = json.loads((state / "inventory.json").read_text())
    (state / "nodes/8001/facts").mkdir(mode=0o700, exist_ok=True)
    own = {key: value for key, value in inventory["machines"][0].items() if key != "labels"}
    for name in (f"web-{i}" for i in range(count)):
        inventory["machines"].append(own | {"name": name, "hostname": name, "address": "127.0.0.1", "port": 1, "state": "left",
                                            "tags": own["tags"] | {"role": "worker"}})
        write_facts(state / f"nodes/8001/facts/{name}.general", {"hostname": name, "os.id": "debian", "os.version": "12"})
    (state / "inventory.json").write_text(json.dumps(inventory))


def list_costs(place, count):
    with coordinators(place / f"lists-{count}", 1) as (host,):
        host.connect()
        host.request("/admin/users", {"name": "eve"})
        for i in range(100):
            host.request("/admin/rules", {"user": "eve", "action": f"unit:app{i}", "nodes": ["web-*"]})
        host.stop()
        add_machines(host.state, count)
        host.start()
        ready = time.monotonic() + 15   # until then, `var set` waits for machines to appear
        assert len(host.admin("nodes", "-o", "name", check=False).split()) == count + 1

        def command(line):
            ran = host.run(PROGRAM, *line.split(), check=False)
            assert ran.returncode in (0, 7) or (line == "status" and ran.stdout), ran.stderr   # machines are off
        actions = {"dashboard": host.load_dashboard} | {line: lambda line=line: command(line) for line in COMMANDS}
        rows = {}
        for name, action in actions.items():
            if name.startswith("var"):
                time.sleep(max(0, ready - time.monotonic()))
            rows[name] = [statistics.median(column) for column in zip(*(cost_of([host], action) for _ in range(3)))][:2]
        # A coordinator that no machine has answered since its start tries all of them every five seconds.
        rows["a second of trying to reach them"] = cost_of([host], lambda: time.sleep(1), 10)[:2]
        return rows, status_kib(host.node_pid, "VmHWM")[0]


def lists(place):
    (small, small_kib), (large, large_kib) = (list_costs(place, count) for count in (1000, 10_000))
    print(f"\n{'machines that are off: ms, ms of node CPU':<46}{'1,000 machines':>18}{'10,000 machines':>18}")
    for name in small:
        print(f"  {name:<44}" + "".join(f"{each:>9.0f}" for each in small[name] + large[name]))
    print(f"  {'peak memory, MiB':<44}{small_kib >> 10:>18}{large_kib >> 10:>18}")
    return {"case": "lists", "small": small, "large": large,
            "goals": [goal(f"{name}: time with ten times the machines", large[name][0] / small[name][0], 15, "x")
                      for name in ("dashboard", *COMMANDS)]}


def inventory_tables(place, full):
    if os.geteuid() != 0 or not shutil.which("etcd"):
        print("\ninventory: not measured, because it needs root and etcd")
        return []
    count = max(200, int(os.environ.get("P2P_BENCH_MACHINES", 10_000 if full else 1000)))
    return [row() for row in chosen_rows({"one": lambda: joins(place, 1, count), "three": lambda: joins(place, 3, count),
                                          "lists": lambda: lists(place)})]
