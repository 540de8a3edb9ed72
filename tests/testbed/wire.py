"""Clients for a node: responses, requests over http.client, and connections on which any bytes can be sent."""

import collections
import contextlib
import http.client
import json
import os
import pathlib
import select
import socket
import time

LOOP = "127.0.0.1"


class WrongStatus(AssertionError):
    """An unexpected exit status or HTTP status. It fails a test, but in the condition of `until` it means "not yet"."""


def expect_status(is_expected, details):
    """Helpers check a status with this instead of `assert`, so that a wait can poll with them."""
    if not is_expected:
        raise WrongStatus(details)


def until(condition, what, seconds=30.0, strict=False):
    """Polls for the first true result. AssertionError after `seconds`. Any exception but WrongStatus ends the wait at once;
    with `strict` that one does too, for a test in which no call may fail meanwhile."""
    end = time.monotonic() + seconds
    pause = 0.005
    while True:
        last = ""
        try:
            if found := condition():
                return found
        except WrongStatus as error:
            if strict:
                raise
            last = f"\nthe last attempt: {error}"
        if time.monotonic() > end:
            break
        time.sleep(pause)
        pause = min(pause * 1.5, 0.1)
    try:
        said = what() if callable(what) else what
    except WrongStatus as error:
        said = error
    raise AssertionError(f"not within {seconds:g} s: {said}{last}")


def free_ports(count):
    """Different ports, free for TCP and usually for UDP. The kernel does not reuse a port that was just closed for a while."""
    with contextlib.ExitStack() as stack:
        ports = []
        while len(ports) < count:
            tcp = stack.enter_context(socket.socket())
            tcp.bind((LOOP, 0))
            udp = stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
            with contextlib.suppress(OSError):
                udp.bind(tcp.getsockname())
                ports.append(tcp.getsockname()[1])
        return ports


held_ports = collections.deque(maxlen=64)


def hold_port(host, port):
    """Keeps a node's port for its next start: the kernel would lend it to any connection as soon as the node stops listening.
    Connections are still refused, and a server that sets SO_REUSEADDR can listen there. With 0, it returns a free port."""
    held = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET)
    held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    with contextlib.suppress(OSError):
        held.bind((host, port or free_ports(1)[0]))
    if len(held_ports) == held_ports.maxlen:
        held_ports.popleft().close()
    held_ports.append(held)
    return held.getsockname()[1]


class Answer:
    """What came back: status, headers (names in small letters), body."""

    def __init__(self, status, headers, body):
        self.status, self.headers, self.body = status, headers, body

    @property
    def json(self):
        return json.loads(self.body)

    @property
    def code(self):
        """The error's name, in a problem or in an envelope; None without an error."""
        document = self.json
        error = document.get("error")
        return error["data"]["code"] if error else document.get("code")

    def __repr__(self):
        return f"{self.status} {self.headers} {self.body[:600]!r}"


def exchange(connection, method, path, body=None, token=None, headers=None):
    """One request on an open http.client connection."""
    sent = dict(headers or {})
    if body is not None and not isinstance(body, bytes):
        body = json.dumps(body).encode()
        if not any(name.lower() == "content-type" for name in sent):
            sent["Content-Type"] = "application/json"
    if token is not None:
        sent["Authorization"] = "Bearer " + token
    connection.request(method, path, body, sent)
    response = connection.getresponse()
    return Answer(response.status, {k.lower(): v for k, v in response.getheaders()}, response.read())


class UnixConnection(http.client.HTTPConnection):
    """An HTTP connection over a Unix socket, whose path may be longer than the kernel takes."""

    def __init__(self, path, timeout=30):
        super().__init__("localhost", timeout=timeout)
        self.path = pathlib.Path(path)

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        folder = os.open(self.path.parent, os.O_PATH)
        try:
            self.sock.connect(f"/proc/self/fd/{folder}/{self.path.name}")
        finally:
            os.close(folder)


def read_line(fd, seconds):
    text, end = bytearray(), time.monotonic() + seconds
    while not text.endswith(b"\n") and (left := end - time.monotonic()) > 0:
        if select.select([fd], [], [], left)[0]:
            if not (more := os.read(fd, 1)):  # the next line must stay unread
                break
            text += more
    return text.decode()


class Connection:
    """A TCP connection to a node, byte by byte."""

    def __init__(self, port, timeout=15):
        self.socket = socket.create_connection((LOOP, port), timeout)
        self.buffer = b""

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.socket.close()

    def send(self, data):
        self.socket.sendall(data)

    def fill(self):
        try:
            more = self.socket.recv(65536)
        except ConnectionResetError:
            more = b""
        self.buffer += more
        return bool(more)

    def rest(self):
        """Everything until the other side closes; TimeoutError when it does not."""
        while self.fill():
            pass
        text, self.buffer = self.buffer, b""
        return text

    def answer(self, head=False):
        """The next answer; `head`: it has no body whatever its length says. None when the connection is closed."""
        while b"\r\n\r\n" not in self.buffer:
            if not self.fill():
                assert not self.buffer, self.buffer
                return None
        text, _, self.buffer = self.buffer.partition(b"\r\n\r\n")
        lines = text.decode().split("\r\n")
        status = int(lines[0].split()[1])
        headers = {k.lower(): v for k, _, v in (line.partition(": ") for line in lines[1:])}
        size = 0 if head or status < 200 else int(headers.get("content-length", 0))
        while len(self.buffer) < size:
            assert self.fill(), f"the body ends early: {self.buffer!r}"
        body, self.buffer = self.buffer[:size], self.buffer[size:]
        return Answer(status, headers, body)

    def closed(self):
        """Whether the node closes, and says nothing more."""
        return self.answer() is None
