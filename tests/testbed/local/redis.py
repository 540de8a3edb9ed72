"""A real redis-server for a test: on a free port of 127.0.0.1 and on a Unix socket, ended by its pid.

    redis = Redis(folder);  Node(env={"REDIS_URL": redis.url});  redis.ask("GET", "key")
"""

import contextlib
import os
import signal
import socket
import subprocess

from testbed.local.node import die_with
from testbed.wire import LOOP, free_ports, until


class Redis:
    def __init__(self, folder, *settings):
        self.folder, self.settings = folder, settings
        (self.port,) = free_ports(1)
        self.path = str(folder / "redis.sock")
        self.url = f"redis://{LOOP}:{self.port}"
        self.start()

    def start(self):
        words = ["--port", self.port, "--bind", LOOP, "--unixsocket", self.path, "--dir", self.folder, "--save", "",
                 "--daemonize", "no"]
        self.process = subprocess.Popen(
            ["redis-server", *map(str, [*words, *self.settings])],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            preexec_fn=die_with(os.getpid()),
        )
        until(self.answers, "redis-server answers", 30)

    def answers(self):
        with contextlib.suppress(OSError):
            try:
                return self.ask("PING")
            except AssertionError as error:
                return str(error).startswith(("NOAUTH", "LOADING"))
        return None

    def ask(self, *words):
        """A command; an answer of one line as text, a bulk as bytes, an array as a list; errors raise."""
        with socket.create_connection((LOOP, self.port), 10) as connection, connection.makefile("rwb") as file:
            data = b"*%d\r\n" % len(words)
            for word in words:
                word = word if isinstance(word, bytes) else str(word).encode()
                data += b"$%d\r\n%s\r\n" % (len(word), word)
            file.write(data)
            file.flush()
            return read(file)

    def keys(self, pattern="*"):
        return sorted(key.decode() for key in self.ask("KEYS", pattern))

    def signal(self, number):
        self.process.send_signal(number)

    def kill(self):
        if self.process.poll() is None:
            self.process.kill()
            self.process.send_signal(signal.SIGCONT)
        self.process.wait(30)


def read(file):
    line = file.readline().rstrip(b"\r\n")
    kind, text = line[:1], line[1:].decode()
    if kind == b"-":
        raise AssertionError(text)
    if kind == b"$":
        return None if text == "-1" else file.read(int(text) + 2)[:-2]
    if kind == b"*":
        return [read(file) for _ in range(int(text))]
    return int(text) if kind == b":" else text
