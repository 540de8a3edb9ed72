"""Parameters of a Python service: what a type accepts does not depend on where it stands."""

from testbed.local.node import NodeCase, main, run_program
from testbed.wire import LOOP

SERVICE = '''
import dataclasses
import datetime
import decimal
import enum
import ipaddress
import pathlib
import typing
import uuid

from service_framework import BaseService, service_method


class Size(enum.Enum):
    small = 1
    large = 2


class Priority(enum.IntEnum):
    low = 1
    high = 9


class Level(str, enum.Enum):
    ERROR = "error"


class Access(enum.Flag):
    read = 1
    write = 2


class Address(typing.TypedDict, total=False):
    city: str


class Point(typing.NamedTuple):
    x: int
    y: float


@dataclasses.dataclass
class Item:
    price: decimal.Decimal


TYPES = dict(
    size=Size, priority=Priority, level=Level, access=Access, price=decimal.Decimal,
    maybe_price=typing.Optional[decimal.Decimal], maybe=typing.Optional[Priority], either=typing.Union[int, Level],
    listed=typing.List[Priority], named=typing.Dict[str, decimal.Decimal], keyed=typing.Dict[Priority, str],
    word=typing.Literal["a", 1, None], member=typing.Literal[Priority.high], day=datetime.date,
    moment=datetime.datetime, span=datetime.timedelta, id=uuid.UUID, path=pathlib.Path, data=bytes,
    few=typing.Set[Size], pair=typing.Tuple[Priority, str], address=Address, point=Point, item=Item, real=float,
    ip=ipaddress.IPv4Address, any=typing.Any,
)


class Run(BaseService):
    pass


def offer(name, kind):
    async def alone(self, value):
        return repr(value)

    async def inside(self, box):
        return repr(box.value)

    alone.__annotations__ = {"value": kind}
    inside.__annotations__ = {"box": dataclasses.make_dataclass("Box", [("value", kind)])}
    for prefix, method in (("", alone), ("in_", inside)):
        setattr(Run, prefix + name, service_method(public=True, role="viewer")(method))


for name, kind in TYPES.items():
    offer(name, kind)
'''

ACCEPTED = {
    "size": ["small", 1],
    "priority": ["high", 9],
    "level": ["ERROR", "error"],
    "access": ["read", 1, 3, "read|write"],
    "price": ["1.50", 1.5, 2],
    "maybe_price": ["1.50", 1.5, None],
    "maybe": ["high", 9, None],
    "either": [1, "error"],
    "listed": [["high", 9]],
    "named": [{"a": 1.5, "b": "1.50"}],
    "keyed": [{"high": "x"}, {"9": "x"}],
    "word": ["a", 1, None],
    "member": ["high", 9],
    "day": ["2025-01-31"],
    "moment": ["2025-01-31T12:00:00Z"],
    "span": [1, 1.5],
    "id": ["00000000-0000-0000-0000-000000000001"],
    "path": ["/etc"],
    "data": ["AP8="],
    "few": [["small"], [1]],
    "pair": [["high", "x"], [9, "x"]],
    "address": [{"city": "Ulm"}],
    "point": [[1, 2]],
    "item": [{"price": 1.5}, {"price": "1.5"}],
    "real": [1, 1.5],
    "ip": ["10.0.0.1"],
    "any": [None, 1, "x", [1]],
}
ODD = [None, True, 7, 7.5, "odd", [True], {"odd": 1}]


class Types(NodeCase):
    services = {"types": {"main.py": SERVICE}}

    def result(self, method, params):
        answer = self.node.rpc("types/" + method, params, role="viewer").json
        return answer["result"] if answer.get("result") is not None else answer["error"]["code"]

    def test_a_parameter_accepts_what_a_field_of_its_type_accepts(self):
        for name, values in ACCEPTED.items():
            for at, value in enumerate([*values, *ODD]):
                with self.subTest(name, value=value):
                    alone = self.result(name, {"value": value})
                    self.assertEqual(alone, self.result("in_" + name, {"box": {"value": value}}))
                    if at < len(values):
                        self.assertIsInstance(alone, str, "it is accepted")

    def test_the_command_line_accepts_names_and_values(self):
        for method, word, result in (
            ("priority", "value=9", "<Priority.high: 9>"),
            ("priority", "value:=9", "<Priority.high: 9>"),
            ("priority", "value=high", "<Priority.high: 9>"),
            ("maybe", "value=9", "<Priority.high: 9>"),
            ("level", "value=error", "<Level.ERROR: 'error'>"),
            ("price", "value=1.50", "Decimal('1.50')"),
            ("price", "value:=1.5", "Decimal('1.5')"),
            ("word", "value=1", "1"),
        ):
            with self.subTest(method, word=word):
                words = ["call", "types." + method, word, "--coord", f"{LOOP}:{self.node.port}"]
                _, out, err = run_program(self.node.folders, *words)
                self.assertIn(result, out, err)


if __name__ == "__main__":
    main()
