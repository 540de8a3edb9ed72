"""What a playbook (playbook/site.yml) costs over the cluster, beside OpenSSH and beside Ansible's local connection.

The local connection runs the same modules without any transport, so it is the limit. Ansible's settings are the same for all
three. They take turns, in an order that rotates; every run starts without a connection, and its effects are checked."""
import contextlib
import hashlib
import os
import pathlib
import re
import shutil
import stat
import statistics
import time

from harness import HERE, cpu_ns, goal, wait_until
from network import Network

MACHINES = {True: 20, False: 3}
TASKS, CHANGES = 20, 12
TURNS = 2   # one takes about five minutes with 20 machines on two cores
SETTLE_SECONDS = 3   # after a run, nodes still report their audit records to each other
PROGRAM_BYTES = 200_000
SSH, CLUSTER, LOCAL = WAYS = ("OpenSSH", "p2p_admin", "local")
PYTHON = "/usr/bin/python3"
# Faster than the defaults of Ansible and OpenSSH, which compress, and choose a slower cipher and key exchange.
SSH_OPTIONS = "-oControlMaster=auto -oControlPersist=10m -oCiphers=aes128-gcm@openssh.com -oKexAlgorithms=curve25519-sha256"
CONDITIONS = """\
  OpenSSH: ControlPersist, Ed25519 keys, AES-GCM, no compression, no terminal, files piped through ssh instead of sftp.
  p2p_admin: as root, over TLS through the coordinator to workers; includes fetching the inventory with its default facts.
  Unlike packaged machines:
  - All machines share this host's cores and disk ({disk}), and the network has no delay. A delay would count twice for
    p2p_admin unless the coordinator is near one end.
  - The nodes run as root without systemd, so opening a channel does not start a unit of the root helper.
  - sshd runs without PAM, so a login starts no systemd session. Root's shell is bash, with an empty home directory.
  - There is no journal for sshd and Ansible's modules. The nodes write their audit logs as usual.
  - Modules take longer on busy cores than on idle machines, which brings all ratios closer to 1.
  - CPU is that of the whole host. It includes other programs, and the idle nodes during all three kinds of run."""


def busy_seconds():
    """The CPU time that all cores have spent since boot."""
    user, nice, system, _, _, irq, softirq = map(int, pathlib.Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + irq + softirq) / os.sysconf("SC_CLK_TCK")


def contents(folder):
    """For each path in the folder: the target of a link, or else the mode and, for a file, the bytes."""
    def of(path):
        if path.is_symlink():
            return os.readlink(path)
        return stat.S_IMODE(path.stat().st_mode), path.read_bytes() if path.is_file() else None
    return {str(path.relative_to(folder)): of(path) for path in folder.rglob("*")}


def expected_contents(name, namespace, program):
    settings = (f"name {name}\naccount root\nnamespace {namespace}\nprogram {hashlib.sha256(program).hexdigest()}\n"
                "port 8080\nworkers 8\ncache on\n").encode()
    return {"etc": (0o750, None), "etc/shop.conf": (0o640, settings), "etc/password": (0o600, f"{name}-password\n".encode()),
            "releases": (0o755, None), "releases/1": (0o755, None), "releases/1/program": (0o755, program),
            "releases/1/shop.conf": (0o640, settings), "current": "releases/1", "log": (0o644, b"installed\n")}


