"""The base of the tests of notifications."""

import pathlib
import socket
import socketserver
import ssl
import subprocess
import tempfile
import threading
from collections.abc import Callable

from testbed.local import node as harness
from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.local.notify_kit import TOKEN, Receiver
from testbed.wire import LOOP, until

MAIL = pathlib.Path(__file__).resolve().parents[2] / "packaging/runbooks/mail.sh"
MARKUP = "@channel <!here> ``` [a](http://127.0.0.1/) é😀"


class NotifyCase(ClusterCase):
    env = QUICK

    def cli(self, *words: object, text: str = "", code: int = 0) -> str:
        with tempfile.TemporaryFile() as stdin:
            stdin.write(text.encode())
            stdin.seek(0)
            status, out, err = harness.run_program(self.folders, *words, stdin=stdin,
                                                   env={"P2P_COORD": f"{LOOP}:{self.node.port}"})
        self.assertEqual(status, code, out + err)
        self.assertNotIn(TOKEN, out + err)
        return out + err

    def receiver(self, name: str, *options: str, suffix: str = "") -> Receiver:
        receiver = Receiver(self)
        self.cli("notify", "set", name, *options, text=f"\ufeff{receiver.listen()}{suffix}\r\n")
        return receiver

    def fail_job(self, on: harness.Node | None = None) -> str:
        node = on or self.node
        job = node.post("/jobs", {"command": "echo out$((40+2)); exit 3", "select": {"nodes": [node.id]}}).json
        until(lambda: node.get("/jobs/" + job["job_id"]).json["status"] != "running", "the job ends")
        return job["job_id"]

    def problems(self) -> str:
        return "\n".join(row["text"] for row in self.node.get("/cluster/problems").json["summary"])

    def serve(self, talk: Callable[[socket.socket], None]) -> int:
        server = self.enterContext(socketserver.TCPServer((LOOP, 0), lambda client, *_: talk(client)))
        threading.Thread(target=server.serve_forever, args=(0.1,), daemon=True).start()
        self.addCleanup(server.shutdown)
        return server.server_address[1]

    def certificate(self, name: str, address: str = LOOP) -> tuple[pathlib.Path, ssl.SSLContext]:
        pem, key = self.folders.path / f"{name}.pem", self.folders.path / f"{name}.key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", f"/CN={name}", "-keyout", key,
                        "-out", pem, "-addext", f"subjectAltName=IP:{address}"], check=True, capture_output=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(pem, key)
        return pem, context
