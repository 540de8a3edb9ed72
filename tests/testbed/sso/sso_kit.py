"""What the tests of single sign-on share: people's devices, their running work, and a cluster with a provider."""

import contextlib
import copy
import http.client
import os
import pathlib
import re
import shutil
import signal
import ssl
import subprocess
import tempfile

from testbed.network.machines import NetworkCase, cluster, network_of
from testbed.network.running_work import is_running
from testbed.sso.login_key import LoginKey
from testbed.sso.provider import Provider
from testbed.wire import exchange, until

UNAUTHORIZED, UNCONFIRMED = 4, 7  # exit statuses
HOLD = "echo $$ >{}; exec sleep 600"


def device_on(machine):
    """The same machine with an empty home, and so without a login."""
    device = copy.copy(machine)
    device.home = pathlib.Path(tempfile.mkdtemp(prefix="device-", dir=machine.home))
    os.chown(device.home, machine.user, machine.user)
    device.env, device.log = machine.env | {"HOME": str(device.home)}, device.home / "log"
    return device


def forget_tokens(device):
    """Its next command must prove the login again."""
    shutil.rmtree(device.home / ".cache")


@contextlib.contextmanager
def running(device, *args):
    """A command whose input stays open. What it prints is in `device.log`."""
    with device.log.open("wb") as log, subprocess.Popen(device.words(*args), cwd=device.home, env=device.env, bufsize=0,
                                                        stdin=subprocess.PIPE, stdout=log, stderr=log) as process:
        try:
            yield process
        finally:
            process.kill()


def log_in_at(provider, account, device, address, ca_hash, *options, meanwhile=lambda final_address: None):
    """Runs `login --sso`, and pastes the address at which a browser would end. Returns the exit status and the output."""
    with running(device, "login", address, "--sso", ca_hash, "--no-browser", *options) as process:
        def link():
            return re.search(r"(http\S+code_challenge\S+)\s", device.text())
        until(lambda: link() or process.poll() is not None, device.text, 60)
        if link():
            final_address = provider.walk(link()[1], account)
            meanwhile(final_address)
            process.stdin.write(final_address.encode() + b"\n")
        return process.wait(60), device.text()


def ask(source, node, method, path, body=None, token=None):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE  # the node may have another clock
    with network_of(source), contextlib.closing(http.client.HTTPSConnection(node.at, timeout=30, context=context)) as to:
        return exchange(to, method, path, body, token)


def users_of(machine):
    return {row["name"]: row for row in machine.json("user", "ls")["users"]}


def audit(machine, *options):
    return machine.json("audit", "--tail", "1000", *options)["audit"]


class Team:
    """For a test case with the coordinator `ctl`, the worker `web`, the machine `laptop` and the provider `idp`."""

    def log_in(self, account, *options, device=None, at=None, **more):
        device = device or device_on(self.laptop)
        status, text = log_in_at(self.idp, account, device, at or self.ctl.at, self.ca_hash, *options, **more)
        self.assertEqual(status, 0, text)
        return device

    def refusal(self, account, *options, at=None, **more):
        """What a login prints that must fail and leave the device without access."""
        device = device_on(self.laptop)
        status, text = log_in_at(self.idp, account, device, at or self.ctl.at, self.ca_hash, *options, **more)
        self.assertNotEqual(status, 0, text)
        self.assertNotEqual(device.ran("whoami").returncode, 0)
        return text

    def member(self, account, *groups, **claims):
        self.idp.account(account, groups=groups, **claims)
        return self.log_in(account)

    def token_of(self, account):
        """Logs in over HTTP. Unlike one from `token issue`, this access token carries the user's rules."""
        def post(path, body, credential=None):
            answer = ask(self.laptop, self.ctl, "POST", path, body, credential)
            self.assertEqual(answer.status, 200, answer)
            return answer.json
        key = LoginKey("script")
        address = self.idp.walk(post("/auth/sso/start", key.start())["authorization_url"], account)
        login = post("/auth/sso/finish", key.finish(address))
        return post("/auth/token", {}, key.assertion(login, self.ctl.name, "sso"))["access_token"]

    def invite(self, name, *options):
        device = device_on(self.laptop)
        device.run(*self.ctl.run("user", "add", name, *options).split()[1:])
        return device

    def assert_is(self, device, name, role):
        self.assertEqual([device.json("whoami")[key] for key in ("user", "role")], [name, role])
        device.run("nodes")

    def assert_is_out(self, device):
        """Returns what the user is told."""
        return device.run("nodes", code=UNAUTHORIZED)

    def watch(self, begin, on=None):
        """`begin` starts a process, by default on `web`, that writes its id into the given file. Returns that id."""
        file = device_on(on or self.web).home / "pid"
        begin(file)
        pid = until(lambda: file.exists() and file.read_text().strip(), self.web.text, 60)
        self.addCleanup(lambda: is_running(pid) and os.kill(int(pid), signal.SIGKILL))
        return pid

    def job(self, device, on=None):
        on = on or self.web
        return self.watch(lambda file: device.run("run", "--node", on.name, "--detach", "--", HOLD.format(file)), on)

    def assert_ends(self, *pids):
        until(lambda: not any(map(is_running, pids)), f"the processes {pids} end")

    def assert_continues(self, *pids):
        self.assertEqual([pid for pid in pids if not is_running(pid)], [])


class TeamCase(Team, NetworkCase):
    """One cluster for all cases of the class. The provider's groups `admins` and `ops` have those roles."""

    provider_options = {}

    @classmethod
    def start_machines(cls):
        return cls.enterClassContext(cluster("ctl", "web", spare=("laptop",)))

    @classmethod
    def start_provider(cls):
        return cls.enterClassContext(Provider([cls.ctl], **cls.provider_options))

    @classmethod
    def setUpClass(cls):
        cls.net = cls.start_machines()
        cls.ctl, cls.web, cls.laptop = (cls.net[name] for name in ("ctl", "web", "laptop"))
        cls.idp = cls.start_provider()
        cls.ca_hash = cls.ctl.json("sso", "set", *cls.idp.options(cls.ctl), "--url", f"https://{cls.ctl.at}")["ca_hash"]
        cls.ctl.run("user", "add", "group:admins", "--role", "admin")
        cls.ctl.run("user", "add", "group:ops", "--role", "operator")
