"""The frames between an Ansible worker and the broker (broker.py), on a blocking Unix socket.

A connection carries one request, which is a MESSAGE with an `op`:

    account   The response is a MESSAGE with the context's default `account`.
    reset     Closes the idle channels to `node`. The response is an empty MESSAGE.
    run       The command line follows as INPUT, then any further INPUT and one END. The broker sends the MESSAGE
              `started`, STDOUT and STDERR, and the MESSAGE `exit`.

A MESSAGE with an `error` ends any request.
"""

from __future__ import annotations

import json
import socket
import struct

MESSAGE, INPUT, END, STDOUT, STDERR = b"M", b"I", b"E", b"1", b"2"
HEAD = struct.Struct("!cI")
CHUNK_BYTES = 256 << 10   # of input in one frame; the broker holds about two of them for each running command


def send(peer: socket.socket, kind: bytes, body: bytes = b"") -> None:
    peer.sendall(HEAD.pack(kind, len(body)) + body)


def send_message(peer: socket.socket, message: dict) -> None:
    send(peer, MESSAGE, json.dumps(message).encode())


def receive(peer: socket.socket) -> tuple[bytes, bytes]:
    """The kind and the body of the next frame. Raises ConnectionError if the peer has gone."""
    kind, size = HEAD.unpack(_read(peer, HEAD.size))
    return kind, _read(peer, size)


def _read(peer: socket.socket, size: int) -> bytes:
    parts = []
    while size:
        parts.append(peer.recv(size))
        if not parts[-1]:
            raise ConnectionResetError("the connection is closed")
        size -= len(parts[-1])
    return b"".join(parts)
