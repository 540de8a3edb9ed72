"""A webhook receiver on the loopback address."""

import http.server
import json
import ssl
import threading
import time
import unittest
from collections.abc import Callable
from typing import Any

from testbed.wire import until

TOKEN = "/hooks/secret-token"


class Receiver:
    def __init__(self, case: unittest.TestCase) -> None:
        self.case, self.status, self.headers = case, 200, {}
        self.attempts: list[tuple[float, Any]] = []
        self.messages: list[Any] = []  # those that it has accepted
        self.respond: Callable[[Any], tuple[int, str]] | None = None  # chooses the status and the answer

    def listen(self, port: int = 0, tls: ssl.SSLContext | None = None) -> str:
        """Returns its URL. It may listen on several machines."""
        receiver = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                status, headers = receiver.status if self.path.startswith(TOKEN) else 404, receiver.headers
                status, answer = receiver.respond(body) if receiver.respond else (status, self.path)
                receiver.attempts.append((time.monotonic(), body))
                if status // 100 == 2:
                    receiver.messages.append(body)
                self.send_response(status)
                for name, value in headers.items():
                    self.send_header(name, value)
                self.send_header("Content-Length", str(len(answer)))
                self.end_headers()
                self.wfile.write(answer.encode())

            def log_message(self, *_: object) -> None:
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", port), Handler)
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.1,), daemon=True).start()
        self.case.addCleanup(server.server_close)
        self.case.addCleanup(server.shutdown)
        return f"http{'s' if tls else ''}://127.0.0.1:{server.server_port}{TOKEN}"

    def events(self, event: str, text: str = "", **members: object) -> list[Any]:
        return [each for message in self.messages for each in message["events"]
                if each["event"] == event and text in each["text"] and all(each.get(k) == v for k, v in members.items())]

    def wait(self, event: str, text: str = "", **members: object) -> Any:
        return until(lambda: self.events(event, text, **members), lambda: f"{event} {text} {members} in {self.texts()}", 90)[0]

    def texts(self) -> str:
        return "\n".join(message["text"] for message in self.messages)
