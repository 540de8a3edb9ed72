"""The parsers give the same result however their input is split, and raise only P2PError for damaged input."""

import os
import pathlib
import random
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).absolute().parents[1]))
from p2p_client import Forbidden, P2PError, ProtocolError, TooLarge, parsers
from p2p_client.copy_messages import CopyMessage, decode_name, encode_name
from p2p_client.errors import error_in
from p2p_client.job_output import JobOutput
from p2p_client.trust import key_hash

ROUNDS = int(os.environ.get("P2P_FUZZ_ROUNDS", 500))
ODD_VALUES = (None, True, -1, 2**70, 1.5, "", "%", "\ud800", "../x", [], [1], {}, {"code": 1})


def frame(kind, body=b""):
    return kind + len(body).to_bytes(4) + body


def pieces(data, chance):
    while data:
        size = chance.choice((1, 2, 7, 100, 5000))
        yield data[:size]
        data = data[size:]


def damaged(data, chance):
    data = bytearray(data)
    for _ in range(chance.randint(1, 4)):
        at = chance.randrange(len(data) + 1)
        data[at : at + chance.randrange(4)] = chance.choice((b"", b"\r\n", b"-", b"9" * 30, b"[" * 2000, chance.randbytes(2)))
    return bytes(data)


def read_response(parts):
    parser, head, body = parsers.ResponseParser(), None, b""
    for part in parts:
        parser.buffer += part
        if head := head or parser.head():
            body += parser.body()
    return head, body, parser.has_ended


def read_rows(parts):
    parser, rows = parsers.RowParser(has_bytes=True), []
    for part in parts:
        parser.buffer += part
        rows += iter(parser.next, None)
    return rows


def read_frames(parts):
    buffer, frames = bytearray(), []
    for part in parts:
        buffer += part
        frames += iter(lambda: parsers.take_frame(buffer), None)
    return frames


def outcome(read, parts):
    try:
        return read(parts)
    except P2PError as error:
        return type(error)


CHUNKED = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\nA;x=y\r\n0123\r\n6789\r\n0\r\nA: b\r\n\r\n"
SIZED = b"HTTP/1.1 404 Not Found\r\nContent-Length: 5\r\n\r\nhello"
ROWS = b'{"offset":0,"size":4}\n\xff\n{\n\n\n{"job":{"size":3}}\n'
FRAMES = frame(b"M", b'{"op":"file"}') + frame(b"D", bytes(range(40))) + frame(b"E")


class Parsers(unittest.TestCase):
    def test_valid_input_is_read(self):
        self.assertEqual(read_response([CHUNKED])[1:], (b"abc0123\r\n6789", True))
        self.assertEqual(read_response([SIZED]), ((404, {"content-length": "5"}), b"hello", True))
        self.assertEqual(read_rows([ROWS]), [({"offset": 0, "size": 4}, b"\xff\n{\n"), ({"job": {"size": 3}}, b"")])
        self.assertEqual([(each.type, each.data, each.message) for each in read_frames([FRAMES])],
                         [("message", b"", {"op": "file"}), ("data", bytes(range(40)), {}), ("end", b"", {})])

    def test_a_response_that_is_cut_anywhere_has_not_ended(self):
        for whole in (CHUNKED, SIZED):
            self.assertEqual([size for size in range(len(whole)) if read_response([whole[:size]])[2]], [])

    def test_damaged_input_gives_the_same_outcome_in_any_pieces(self):
        for seed in range(ROUNDS):
            chance = random.Random(seed)
            for read, sample in ((read_response, CHUNKED), (read_response, SIZED), (read_rows, ROWS), (read_frames, FRAMES)):
                data = damaged(sample, chance) if seed % 10 else sample
                self.assertEqual(outcome(read, pieces(data, chance)), outcome(read, [data]), (seed, data))

    def test_endless_input_is_refused(self):
        self.assertEqual(outcome(read_response, [b"HTTP/1.1 200 OK\r\n" + b"x" * parsers.MAX_HEAD_BYTES]), ProtocolError)
        self.assertEqual(outcome(read_rows, [b"x" * parsers.MAX_ROW_BYTES]), TooLarge)
        self.assertEqual(outcome(read_rows, [b'{"size":99999999999}\n']), ProtocolError)
        self.assertEqual(outcome(read_frames, [b"D" + (parsers.MAX_FRAME_BYTES + 1).to_bytes(4)]), ProtocolError)

    def test_an_error_frame_is_raised_and_cannot_control_a_terminal(self):
        with self.assertRaises(Forbidden) as caught:
            read_frames([frame(b"X", rb'{"code": "forbidden", "message": "\u001b[2J", "detail": {"hint": "ask"}}')])
        self.assertEqual((str(caught.exception), caught.exception.from_node), ("\\x1b[2J; ask", True))

    def test_members_of_any_type_raise_only_errors_of_the_client(self):
        names = ("op id path text mode offset size sha256 position node_id stream dropped code detail data hint message "
                 "output_bytes return_code outcome duration_ms").split()
        for seed in range(ROUNDS):
            chance = random.Random(seed)
            document = {name: chance.choice(ODD_VALUES) for name in chance.sample(names, 3)}
            outcome(lambda each: CopyMessage.read(parsers.Frame("message", message=each)), document)
            outcome(lambda each: JobOutput(10, None).add(each, b"x" * (seed % 2)), document)
            outcome(lambda each: JobOutput(10, None).results({"nodes": [each]}), document)
            str(error_in(document))
            key_hash(chance.randbytes(seed % 40))

    def test_any_file_name_survives_json(self):
        for seed in range(ROUNDS):
            chance = random.Random(seed)
            name = os.fsdecode(b"".join(chance.choices((b"%", b"41", b"\xff", b"\xed\xa0\x80", "é😀".encode(), b"\xc3"), k=5)))
            self.assertEqual(decode_name(encode_name(name).encode().decode()), name)


class Output(unittest.TestCase):
    def test_every_byte_is_kept_once_or_counted_as_missing(self):
        whole = bytes(range(200))
        for seed in range(ROUNDS):
            chance, output, seen, at = random.Random(seed), JobOutput(1000, None), set(), 0
            while at < len(whole):
                begin = max(0, at + chance.choice((0, 0, 0, 0, 0, -9, 5 * (seed % 2))))
                data = whole[begin : begin + 30]
                output.add({"node_id": "a", "offset": begin, "stream": "stdout"}, data)
                seen |= set(data)
                at = max(at, begin + 30)
            result, = output.results({"nodes": [{"node_id": "a", "outcome": "ok", "output_bytes": 200, "protocol_level": 5}]})
            self.assertEqual(result.stdout_bytes, bytes(sorted(seen)), seed)
            self.assertEqual(result.ok, len(seen) == 200, seed)
            self.assertEqual(result.notices, [] if result.ok else [f"{200 - len(seen)} bytes of output are missing"], seed)
