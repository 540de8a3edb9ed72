"""The native codec and the one in Python give the same values and the same errors."""

import collections
import dataclasses
import enum
import importlib.util
import json
import math
import os
import random
import struct
import sys
import unittest
import unittest.mock

import fake_node  # noqa: F401
from service_framework import codec
from service_framework.sendable import MOST_LEVELS

# A module that is there must load. It needs Python 3.10, with the GIL.
IS_BUILT = sys.version_info >= (3, 10) and "t" not in sys.abiflags and importlib.util.find_spec("_p2p_codec")
native = importlib.import_module("_p2p_codec") if IS_BUILT else None


class Colour(str, enum.Enum):
    RED = "r"


@dataclasses.dataclass
class Point:
    x: int


CHARACTERS = 'ab "\\/\n\r\t\b\f\0\x1f\x7f\xe9\u2028\uffff\U0001f600'
NUMBERS = (0, -1, 2**63 - 1, -(2**63), 0.0, -0.0, 1.0, 1e15, 1e16, 1e-4, 1e-5, 5e-324, sys.float_info.max)
UNUSUAL = (2**63, -(2**63) - 1, 10**30, math.nan, math.inf, "\udce9", {"\udce9": 1}, {1: 1}, {1: 1, "1": 2}, {None: 1}, b"\0",
           {3}, 1j, Colour.RED, {Colour.RED: 1}, Point(1), collections.OrderedDict(a=1))


def random_value(dice, unusual=(), levels=4):
    def text():
        return "".join(dice.choices(CHARACTERS, k=dice.choice((0, 1, 2, 5, 70))))

    def items():
        return [random_value(dice, unusual, levels - 1) for _ in range(dice.randrange(5))]

    def number():
        drawn = struct.unpack("d", dice.randbytes(8))[0]
        return drawn if math.isfinite(drawn) else dice.random()

    makers = [text, number, lambda: dice.randrange(-(2**63), 2**63) >> dice.randrange(64),
              lambda: dice.choice((None, True, False, *NUMBERS, *unusual))]
    if levels:
        makers += [items, lambda: tuple(items()), lambda: {text(): item for item in items()}] * 2
    return dice.choice(makers)()


def outcome(function, *arguments):
    """As text, because 1 == 1.0 == True."""
    try:
        return repr(function(*arguments))
    except Exception as error:
        return f"{type(error).__name__}: {error}"


def why_not_native():
    if sys.version_info < (3, 10) or "-fsanitize" in os.environ.get("P2P_CXX_FLAGS", ""):
        return "the native codec is not built for Python 3.9, nor with a sanitizer"
    return "the native codec is not on PYTHONPATH"


@unittest.skipUnless(native, why_not_native())
class BothCodecs(unittest.TestCase):
    def assert_same(self, function, *arguments):
        fast = outcome(function, *arguments)
        with unittest.mock.patch.multiple(codec, _encode=lambda value, levels: None, _decode=lambda text: None):
            self.assertEqual(fast, outcome(function, *arguments))

    def test_plain_data_needs_no_python_code(self):
        dice = random.Random(1)
        for _ in range(2000):
            value = [random_value(dice)]
            text = native.encode(value, MOST_LEVELS)
            self.assertEqual(text, codec.dumps(value).encode())
            self.assertEqual(repr(native.decode(text)), repr(json.loads(text)))

    def test_any_value_is_written_or_refused_alike(self):
        dice = random.Random(2)
        for _ in range(2000):
            value = random_value(dice, UNUSUAL)
            self.assert_same(codec.encode, value, "result")
            self.assert_same(codec.to_send, value, "item")

    def test_the_limit_of_nesting_is_the_same(self):
        value = 1
        for level in range(MOST_LEVELS + 3):
            value = [value] if level % 2 else {"a": value}
            self.assert_same(codec.encode, value, "result")
        value["self"] = value
        self.assertIn("nested more than 60 levels", outcome(codec.encode, value, "result"))

    def test_damaged_and_unusual_text_is_read_or_refused_alike(self):
        texts = [b"", b"null", b"\xef\xbb\xbf{}", b"[-0]", b"[1e400]", b"[1e-400]", b"[NaN]", b'["\\ud800"]', b'["\xff"]',
                 b"[18446744073709551615]", b"[18446744073709551616]", b"[-9223372036854775809]", b'{"a":1,"b":2,"a":3}',
                 b"[1] 2", b"[" * 200 + b"]" * 200, json.dumps(list(range(70_000))).encode()]
        dice = random.Random(3)
        for _ in range(5000):
            text = bytearray(json.dumps([random_value(dice)], ensure_ascii=dice.random() < 0.5).encode())
            text[dice.randrange(len(text))] = dice.choice(b'019.eE-+"\\ud,:[]{} \0\x80\xff')
            texts.append(text)
        for text in texts:
            self.assert_same(codec.decode, memoryview(text))

    def test_no_object_is_leaked(self):
        value = {"rows": [{"id": 10**9 + i, f"key{i}": [1.5, "text", None]} for i in range(2000)]}
        codec.to_send(value)
        before = sys.getallocatedblocks()
        for _ in range(50):
            codec.to_send(value)
        self.assertLess(sys.getallocatedblocks() - before, 40)


if __name__ == "__main__":
    unittest.main()
