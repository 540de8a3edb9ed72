"""A proxy before the real etcd, with which a test can delay a transaction, lose its response, or kill its sender."""

import base64
import contextlib
import http.client
import http.server
import json
import os
import socketserver
import threading

from own_etcd import ETCD, install_etcd
from testbed.wire import UnixConnection, exchange


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def etcd_response(machine, path, body):
    sockets = [*machine.state.glob("etcd/*/run/real:0"), *machine.state.glob("etcd/*/run/client:0")]
    if not sockets:
        raise ConnectionRefusedError(f"{machine.name} has no etcd")
    with contextlib.closing(UnixConnection(sockets[0])) as connection:
        response = exchange(connection, "POST", "/v3/" + path, body)
    return response.status, response.json


def etcd(machine, path, **body):
    status, document = etcd_response(machine, path, body)
    assert status == 200, document
    return document


def keys_of(transaction, operation="request_put"):
    return [base64.b64decode(each[operation]["key"]).decode() for each in transaction.get("success", ()) if operation in each]


class Tap(contextlib.ExitStack):
    """Create it before the nodes start. `handle` returns a status and a document, or None to close the connection."""

    def __init__(self, machines):
        super().__init__()
        self.handle = etcd_response
        for machine in machines:
            self.serve(machine)

    def serve(self, machine):
        tap, path = self, machine.home / "tap"

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def handle(self):
                with contextlib.suppress(OSError, http.client.HTTPException, json.JSONDecodeError):  # either side may be killed
                    super().handle()

            def do_POST(self):
                body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                response = tap.handle(machine, self.path.removeprefix("/v3/"), body)
                if response is None:
                    self.close_connection = True
                    return
                text = json.dumps(response[1]).encode()
                self.wfile.write(b"HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n%s" % (response[0], len(text), text))

        class Server(socketserver.ThreadingUnixStreamServer):
            daemon_threads, request_queue_size = True, 128

        server = self.enter_context(Server(str(path), Handler))
        os.chown(path, machine.user, machine.user)
        threading.Thread(target=server.serve_forever, args=(0.1,), daemon=True).start()
        self.callback(server.shutdown)
        install_etcd(machine, f'case $1 in --name=*) rm -f real:0; ln -s {path} client:0;; esac\n'
                              f'exec {ETCD} "$@" --listen-client-urls=unix://real:0')

    @contextlib.contextmanager
    def using(self, handle):
        self.handle = handle
        try:
            yield
        finally:
            self.handle = etcd_response

    @contextlib.contextmanager
    def once(self, is_wanted, handle):
        """Gives `handle` the first request whose body is wanted. Yields a list that then has its machine and body."""
        caught = []

        def choose(machine, path, body):
            if caught or not is_wanted(body):
                return etcd_response(machine, path, body)
            caught.append((machine, body))
            return handle(machine, path, body)
        with self.using(choose):
            yield caught


def start_tapped(case, *workers):
    """QuorumCase.start_single, with a Tap for all coordinators."""
    case.start_single(*workers)
    tap = case.enterContext(Tap(case.hubs))
    case.hub.stop()
    case.hub.start("coordinator")
    case.hub.wait_nodes("hub", *workers)
    return tap
