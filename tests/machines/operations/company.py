"""The machines of a small company, its administrator's laptop, and the requests that its customers keep sending."""

import ctypes
import json
import subprocess
import threading
import time
from pathlib import Path

from testbed.systemd.machines import NETWORK, wait_for

HERE = Path(__file__).resolve().parent
STATE = "/var/lib/p2p_admin"
COORDINATORS, WORKERS = ("ctl-1", "ctl-2", "ctl-3"), ("web-1", "web-2", "db-1", "db-2", "edge")
CLONE_NEWNS = 0x20000


def say(text):
    print(time.strftime("%H:%M:%S"), text, flush=True)


def eventually(what, condition, seconds=180):
    """Polls slowly, so that the test's own commands do not load the cluster."""
    return wait_for(what, lambda: condition() or time.sleep(1), seconds)


def mount_disks(folder, names):
    """Gives these machines a file system that they can fill. The mounts end with this process."""
    assert ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    for name in names:
        subprocess.run(["mkfs.ext4", "-q", "-m0", folder / f"{name}.img", "3G"], check=True, stdout=subprocess.DEVNULL)
        subprocess.run(["mount", "--mkdir", "-o", "loop", folder / f"{name}.img", folder / name], check=True)


class Stream:
    """The results of outside.py, which ends with its machine."""

    def __init__(self):
        self.results = []

    def start(self, laptop, words, environment=""):
        process = laptop.start(f"echo $$ >/run/{words.split()[0]}.pid; "
                               f"HOME=$(mktemp -d) {environment} exec python3 /root/outside.py {words}", stdout=subprocess.PIPE)
        threading.Thread(target=self._collect, args=(process,), daemon=True).start()

    def _collect(self, process):
        with process:
            for line in process.stdout:
                self.results.append(json.loads(line))

    def since(self, moment):
        return [result for result in self.results if result["began"] >= moment]

    def values(self, since=0):
        return [result["value"] for result in self.since(since) if "value" in result]

    def next_values(self, count=10):
        """Waits for that many further successes in a row."""
        now = time.time()

        def latest():
            values = [result["value"] for result in self.since(now)[-count:] if "value" in result]
            return len(values) == count and values

        return eventually(lambda: f"requests to succeed: {self.results[-3:]}", latest)


class Company:
    def __init__(self, machines):
        mount_disks(machines.folder, COORDINATORS)
        *nodes, self.laptop = machines.add(*COORDINATORS, *WORKERS, "laptop", install=False)
        self.nodes = {machine.name: machine for machine in nodes}
        self.coordinators = nodes[:len(COORDINATORS)]
        self.postgres = self.nodes["db-1"]   # until its data is restored on db-2
        self.address = f"{nodes[0].address}:8001"
        self.laptop.put("/root/outside.py", (HERE / "outside.py").read_text())
        self.streams, self.chat = {}, Stream()

    def enter(self, command, code=0, on=None):
        """Prints a command of the administrator, and prints and returns its output."""
        machine = on or self.laptop
        say(f"{machine.name}# {command}")
        printed = machine.run(f"set -o pipefail; exec 2>&1; cd /root; {command}", code=code, seconds=1200).out
        print(printed, end="", flush=True)
        return printed

    def ask(self, words, code=0):
        return json.loads(self.laptop.run(f"p2p_admin {words} -o json", code=code).out)

    def query(self, sql):
        """The rows of the application's database, read without the cluster's help."""
        psql = f"PGPASSWORD=$(cat /root/db.password) psql -h {self.postgres.address} -U notes -v ON_ERROR_STOP=1 -At notes"
        return self.laptop.run(psql, sql).out.splitlines()

    def status(self):
        return self.laptop.run("p2p_admin status 2>&1", code=None).out

    def await_health(self):
        eventually(self.status, lambda: self.laptop.succeeds("p2p_admin status --check"), 300)

    def writer(self):
        return next(self.nodes[row["node_id"]] for row in self.ask("coordinators")["coordinators"] if row["role"] == "writer")

    def add_coordinators(self):
        for machine in self.coordinators[1:]:
            token = self.laptop.run("p2p_admin token join --coordinator -q").out
            machine.run(f"p2p_admin setup coordinator --coord {self.address} --allow-root --join-token-file -", token)
        eventually(self.status, lambda: "one may fail" in self.laptop.run("p2p_admin coordinators 2>&1", code=None).out)

    def start_stream(self, kind, *arguments):
        environment = f"P2P_COORD={self.address} P2P_API_TOKEN=$(cat /root/customer.key)"
        self.streams.setdefault(kind, Stream()).start(self.laptop, " ".join((kind, *arguments)), environment)
        self.streams[kind].next_values()

    def await_requests(self):
        for stream in self.streams.values():
            stream.next_values()

    def await_event(self, since, node=None, **members):
        """Waits for a notification with these members, about the machine `node` if one is given."""
        def has_arrived():
            return any(members.items() <= event.items() and (node is None or node in event["nodes"])
                       for event in self.chat.values(since))

        eventually(lambda: f"a notification with {members}: {self.chat.values(since)}\n{self.status()}", has_arrived)


def cut_power(machine):
    """Its connections are neither closed nor refused."""
    say(f"{machine.name} loses power")
    machine.network.ip("link set eth0 down")
    machine.power_off()


def restore_power(machine):
    say(f"{machine.name} has power again")
    machine.network.ip("link set eth0 up", f"route add default via {NETWORK}.254")
    machine.boot()
