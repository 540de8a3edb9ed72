"""Requests with the credentials of users and nodes."""

import contextlib
import http.client
import ssl

from testbed.network.machines import Machine
from testbed.network.quorum import network_of
from testbed.wire import exchange

INTERNAL_NAME = "node.p2p-admin.internal"  # nodes ask for this server name; only then certificates of clients count


def api_key(coordinator: Machine, user: str) -> dict[str, str]:
    key = coordinator.run("user", "add", user, "--role", "admin", "--api-key", "-q").strip()
    return {"P2P_COORD": coordinator.at, "P2P_API_TOKEN": key}


def request(machine, verb, path, body=None):
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with network_of(machine), contextlib.closing(http.client.HTTPSConnection(machine.address, 8001, context=context)) as to:
        return exchange(to, verb, path, body, machine.token)
