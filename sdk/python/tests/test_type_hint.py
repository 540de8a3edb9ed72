import base64
import enum
import ipaddress
import pathlib
import unittest
import uuid
from dataclasses import dataclass, field
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from typing import (
    Annotated,
    Any,
    Dict,
    Generic,
    List,
    Literal,
    NamedTuple,
    NewType,
    Optional,
    Set,
    Tuple,
    TypedDict,
    TypeVar,
    Union,
)

import fake_node  # noqa: F401
from service_framework.misfit import Misfit
from service_framework.type_hint import shape_of

Size = enum.Enum("Size", "small large")


class Color(enum.Enum):
    red = "#f00"


class Point(NamedTuple):
    x: int
    day: date


@dataclass
class Limits:
    most: int
    names: List[str] = field(default_factory=list)
    note: Optional[str] = None

    def __post_init__(self):
        if self.most < 0:
            raise ValueError("most: is negative")


@dataclass
class Tree:
    name: str
    branches: "List[Tree]" = field(default_factory=list)


class Address(TypedDict, total=False):
    city: str


T = TypeVar("T")


@dataclass
class Page(Generic[T]):
    items: List[T]
    rest: "Optional[Page[T]]" = None


@dataclass
class Days(Page[date]):
    title: str = ""


class Schemas(unittest.TestCase):
    def test_a_type_hint_becomes_a_json_schema(self):
        for hint, schema in {
            str: {"type": "string"},
            int: {"type": "integer"},
            float: {"type": "number"},
            bool: {"type": "boolean"},
            dict: {"type": "object"},
            list: {"type": "array"},
            type(None): {"type": "null"},
            Any: {},
            bytes: {"type": "string", "contentEncoding": "base64"},
            datetime: {"type": "string", "format": "date-time"},
            Size: {"enum": ["small", "large", 1, 2], "x-aliases": {"small": 1, "large": 2}},
            Color: {"type": "string", "enum": ["red", "#f00"], "x-aliases": {"#f00": "red"}},
            Decimal: {"type": ["string", "number"], "format": "decimal"},
            NewType("Port", int): {"type": "integer"},
            Literal["a", "b"]: {"type": "string", "enum": ["a", "b"]},
            Literal[1, "b"]: {"enum": [1, "b"]},
            List[int]: {"type": "array", "items": {"type": "integer"}},
            Dict[str, float]: {"type": "object", "additionalProperties": {"type": "number"}},
            Tuple[int, ...]: {"type": "array", "items": {"type": "integer"}},
            Optional[str]: {"type": ["string", "null"]},
            Optional[Size]: {"enum": ["small", "large", 1, 2, None], "x-aliases": {"small": 1, "large": 2}},
            Optional[Color]: {"type": ["string", "null"], "enum": ["red", "#f00", None], "x-aliases": {"#f00": "red"}},
            Optional[Decimal]: {"type": ["string", "number", "null"], "format": "decimal"},
            Union[int, str]: {"anyOf": [{"type": "integer"}, {"type": "string"}]},
        }.items():
            with self.subTest(hint):
                self.assertEqual(shape_of(hint).schema, schema)

    def test_a_dataclass_is_an_object_with_its_fields(self):
        self.assertEqual(
            shape_of(Limits).schema,
            {
                "type": "object",
                "properties": {
                    "most": {"type": "integer"},
                    "names": {"type": "array", "items": {"type": "string"}, "default": []},
                    "note": {"type": ["string", "null"], "default": None},
                },
                "required": ["most"],
            },
        )
        self.assertEqual(shape_of(Address).schema["required"], [])

    def test_recursive_types_are_supported(self):
        self.assertEqual(shape_of(Tree).schema["properties"]["branches"]["items"], {"type": "object"})
        tree = shape_of(Tree).read({"name": "a", "branches": [{"name": "b"}]})
        self.assertEqual(tree, Tree("a", [Tree("b")]))

    def test_a_type_without_json_form_is_refused(self):
        for hint in (complex, List[complex], Dict[Tuple[int, int], str], Optional[range]):
            with self.subTest(hint), self.assertRaises(TypeError):
                shape_of(hint)


