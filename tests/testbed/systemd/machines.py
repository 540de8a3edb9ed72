"""Machines with a real systemd as their first process, to test the package as users install it.

    class Uptime(MachinesTest):
        def test_a_worker_runs_a_command(self):
            ctl, web1, web2 = self.cluster(workers=2)
            self.assertIn("load", ctl.run("p2p_admin run --node web-1 -- uptime").out)

A machine is a set of namespaces with a disk of its own over a shared Debian (images.py). The machines of a test reach each
other and nothing else. `reboot` and `poweroff` in a machine concern that machine only, and every boot has a new boot id.
Machines share the host's kernel and are root there: they protect the host from mistakes, not from malice.

To run one file by hand: tests/run.py tests/machines/setup_test.py
"""

import contextlib
import os
import shlex
import signal
import subprocess
import sys
import tempfile
import threading
import unittest
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple, TypeVar

from testbed.crashes import FAULTS, MARK
from testbed.systemd import images
from testbed.systemd.janitor import remove_cgroup
from testbed.wire import expect_status, until

T = TypeVar("T")
HERE = Path(__file__).resolve().parent
NETWORK = "10.77.0"
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/bin", "HOME": "/root", "LANG": "C.UTF-8",
               "DEBIAN_FRONTEND": "noninteractive"}
# What would reach the host's clock, kernel or devices.
CAPABILITIES = "-sys_time,-sys_module,-sys_rawio,-mac_admin,-mac_override,-syslog,-wake_alarm,-audit_control,-audit_read"
MASKED = """systemd-sysctl.service systemd-binfmt.service systemd-modules-load.service systemd-timesyncd.service
    systemd-pstore.service systemd-random-seed.service proc-sys-fs-binfmt_misc.automount proc-sys-fs-binfmt_misc.mount
    sys-kernel-config.mount sys-kernel-debug.mount sys-kernel-tracing.mount e2scrub_reap.service getty.target
    timers.target""".split()
BOOT_ID = "/proc/sys/kernel/random/boot_id"


def wait_for(what: str, condition: Callable[[], T], seconds: float = 90) -> T:
    """The first true result of `condition`."""
    result: T = until(condition, what, seconds)
    return result


def in_cgroup(cgroup: Path, *command: str | Path) -> list[str | Path]:
    cgroup.mkdir(parents=True, exist_ok=True)
    return ["sh", "-c", 'echo 0 >"$0/cgroup.procs" && exec "$@"', cgroup, *command]


def move_processes(source: Path, target: Path) -> list[str]:
    """Moves the processes in and below the cgroup `source`, and returns their pids."""
    pids = []
    for listing in source.rglob("cgroup.procs"):
        with contextlib.suppress(OSError):   # its unit has just ended
            pids += listing.read_text().split()
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            (target / "cgroup.procs").write_text(pid)
    return pids


class Ran(NamedTuple):
    code: int
    out: str
    err: str


class NetworkNamespace:
    """Held by a process in `cgroup`, so that it outlasts reboots."""

    def __init__(self, cgroup: Path) -> None:
        self.holder = subprocess.Popen(in_cgroup(cgroup, "unshare", "--net", "sleep", "infinity"))
        wait_for("a network namespace", lambda: Path(f"/proc/{self.holder.pid}/comm").read_text() == "sleep\n")
        self.enter = ["nsenter", f"--target={self.holder.pid}", "--net"]

    def ip(self, *lines: str) -> None:
        subprocess.run([*self.enter, "ip", "-batch", "-"], input="\n".join(lines), text=True, check=True)


