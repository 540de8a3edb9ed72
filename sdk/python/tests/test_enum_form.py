"""Every kind of Enum: what is written of it, in services of today and of the first implementation, and what is read."""

import enum
import unittest

from fake_node import FakeNode
from service_framework.misfit import Misfit
from service_framework.sendable import sendable
from service_framework.type_hint import shape_of


class Size(enum.Enum):
    SMALL = 1


class Level(str, enum.Enum):
    ERROR = "error"


class Priority(enum.IntEnum):
    HIGH = 9


class Share(float, enum.Enum):
    HALF = 0.5


class Access(enum.Flag):
    READ = 1
    WRITE = 2


class Mode(enum.IntFlag):
    READ = 1
    WRITE = 2


class Swapped(str, enum.Enum):
    N = "S"
    S = "N"


class Written(unittest.TestCase):
    def test_an_enum_is_written_by_name_but_one_that_is_text_or_a_number_as_that(self):
        for member, written, key in (
            (Size.SMALL, "SMALL", "SMALL"),
            (Level.ERROR, "error", "error"),
            (Priority.HIGH, 9, "9"),
            (Share.HALF, 0.5, "0.5"),
            (Access.READ | Access.WRITE, "READ|WRITE", "READ|WRITE"),
            (Access(0), 0, "0"),
            (Mode.READ | Mode.WRITE, 3, "3"),
        ):
            with self.subTest(member):
                self.assertEqual(sendable([member, {member: member}]), [written, {key: written}])
                self.assertIs(type(sendable(member)), type(written))
                self.assertEqual(shape_of(type(member)).read(written), member)

    def test_a_name_and_a_value_are_read_and_what_is_written_counts_more(self):
        for kind, value, member in (
            (Size, "SMALL", Size.SMALL),
            (Size, 1, Size.SMALL),
            (Level, "ERROR", Level.ERROR),
            (Level, "error", Level.ERROR),
            (Priority, "HIGH", Priority.HIGH),
            (Share, 0.5, Share.HALF),
            (Access, 3, Access.READ | Access.WRITE),
            (Mode, "READ|WRITE", Mode.READ | Mode.WRITE),
            (Swapped, "N", Swapped.S),
        ):
            with self.subTest(kind, value=value):
                self.assertIs(shape_of(kind).read(value), member)
        for kind, value in ((Size, True), (Size, 2), (Size, "1"), (Level, 1), (Access, 4), (Access, "READ|"), (Size, [])):
            with self.subTest(kind, value=value), self.assertRaises(Misfit):
                shape_of(kind).read(value)


OLD = """
    import enum
    from layers.service import BaseService, service_method

    class Size(enum.Enum):
        SMALL = 1

    class Level(str, enum.Enum):
        ERROR = "error"

    class Access(enum.Flag):
        READ = 1
        WRITE = 2

    class Run(BaseService):
        @service_method(description="Every kind")
        async def all(self, size: Size = Size.SMALL) -> list:
            return [size, Level.ERROR, {Size.SMALL: Level.ERROR}, Access.READ | Access.WRITE]
    """


class FirstImplementation(unittest.TestCase):
    def test_its_services_write_the_values_of_all(self):
        with FakeNode(OLD) as node:
            methods = {method["name"]: method for method in node.start()["service"]["methods"]}
            self.assertEqual(methods["all"]["params"]["properties"]["size"],
                             {"enum": ["SMALL", 1], "x-aliases": {"SMALL": 1}, "default": 1})
            for size in (1, "SMALL"):
                self.assertEqual(node.invoke("all", size=size), [1, "error", {"1": "error"}, 3])


if __name__ == "__main__":
    unittest.main()
