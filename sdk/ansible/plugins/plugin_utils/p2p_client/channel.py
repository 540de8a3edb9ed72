"""Byte channels to a process on one node (docs/protocol/channels.md)."""

from __future__ import annotations

from .documents import Document, dump, malformed
from .errors import TooLarge
from .exchange import Request, path_of
from .parsers import MAX_FRAME_BYTES, Frame, take_frame
from .session import Session
from .waiting import after, run_blocking
from .wire import Wire


class Channel:
    """The `queue_` methods only buffer. Receiving also writes what is queued, so the two never deadlock.

    An error frame is raised as its error, and the end of the connection as ConnectionLost. A failed write raises nothing,
    because the node may have sent the reason: receive to learn it. After a Timeout the channel remains usable.

    Threads: one at a time.
    """

    def __init__(self, wire: Wire, received: bytearray) -> None:
        self._wire, self._received = wire, received

    def __enter__(self) -> Channel:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._wire.close()

    def fileno(self) -> int:
        """Before you poll it, call `receive_nowait` until that returns None. Poll for writing while `unsent` is not 0."""
        return self._wire.socket.fileno()

    @property
    def unsent(self) -> int:
        return len(self._wire.unsent)

    def _queue(self, kind: bytes, body: bytes | memoryview) -> None:
        self._wire.unsent += kind + len(body).to_bytes(4)
        self._wire.unsent += body

    def queue_data(self, data: bytes) -> None:
        for at in range(0, len(data), MAX_FRAME_BYTES):
            self._queue(b"D", memoryview(data)[at : at + MAX_FRAME_BYTES])

    def queue_message(self, message: Document) -> None:
        body = dump(message)
        if len(body) > MAX_FRAME_BYTES:
            raise TooLarge("the message is larger than 1 MiB, which is the limit of a frame")
        self._queue(b"M", body)

    def queue_end(self) -> None:
        self._queue(b"E", b"")

    def flush_nowait(self) -> bool:
        """Whether nothing is left to write."""
        return self._wire.write_some()

    def receive_nowait(self) -> Frame | None:
        while (frame := take_frame(self._received)) is None and (data := self._wire.read_some()):
            self._received += data
        return frame

    def flush(self, timeout: float | None = None) -> None:
        deadline = after(timeout)
        while not self.flush_nowait():
            run_blocking(self._wire.wait(deadline, for_input=False))

    def receive(self, timeout: float | None = None) -> Frame:
        return run_blocking(self._receive(timeout))

    def send_data(self, data: bytes, timeout: float | None = None) -> None:
        self.queue_data(data)
        self.flush(timeout)

    def send_message(self, message: Document, timeout: float | None = None) -> None:
        self.queue_message(message)
        self.flush(timeout)

    def send_end(self, timeout: float | None = None) -> None:
        self.queue_end()
        self.flush(timeout)

    # The coroutines below are for the modules of this package.

    async def _receive(self, timeout: float | None) -> Frame:
        deadline = after(timeout)
        while (frame := take_frame(self._received)) is None:
            self._received += await self._wire.read(deadline)
        return frame

    async def _receive_or_flush(self, max_silence: float | None) -> Frame | None:
        """None when no frame has arrived and nothing is left to write."""
        while True:
            is_flushed = self.flush_nowait()
            if (frame := self.receive_nowait()) or is_flushed:
                return frame
            await self._wire.wait(after(max_silence))


async def open_channel(session: Session, /, node: str, kind: str, params: Document | None = None,
                       user: str | None = None) -> Channel:
    """Opens a channel of this kind to the node with this id. `user` is the account on its machine: None for the context's
    default, and "" for the node's own."""
    session.check_unprotected(f"{kind} on {node}")
    query = [("as", account)] if (account := session.account(user)) else []
    if params:
        query.append(("params", dump(params).decode()))
    response = await session.send(Request("GET", path_of("channels", node, kind, query=query), is_streamed=True,
                                          headers="Connection: Upgrade\r\nUpgrade: p2p-channel/1\r\n"))
    if response.head.status != 101:
        response.wire.close()
        raise malformed("a response that does not open the channel")
    response.wire.name = f"{node} through {response.wire.name}"  # in errors, since either of the two may have failed
    return Channel(response.wire, response.parser.buffer)
