"""How an Ansible worker reaches the broker of its run (broker.py), which it starts if there is none.

Every task imports this file again, so it must not import p2p_client.
"""

from __future__ import annotations

import contextlib
import fcntl
import json
import multiprocessing
import os
import socket
import subprocess
import sys
import tempfile
import threading
from typing import Iterable

from . import wire

MAX_TEMP_PATH_BYTES = 70   # leaves room in the 104 bytes that macOS allows for the path of a socket


class BrokerError(Exception):
    def __init__(self, error: str, may_have_run: bool = False) -> None:
        super().__init__(error)
        self.may_have_run = may_have_run


class Request:
    """One request to the broker; a context manager. `folder` is the private temporary folder of this Ansible run."""

    def __init__(self, folder: str, message: dict) -> None:
        self._folder, self._runs = folder, message["op"] == "run"
        self._feeder: threading.Thread | None = None
        self._input_error: OSError | None = None
        try:
            self._socket = _connect(folder) or _start(folder)
        except OSError as error:
            raise BrokerError(f"the connection broker cannot be started: {error}") from None
        self.send(wire.MESSAGE, json.dumps(message).encode())

    def __enter__(self) -> Request:
        return self

    def __exit__(self, *_: object) -> None:
        self._hang_up()
        if self._feeder:
            self._feeder.join()
        self._socket.close()

    def send(self, kind: bytes, body: bytes = b"") -> bool:
        """False if the broker no longer reads; `receive` then tells why."""
        try:
            wire.send(self._socket, kind, body)
        except OSError:
            return False
        return True

    def feed(self, chunks: Iterable[bytes]) -> None:
        """Sends the rest of the input, from a thread, since the command's output must be read meanwhile."""
        self._socket.settimeout(None)
        if not chunks:
            self.send(wire.END)
            return
        self._feeder = threading.Thread(target=self._feed, args=(chunks,), daemon=True)
        self._feeder.start()

    def receive(self, seconds: float | None = None) -> tuple[bytes, bytes | dict]:
        """The next frame, with the body of a MESSAGE parsed. Raises BrokerError, socket.timeout, or the input's OSError."""
        self._socket.settimeout(seconds)
        try:
            kind, body = wire.receive(self._socket)
        except ConnectionError:
            raise self._input_error or BrokerError(_last_words(self._folder), may_have_run=self._runs) from None
        if kind != wire.MESSAGE:
            return kind, body
        message = json.loads(body)
        if "error" in message:
            raise BrokerError(**message)
        return kind, message

    def _feed(self, chunks: Iterable[bytes]) -> None:
        try:
            if all(self.send(wire.INPUT, chunk) for chunk in chunks):
                self.send(wire.END)
        except OSError as error:
            self._input_error = error
            self._hang_up()   # without END, the node kills the command

    def _hang_up(self) -> None:
        with contextlib.suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)


def has_broker(folder: str) -> bool:
    return os.path.islink(_link(folder))


def _link(folder: str) -> str:
    """A symbolic link to the socket. The socket itself is elsewhere, because this path may be too long for one."""
    return os.path.join(folder, "p2p-broker")


def _connect(folder: str) -> socket.socket | None:
    peer = socket.socket(socket.AF_UNIX)
    try:
        peer.connect(os.readlink(_link(folder)))
    except (FileNotFoundError, ConnectionRefusedError):
        peer.close()
        return None
    return peer


def _start(folder: str) -> socket.socket:
    """The socket listens before the broker exists, so no worker has to wait for the broker to be ready."""
    link = _link(folder)
    with open(link + ".log", "ab") as log, open(link + ".lock", "wb") as lock, socket.socket(socket.AF_UNIX) as listener:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if peer := _connect(folder):
            return peer
        temp = tempfile.gettempdir()
        private = tempfile.mkdtemp(prefix="p2p-ansible-", dir=temp if len(os.fsencode(temp)) <= MAX_TEMP_PATH_BYTES else "/tmp")
        listener.bind(os.path.join(private, "socket"))
        listener.listen(socket.SOMAXCONN)
        with contextlib.suppress(FileNotFoundError):
            os.unlink(link)
        os.symlink(listener.getsockname(), link)
        ansible = multiprocessing.parent_process() or multiprocessing.current_process()
        script = os.path.join(os.path.dirname(__file__), "broker.py")
        subprocess.Popen([sys.executable, "-B", script, str(listener.fileno()), str(ansible.pid), link],
                         pass_fds=[listener.fileno()], start_new_session=True,
                         stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=log)
        peer = socket.socket(socket.AF_UNIX)
        peer.connect(listener.getsockname())
        return peer


def _last_words(folder: str) -> str:
    """An error message with the last line of the broker's traceback, if it has left one."""
    lines = []
    with contextlib.suppress(OSError), open(_link(folder) + ".log", errors="replace") as log:
        lines = log.read().splitlines()
    return ": ".join(["the connection broker has stopped", *lines[-1:]])
