"""Plays the node for a real p2p_runner that hosts a program (docs/protocol/runner.md).

It spells out every message, so that a change which would break a node of another release fails the tests.
"""

import contextlib
import json
import os
import socket
import subprocess
import tempfile
import threading
from pathlib import Path

from testbed.local.node import PROGRAM, die_with
from testbed.wire import LOOP, until

RUNNER = PROGRAM.with_name("p2p_runner")
ENVIRONMENT = {"PATH": "/usr/bin:/bin:/usr/sbin", "P2P_TOKEN": "first"}


def is_alive(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except OSError:
        return False


def parent_of(pid):
    return int(Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].split()[1])


class PlayedNode(contextlib.ExitStack):
    """With `unit`, the runner is started as the launcher does, and may outlive the node."""

    def __init__(self, unit=False):
        super().__init__()
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="p2p-runner-")))
        self.lines, self.notifications = [], []
        reading, writing = self.pipe()
        if unit:
            with self.listen() as listener, open(self.folder / "journal", "w") as journal:
                self.spawn(journal, self.folder.name, str(os.getuid()), *[self.folder] * 3)
                self.control = self.accept(listener)
            self.attach(writing, "run", "requires=program", f"reconnect={self.folder.name}", f"directory={self.folder}",
                        "open_files=777", *(f"variable={k}={v}" for k, v in ENVIRONMENT.items()))
        else:
            with socket.create_server(str(self.folder / "s"), family=socket.AF_UNIX) as listener, writing:
                self.spawn(writing, "--program", self.folder, self.folder / "s")
                self.greet(self.accept(listener))
            self.collect(reading)
        self.output = reading

    def pipe(self):
        reading, writing = os.pipe()
        return self.enter_context(open(reading, errors="replace")), open(writing, "w")

    def collect(self, reading):
        reader = threading.Thread(target=lambda: self.lines.extend(line.rstrip("\n") for line in reading), daemon=True)
        reader.start()
        self.callback(reader.join, 30)
        self.callback(self.runner.kill)   # ends that thread before its file is closed

    def spawn(self, output, *arguments):
        self.runner = self.enter_context(subprocess.Popen([RUNNER, *arguments], env=ENVIRONMENT, stdout=output, stderr=output,
                                                          preexec_fn=die_with(os.getpid())))
        self.callback(self.runner.kill)

    def listen(self):
        listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        listener.bind("\0" + self.folder.name)
        listener.listen()
        return listener

    def accept(self, listener):
        listener.settimeout(30)
        connection = self.enter_context(listener.accept()[0])
        connection.settimeout(30)
        return connection

    def attach(self, output, *fields):
        with output, open(os.devnull, "w") as errors:
            packet = "\0".join([*fields, "descriptor=output", "descriptor=errors", ""])
            socket.send_fds(self.control, [packet.encode()], [output.fileno(), errors.fileno()])
        while not (received := socket.recv_fds(self.control, 65536, 1))[1]:
            assert received[0] == b"unpacked\0", received
        self.greet(self.enter_context(socket.socket(fileno=received[1][0])))

    def greet(self, connection):
        connection.settimeout(30)
        self.host, self.frames = connection, self.enter_context(connection.makefile("rb"))
        self.hello = self.receive()

    def leave(self):
        for each in (self.output, self.frames, self.host, self.control):
            each.close()

    def come_back(self):
        with self.listen() as listener:
            self.control = self.accept(listener)

    def offer_adoption(self):
        reading, writing = self.pipe()
        self.collect(reading)
        self.attach(writing, "adopt", "token=second", "unknown=1")

    def adopt(self):
        self.offer_adoption()
        return self.start(["ignored"]).expect("ready")["pid"]

    def send(self, **message):
        frame = json.dumps({"jsonrpc": "2.0", **message}).encode()
        self.host.sendall(len(frame).to_bytes(4, "big") + frame)

    def receive(self):
        while (message := json.loads(self.frames.read(int.from_bytes(self.frames.read(4), "big")))).get("method") == "log":
            self.notifications.append(message["params"])
        return message

    def expect(self, method):
        message = self.receive()
        assert message.get("method") == method, message
        return message["params"]

    def ask(self, method, params=None):
        self.send(id=7, method=method, params=params or {})
        response = self.receive()
        assert response.get("id") == 7, response
        return response.get("result", response.get("error"))

    def health(self):
        return self.ask("invoke", {"method": "health_check"})

    def order(self, run, **more):
        return {"data_dir": str(self.folder), "program": {"run": run, "host": LOOP, "stop_signal": 15, "start_ms": 25_000,
                                                          "stop_ms": 25_000, "check_ms": 20_000, **more}}

    def start(self, run, **more):
        self.send(id=self.hello["id"], result=self.order(run, **more))
        return self

    def start_script(self, script, **more):
        """The script is ready when it has created the file `up`. Returns its pid."""
        return self.start(["sh", "-c", script], **{"check_command": ["test", "-e", "up"], **more}).expect("ready")["pid"]

    def wait_file(self, name):
        return until(lambda: (self.folder / name).exists() and (self.folder / name).read_text(), name)

    def wait_line(self, part):
        until(lambda: any(part in line for line in self.lines), lambda: self.lines[-10:])
