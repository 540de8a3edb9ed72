"""forward, and through it what holds for all channels: roles, audit records, flow control and lost nodes."""

import hashlib
import os
import pathlib
import signal
import socket
import socketserver
import threading

from fleet import Fleet
from session import start
from testbed.local.node import main
from testbed.wire import LOOP, until


class Digest(socketserver.StreamRequestHandler):
    """Responds only after the end of its input."""

    def handle(self):
        self.wfile.write(hashlib.file_digest(self.rfile, "sha256").hexdigest().encode())


class Endless(socketserver.BaseRequestHandler):
    sent = 0

    def handle(self):
        try:
            while True:
                Endless.sent += self.request.send(bytes(1 << 16))
        except OSError:
            pass


def socket_buffer_limit():
    """How many bytes the kernel may hold for one direction of a connection."""
    return sum(int(pathlib.Path("/proc/sys/net/ipv4", name).read_text().split()[-1]) for name in ("tcp_rmem", "tcp_wmem"))


class Forwarding(Fleet):
    def serve(self, handler):
        server = socketserver.ThreadingTCPServer((LOOP, 0), handler)
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server.server_address[1]

    def forward(self, node, port):
        process = self.enterContext(start(self.folders, "forward", node.id, port, "--local", "0", env=self.environment()))
        self.addCleanup(process.kill)
        host, local = process.stdout.readline().split(":")
        return process, (host, int(local))

    def connect(self, address):
        return self.enterContext(socket.create_connection(address, timeout=30))

    def test_connections_are_carried_side_by_side_and_each_direction_ends_by_itself(self):
        process, address = self.forward(self.workers[0], self.serve(Digest))
        sent = {self.connect(address): os.urandom(size) for size in (0, 1, 5_000_000)}
        for connection, data in sent.items():
            connection.sendall(data)
            connection.shutdown(socket.SHUT_WR)
        for connection, data in sent.items():
            with connection.makefile() as response:
                self.assertEqual(response.read(), hashlib.sha256(data).hexdigest())
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(30), 0)
        self.assertNotIn("warning", process.stderr.read())

    def test_standard_streams_are_forwarded_and_both_nodes_record_it(self):
        port, worker = self.serve(Digest), self.workers[1]
        done = self.works("forward", worker.id, port, "--stdio", stdin="hello")
        self.assertEqual((done.out, done.err), (hashlib.sha256(b"hello").hexdigest(), ""))
        for node in self.coordinator, worker:
            def records(node=node):
                return [row for row in node.audit(starts=True)
                        if row.get("starts", row["action"]) == "channel.forward"
                        and row["params"].get("params") == {"port": port}]

            until(lambda: len(records()) == 2, "the start and the end are recorded")
            self.assertEqual([(row["object"], row["outcome"]) for row in records()],
                             [(worker.id, "started"), (worker.id, "closed")])

    def test_a_port_on_which_nothing_listens_is_an_error(self):
        with socket.socket() as unused:
            unused.bind((LOOP, 0))
            port = unused.getsockname()[1]
            done = self.cli("forward", self.workers[0].id, f"{LOOP}:{port}", "--stdio", stdin="")
            self.assertEqual(done.code, 3, done)
            self.assertIn(f"{self.workers[0].id}: cannot reach {LOOP}:{port}: connection refused", done.err)
            _, address = self.forward(self.workers[0], f"{LOOP}:{port}")
            with self.assertRaises(ConnectionResetError):
                self.connect(address).recv(1)

    def test_a_reader_that_does_not_read_stops_the_server_and_delays_no_call(self):
        _, address = self.forward(self.workers[0], self.serve(Endless))
        self.connect(address).recv(1)
        seen = []

        def has_stopped():
            self.works("call", "system.ping", "--node", self.workers[0].id)
            seen.append(Endless.sent)
            return len(seen) > 2 and seen[-1] == seen[-3]

        until(has_stopped, "the server waits")
        connections = 4  # between the server, the worker, the coordinator, the command and the reader
        self.assertLess(Endless.sent, connections * socket_buffer_limit() + (8 << 20))
        listed = self.coordinator.get("/channels").json["channels"]
        self.assertIn(("forward", self.workers[0].id), [(row["kind"], row["node_id"]) for row in listed])

    def test_a_node_that_dies_breaks_the_connection_instead_of_ending_it(self):
        worker = self.add("worker", ["--coord", f"{LOOP}:{self.coordinator.port}"])
        until(lambda: worker.id in self.works("nodes", "-o", "name").lines, "it has joined")
        _, address = self.forward(worker, self.serve(Digest))
        connection = self.connect(address)
        until(lambda: worker.get("/channels").json["channels"], "the channel is open")
        worker.signal(signal.SIGKILL)
        with self.assertRaises(ConnectionResetError):
            connection.recv(1)

    def test_only_admins_open_channels_and_only_with_an_upgrade(self):
        path = f"/channels/{self.workers[0].id}/forward"
        upgrade = {"Connection": "Upgrade", "Upgrade": "p2p-channel/1"}
        self.assertEqual(self.coordinator.get(path, role="operator", headers=upgrade).status, 403)
        self.assertEqual(self.coordinator.get(path).status, 426)
        self.assertIn("port: expected a number", self.coordinator.get(path, headers=upgrade).json["detail"])
        self.assertEqual(self.coordinator.get("/channels/nowhere/forward", headers=upgrade).json["code"], "node_not_found")


if __name__ == "__main__":
    main()