class Reading(unittest.TestCase):
    def refused(self, hint, value, *messages):
        with self.assertRaises(Misfit) as caught:
            shape_of(hint).read(value)
        self.assertEqual([str(problem) for problem in caught.exception.problems], list(messages))

    def test_values_are_converted_to_the_type_of_the_hint(self):
        noon = datetime(2025, 1, 31, 12, tzinfo=timezone.utc)
        for hint, value, read in (
            (float, 3, 3.0),
            (date, "2025-01-31", date(2025, 1, 31)),
            (time, "12:30:00.5", time(12, 30, 0, 500_000)),
            (timedelta, 1.5, timedelta(seconds=1.5)),
            (Decimal, "1.50", Decimal("1.50")),
            (Decimal, 0.1, Decimal("0.1")),
            (uuid.UUID, str(uuid.UUID(int=1)), uuid.UUID(int=1)),
            (pathlib.Path, "/etc", pathlib.Path("/etc")),
            (ipaddress.IPv4Address, "10.0.0.1", ipaddress.IPv4Address("10.0.0.1")),
            (Dict[int, str], {"-1": "a"}, {-1: "a"}),
            (Dict[date, int], {"2025-01-31": 1}, {date(2025, 1, 31): 1}),
            (Set[Size], ["small"], {Size.small}),
            (Color, "red", Color.red),
            (Color, "#f00", Color.red),
            (Point, [1, "2025-01-31"], Point(1, date(2025, 1, 31))),
            (Annotated[int, "of people"], 1, 1),
            (bytes, base64.b64encode(b"\0\xff").decode(), b"\0\xff"),
            (datetime, "2025-01-31T12:00:00Z", noon),
            (datetime, "2025-01-31T14:00:00.250+02:00", noon + timedelta(milliseconds=250)),
            (datetime, "2025-01-31T12:00:00.25Z", noon + timedelta(milliseconds=250)),
            (datetime, "2025-01-31T12:00:00.250000999Z", noon + timedelta(milliseconds=250)),
            (Size, "large", Size.large),
            (Tuple[int, str], [1, "a"], (1, "a")),
            (Dict[str, Size], {"a": "small"}, {"a": Size.small}),
            (Union[int, Size], "small", Size.small),
            (Optional[Limits], {"most": 1, "unknown": 2}, Limits(1)),
            (Optional[Limits], None, None),
            (Address, {"city": "Ulm"}, {"city": "Ulm"}),
        ):
            with self.subTest(hint=hint, value=value):
                result = shape_of(hint).read(value)
                self.assertEqual(result, read)
                self.assertIs(type(result), type(read))

    def test_true_is_not_accepted_as_a_number(self):
        self.refused(int, True, "expected integer, got boolean")
        self.refused(float, True, "expected number, got boolean")
        self.refused(Literal[1, 2], True, "expected one of 1, 2, got boolean")

    def test_every_error_has_its_position(self):
        self.refused(
            Dict[str, List[Limits]],
            {"a": [{"most": 1}, {"most": "x", "names": [1]}], "b": 7},
            "a[1].most: expected integer, got string",
            "a[1].names[0]: expected string, got integer",
            "b: expected array, got integer",
        )
        self.refused(Tuple[int, int], [1, "a"], "[1]: expected integer, got string")
        self.refused(Limits, {}, "most: is missing")

    def test_strings_in_another_format_are_refused(self):
        self.refused(Size, "huge", "expected one of small, large")
        self.refused(bytes, "AAA", "expected base64 string")
        self.refused(bytes, "A\nAA=", "expected base64 string")
        self.refused(datetime, "noon", "expected date and time like 2025-01-31T12:00:00Z")
        self.refused(
            datetime, "2025-01-31T12:00", "expected date and time like 2025-01-31T12:00:00Z, got no time zone"
        )

    def test_the_text_of_another_type_is_refused_with_an_example(self):
        self.refused(date, "31.1.2025", "expected date like 2025-01-31")
        self.refused(date, 7, "expected date like 2025-01-31, got integer")
        self.refused(Decimal, "1,5", "expected number like 1.50")
        self.refused(Decimal, "nan", "expected number like 1.50")
        self.refused(uuid.UUID, "x", "expected UUID like 123e4567-e89b-12d3-a456-426614174000")
        self.refused(ipaddress.IPv4Network, "10.0.0.1/8", "expected network like 10.0.0.0/8")
        self.refused(timedelta, "1 s", "expected number, got string")
        self.refused(Dict[int, int], {"a": 1}, "a: its key must be an integer")

    def test_the_error_for_a_union_lists_the_alternatives_or_describes_the_nearest(self):
        self.refused(Union[int, str], [], "expected integer or string, got array")
        self.refused(Union[int, Limits], {"most": ""}, "most: expected integer, got string")

    def test_a_generic_dataclass_has_the_types_of_its_arguments(self):
        self.assertEqual(shape_of(Page[int]).read({"items": [1], "rest": {"items": [2]}}), Page([1], Page([2])))
        self.refused(Page[int], {"items": [], "rest": {"items": ["a"]}}, "rest.items[0]: expected integer, got string")
        self.assertEqual(shape_of(Days).read({"items": ["2025-01-31"]}), Days([date(2025, 1, 31)]))
        self.assertEqual(shape_of(Page).read({"items": [1, "a"]}), Page([1, "a"]))

    def test_a_dataclass_can_refuse_its_own_fields(self):
        self.refused(Limits, {"most": -1}, "most: is negative")


if __name__ == "__main__":
    unittest.main()
