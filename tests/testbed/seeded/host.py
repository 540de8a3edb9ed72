"""A machine with its own disk, clock, boot id and root account.

Its root is an unprivileged user outside its namespaces, and it has its own /run and the programs of stand_ins/, so no job can
reboot or upgrade the machine that runs the test."""

import collections
import contextlib
import http.client
import json
import os
import pathlib
import signal
import ssl
import subprocess
import threading
import time
import uuid
from typing import Any

from testbed import ROOT, TESTS
from testbed.network.machines import IP, PROGRAM, Machine, done, network_of
from testbed.seeded.ledger import Ledger, Reply, Span
from testbed.seeded.situations import Seen
from testbed.wire import Answer, exchange

DISK_SIZE, REFUSES_TO_START, NOBODY = "1g", 78, 65534
ANONYMOUS = "anonymous"
BUILD_ROOT = """
set -e; cd "$1"; echo "$0" > /proc/sys/kernel/hostname
for folder in /usr /bin /sbin /lib* /etc /dev /proc /sys $5; do mkdir -p ".$folder"; mount --rbind "$folder" ".$folder"; done
mount --bind "$2" home; mount --bind "$3" traces; mount --bind "$4" usr/local/sbin
mount --bind boot_id proc/sys/kernel/random/boot_id
exec unshare --user sh -c 'echo ready; exec cat'"""
ANY_CERTIFICATE = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
ANY_CERTIFICATE.check_hostname, ANY_CERTIFICATE.verify_mode = False, ssl.CERT_NONE


