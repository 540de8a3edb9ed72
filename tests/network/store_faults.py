"""Forged requests to a store, and faults of its disk."""

from __future__ import annotations

import contextlib
import http.client
import os
import socket
import ssl
from typing import Any

from testbed.network.machines import PROGRAM, Machine, network_of
from testbed.wire import exchange, expect_status


def as_node(worker: Machine, writer: Machine, path: str, body: Any) -> Any:
    context = ssl.create_default_context(cafile=worker.state / "tls/ca.pem")
    context.check_hostname = False
    context.load_cert_chain(*(worker.state / f"tls/node-{worker.name}.{kind}" for kind in ("pem", "key")))
    with network_of(worker), contextlib.closing(http.client.HTTPSConnection(writer.address, 8001, context=context)) as to:
        to.sock = context.wrap_socket(socket.create_connection((writer.address, 8001), 30),
                                      server_hostname="node.p2p-admin.internal")
        return exchange(to, "POST", "/peer/stores/" + path, body)


def batch_of(worker: Machine, writer: Machine, store: str, epoch: int) -> Any:
    request = {"method": "store_put", "store": store, "epoch": epoch, "params": '{"key": "sent", "value": 1}'}
    ticket = as_node(worker, writer, "ticket", {})
    expect_status(ticket.status == 200, ticket.json)
    return ticket.json | {"requests": [request]}


def prepare_faults(machine):
    machine.env |= {"STORE_FAULT": str(machine.home / "fault"), "LD_PRELOAD": str(PROGRAM.parent / "p2p_store_faults.so")}


@contextlib.contextmanager
def fault(machine, rule):
    """Yields whether the node has met it."""
    file, met = machine.home / "fault", machine.home / "fault.met"
    met.unlink(missing_ok=True)
    file.touch()
    os.chown(file, machine.user, machine.user)
    file.write_text(rule)
    try:
        yield met.exists
    finally:
        file.unlink()


def status(machine):
    return machine.ran("status").stdout
