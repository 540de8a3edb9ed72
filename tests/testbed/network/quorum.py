"""Clusters with three or more coordinators and their real etcd. P2P_LONG_TESTS=1 runs the tests of them at full size."""

import collections
import contextlib
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import ssl
import time
import unittest

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from testbed.local.deployed_service import SOURCE
from testbed.network.machines import PATH, NetworkCase, cluster, network_of
from testbed.wire import UnixConnection, exchange, until

IS_LONG = os.environ.get("P2P_LONG_TESTS") == "1"
HUBS = ("hub", "hub2", "hub3")
SIGNING_REQUEST = x509.CertificateSigningRequestBuilder().subject_name(x509.Name([])).sign(
    ec.generate_private_key(ec.SECP256R1()), hashes.SHA256()).public_bytes(serialization.Encoding.PEM).decode()


def claim_of(printed):
    return re.search(r"p2pc1\.\S+", printed)[0]


def report(machine):
    return json.loads(machine.ran("coordinators", "-o", "json").stdout or "{}")


def users(machine):
    return machine.run("user", "ls", "-o", "name").split()


def table_of(machine):
    """The access table on its disk."""
    return json.loads(json.loads((machine.state / "access.json").read_text())["table"])


def etcd_of(machine):
    """The process ids of its node's etcd."""
    found = []
    for listing in pathlib.Path(f"/proc/{machine.node.pid}/task").glob("*/children"):
        with contextlib.suppress(OSError):
            found += [int(pid) for pid in listing.read_text().split()
                      if pathlib.Path(f"/proc/{pid}/comm").read_text() == "etcd\n"]
    return found


@contextlib.contextmanager
def frozen(machine):
    processes = [machine.node.pid, *etcd_of(machine)]
    for pid in processes:
        os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in processes:
            os.kill(pid, signal.SIGCONT)


class JoinAttempts:
    """Counts and bounds the joins that one test repeats after a 503, so that repeating hides no unstable cluster."""

    MAX_REPEATS = 8  # of one join, a second apart; an election takes less

    def __init__(self):
        self.refusals = {}  # by name and token: the detail of each 503
        self.repeated = []

    def before(self, join):
        if refusals := self.refusals.setdefault(join, []):
            self.repeated.append(refusals[-1])
            assert len(refusals) <= self.MAX_REPEATS, f"{join[0]} got 503 too often: {refusals}"
            assert len(self.repeated) <= 2 * self.MAX_REPEATS + len(self.refusals) // 100, self.summary()
            time.sleep(1)

    def after(self, join, response):
        if response.status == 503:
            self.refusals[join].append(response.json["detail"])

    def summary(self):
        return f"{len(self.refusals)} joins, {len(self.repeated)} repeats after a 503: {dict(collections.Counter(self.repeated))}"

    def finish(self):
        if self.refusals:
            print(f"\n{self.summary()}")
        self.refusals, self.repeated = {}, []


JOINS = JoinAttempts()


def join_as(name, token, source, coordinator):
    """Sends the request of a joining machine from `source`. Returns the response, or None when there is none."""
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    _, token_id, secret, _ = token.split(".")
    JOINS.before((name, token_id))
    with network_of(source), contextlib.closing(http.client.HTTPSConnection(coordinator.address, 8001, timeout=15,
                                                                            context=context)) as to:
        try:
            response = exchange(to, "POST", "/auth/join",
                                {"token_id": token_id, "secret": secret, "node_id": name, "certificate_request": SIGNING_REQUEST})
        except (OSError, http.client.HTTPException):
            return None
    JOINS.after((name, token_id), response)
    return response


def greeter_on(machine, word):
    folder = machine.home / "greeter"
    folder.mkdir(exist_ok=True)
    (folder / "main.py").write_text(SOURCE.format(word=word))
    return folder


@unittest.skipUnless(shutil.which("etcd", path=PATH), "etcd is needed (Debian: apt install etcd-server)")
class QuorumCase(NetworkCase):
    def start_single(self, *workers, spare=()):
        self.net = self.enterContext(cluster("hub", *workers, spare=(*HUBS[1:], "laptop", *spare)))
        self.hubs, self.workers = [self.net[name] for name in HUBS], [self.net[name] for name in workers]
        self.hub, self.hub2, self.hub3 = self.hubs
        self.laptop = self.net["laptop"]
        self.addCleanup(JOINS.finish)

    def start_three(self, *workers, spare=()):
        self.start_single(*workers, spare=spare)
        for machine in self.hubs[1:]:
            self.add(machine)
        self.wait_for_all()

    def add(self, machine, through=None):
        through = through or self.hub
        machine.start("coordinator", "--coord", through.at, "--join-token",
                      through.run("token", "join", "--coordinator", "-q").strip())

    def join_status(self, name, token, coordinator):
        """Like a machine that joins, repeats a request that got 503, as often as JoinAttempts allows."""
        while (status := join_as(name, token, self.laptop, coordinator).status) == 503:
            pass
        return status

    def log_in(self):
        self.laptop.run("login", self.hub.at, "--claim", claim_of(self.hub.run("user", "add", "ann", "--role", "admin")))
        self.laptop.run("coordinators")

    def logs(self):
        return "".join(f"\n--- {machine.name}\n{machine.text()[-2500:]}" for machine in self.hubs if machine.log.exists())

    def wait_for_all(self):
        """Until each coordinator says that all vote, and sees all nodes."""
        for machine in self.hubs:
            until(lambda m=machine: [report(m).get("quorum", {}).get(key) for key in ("state", "voters")] == ["ok",
                                                                                                              len(self.hubs)],
                  lambda m=machine: f"{m.name}: {report(m)}{self.logs()}", 90)
        for machine in self.hubs:
            machine.wait_nodes(*(each.name for each in self.hubs + self.workers))

    def writer(self, asked=None):
        def names():
            return [row["node_id"] for row in report(asked or self.hub).get("coordinators", ())
                    if (row["role"], row["status"]) == ("writer", "running")]
        return self.net[until(names, self.logs, 30)[0]]

    def elect(self, machine):
        while (writer := self.writer(machine)) is not machine:
            with contextlib.closing(UnixConnection(str(machine.state / "nodes/8001/run/api.sock"))) as node:
                token = exchange(node, "POST", "/auth/token", {"node_id": "test"}).json["access_token"]
                exchange(node, "POST", "/admin/coordinators/handover", {"from": writer.name}, token)
            until(lambda w=writer: self.writer(machine) is not w, self.logs)

    def others(self, machine):
        return [each for each in self.hubs if each is not machine]

    def assert_retires(self, machine, node=None):
        self.assertEqual((node or machine.node).wait(60), 78, machine.text()[-3000:])
        self.assertIn("is no longer a coordinator", machine.text())
        self.assertEqual([name for name in ("tls/ca.key", "etcd") if (machine.state / name).exists()], [])
