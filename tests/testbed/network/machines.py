"""Machines as network namespaces on one bridge. Each has its own address, user, home and state directory; what runs on one
sees nothing of the others but their network.

    with Machines("web1", "web2") as net:
        net["web1"].start("coordinator", "--listen", "0.0.0.0")
        net["web1"].run("nodes")

    with cluster("web1", "web2") as net:         they are one; the first is the coordinator

Needs root or a user namespace, ip and setpriv. Everything goes with the `with` block."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest
from collections.abc import Callable, Iterator

from testbed import user_namespace
from testbed.crashes import crash_report
from testbed.local.node import COMPILER, HEALTHY_HOST, PROGRAM, as_files, kept_builds, sanitizer_report
from testbed.network.bridge import IP, NFT, PATH, Bridge, done, inside, why_not
from testbed.wire import expect_status, until

SETPRIV = shutil.which("setpriv", path=PATH)
FIRST_USER = 64000  # users without a name
QUICK = {"P2P_GOSSIP_PROBE_INTERVAL": "200ms", "P2P_GOSSIP_PROBE_TIMEOUT": "100ms", "P2P_GOSSIP_INTERVAL": "5s"}
SANITIZER_OPTIONS = {name: os.environ[name] for name in ("ASAN_OPTIONS", "UBSAN_OPTIONS") if name in os.environ}


class Machine:
    def __init__(self, name, space, number, address, folder):
        self.name, self.space, self.address = name, space, address
        self.user = 0 if user_namespace.IS_ENTERED else FIRST_USER + number  # who owns its files, as the test sees it
        self.home = folder / space
        (self.home / "services").mkdir(parents=True, mode=0o700)
        for path in (self.home, self.home / "services"):
            os.chown(path, self.user, self.user)
        self.state = self.home / ".local/state/p2p_admin"
        self.env = {"PATH": PATH, "HOME": str(self.home), "REDIS_URL": "", **QUICK, **COMPILER, **HEALTHY_HOST,
                    **SANITIZER_OPTIONS}
        self.program = PROGRAM
        self.node, self.others, self.log = None, [], self.home / "log"
        self.started = []  # every node that it has ever run

    @property
    def at(self):
        """Where its node is reached."""
        return f"[{self.address}]:8001" if ":" in self.address else f"{self.address}:8001"

    def words(self, *args, program=None):
        """The command line that runs a program here, as this machine's user; the machine has its own host name."""
        become = [SETPRIV, f"--reuid={self.user}", f"--regid={self.user}", "--clear-groups", "--inh-caps=-all"]
        rename = 'echo "$0" > /proc/sys/kernel/hostname'
        if user_namespace.IS_ENTERED:
            rename = '/bin/hostname "$0"'  # only the real root may write that file
            become = ["unshare", f"--map-user={FIRST_USER}", f"--map-group={FIRST_USER}"]
        return [IP, "netns", "exec", self.space, "unshare", "--uts", "sh", "-c", rename + ' && exec "$@"', self.name, *become,
                "--", str(program or self.program), *map(str, args)]

    def serve(self, name, files):
        """Puts a service into its folder; it is not compiled if it once was."""
        self.state.mkdir(mode=0o700, parents=True, exist_ok=True)
        kept_builds.give(self.state, name, as_files(files))
        folder = self.home / "services" / name
        folder.mkdir()
        for file, text in as_files(files).items():
            (folder / file).write_text(text)
        # A running node may remove its temporary files meanwhile, and `! -uid` would match those.
        done("find", self.home, "-ignore_readdir_race", "(", "-uid", f"-{self.user}", "-o", "-uid", f"+{self.user}", ")",
             "-exec", "chown", "-h", f"{self.user}:{self.user}", "{}", "+")

    def run(self, *args, code=0, env=None):
        """Runs a command here and returns what it prints; `code`: the exit code that it must have."""
        ran = self.ran(*args, env=env)
        expect_status(ran.returncode == code, f"{args}: {ran.returncode}\n{ran.stdout}\n{ran.stderr}")
        return ran.stdout if code == 0 else ran.stderr

    def ran(self, *args, env=None):
        """Runs a command here, whatever its exit code."""
        return subprocess.run(self.words(*args), cwd=self.home, env=self.env | (env or {}), capture_output=True, text=True,
                              timeout=120, check=False)

    def tool(self, program, *args, text=""):
        """Runs another program here: its exit code and all that it prints."""
        ran = subprocess.run(self.words(*args, program=program), input=text, cwd=self.home, env=self.env, text=True,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60, check=False)
        return ran.returncode, ran.stdout

    def json(self, *args):
        return json.loads(self.run(*args, "-o", "json"))

    def ran_json(self, *args):
        """Whatever the exit code."""
        ran = self.ran(*args, "-o", "json")
        expect_status(ran.returncode == 0 or ran.stdout, ran)
        return json.loads(ran.stdout)

    def launch(self, args: tuple[object, ...], env: dict[str, str]) -> "subprocess.Popen[bytes]":
        with self.log.open("ab") as log:
            self.started.append(subprocess.Popen(self.words(*args), cwd=self.home, env=self.env | env,
                                                 stdin=subprocess.DEVNULL, stdout=log, stderr=log))
        return self.started[-1]

    def start(self, *args, env=None, ready=True):
        """Starts a node, and waits until it responds to `health`, or without `ready` to `nodes`. It may not have joined yet."""
        self.node = self.launch(args, env or {})
        until(self.is_ready if ready else lambda: self.ran("nodes").returncode == 0,
              lambda: f"{self.space} is ready: {self.text()[-3000:]}", 60)

    def is_ready(self):
        assert self.node.poll() is None, self.text()[-3000:]
        ran = subprocess.run(self.words("health"), cwd=self.home, env=self.env, capture_output=True, timeout=60, check=False)
        return ran.returncode == 0

    def joins(self, coordinator, *args):
        """Becomes a worker of that machine's cluster."""
        token = coordinator.run("token", "join", "-q").strip()
        self.start("worker", "--coord", coordinator.at, "--join-token", token, *args)

    def nodes(self, status="alive"):
        return sorted(row["node_id"] for row in self.json("nodes")["nodes"] if row["status"] == status)

    def wait_nodes(self, *names):
        """Until it sees these nodes alive, and no other."""
        until(lambda: self.nodes() == sorted(names), lambda: f"{names}:\n{self.run('nodes')}\n{self.text()[-2000:]}", 60)

    def wait_address(self, node_id, address):
        """Until it knows this address of a node."""
        until(lambda: self.json("nodes", node_id)["address"] == address, lambda: self.run("nodes") + self.text()[-2000:], 60)

    @contextlib.contextmanager
    def output_rule(self, rule: str) -> Iterator[Callable[[], bool]]:
        """Applies a rule of nftables to what it sends. Yields whether the rule's `counter` has seen a packet."""
        nft = (IP, "netns", "exec", self.space, NFT)
        done(*nft, f"add table ip held; add chain ip held out {{ type filter hook output priority 0; }}; "
                   f"add rule ip held out {rule}")
        try:
            yield lambda: "packets 0 " not in done(*nft, "list table ip held")
        finally:
            done(*nft, "delete table ip held")

    def forget_state(self):
        self.stop()
        shutil.rmtree(self.state, ignore_errors=True)

    def text(self):
        return self.log.read_text(errors="replace")

    def beside(self, *args):
        """Starts another node of this machine."""
        self.others.append(self.launch(args, {}))
        return self.others[-1]

    def stop_others(self):
        while self.others:
            node = self.others.pop()
            node.terminate()
            node.wait(30)

    def stop(self, how=signal.SIGTERM):
        if self.node is None:
            return None
        if self.node.poll() is None:
            self.node.send_signal(how)
        try:
            return self.node.wait(30)
        except subprocess.TimeoutExpired:
            self.node.kill()
            return self.node.wait(30)
        finally:
            self.node = None


