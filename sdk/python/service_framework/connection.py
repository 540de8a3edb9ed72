"""Connection: the socket to the node. Each frame is a length of 4 bytes, followed by that many bytes of JSON.

It reads into a buffer of its own, because the one of 256 KiB that asyncio would allocate for each read costs more than
the rest of a call. All frames of one loop iteration are written together. Large ones go straight to the socket as the node
reads them: asyncio would copy them, and leave half a frame behind when it finds no memory for that.
"""

from __future__ import annotations

import asyncio
import collections
import re
import socket
from typing import Any, Callable

from .codec import decode, encode_message
from .room import Room
from .rpc_error import Errc, RpcError

LIMIT = 16 * 1024 * 1024  # bytes of one frame, in both directions
BUFFER = 64 * 1024
CROWDED = LIMIT  # bytes that the node has not read; above it no further method begins
MOST_UNREAD = 4 * LIMIT  # above it large results are refused: of methods that had begun before
HEAD = 4
BEGIN = 128  # bytes of a message; they tell which call it belongs to
BEGIN_OF_MESSAGE = re.compile(rb'{"jsonrpc": ?"2.0", ?"id": ?(\d+), ?"(method|result)"')  # as the node writes it


class Connection(asyncio.BufferedProtocol):
    def __init__(
        self, receive: Callable[[dict[str, Any]], None], lost: Callable[[Exception | None], None]
    ) -> None:
        self._receive = receive
        self._lost = lost
        self._buffer = bytearray(BUFFER)
        self._filled = 0
        self._to_skip = 0  # bytes of a message for which there is no memory
        self._is_receiving = False  # then _frames are written at the end of buffer_updated
        self._frames: list[bytes] = []  # to be sent
        self._waiting = 0  # bytes in _frames
        self._unread: collections.deque[bytes | memoryview] = collections.deque()  # waits until the node reads
        self._unread_size = 0
        self.room = Room()
        self._paused = False  # asyncio's buffer is full
        self._watches_socket = False  # for room for _unread
        self.drained: Callable[[], None] = lambda: None  # called when it becomes writable again

    def connection_made(self, transport: Any) -> None:
        self._loop = asyncio.get_running_loop()
        self._transport = transport
        # A duplicate, because asyncio refuses add_writer for a descriptor that a transport uses.
        self._socket: socket.socket = transport.get_extra_info("socket").dup()

    def connection_lost(self, exc: Exception | None) -> None:
        self._close_socket()
        self._lost(exc)

    def _close_socket(self) -> None:
        self._watch_socket(False)
        self._socket.close()

    @property
    def writable(self) -> bool:
        """False while the node does not read; then messages that can wait should not be sent."""
        return not (self._paused or self._unread or self._transport.is_closing())

    def pause_writing(self) -> None:
        self._paused = True

    def resume_writing(self) -> None:
        self._paused = False
        if self.writable:
            self.drained()

    def send(self, frame: bytes) -> None:
        """Raises RpcError when the frame is too large."""
        if len(frame) > LIMIT:
            raise RpcError(Errc.too_large, f"cannot send {len(frame):,} bytes; the limit is {LIMIT:,}")
        if len(frame) > BUFFER and self._unread_size > MOST_UNREAD:
            raise MemoryError("the node has not read the previous messages")
        if not self._frames and not self._is_receiving:
            self._loop.call_soon(self._flush)
        self._frames += (len(frame).to_bytes(HEAD, "big"), frame)
        self._waiting += HEAD + len(frame)
        if self._waiting > BUFFER:
            self._flush()

    def _flush(self) -> None:
        if self._waiting > BUFFER or self._unread:
            self._unread += self._frames
            self._unread_size += self._waiting
            self._frames, self._waiting = [], 0
            self._write_unread()
        elif self._frames:
            frames, self._frames, self._waiting = self._frames, [], 0
            self._transport.write(b"".join(frames))

    def _write_unread(self) -> None:
        try:
            while self._unread and not self._transport.get_write_buffer_size():  # earlier frames go first
                sent = self._socket.send(self._unread[0])
                self._unread_size -= sent
                if sent < len(self._unread[0]):
                    self._unread[0] = memoryview(self._unread[0])[sent:]
                    break
                self._unread.popleft()
        except BlockingIOError:
            pass
        except OSError:  # the node has gone, which the transport reports
            self._unread.clear()
            self._unread_size = 0
        if self._unread and not self._transport.is_closing():
            self._watch_socket(True)
        self.room.update(self._unread_size <= CROWDED)

    def _watch_socket(self, watches: bool) -> None:
        if watches and not self._watches_socket:
            self._loop.add_writer(self._socket, self._on_room_in_socket)
        elif self._watches_socket and not watches:
            self._loop.remove_writer(self._socket)
        self._watches_socket = watches

    def _on_room_in_socket(self) -> None:
        """Ends the watch, also if `_flush` has written the rest: others wait to be told."""
        self._write_unread()
        self._watch_socket(bool(self._unread))
        if self.writable:
            self.drained()

    def close(self) -> None:
        """Closes the connection after all frames have been written."""
        self._flush()
        while self._unread:
            self._transport.write(self._unread.popleft())
        self._unread_size = 0
        self._close_socket()
        self._transport.close()

    def get_buffer(self, sizehint: int) -> memoryview:
        return memoryview(self._buffer)[self._filled :]

    def buffer_updated(self, nbytes: int) -> None:
        self._filled += nbytes
        begin = min(self._to_skip, self._filled)
        self._to_skip -= begin
        self._is_receiving = True
        try:
            while (end := self._end_of_frame(begin)) <= self._filled:
                message = self._read(begin + HEAD, end)
                begin = end
                self._receive(message)
        finally:
            self._is_receiving = False
            self._flush()
        self._keep(begin, end - begin)

    def _read(self, begin: int, end: int) -> dict[str, Any]:
        try:
            message: dict[str, Any] = decode(memoryview(self._buffer)[begin:end])
            return message
        except MemoryError:
            return self._without_memory(begin)

    def _without_memory(self, begin: int) -> dict[str, Any]:
        """Ends the call of the message that begins there, instead of the process. Returns what to receive instead."""
        found = BEGIN_OF_MESSAGE.match(self._buffer, begin)
        if found is None:  # a notification
            return {"method": "$/lost"}
        error: dict[str, Any] = {"code": Errc.overloaded, "data": {"retry_after": 1, "reason": "memory"}}
        error["message"] = "the process does not have enough memory for this message"
        answer = {"jsonrpc": "2.0", "id": int(found[1]), "error": error}
        if found[2] == b"result":
            error["data"]["sent"] = True
            return answer
        self.send(encode_message(answer))
        return {"method": "$/lost"}

    def _end_of_frame(self, begin: int) -> int:
        if self._filled - begin < HEAD:
            return begin + HEAD + 1  # beyond the buffered bytes: the length is incomplete
        size = int.from_bytes(self._buffer[begin : begin + HEAD], "big")
        if size > LIMIT:
            raise ValueError(f"the node sent a frame of {size:,} bytes; the limit is {LIMIT:,}")
        return begin + HEAD + size

    def _keep(self, begin: int, size: int) -> None:
        """Moves an incomplete frame of `size` bytes to the front of the buffer, and makes room for the rest."""
        rest = self._filled - begin
        if (size > len(self._buffer) and rest >= BEGIN) or (not rest and len(self._buffer) > BUFFER):
            try:
                larger = bytearray(max(size, BUFFER))
            except MemoryError:
                self._receive(self._without_memory(begin + HEAD))
                self._to_skip, self._filled = size - rest, 0
                return
            larger[:rest] = memoryview(self._buffer)[begin : self._filled]
            self._buffer = larger
        elif begin:
            self._buffer[:rest] = self._buffer[begin : self._filled]
        self._filled = rest
