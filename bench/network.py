"""A cluster whose machines are network namespaces on one bridge, each with a node and sshd. It needs root."""
import contextlib
import os
import pathlib
import shutil
import subprocess

from harness import BUILD, CORES, HERE, process, wait_until

NETWORK = "10.78.0"


class Host:
    """Its `disk` appears at place/target. It has its own /run, and its own home directory for root."""

    def __init__(self, stack, place, name, number, switch=None, round_trip_ms=0):
        self.stack, self.name, self.address, self.disk = stack, name, f"{NETWORK}.{number}", place / name
        self.node_pid = None
        self.pid = stack.enter_context(process(["unshare", "--net", "--mount", "sleep", "infinity"], CORES)).pid
        wait_until("a namespace", lambda: pathlib.Path(f"/proc/{self.pid}/comm").read_text() == "sleep\n")
        self.namespace = os.readlink(f"/proc/{self.pid}/ns/net")
        self.enter = ["nsenter", f"--target={self.pid}", "--net", "--mount"]
        self.env = {k: v for k, v in os.environ.items() if not k.startswith(("P2P_", "XDG_"))}
        self.env |= {"REDIS_URL": "", "HOME": str(self.disk.with_suffix(".home"))}
        self.disk.mkdir()
        self.disk.with_suffix(".home").mkdir()
        self.run("mount", "--bind", self.disk, place / "target")
        self.run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/run")
        # The shell of each SSH command reads root's .bashrc, which may take longer than the command.
        self.prepend("/etc/passwd", f"root:x:0:0:root:{self.env['HOME']}:/bin/bash")
        self.prepend("/etc/hosts", f"127.0.1.1 {os.uname().nodename}")   # there is no name server
        if switch is None:
            self.ip("link add name br0 type bridge", "link set br0 up")
            return
        if round_trip_ms:
            self.add_long_link(switch, f"port{number}", round_trip_ms)
        else:
            switch.ip(f"link add name port{number} type veth peer name eth0 netns {self.pid}")
        switch.ip(f"link set port{number} master br0 up")
        self.ip("link set lo up", f"address add {self.address}/24 dev eth0", "link set eth0 up",
                f"route add default via {NETWORK}.254")

    def add_long_link(self, switch, port, round_trip_ms):
        # The tree that is measured may be older than this program.
        program = shutil.which("p2p_bench_delay_line", path=f"{BUILD}:{HERE.parent}/build/release") or "p2p_bench_delay_line"
        argv = ["nice", "-n", "-10", *self.enter, program, round_trip_ms // 2]
        if not self.stack.enter_context(process(argv, CORES, stdout=subprocess.PIPE)).stdout.readline():
            raise SystemExit(f"{program} did not start")
        self.ip("link set near name eth0 txqueuelen 10000", f"link set far name {port} txqueuelen 10000",
                f"link set {port} netns {switch.pid}")

    def run(self, *argv, check=True, **options):
        ran = subprocess.run([*self.enter, *map(str, argv)], env=self.env, capture_output=True, text=True, check=False, **options)
        if check and ran.returncode:
            raise SystemExit(f"{argv}: {ran.stdout}{ran.stderr}")
        return ran

    def prepend(self, path, line):
        """Only this host sees the change."""
        copy = self.disk.with_suffix("." + os.path.basename(path))
        copy.write_text(f"{line}\n{pathlib.Path(path).read_text()}")
        self.run("mount", "--bind", copy, path)

    def ip(self, *lines):
        self.run("ip", "-batch", "-", input="\n".join(lines))

    def serve(self, *argv):
        log = self.stack.enter_context(open(self.disk.with_suffix(".log"), "ab"))
        return self.stack.enter_context(process([*self.enter, *argv], CORES, env=self.env, stdout=log, stderr=log)).pid

    def bytes_sent(self):
        lines = pathlib.Path(f"/proc/{self.pid}/net/dev").read_text().splitlines()
        return next(int(line.split(":")[1].split()[8]) for line in lines if "eth0:" in line)

    def processes(self):
        """The status of each of its processes, as in /proc/PID/status."""
        found = []
        for folder in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):   # it has exited meanwhile
                if os.readlink(folder / "ns/net") == self.namespace and folder.name != str(self.pid):
                    found.append(dict(line.split(":", 1) for line in (folder / "status").read_text().splitlines()))
        return found

    def peaks_mib(self):
        """The peak memory of its processes so far, by their names."""
        peaks = {}
        for status in (status for status in self.processes() if "VmHWM" in status):
            name = f"{status['Name'].strip()} on {self.name}"
            peaks[name] = max(peaks.get(name, 0), int(status["VmHWM"].split()[0]) / 1024)
        return peaks


class Network:
    """A client, a coordinator and workers. Each node also runs sshd."""

    def __init__(self, stack, place):
        self.stack, self.place, self.target, self.nodes = stack, place, f"{place}/target/", []
        os.mkdir(self.target)
        for key in ("host", "user"):
            subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", place / key], check=True)
        self.ssh = f"-F none -i {place}/user -oStrictHostKeyChecking=no -oUserKnownHostsFile=/dev/null -oLogLevel=ERROR"
        self.switch = Host(stack, place, "switch", 254)
        self.ctl = self.add("ctl", "coordinator")
        self.admin = ["env", f"P2P_STATE_DIR={place}/state", BUILD / "p2p_admin", "--coord", "127.0.0.1:8001"]
        wait_until("the coordinator", lambda: self.ctl.run(*self.admin, "health", check=False).returncode == 0, 60, 0.2)
        self.client = self.add_client("client", 253)

    def add_client(self, name, number, round_trip_ms=0):
        host = Host(self.stack, self.place, name, number, self.switch, round_trip_ms)
        claim = self.ctl.run(*self.admin, "user", "add", name, "--role", "admin", "-q").stdout.split()[-1]
        host.run(BUILD / "p2p_admin", "login", f"{self.ctl.address}:8001", "--claim", claim)
        return host

    def add(self, name, role, *flags, round_trip_ms=0):
        number = len(self.nodes) + 1
        host = Host(self.stack, self.place, name, number, self.switch, round_trip_ms)
        host.node_pid = host.serve(BUILD / "p2p_admin", role, "--listen", "0.0.0.0", "--port", 8000 + number, "--node-id", name,
                                   "--state-dir", self.place / "state", "--services-dir", host.env["HOME"], *flags)
        host.run("mkdir", "/run/sshd")
        settings = [f"AuthorizedKeysFile={self.place}/user.pub", "StrictModes=no", "PidFile=none", "Subsystem=sftp internal-sftp"]
        host.serve(shutil.which("sshd", path=os.environ["PATH"] + ":/usr/sbin"), "-D", "-f", "/dev/null", "-h",
                   self.place / "host", *(f"-o{each}" for each in settings))
        self.nodes.append(host)
        return host

    def workers(self, count):
        while len(self.nodes) <= count:
            self.add(f"web-{len(self.nodes)}", "worker", "--coord", f"{self.ctl.address}:8001")
        alive = f": {count + 1} alive"
        wait_until("the workers", lambda: alive in self.client.run(BUILD / "p2p_admin", "nodes").stdout, 120, 0.5)
        return self.nodes[1:]

    def empty_disks(self):
        for entry in (entry for node in self.nodes for entry in node.disk.iterdir()):
            shutil.rmtree(entry) if entry.is_dir() else entry.unlink()
        os.sync()
