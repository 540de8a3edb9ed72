import array
import collections
import enum
import ipaddress
import os
import pathlib
import sqlite3
import types
import unittest
import uuid
from dataclasses import dataclass
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal

import fake_node  # noqa: F401
from service_framework.misfit import Misfit
from service_framework.sendable import sendable

Point = collections.namedtuple("Point", "x y")


class Color(str, enum.Enum):
    red = "#f00"


@dataclass
class Row:
    name: str
    color: Color


class Told:
    def to_dict(self):
        return {"day": date(2025, 1, 31)}


class Attrs:  # as the package attrs makes them
    __attrs_attrs__ = (types.SimpleNamespace(name="a"),)
    a = 1


def row(query):
    database = sqlite3.connect(":memory:")
    database.row_factory = sqlite3.Row
    return database.execute(query).fetchone()


class Sendable(unittest.TestCase):
    def test_values_become_json(self):
        for value, sent in (
            ({"a": [1, 2.5, None, True, "ü"]}, {"a": [1, 2.5, None, True, "ü"]}),
            (Row("x", Color.red), {"name": "x", "color": "#f00"}),
            (datetime(2025, 1, 31, 14, tzinfo=timezone(timedelta(hours=2))), "2025-01-31T12:00:00Z"),
            (b"\0\xff", "AP8="),
            ({7}, [7]),
            (date(2025, 1, 31), "2025-01-31"),
            (timedelta(minutes=1.5), 90.0),
            ([Decimal("1.50"), uuid.UUID(int=1)], ["1.50", "00000000-0000-0000-0000-000000000001"]),
            ({"file": pathlib.Path("x")}, {"file": "x"}),
            (ipaddress.ip_network("10.0.0.0/8"), "10.0.0.0/8"),
            ({1: "a", None: "b", False: "c"}, {"1": "a", "null": "b", "false": "c"}),
            ({date(2025, 1, 31): 1, Color.red: 2}, {"2025-01-31": 1, "#f00": 2}),
            ({"a": 1}.keys(), ["a"]),
            (collections.deque([1]), [1]),
            (types.MappingProxyType({"a": 1}), {"a": 1}),
            (array.array("d", [1.5]), [1.5]),  # as arrays and numbers of numpy
            (Point(1, 2), [1, 2]),
            (collections.Counter("aab"), {"a": 2, "b": 1}),
            ([Told(), Attrs()], [{"day": "2025-01-31"}, {"a": 1}]),
            (row("select 1 as id, 'x' as name"), {"id": 1, "name": "x"}),
            (types.SimpleNamespace(a=b""), {"a": ""}),
        ):
            with self.subTest(value):
                self.assertEqual(sendable(value), sent)

    def test_a_value_without_json_form_is_refused_with_its_position(self):
        endless = []
        endless.append(endless)
        for value, message in (
            ({"rows": [1, 2, 1j]}, "rows[2]: complex cannot be sent"),
            ([Decimal("nan")], "[0]: Decimal cannot be sent"),
            ([{"a": float("nan")}], "[0].a: nan cannot be sent"),
            ({"n": 2**63}, "n: an integer beyond signed 64 bits cannot be sent"),
            ({(1, 2): "a"}, "the key (1, 2) cannot be converted to a string"),
            ({1: "a", "1": "b"}, "two keys are identical when converted to strings"),
            (Row, "type cannot be sent"),
        ):
            with self.subTest(message), self.assertRaises(Misfit) as caught:
                sendable(value)
            self.assertEqual(str(caught.exception), message)
        name = os.fsdecode(b"caf\xe9")
        for value in ([name], [pathlib.Path(name)], [{pathlib.Path(name): 1}], [type("Name", (str,), {})(name)]):
            with self.subTest(value), self.assertRaisesRegex(Misfit, r"\[0\]: .* Unicode .*'caf\\udce9'; .*os.fsencode"):
                sendable(value)
        with self.assertRaisesRegex(Misfit, "more than 60 levels deep cannot be sent"):
            sendable(endless)


if __name__ == "__main__":
    unittest.main()
