import asyncio
import json
import os
import socket
import unittest
import unittest.mock

import fake_node  # noqa: F401
from service_framework import Errc, RpcError
from service_framework.codec import encode_message
from service_framework.connection import BUFFER, LIMIT, MOST_UNREAD, Connection


def frame(message):
    text = json.dumps(message).encode()
    return len(text).to_bytes(4, "big") + text


class Written:
    """A transport that records what is written."""

    def __init__(self):
        self.pieces = []
        self.write = self.pieces.append

    def get_extra_info(self, name):
        return unittest.mock.Mock()


class Frames(unittest.IsolatedAsyncioTestCase):
    def setUp(self):
        self.received = []
        self.connection = Connection(self.received.append, lambda error: None)

    def feed(self, data):
        """Passes data to the protocol like asyncio: each time as much as fits into its buffer."""
        while data:
            room = self.connection.get_buffer(-1)
            self.assertTrue(len(room))
            size = min(len(room), len(data))
            room[:size] = data[:size]
            self.connection.buffer_updated(size)
            data = data[size:]

    def test_frames_may_arrive_in_any_pieces(self):
        messages = [{"n": 1}, {}, {"text": "ü" * 40}, {"much": "x" * 3 * BUFFER}, {"n": 2}]
        data = b"".join(map(frame, messages))
        for size in (len(data), BUFFER, 1000, 7, 1):
            with self.subTest(size):
                self.received.clear()
                for begin in range(0, len(data), size):
                    self.feed(data[begin : begin + size])
                self.assertEqual(self.received, messages)

    def test_a_frame_beyond_the_limit_is_an_error(self):
        with self.assertRaisesRegex(ValueError, "a frame of"):
            self.feed((LIMIT + 1).to_bytes(4, "big"))

    async def test_data_sent_within_one_turn_leaves_together(self):
        transport = Written()
        self.connection.connection_made(transport)
        self.connection.send(b'{"n":1}')
        self.connection.send(b'{"n":2}')
        self.assertEqual(transport.pieces, [])
        await asyncio.sleep(0)
        self.assertEqual(transport.pieces, [b'\0\0\0\x07{"n":1}\0\0\0\x07{"n":2}'])

    async def test_a_file_name_that_is_not_utf_8_is_marked_in_logs_and_errors(self):
        transport = Written()
        self.connection.connection_made(transport)
        self.connection.send(encode_message({"file": os.fsdecode(b"caf\xe9")}))
        await asyncio.sleep(0)
        self.assertEqual(transport.pieces[0][4:].decode(), '{"file":"caf\ufffd"}')

    async def test_large_frames_arrive_whole_and_are_refused_while_too_many_are_unread(self):
        ours, theirs = socket.socketpair()
        self.addCleanup(theirs.close)
        theirs.setblocking(False)
        loop = asyncio.get_running_loop()
        await loop.create_unix_connection(lambda: self.connection, sock=ours)
        messages = ["small"]
        self.connection.send(b'"small"')
        with self.assertRaises(MemoryError):
            for letter in "abcdefghij":
                self.connection.send(json.dumps(letter * (MOST_UNREAD // 6)).encode())
                messages.append(letter * (MOST_UNREAD // 6))
        self.assertFalse(self.connection.writable)
        self.connection.drained = self.connection.close
        received = bytearray()
        while more := await asyncio.wait_for(loop.sock_recv(theirs, 1 << 20), 60):
            received += more
        self.assertTrue(received == b"".join(map(frame, messages)))

    def test_a_message_over_the_limit_is_refused(self):
        with self.assertRaises(RpcError) as caught:
            self.connection.send(b"x" * (LIMIT + 1))
        self.assertEqual(caught.exception.code, Errc.too_large)


if __name__ == "__main__":
    unittest.main()