class Host(Machine):
    def __init__(self, plain: Machine, role: str, ledger: Ledger) -> None:
        vars(self).update(vars(plain))
        self.role, self.ledger, self.power = role, ledger, threading.RLock()
        self.root, self.log = self.home.with_suffix(".root"), self.home.with_suffix(".log")
        self.booted, self.is_on, self.is_frozen, self.token = 0.0, False, False, ""
        self.idle: collections.deque[http.client.HTTPSConnection] = collections.deque(maxlen=8)
        done("mount", "-t", "tmpfs", "-o", f"size={DISK_SIZE},mode=755,uid={self.user},gid={self.user}", "tmpfs", self.home)
        for folder in ("home", "traces", "run/systemd/system", "tmp", "root", "facts.d", self.home / "services"):
            (self.root / folder).mkdir(parents=True)
        (self.root / "tmp").chmod(0o1777)
        self.write("boot_id", "")
        done("chown", "-R", f"{self.user}:{self.user}", self.root, self.home)
        shared = {str(ROOT), str(PROGRAM.parent), str(self.program.parent)}
        self.namespaces = subprocess.Popen(
            [str(IP), "netns", "exec", self.space, "unshare", "--uts", "sh", "-c", BUILD_ROOT, self.name, self.root, self.home,
             ledger.traces, TESTS / "testbed/seeded/stand_ins", " ".join(sorted(shared))],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.namespaces.stdout and self.namespaces.stdout.readline() == b"ready\n"
        self.accounts = (self.user, self.user + 500)
        self.net_namespace = os.readlink(f"/proc/{self.namespaces.pid}/ns/net")
        for name in ("uid_map", "gid_map"):
            pathlib.Path(f"/proc/{self.namespaces.pid}/{name}").write_text(f"0 {self.user} 1\n{NOBODY} {self.accounts[1]} 1\n")
        self.env |= {"HOME": "/home", "PATH": "/usr/local/sbin:" + self.env["PATH"], "P2P_SYSTEM_SERVICES_ALLOW": "*",
                     "P2P_FACTS_DIR": "/facts.d", "P2P_FACTS_INTERVAL": "10s",
                     "P2P_GOSSIP_PROBE_INTERVAL": "1s", "P2P_GOSSIP_PROBE_TIMEOUT": "500ms",
                     "LD_PRELOAD": f"{PROGRAM.parent}/p2p_other_day.so {PROGRAM.parent}/p2p_held_syncs.so",
                     "DAYS_AHEAD_FILE": "/days_ahead", "SYNC_FOLDER": "/run",
                     "ASAN_OPTIONS": self.env.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}

    def words(self, *args: object, program: str | None = None) -> list[str]:
        inside = f"/proc/{self.namespaces.pid}/root{self.root}"
        return ["nsenter", f"--target={self.namespaces.pid}", "--net", "--mount", "--uts", "--user",
                f"--root={inside}", f"--wd={inside}/home", str(program or self.program), *map(str, args)]

    def write(self, path: str, text: str) -> None:
        """Replaces a file outside the disk that may be full."""
        draft = self.root / f"draft-{threading.get_ident()}"
        draft.write_text(text)
        os.chown(draft, self.user, self.user)
        (self.root / path).parent.mkdir(exist_ok=True)
        draft.replace(self.root / path)

    def processes(self) -> dict[int, bytes]:
        """Their command lines. The machines of other tests have the same accounts, but other networks."""
        found = {}
        for folder in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                is_own = folder.stat().st_uid in self.accounts and os.readlink(folder / "ns/net") == self.net_namespace
                if is_own and (line := (folder / "cmdline").read_bytes()):
                    found[int(folder.name)] = line
        return found

    def send_to_all(self, what: signal.Signals) -> bool:
        """Whether it has any process."""
        for pid in (pids := self.processes()):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, what)
        return bool(pids)

    def freeze(self, is_frozen: bool) -> None:
        with self.power:
            self.is_frozen, self.is_on = is_frozen, not is_frozen
            self.send_to_all(signal.SIGSTOP if is_frozen else signal.SIGCONT)

    def sleeping_threads(self) -> int:
        """Those of its node. A stalled disk makes them sleep; otherwise they wait for events."""
        with self.power, contextlib.suppress(OSError):
            return sum("nanosleep" in file.read_text() for file in pathlib.Path(f"/proc/{self.node.pid}/task").glob("*/wchan"))
        return 0

    def boot(self, *args: str) -> None:
        with self.power:
            (self.root / "run/reboot").unlink(missing_ok=True)
            (self.root / "boot_id").write_text(f"{uuid.uuid4()}\n")
            self.booted, self.node, self.is_on = time.monotonic(), self.launch((self.role, *args), {}), True

    def switch_off(self, how: signal.Signals) -> None:
        with self.power:
            self.is_on = False
            self.stop(how)
            while self.send_to_all(signal.SIGKILL):
                time.sleep(0.01)

    def supervise(self) -> None:
        """Does what systemd would: reboots on request, and restarts a node that has exited."""
        with self.power:
            status = self.node.poll() if self.node else None
            if self.is_on and ((self.root / "run/reboot").exists() or status not in (None, REFUSES_TO_START)):
                self.ledger.note(f"{self.name} reboots; exit status of its node: {status}")
                self.ledger.saw(Seen.REBOOTED, status is None)
                self.ledger.faults.append(("reboot", self.name, span := Span()))
                self.switch_off(signal.SIGTERM)
                self.boot()
                span.close()

    def command(self, *args: str, quiet: bool = False) -> Reply:
        """Runs the command line. Status 7 counts as acknowledged: the document says which machines are missing."""
        reply = Reply()
        if not self.is_on:
            return self.finish(reply, "", quiet=True)
        try:
            ran = self.ran(*args, "-o", "json")
            reply.status, reply.text = ran.returncode, ran.stderr + ran.stdout
            with contextlib.suppress(ValueError):
                reply.json = json.loads(ran.stdout)
                reply.ok = ran.returncode in (0, 7) and not reply.json.get("error")
        except subprocess.TimeoutExpired:
            self.ledger.require(False, "every command ends", f"{self.name}: {args}")
        return self.finish(reply, " ".join(args), quiet)

    def request(self, method: str, path: str, body: object = None, token: str | None = None, quiet: bool = False) -> Reply:
        """Asks its node, as the local administrator unless there is a token. ANONYMOUS sends none."""
        reply = Reply()
        if self.is_frozen:
            return self.finish(reply, "", quiet=True)
        try:
            answer = self.send(method, path, body, token or self.token) if token or self.token else None
            if not answer or answer.status == 401 and not token:
                answer = self.send(method, path, body, self.new_token())
            reply.status, reply.json, reply.text, reply.ok = answer.status, answer.json, answer.body.decode(), answer.status < 300
        except (OSError, http.client.HTTPException, subprocess.TimeoutExpired) as error:
            reply.text = repr(error)
        return self.finish(reply, f"{method} {path} {json.dumps(body) if body else ''}", quiet or method == "GET")

    def send(self, method: str, path: str, body: object, token: str | None) -> Answer:
        token = None if token == ANONYMOUS else token
        to = http.client.HTTPSConnection("127.0.0.1", 8001, timeout=15, context=ANY_CERTIFICATE)
        if method == "GET":  # saves most handshakes; only a read may be sent twice
            with contextlib.suppress(IndexError, OSError, http.client.HTTPException):
                return self.exchange(self.idle.pop(), method, path, body, token)
        return self.exchange(to, method, path, body, token)

    def exchange(self, to: http.client.HTTPSConnection, *request: object) -> Answer:
        with network_of(self):
            answer: Answer = exchange(to, *request)
        self.idle.append(to)
        return answer

    def new_token(self) -> str:
        """Only the machine's own root may use the socket."""
        status, text = self.tool("curl", "-sSf", "--max-time", "15", "--json", '{"node_id": "test"}', "--unix-socket",
                                 ".local/state/p2p_admin/nodes/8001/run/api.sock", "http://localhost/auth/token")
        if status:
            raise ConnectionError(text)
        self.token = json.loads(text)["access_token"]
        return self.token

    def rows(self, path: str, member: str, key: str = "node_id") -> dict[str, Any]:
        """Empty if the request fails."""
        return {row[key]: row for row in self.request("GET", path).json.get(member, ())}

    def finish(self, reply: Reply, what: str, quiet: bool) -> Reply:
        reply.close()
        if not quiet:
            said = str(reply.json.get("detail") or reply.json.get("job_id") or reply.text)
            self.ledger.note(f"{self.name}: {what} -> {reply.status} after {reply.end - reply.begin:.1f} s: "
                             f"{said[:240]}{'...' * (len(said) > 240)}")
        return reply