class Machines(Bridge):
    def __init__(self, *names, v6=False):
        super().__init__()
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="p2p-machines-"))
        self.folder.chmod(0o755)
        self.all = {}
        try:
            self.build()
            for number, name in enumerate(names):
                self.plug(number, name, v6)
        except BaseException:
            self.close()
            raise

    def plug(self, number, name, v6):
        space = self.space(name)
        address = f"fd77::{number + 1}" if v6 else f"10.78.0.{number + 1}"
        self.wire(space, f"v{number}", f"{address}/{64 if v6 else 24}")
        self.all[name] = Machine(name, space, number, address, self.folder)

    def add_network(self, name, address):
        """A second network, which has the machine's default route and no other machine."""
        space = self.all[name].space
        done(IP, "-n", space, "link", "add", "eth1", "type", "veth", "peer", "name", "far1")
        done(IP, "-n", space, "link", "set", "far1", "up")
        done(IP, "-n", space, "addr", "add", f"{address}/24", "dev", "eth1")
        done(IP, "-n", space, "link", "set", "eth1", "up")
        done(IP, "-n", space, "route", "add", "default", "dev", "eth1")

    def unplug(self, name, out=True):
        done(IP, "-n", self.all[name].space, "link", "set", "eth0", "down" if out else "up")

    def change_address(self, name, address):
        machine = self.all[name]
        done(IP, "-n", machine.space, "addr", "flush", "dev", "eth0", "scope", "global")
        done(IP, "-n", machine.space, "addr", "add", f"{address}/24", "dev", "eth0")
        machine.address = address

    def put_behind_router(self, name, port=8001):
        """The machine gets a private address; a router translates it, and forwards its own `port`. Returns the router's
        address."""
        machine, router, outside = self.all[name], self.space(f"{name}r"), "10.78.0.99"
        self.wire(router, f"r{name}", f"{outside}/24")
        done(IP, "-n", machine.space, "link", "del", "eth0")
        done(IP, "link", "add", "inside", "netns", router, "type", "veth", "peer", "name", "eth0", "netns", machine.space)
        for space, device, address in ((router, "inside", "192.168.78.1"), (machine.space, "eth0", "192.168.78.2")):
            done(IP, "-n", space, "addr", "add", f"{address}/24", "dev", device)
            done(IP, "-n", space, "link", "set", device, "up")
        done(IP, "-n", machine.space, "route", "add", "default", "via", "192.168.78.1")
        done(IP, "netns", "exec", router, "sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_forward")
        rules = ("add table ip nat; add chain ip nat pre { type nat hook prerouting priority -100; }; "
                 "add chain ip nat post { type nat hook postrouting priority 100; }; "
                 f"add rule ip nat pre iifname eth0 meta l4proto {{ tcp, udp }} th dport {port} dnat to 192.168.78.2; "
                 "add rule ip nat post oifname eth0 masquerade")
        done(IP, "netns", "exec", router, NFT, rules)
        machine.address = "192.168.78.2"
        return outside

    def __getitem__(self, name):
        return self.all[name]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        reports = ""
        for machine in self.all.values():
            with contextlib.suppress(OSError):
                machine.stop()
                machine.stop_others()
                log = machine.text()
                reports += "".join(crash_report(node.poll(), log) for node in machine.started) + sanitizer_report(log)
        super().close()
        shutil.rmtree(self.folder, ignore_errors=True)
        assert not reports, reports


@contextlib.contextmanager
def cluster(*names, v6=False, services=None, spare=()):
    """Machines whose nodes are one cluster; the first is its coordinator. Nodes have the machines' names, and all have the
    services. `spare`: machines without a node."""
    with Machines(*names, *spare, v6=v6) as net:
        first, *others = (net[name] for name in names)
        members = [first, *others]
        for machine in members:
            for service, files in (services or {}).items():
                machine.serve(service, files)
        first.start("coordinator", "--listen", "::" if v6 else "0.0.0.0", "--node-id", first.name)
        for other in others:
            other.joins(first)
        for machine in members:
            machine.wait_nodes(*names)
            until(lambda m=machine: all(name in m.run("services") for name in services or ()), machine.text, 90)
        yield net


WHY_NOT = why_not()


def network_of(machine):
    """Within the block, this thread uses the network of that machine."""
    return inside(machine.space)


@unittest.skipIf(WHY_NOT, WHY_NOT)
class NetworkCase(unittest.TestCase):
    """Skipped where there can be no machines."""
