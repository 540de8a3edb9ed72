"""The client sends arguments as a Python service sends them."""

import collections
import dataclasses
import datetime
import decimal
import enum
import ipaddress
import json
import pathlib
import sys
import types
import unittest
import uuid

CLIENT = pathlib.Path(__file__).absolute().parents[1]
sys.path[:0] = [str(CLIENT), str(CLIENT.parent / "python")]
from p2p_client import InvalidParams
from p2p_client.documents import dump
from service_framework.sendable import sendable

Colour = enum.Enum("Colour", {"red": 1})
Level = enum.IntEnum("Level", {"high": 3})
Size = enum.StrEnum("Size", {"small": "s"})
Access = enum.Flag("Access", ["read", "write"])


@dataclasses.dataclass
class Order:
    colour: Colour
    parts: list


def having(**members):
    return type("Thing", (), members)()


class Values(unittest.TestCase):
    def test_each_type_is_written_as_a_service_writes_it(self):
        moment = datetime.datetime(2026, 3, 1, 12, 30, 0, 5)
        for value in (
                Order(Colour.red, [Order(Colour.red, [b"\xff"])]), Level.high, Size.small, Access.read | Access.write, Access(0),
                moment, moment.replace(tzinfo=datetime.timezone(datetime.timedelta(hours=2))), moment.date(), moment.time(),
                datetime.timedelta(minutes=1.5), decimal.Decimal("1.50"), uuid.UUID(int=7), pathlib.Path("/etc"),
                ipaddress.ip_address("::1"), ipaddress.ip_network("10.0.0.0/8"), {1}, frozenset("a"), range(2), {"a": 1}.items(),
                bytearray(b"ab"), collections.deque([1]),
                collections.namedtuple("Pair", "a b")(1, b""), types.MappingProxyType({"a": {2}}),
                {Colour.red: 1, Level.high: 2, Size.small: 3, moment.date(): 4, None: 5, True: 6}, types.SimpleNamespace(a=b"a"),
                having(to_dict=lambda _: {"a": {1}}), having(tolist=lambda _: [1]),
                having(keys=lambda _: ["a"], __getitem__=lambda *_: 1),
                having(__attrs_attrs__=[types.SimpleNamespace(name="a")], a=1),
                having(model_validate=None, model_dump=lambda _, **options: options),
                having(parse_obj=None, __fields__=None, json=lambda _, **options: json.dumps(options))):
            with self.subTest(value=value):
                self.assertEqual(json.loads(dump({"a": value})), sendable({"a": value}))

    def test_a_value_that_cannot_be_sent_is_named(self):
        self.assertRaisesRegex(InvalidParams, r"params.rows\[1\]: complex cannot be sent", dump, {"params": {"rows": [1, 2j]}})
        endless = Order(Colour.red, [])
        endless.parts.append(endless)
        for value in endless, {float("nan")}, decimal.Decimal("nan"), {(1, 2): 3}, {Colour.red: 1, "red": 2}, Order:
            self.assertRaises(InvalidParams, dump, {"a": value})
