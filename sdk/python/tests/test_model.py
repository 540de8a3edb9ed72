"""Types whose hints are text, because of the first line, and pydantic's models if pydantic is installed."""

from __future__ import annotations

import datetime
import sys
import unittest
from typing import Dict, List, Optional, TypedDict

import fake_node
from service_framework.misfit import Misfit
from service_framework.sendable import sendable
from service_framework.type_hint import shape_of

try:
    import pydantic
except ImportError:
    pydantic = None
try:
    from typing import NotRequired, Required
except ImportError:  # before Python 3.11
    try:
        from typing_extensions import NotRequired, Required
    except ImportError:
        NotRequired = None


if NotRequired:

    class Address(TypedDict):
        city: str
        street: NotRequired[str]

    class Options(TypedDict, total=False):
        name: Required[str]
        size: int


@unittest.skipUnless(NotRequired, "needs Python 3.11 or typing_extensions")
class TypedDicts(unittest.TestCase):
    def test_fields_that_may_be_absent_are_not_required(self):
        self.assertEqual(shape_of(Address).schema["required"], ["city"])
        self.assertEqual(shape_of(Options).schema["required"], ["name"])
        self.assertEqual(shape_of(Address).schema["properties"]["street"], {"type": "string"})


@unittest.skipIf(sys.version_info < (3, 12), "needs Python 3.12")
class Aliases(unittest.TestCase):
    def test_an_alias_is_read_like_its_type_and_may_contain_itself(self):
        names = {}
        exec("type Names = list[str]\ntype Many[T] = list[T]\ntype Tree = dict[str, Tree] | int", names)
        self.assertEqual(shape_of(names["Names"]).schema, {"type": "array", "items": {"type": "string"}})
        self.assertEqual(shape_of(names["Many"][int]).read([1]), [1])
        self.assertEqual(shape_of(names["Tree"]).read({"a": {"b": 1}}), {"a": {"b": 1}})
        with self.assertRaisesRegex(Misfit, "a.b: expected object or integer, got string"):
            shape_of(names["Tree"]).read({"a": {"b": ""}})


def models(base):
    class Item(base):
        day: datetime.date
        count: int = 1

    class Order(base):
        items: List[Item]
        notes: Dict[str, str] = {}
        before: Optional[Order] = None

    rebuild = getattr(Order, "model_rebuild", None) or Order.update_forward_refs
    (rebuild(_types_namespace=locals()) if hasattr(Order, "model_rebuild") else rebuild(**locals()))
    return Item, Order


OLD = """
    import enum
    import pydantic
    from layers.service import BaseService, service_method

    class Status(enum.Enum):
        DONE = "finished"

    class Level(str, enum.Enum):
        HIGH = "hoch"

    class Job(pydantic.BaseModel):
        status: Status = Status.DONE
        level: Level = Level.HIGH

    class Run(BaseService):
        @service_method(description="The same in each form")
        async def look(self) -> list:
            return [Job(), getattr(Job(), "model_dump", Job().dict)()]
    """


@unittest.skipUnless(pydantic, "needs pydantic")
class Models(unittest.TestCase):
    def test_a_service_of_the_first_implementation_may_return_a_model_or_its_dict(self):
        with fake_node.FakeNode(OLD) as node:
            node.start()
            self.assertEqual(node.invoke("look"), [{"status": "finished", "level": "hoch"}] * 2)

    def test_models_of_both_versions_are_read_sent_and_described(self):
        bases = [pydantic.BaseModel]
        if pydantic.VERSION >= "2" and sys.version_info < (3, 14):
            from pydantic.v1 import BaseModel

            bases.append(BaseModel)
        for base in bases:
            with self.subTest(base):
                Item, Order = models(base)
                shape = shape_of(Order)
                order = shape.read({"items": [{"day": "2025-01-31"}]})
                self.assertEqual(order.items, [Item(day=datetime.date(2025, 1, 31))])
                self.assertEqual(sendable([order])[0]["items"], [{"day": "2025-01-31", "count": 1}])
                with self.assertRaisesRegex(Misfit, r"items\[0\].day: .*date"):
                    shape.read({"items": [{"day": "x"}]})
                self.assertEqual(shape.schema["properties"]["items"]["items"]["required"], ["day"])
                self.assertNotIn("$ref", str(shape.schema))
                self.assert_null_is_described(base)

    def assert_null_is_described(self, base):
        inner = type("Inner", (base,), {"__annotations__": {"note": Optional[str], "count": int}, "__module__": __name__})
        outer = type("Outer", (base,), {"__annotations__": {"rows": list[Optional[inner]]}, "__module__": __name__})
        row, null = shape_of(outer).schema["properties"]["rows"]["items"]["anyOf"]
        self.assertEqual(null, {"type": "null"})
        self.assertEqual(row["properties"]["note"]["anyOf"], [{"type": "string"}, null])
        self.assertEqual(row["properties"]["count"]["type"], "integer")


if __name__ == "__main__":
    unittest.main()
