"""FakeNode: simulates the node for a real service process, which runs a main.py and connects by a Unix socket.

    with FakeNode(SOURCE) as node:
        node.start()                                     # responds to hello, waits for ready
        node.invoke("greet", name="you")                 # returns the result or raises RpcError
        id = node.ask("invoke", method="slow", args={})  # sends a request without waiting for the response
        node.expect("log")                               # waits for this message; others are kept for later
        node.answer_of(id)                               # waits for the response

Each wait is for a message, never for a time, and fails after TIMEOUT seconds.
"""

import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile
import textwrap
import unittest

sys.dont_write_bytecode = True
SDK = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(SDK))

from service_framework import Errc, RpcError  # noqa: F401

PYTHONPATH = os.environ.get("PYTHONPATH", str(SDK))  # that of a build tree also has the native codec
TIMEOUT = 20
TOKEN = "0123456789abcdef"


class FakeNode:
    def __init__(self, source, name="probe", environment=None, **files):
        self._environment = environment or {}
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="p2p-host-"))
        self.service = self.folder / name
        self.service.mkdir()
        for file, text in {"main": source, **files}.items():
            (self.service / f"{file}.py").write_text(textwrap.dedent(text))
        self._kept = []
        self._ids = iter(range(1, 1_000_000))

    def __enter__(self):
        path = str(self.folder / "socket")
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(path)
            listener.listen(1)
            listener.settimeout(TIMEOUT)
            self.process = self.run(str(self.service), path)
            self.socket, _ = listener.accept()
        self.socket.settimeout(TIMEOUT)
        return self

    def run(self, *arguments):
        return subprocess.Popen(
            [sys.executable, "-s", "-m", "service_framework", *arguments],
            cwd=self.service,
            env={"PATH": os.environ["PATH"], "PYTHONPATH": PYTHONPATH, "P2P_TOKEN": TOKEN, "LANG": "C.UTF-8",
                 **self._environment},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    def __exit__(self, *_):
        self.socket.close()
        if self.process.poll() is None:
            self.process.kill()
        self.process.communicate()
        self.close()

    def close(self):
        shutil.rmtree(self.folder)

    # ---- messages
    def send(self, **message):
        self.send_at_once(message)

    def send_at_once(self, *messages):
        texts = [json.dumps({"jsonrpc": "2.0", **message}).encode() for message in messages]
        self.socket.sendall(b"".join(len(text).to_bytes(4, "big") + text for text in texts))

    def receive(self):
        size = int.from_bytes(self._read(4), "big")
        return json.loads(self._read(size))

    def _read(self, size):
        data = bytearray()
        while len(data) < size:
            part = self.socket.recv(size - len(data))
            if not part:
                raise EOFError(f"the host has closed; it printed: {self.process.stderr.read()}")
            data += part
        return bytes(data)

    def wait_for(self, fits):
        for at, message in enumerate(self._kept):
            if fits(message):
                return self._kept.pop(at)
        while not fits(message := self.receive()):
            self._kept.append(message)
        return message

    def expect(self, method):
        return self.wait_for(lambda message: message.get("method") == method)

    def ask(self, method, /, **params):
        id = next(self._ids)
        self.send(id=id, method=method, params=params)
        return id

    def tell(self, method, /, **params):
        self.send(method=method, params=params)

    def answer_of(self, id):
        """Waits for the response. Returns its result or raises its RpcError."""
        answer = self.wait_for(lambda message: "method" not in message and message["id"] == id)
        if "error" in answer:
            raise RpcError.read(answer["error"])
        return answer["result"]

    def fails(self, id, code):
        """Waits for the response, which must be an error with this code, and returns the error."""
        try:
            result = self.answer_of(id)
        except RpcError as error:
            assert error.code == code, error
            return error
        raise AssertionError(f"a result: {result!r}")

    def quiet(self):
        """The stream items received but not yet read, after the host has had time to send more."""
        self.answer_of(self.ask("ping"))
        return [message for message in self._kept if message.get("method") == "$/item"]

    def logged(self, text):
        """Waits for the log line that contains `text`."""
        return self.wait_for(lambda one: one.get("method") == "log" and text in one["params"]["message"])[
            "params"
        ]

    def lines(self):
        """The log lines received but not yet read."""
        return [message["params"]["message"] for message in self._kept if message.get("method") == "log"]

    # ---- start and end of the process
    def start(self, **welcome):
        hello = self.expect("hello")
        self.send(id=hello["id"], result={**self.welcome(), **welcome})
        self.expect("ready")
        return hello["params"]

    def welcome(self):
        return {
            "protocol": 1,
            "node": "web-1",
            "node_version": "1.0.0",
            "generation": 3,
            "data_dir": str(self.folder / "data"),
            "config": {"interval": 10},
            "log_level": "info",
            "state": None,
        }

    def invoke(self, method, /, **args):
        return self.answer_of(self.ask("invoke", method=method, args=args))

    def stop(self, grace_ms=10_000):
        """Shuts the service down and returns its state for the next version."""
        state = self.answer_of(self.ask("shutdown", grace_ms=grace_ms))["state"]
        assert self.exit_code() == 0, self.process.returncode
        return state

    def exit_code(self):
        return self.process.wait(TIMEOUT)


class HostCase(unittest.TestCase):
    """A test case whose tests share one service process."""

    source = ""

    @classmethod
    def setUpClass(cls):
        cls.node = FakeNode(cls.source).__enter__()
        cls.addClassCleanup(cls.node.__exit__)
        cls.hello = cls.node.start()

    def refused(self, code, method, /, **args):
        return self.node.fails(self.node.ask("invoke", method=method, args=args), code)