class Ansible:
    """Runs the playbook on the network's client."""

    def __init__(self, network, machines, executable):
        self.network, self.place, self.client = network, network.place, network.client
        self.workers, self.program = network.workers(machines), os.urandom(PROGRAM_BYTES)
        (self.place / "program").write_bytes(self.program)
        self.write_settings()
        # Local tasks inherit this environment, so it is as small as that of a login.
        self.command = ["env", "-i", f"--chdir={self.place}", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LANG=C.UTF-8",
                        f"HOME={self.client.env['HOME']}", "PYTHONDONTWRITEBYTECODE=1", executable]
        self.arguments = {SSH: ["-i", "hosts", "-c", "ssh"], CLUSTER: ["-i", "p2p.yml"], LOCAL: ["-i", "hosts", "-c", "local"]}

    def write_settings(self):
        collections = self.place / "collections/ansible_collections/p2p_admin"
        collections.mkdir(parents=True)
        (collections / "cluster").symlink_to(HERE.parent / "sdk/ansible")
        (self.place / "p2p.yml").write_text("plugin: p2p_admin.cluster.nodes\nselect: {role: worker}\n")
        (self.place / "hosts").write_text("".join(f"{host.name} ansible_host={host.address}\n" for host in self.workers))
        (self.place / "ansible.cfg").write_text(f"""\
[defaults]
forks = {len(self.workers)}
interpreter_python = {PYTHON}
collections_path = collections
timeout = 60
[connection]
pipelining = true
[ssh_connection]
ssh_args = {self.network.ssh} {SSH_OPTIONS}
control_path_dir = {self.place}/ssh
control_path = %(directory)s/%%h
transfer_method = piped
usetty = false
""")

    def version(self):
        return re.search(r"core ([^]]+)", self.client.run(*self.command, "--version", input="").stdout)[1]

    def node_seconds(self):
        """The CPU time of the nodes themselves, without the commands that they have started."""
        return sum(cpu_ns(host.node_pid) for host in self.network.nodes) / 1e9

    def measure(self, way, hosts):
        """The elapsed time and the CPU time of one run, in seconds."""
        self.network.empty_disks()
        time.sleep(SETTLE_SECONDS)
        argv = [*self.command, *self.arguments[way], "--limit", ",".join(host.name for host in hosts),
                "-e", f"place={self.place}", HERE / "playbook/site.yml"]
        try:
            nodes, busy, began = self.node_seconds(), busy_seconds(), time.monotonic()
            output = self.client.run(*argv, input="").stdout
            result = {"seconds": time.monotonic() - began, "cpu_seconds": busy_seconds() - busy,
                      "node_seconds": self.node_seconds() - nodes}
        finally:
            self.disconnect()
        for host in hosts:
            self.check(way, host, output)
        return result

    def disconnect(self):
        for socket in self.place.glob("ssh/*"):
            self.client.run("ssh", "-F", "none", "-S", socket, "-O", "exit", socket.name)
        wait_until("the kept connections to close", lambda: not self.client.processes(), step=0.05)

    def check(self, way, host, output):
        if not re.search(rf"^{host.name} +: ok={TASKS} +changed={CHANGES} ", output, re.MULTILINE):
            raise SystemExit(f"{way}, {host.name}: expected {TASKS} tasks with {CHANGES} changes:\n{output}")
        found = contents(host.disk)
        expected = expected_contents(host.name, (self.client if way == LOCAL else host).namespace, self.program)
        if wrong := sorted(path for path in found | expected if found.get(path) != expected.get(path)):
            raise SystemExit(f"{way}, {host.name}: not as the playbook should leave them: {', '.join(wrong)}")


def in_turns(ansible):
    for way in WAYS:   # fills the page cache
        ansible.measure(way, ansible.workers[:1])
    turns = []
    for turn in range(TURNS):
        first = -turn % len(WAYS)
        turns.append({way: ansible.measure(way, ansible.workers) for way in WAYS[first:] + WAYS[:first]})
        times = ", ".join(f"{way} {run['seconds']:.1f} s" for way, run in turns[-1].items())
        print(f"  turn {turn + 1}: {times}", flush=True)
    return turns


def summary(turns):
    def ratio(way, other, key="seconds"):
        return statistics.median(turn[way][key] / turn[other][key] for turn in turns)

    def median(way, key):
        return statistics.median(turn[way][key] for turn in turns)

    print(f"  {f'median of {len(turns)} turns':<18}{'seconds':>11}{'/ local':>9}{'/ SSH':>7}"
          f"{'CPU s':>11}{'/ local':>9}{'/ SSH':>7}{'CPU s of nodes':>17}")
    for way in WAYS:
        columns = "".join(f"{median(way, key):>11.1f}{ratio(way, LOCAL, key):>9.2f}{ratio(way, SSH, key):>7.2f}"
                          for key in ("seconds", "cpu_seconds"))
        print(f"  {way:<18}{columns}{median(way, 'node_seconds'):>17.1f}")
    goals = [goal("a playbook beside SSH", ratio(CLUSTER, SSH), 1, "x"),
             goal("a playbook beside the local connection", ratio(CLUSTER, LOCAL), 1.15, "x")]
    return {"case": "a playbook", "turns": turns, "goals": goals}


def ansible_tables(place, full):
    executable = shutil.which("ansible-playbook")
    if os.geteuid() != 0 or not executable:
        print("\nansible: not measured, because it needs ansible-playbook, and root for its network namespaces")
        return []
    with contextlib.ExitStack() as stack:
        ansible = Ansible(Network(stack, place), MACHINES[full], executable)
        print(f"\n{TASKS} tasks on {MACHINES[full]} machines: ansible-core {ansible.version()}, {MACHINES[full]} forks, "
              f"pipelining, modules run by {PYTHON}")
        disk = ansible.client.run("findmnt", "--noheadings", "--output=FSTYPE", "--target", place).stdout.split()[-1]
        print(CONDITIONS.format(disk=disk), flush=True)
        return [summary(in_turns(ansible))]
