"""Requests to outside servers, such as nginx, tinyproxy, and servers that misbehave."""

import contextlib
import json
import os
import pathlib
import shutil
import socket
import socketserver
import subprocess
import threading
import time

from testbed.local import node as harness
from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.wire import LOOP, until

NGINX = """
daemon off; master_process off; pid nginx.pid; events {}
http {
  client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
  log_format all escape=json '["$server_protocol", "$request_uri", "$http_authorization$http_proxy_authorization", $connection]';
  server {
    listen 127.0.0.1:%d ssl http2; listen 127.0.0.1:%d;
    ssl_certificate ca/own.pem; ssl_certificate_key own.key; access_log requests all;
    location / { return 200 "{}"; }
    location /moved { return 307 /; }
  }
}
"""
OK = b"HTTP/1.1 200 OK\r\n"


def free_port():
    with socket.create_server((LOOP, 0)) as server:
        return server.getsockname()[1]


def is_listening(port):
    with socket.socket() as client:
        return client.connect_ex((LOOP, port)) == 0


class Outside(ClusterCase):
    env = QUICK

    def begin(self, **env):
        no_proxy = dict.fromkeys(("HTTPS_PROXY", "https_proxy", "NO_PROXY", "no_proxy"), "")
        self.node = self.coordinator(env={**no_proxy, **env})

    def send(self, url):
        """Returns the error, or an empty text."""
        self.assertLess(self.node.post("/notify/receivers", {"name": "ops", "url": url, "on": ["failed"]}).status, 300)
        response = self.node.post("/notify/receivers/ops/test", {})
        return "" if response.status == 200 else response.json["detail"]

    def daemon(self, port, program, *words):
        process = self.enterContext(subprocess.Popen([shutil.which(program) or f"/usr/sbin/{program}", *words],
                                                     preexec_fn=harness.die_with(os.getpid())))
        self.addCleanup(process.kill)
        until(lambda: is_listening(port), f"{program} listens")

    def nginx(self):
        folder = self.folders.path
        (folder / "ca").mkdir()
        self.ca, self.tls, self.plain = str(folder / "ca/own.pem"), free_port(), free_port()
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=own", "-out", self.ca,
                        "-keyout", folder / "own.key", "-addext", "subjectAltName=DNS:localhost"],
                       check=True, capture_output=True)
        subprocess.run(["openssl", "rehash", folder / "ca"], check=True)
        (folder / "nginx.conf").write_text(NGINX % (self.tls, self.plain))
        self.daemon(self.plain, "nginx", "-p", folder, "-c", "nginx.conf", "-e", "errors")
        return f"https://localhost:{self.tls}"

    def requests(self, count):
        log = self.folders.path / "requests"
        until(lambda: log.read_text().count("\n") >= count, log.read_text)
        return [json.loads(line) for line in log.read_text().splitlines()]

    def serve(self, first, repeated=b"", pause=0):
        def talk(client, *_):
            with contextlib.suppress(OSError):
                client.recv(65536)
                client.sendall(first)
                while repeated:
                    client.sendall(repeated)
                    time.sleep(pause)
                client.shutdown(socket.SHUT_WR)
                client.recv(65536)

        server = self.enterContext(socketserver.ThreadingTCPServer((LOOP, 0), talk))
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(server.shutdown)
        return f"http://{LOOP}:{server.server_address[1]}/hidden"

    def test_a_request_arrives_as_written_and_nowhere_else(self):
        url, path = self.nginx(), "/a/../b//./%2f%2F%7e{c}?d=[1]&e=%zz+?"
        (self.folders.path / ".netrc").write_text("default login ann password unwanted\n")
        unused = self.serve(b"HTTP/1.1 403 Forbidden\r\n\r\n").removesuffix("/hidden")
        self.begin(SSL_CERT_DIR=os.path.dirname(self.ca), HOME=str(self.folders.path), http_proxy=unused, ALL_PROXY=unused)
        self.assertIn("307", self.send(url + "/moved"))
        self.assertEqual([self.send(url + path), self.send(f"http://localhost:{self.plain}{path}")], ["", ""])
        self.assertEqual([row[:3] for row in self.requests(3)],
                         [["HTTP/2.0", "/moved", ""], ["HTTP/2.0", path, ""], ["HTTP/1.1", path, ""]])
        self.assertIn("certificate", self.send(f"https://{LOOP}:{self.tls}/"))

    def test_only_https_uses_the_proxy_and_its_status_is_not_the_receivers(self):
        url, port = self.nginx(), free_port()
        (settings := self.folders.path / "proxy.conf").write_text(
            f'Port {port}\nListen {LOOP}\nConnectPort {self.tls}\nBasicAuth ann s3cret\nLogFile "{settings}.log"\n')
        self.daemon(port, "tinyproxy", "-d", "-c", settings)
        self.begin(SSL_CERT_FILE=self.ca, HTTPS_PROXY=f"http://ann:s3cret@{LOOP}:{port}")
        self.assertEqual([self.send(url + "/"), self.send(f"http://localhost:{self.plain}/")], ["", ""])
        self.assertEqual([row[2] for row in self.requests(2)], ["", ""])
        self.assertIn("certificate", self.send(f"https://{LOOP}:{self.tls}/"))
        self.assertIn("it forbids the connection", error := self.send(f"https://localhost:{self.plain}/"))
        self.assertNotRegex(error, f"s3cret|localhost|{self.plain}")
        self.assertEqual(pathlib.Path(f"{settings}.log").read_text().count("Request (file descriptor"), 3)
        self.node.stop()
        self.begin(SSL_CERT_FILE=self.ca, HTTPS_PROXY=f"http://ann:wrong@{LOOP}:{port}", NO_PROXY="localhost")
        self.assertEqual(self.send(url + "/"), "")
        self.assertIn("rejected the user name or password", self.send(f"https://{LOOP}:{self.tls}/"))

    def test_a_final_2xx_counts_whatever_surrounds_it(self):
        self.begin()
        for response in ([b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n"],
                         [OK + b"Content-Length: 99999999999\r\n\r\n", b"x" * 65536], [OK + b"\r\n", b"x", 0.2],
                         [OK + b"Content-Length: 100\r\n\r\nshort"], [OK + b"Transfer-Encoding: chunked\r\n\r\nno chunk\r\n"],
                         [OK + b"Content-Encoding: gzip\r\n\r\n\xff\0"]):
            self.assertEqual(self.send(self.serve(*response)), "", response[0])

    def test_an_error_names_the_cause_and_no_part_of_the_url(self):
        untrusted = self.nginx()
        self.begin()
        for url, cause in ((untrusted + "/hidden", "certificate"), (f"https://localhost:{self.plain}/hidden", "TLS"),
                           (f"http://localhost:{free_port()}/hidden", "connection refused"), (self.serve(b""), "closed"),
                           (self.serve(b"HTTP/1.1 100 Continue\r\n\r\n"), "closed"),
                           (self.serve(b"220 mail\r\n\r\n"), "invalid HTTP"),
                           (self.serve(b"HTTP/x\r\n\r\n"), "invalid HTTP")):
            self.assertIn(cause, error := self.send(url))
            self.assertNotRegex(error, rf"hidden|localhost|{LOOP}|\d{{4}}")

    def test_traces_use_their_own_ca_and_no_proxy(self):
        self.begin(OTEL_EXPORTER_OTLP_ENDPOINT=self.nginx(), OTEL_EXPORTER_OTLP_CERTIFICATE=self.ca, OTEL_BSP_SCHEDULE_DELAY="20",
                   HTTPS_PROXY=self.serve(b"").removesuffix("/hidden"))
        for count in (1, 2):
            self.node.call("system/ping")
            rows = self.requests(count)
        self.assertEqual(rows[0][:2], ["HTTP/2.0", "/v1/traces"])
        self.assertEqual(rows[0][3], rows[1][3], "the connection is kept")

    def test_a_silent_server_holds_up_neither_another_nor_the_shutdown(self):
        silent = self.enterContext(socket.create_server((LOOP, 0)))
        silent.settimeout(60)
        self.begin()
        maps = pathlib.Path(f"/proc/{self.node.pid}/maps")
        self.assertNotIn("libcurl", maps.read_text())
        self.node.post("/notify/receivers",
                       {"name": "pulse", "url": f"http://{LOOP}:{silent.getsockname()[1]}", "heartbeat_ms": 1000})
        with silent.accept()[0]:
            began = time.monotonic()
            self.assertIn("libcurl", maps.read_text())
            self.assertEqual(self.send(self.serve(OK + b"\r\n")), "")
            self.assertEqual(self.node.stop(), 0)
            self.assertLess(time.monotonic() - began, 13, "the timeout of a webhook is 15 seconds")

    def test_a_damaged_libcurl_is_named(self):
        (self.folders.path / "libcurl.so.4").write_text("not a library")
        damaged = {"LD_LIBRARY_PATH": str(self.folders.path)}
        self.begin(**damaged)
        self.assertIn("libcurl cannot be loaded", self.send(f"http://{LOOP}:{free_port()}/hidden"))
        for env in damaged, {}:
            _, out, _ = harness.run_program(self.folders, "doctor",
                                            env={**env, "P2P_COORD": f"{LOOP}:{self.node.port}", "REDIS_URL": ""})
            self.assertEqual("apt install libcurl4" in out, bool(env), out)


if __name__ == "__main__":
    harness.main()