class Machine:
    def __init__(self, name: str, address: str, folder: Path, cgroup: Path, system: Path) -> None:
        self.name, self.address, self._system = name, address, system
        self.returns = True   # set it to False, and the machine stays off after its next reboot
        self.may_crash = False   # set it if the test crashes its node on purpose
        self.network = NetworkNamespace(cgroup / "network")
        self._folder, self._cgroup = folder, cgroup / "system"
        self._switch = threading.Lock()   # between a test that turns it off and a reboot that turns it on
        self._power: subprocess.Popen[bytes] | None = None
        self._make_disk()

    def start(self, command: str, **options: Any) -> "subprocess.Popen[Any]":
        """Starts a line for bash, as root and outside of any unit. `options` are those of Popen."""
        pid = self._systemd()
        assert pid, f"{self.name} is off"
        enter = ["nsenter", f"--target={pid}", "--mount", "--uts", "--ipc", "--net", "--pid", "--cgroup", "--root", "--wd"]
        words = in_cgroup(self._cgroup / "tests", *enter, "setpriv", "--bounding-set", CAPABILITIES, "bash", "-c", command)
        return subprocess.Popen(words, env=ENVIRONMENT, **options)

    def run(self, command: str, stdin: str | bytes = b"", code: int | None = 0, seconds: float = 120) -> Ran:
        """Runs a line for bash, which must exit with `code`; None accepts any status."""
        process = self.start(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        out, err = process.communicate(stdin.encode() if isinstance(stdin, str) else stdin, seconds)
        ran = Ran(process.returncode, out.decode(errors="replace"), err.decode(errors="replace"))
        expect_status(code in (None, ran.code),
                      f"{self.name}: `{command}` exited with {ran.code}, not {code}\n{ran.out}{ran.err}")
        return ran

    def succeeds(self, command: str) -> bool:
        """False also while the machine is off."""
        try:
            return self.run(command, code=None).code == 0
        except (AssertionError, OSError):
            return False

    def put(self, path: str, content: str | bytes, mode: int = 0o644) -> None:
        self.run(f"install -D -m {mode:o} /dev/stdin {shlex.quote(path)}", content)

    def read(self, path: str) -> str:
        return self.run(f"cat {shlex.quote(path)}").out

    def install(self, package: Path | None = None) -> None:
        """Installs or upgrades the package of the build tree, or another one. A copy stays in /var/cache/p2p-admin.deb."""
        self.put("/var/cache/p2p-admin.deb", (package or images.package()).read_bytes())
        self.run("dpkg --force-unsafe-io --install /var/cache/p2p-admin.deb")

    @contextlib.contextmanager
    def little_memory(self, mib: int) -> Iterator[None]:
        """Limits the memory of the machine's services, so that the kernel kills a process that takes more."""
        if "memory" in self.read("/sys/fs/cgroup/cgroup.controllers"):
            self.run(f"systemctl set-property --runtime system.slice MemoryMax={mib}M MemorySwapMax=0")
            try:
                yield
            finally:
                self.run("systemctl set-property --runtime system.slice MemoryMax=infinity")
            return
        # The host has the memory controller in a hierarchy of version 1. The new group is below that of the test.
        own = [line.split(":", 2)[2] for line in Path("/proc/self/cgroup").read_text().splitlines() if ":memory:" in line]
        if not own:
            raise unittest.SkipTest("the host has no memory controller")
        group = Path(tempfile.mkdtemp(prefix="p2p-machine-", dir="/sys/fs/cgroup/memory" + own[0]))
        try:
            (group / "memory.limit_in_bytes").write_text(f"{mib}M")
            (group / "memory.swappiness").write_text("0")
            move_processes(self._cgroup, group)
            yield
        finally:
            wait_for("the memory limit to be removed", lambda: not move_processes(group, group.parent))
            group.rmdir()

    def small_disk(self, path: str, mib: int) -> None:
        """Mounts an empty file system of that size, until the next boot."""
        self.run(f"mkdir -p {shlex.quote(path)} && mount -t tmpfs -o size={mib}m,mode=755 small {shlex.quote(path)}")

    def crashes(self) -> str:
        """The crashes of nodes in its journal, which cannot be read while it is off."""
        faults = "|".join(fault.name.removeprefix("SIG") for fault in FAULTS)
        search = f"journalctl -o cat _PID=1 | grep -E '^p2p-admin@.*Main process exited.*status=[0-9]+/({faults})$'"
        if self.may_crash or not self.succeeds(search):
            return ""
        return f"{MARK}{self.name}: {self.run(search).out}"

    def boot_id(self) -> str:
        return self.read(BOOT_ID).strip()

    def is_on(self) -> bool:
        """True also during a reboot from which it returns."""
        return self._power is not None

    def boot(self) -> None:
        assert not self.is_on(), f"{self.name} is on"
        with self._switch:
            self._power_on()
        self.wait_until_booted()

    def reboot(self) -> None:
        before = self.boot_id()
        self.run("systemctl reboot", code=None)
        self.wait_until_booted(after=before)

    def wait_until_booted(self, after: str = "none") -> None:
        """Waits until systemd has started all units, in another boot than the one with the id `after`."""
        state = "timeout 5 systemctl is-system-running --wait"   # without a limit, a missed signal would block it for good
        booted = f"! grep -q {after} {BOOT_ID} && {state} | grep -qE 'running|degraded'"
        try:
            wait_for(f"{self.name} to boot", lambda: self.succeeds(booted))
        except AssertionError as error:
            error.add_note((self._folder / "console.log").read_text(errors="replace")[-4000:])
            raise

    def power_off(self) -> None:
        """Pulls the plug: no process gets to clean up."""
        with self._switch:
            if self._power:
                self._power.kill()
            self._forget_boot()

    def _make_disk(self) -> None:
        etc = self._folder / "disk/etc"
        units = etc / "systemd/system"
        for folder in (units / "p2p-admin@.service.d", self._folder / "work", self._folder / "root"):
            folder.mkdir(parents=True)
        (etc / "hostname").write_text(f"{self.name}\n")
        (etc / "hosts").write_text(f"127.0.0.1 localhost\n127.0.1.1 {self.name}\n")
        (etc / "resolv.conf").write_text("")
        (etc / "machine-id").write_text(f"{uuid.uuid4().hex}\n")
        for unit in MASKED:
            (units / unit).symlink_to("/dev/null")
        # A sandbox mounts its own /proc, which has the host's boot id.
        (units / "p2p-admin@.service.d/boot-id.conf").write_text(f"[Service]\nBindReadOnlyPaths=/run/boot_id:{BOOT_ID}\n")
        # The machine's disk is as full as the host's.
        (units / "p2p-admin@.service.d/disk.conf").write_text("[Service]\nEnvironment=P2P_FACTS_DISK_FULL_PERCENT=0\n")

    def _power_on(self) -> None:
        words = in_cgroup(self._cgroup, *self.network.enter, "unshare", "--mount", "--uts", "--ipc", "--pid", "--fork",
                          HERE / "boot.sh", self._system, self._folder, CAPABILITIES)
        with open(self._folder / "console.log", "ab") as console:
            self._power = subprocess.Popen(words, env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=console, stderr=console,
                                           start_new_session=True, umask=0o022)
        threading.Thread(target=self._watch, args=(self._power,), daemon=True).start()

    def _watch(self, power: "subprocess.Popen[bytes]") -> None:
        while power.poll() is None:
            self._continue_stopped_nsenters()
            with contextlib.suppress(subprocess.TimeoutExpired):
                power.wait(1)
        rebooted = power.returncode in (-signal.SIGHUP, 128 + signal.SIGHUP)   # see reboot(2)
        with self._switch:
            if self._power is not power:
                return
            if rebooted and self.returns:
                self._end_processes()
                self._power_on()
            else:
                self._forget_boot()

    def _continue_stopped_nsenters(self) -> None:
        """At a shutdown, systemd stops all processes for a moment. nsenter stops when its command does, but is outside the
        machine, so systemd does not continue it. It would never reap the command, and the machine would never go down."""
        with contextlib.suppress(OSError):   # no command has run yet, or one has just ended: the next round decides
            for pid in (self._cgroup / "tests/cgroup.procs").read_text().split():
                if Path(f"/proc/{pid}/stat").read_text().startswith(f"{pid} (nsenter) T"):
                    os.kill(int(pid), signal.SIGCONT)

    def _end_processes(self) -> None:
        (self._folder / "pid").unlink(missing_ok=True)
        remove_cgroup(self._cgroup)

    def _forget_boot(self) -> None:
        self._end_processes()
        self._power = None

    def _systemd(self) -> int | None:
        """Its pid on the host. Until boot.sh has become systemd, that process still sees the host's files."""
        try:
            pid = int((self._folder / "pid").read_text())
            is_ours = f"/{self._cgroup.parents[1].name}/{self.name}/" in Path(f"/proc/{pid}/cgroup").read_text()
            return pid if is_ours and Path(f"/proc/{pid}/comm").read_text() == "systemd\n" else None
        except (OSError, ValueError):
            return None


class Machines:
    """The machines of one network. `close` removes them; so does the end of this process, however it ends."""

    def __init__(self, image: Callable[[], Path] = images.base) -> None:
        self._system = image()
        self.folder = Path(tempfile.mkdtemp(prefix="p2p-machines-"))
        mounts = (line.split() for line in Path("/proc/mounts").read_text().splitlines())
        self.cgroup = Path(next(mount[1] for mount in mounts if mount[2] == "cgroup2"), self.folder.name)
        # Not a child of this process: ctest kills the children of a test that takes too long.
        self._janitor = subprocess.Popen(["setsid", "--fork", sys.executable, HERE / "janitor.py", self.cgroup, self.folder],
                                         stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._machines: list[Machine] = []
        self.bridge = NetworkNamespace(self.cgroup / "bridge.network")
        self.bridge.ip("link add name br0 type bridge", f"address add {NETWORK}.254/24 dev br0", "link set br0 up")

    def add(self, *names: str, install: bool = True, system: Path | None = None) -> list[Machine]:
        """Boots a machine for each name, at 10.77.0.1, 10.77.0.2 and so on, and installs the package."""
        def prepare(machine: Machine) -> Machine:
            machine.boot()
            if install:
                machine.install()
            return machine
        with ThreadPoolExecutor() as pool:
            return list(pool.map(prepare, [self._plug_in(name, system or self._system) for name in names]))

    def cluster(self, workers: int, allow_root: bool = True) -> list[Machine]:
        """The coordinator `ctl` (node coordinator-8001) and the workers web-1, web-2 and so on, all alive.

        Root on `ctl` is an administrator of the cluster.
        """
        ctl, *others = machines = self.add("ctl", *(f"web-{i + 1}" for i in range(workers)))
        root = "--allow-root" if allow_root else ""
        ctl.run(f"p2p_admin setup coordinator {root}")
        token = ctl.run("p2p_admin token join -q --uses 100").out
        for worker in others:
            worker.run(f"p2p_admin setup worker --coord {ctl.address}:8001 --join-token-file - {root}", stdin=token)
        return machines

    def close(self) -> None:
        crashes = "".join(machine.crashes() for machine in self._machines)
        for machine in self._machines:
            machine.power_off()
        self._janitor.communicate()
        for network in (self.bridge, *(machine.network for machine in self._machines)):
            network.holder.wait(10)
        assert not crashes, crashes
        assert not self.folder.exists(), f"{self.folder} could not be removed"

    def _plug_in(self, name: str, system: Path) -> Machine:
        number = len(self._machines) + 1
        machine = Machine(name, f"{NETWORK}.{number}", self.folder / name, self.cgroup / name, system)
        self._machines.append(machine)
        self.bridge.ip(f"link add name port{number} type veth peer name eth0 netns {machine.network.holder.pid}",
                       f"link set port{number} master br0 up")
        machine.network.ip("link set lo up", f"address add {machine.address}/24 dev eth0", "link set eth0 up",
                           f"route add default via {NETWORK}.254")
        return machine


@unittest.skipIf(images.obstacle(), images.obstacle())
class MachinesTest(unittest.TestCase):
    """Machines from `machines` and `cluster` last for one test. Those from `shared` last for all tests of the class."""

    image = staticmethod(images.base)   # or images.application_base

    def machines(self) -> Machines:
        machines = Machines(self.image)
        self.addCleanup(machines.close)
        return machines

    def cluster(self, workers: int, allow_root: bool = True) -> list[Machine]:
        return self.machines().cluster(workers, allow_root)

    @classmethod
    def shared(cls) -> Machines:
        """In setUpClass: cls.ctl, cls.web = cls.shared().cluster(workers=1)"""
        machines = Machines(cls.image)
        cls.addClassCleanup(machines.close)
        return machines
