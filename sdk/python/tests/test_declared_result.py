"""A result has only the fields of its declared type."""

import dataclasses
import sqlite3
import types
import unittest
import warnings
from typing import (TYPE_CHECKING, Annotated, Any, AsyncIterator, Dict, Generic, Iterator, List, Literal, NamedTuple, Optional,
                    Sequence, Set, Tuple, TypedDict, TypeVar, Union)

import fake_node  # noqa: F401
from service_framework import BaseService, RpcError, service_method
from service_framework.declared_result import trimmer
from service_framework.sendable import Unsendable, sendable
from service_framework.testing import ServiceHarness

if TYPE_CHECKING:
    from pstats import FunctionProfile

    import models
try:
    import pydantic
except ImportError:
    pydantic = None

T = TypeVar("T")


@dataclasses.dataclass(frozen=True)
class User:
    name: str


@dataclasses.dataclass(frozen=True)
class Stored(User):
    password_hash: str = "secret"


class Row(TypedDict):
    name: str


class Cat(TypedDict):
    kind: Literal["cat"]
    lives: int


class Dog(TypedDict):
    kind: Literal["dog"]
    owner: User


class Pair(NamedTuple):
    user: User
    count: int


@dataclasses.dataclass
class Page(Generic[T]):
    items: List[T]


@dataclasses.dataclass
class Tree:
    user: User
    below: "List[Tree]"


ANN, ROW, SHOWN = Stored("ann"), {"name": "ann", "password_hash": "secret"}, {"name": "ann"}


class Case(unittest.TestCase):
    def check(self, *cases: Tuple[Any, Any, Any]) -> None:
        for hint, value, wanted in cases:
            with self.subTest(hint=hint, value=value):
                trim = trimmer(hint)
                self.assertEqual(sendable(trim(value) if trim else value), wanted)


class Trimming(Case):
    def test_whatever_stands_for_a_structure_loses_its_other_fields(self) -> None:
        database = sqlite3.connect(":memory:")
        self.addCleanup(database.close)
        database.row_factory = sqlite3.Row
        row = database.execute("select 'ann' as name, 'secret' as password_hash").fetchone()
        named = NamedTuple("Named", [("name", str), ("password_hash", str)])(**ROW)
        values = (ANN, ROW, row, named, types.SimpleNamespace(**ROW), types.MappingProxyType(ROW))
        self.check(*((hint, value, SHOWN) for hint in (User, Row, Union[User, Cat, int]) for value in values))
        self.assertIn("password_hash", ROW, "the service's own object is not changed")

    def test_nested_values_are_trimmed(self) -> None:
        self.check((List[User], [ANN], [SHOWN]), (List[Row], [SHOWN, ROW, ANN], [SHOWN] * 3), (Set[User], {ANN}, [SHOWN]),
                   (Sequence[Optional[User]], (None, ANN), [None, SHOWN]), (Tuple[User, ...], (ANN, ANN), [SHOWN] * 2),
                   (Tuple[int, User], (1, ANN), [1, SHOWN]), (Dict[int, List[Row]], {1: [ROW]}, {"1": [SHOWN]}),
                   (Annotated[User, ""], ANN, SHOWN), (Page[User], Page([ANN]), {"items": [SHOWN]}),
                   (Pair, (ANN, 1, "secret"), [SHOWN, 1]), (Pair, Pair(ANN, 1), [SHOWN, 1]), (User, [ANN], [SHOWN]),
                   (Tree, Tree(ANN, [Tree(ANN, [])]), {"user": SHOWN, "below": [{"user": SHOWN, "below": []}]}))

    def test_a_union_uses_the_type_that_fits(self) -> None:
        pet = {"lives": 9, "owner": ANN, "chip": 1}
        self.check((Union[User, Stored], ANN, ROW), (Union[User, List[User], str], [ANN], [SHOWN]),
                   (Union[List[int], List[User]], [ANN], [SHOWN]), (Union[User, dict], ANN, SHOWN),
                   (Union[User, dict], {"error": "none"}, {"error": "none"}),
                   (Union[Row, Dict[str, User]], {"a": ANN}, {"a": SHOWN}),
                   (Union[Cat, Dog], {"kind": "cat", **pet}, {"kind": "cat", "lives": 9}),
                   (Union[Cat, Dog], {"kind": "dog", **pet}, {"kind": "dog", "owner": SHOWN}))

    def test_an_object_is_refused_where_a_single_value_is_declared(self) -> None:
        for hint, value in ((str, ANN), (None, ANN), (Optional[int], ROW), (List[str], ["a", ANN]), (Dict[str, str], {"a": ROW}),
                            (User, User(ANN)), (Row, {"name": ROW}), (List[Row], [{"name": ANN}])):
            with self.subTest(hint), self.assertRaisesRegex(Unsendable, "declares a single value"):
                trimmer(hint)(value)
        self.assertEqual(trimmer(Union[List[str], dict])(ROW), ROW)

    def test_types_that_allow_any_fields_cost_nothing(self) -> None:
        for hint in (Any, dict, list, bytes, Dict[str, Any], Optional[List[dict]]):
            self.assertIsNone(trimmer(hint), hint)
        rows = [SHOWN, SHOWN]
        self.assertIs(trimmer(List[Row])(rows), rows)


@unittest.skipUnless(pydantic, "needs pydantic")
class Models(Case):
    def test_models_of_both_versions_are_trimmed(self) -> None:
        for library in {pydantic, getattr(pydantic, "v1", pydantic)}:
            class Public(library.BaseModel):
                name: str = library.Field(alias="Name")

            class Private(Public):
                password_hash: str = "secret"

            class Other(library.BaseModel):
                Name: str
                password_hash: str = "secret"

            class Team(library.BaseModel):
                members: List[Public]
                lead: Union[Public, int, None] = None

            ann, shown = Private(Name="ann"), {"Name": "ann"}
            self.check((Public, ann, shown), (Public, Other(Name="ann"), shown), (Public, {**shown, "hash": 1}, shown),
                       (Optional[List[Public]], [ann], [shown]), (Row, Private(Name="ann"), {}),
                       (Team, Team(members=[ann], lead=ann), {"members": [shown], "lead": shown}))

    @unittest.skipUnless(hasattr(pydantic, "RootModel"), "needs pydantic 2")
    def test_generic_root_and_open_models(self) -> None:
        class Public(pydantic.BaseModel):
            name: str

        class Private(Public, extra="allow"):
            password_hash: str = "secret"

        class Box(pydantic.BaseModel, Generic[T]):
            item: T

        class Holder(pydantic.BaseModel):
            user: User

        warnings.filterwarnings("ignore", "Pydantic serializer warnings")
        ann, many = Private(name="ann", more=1), pydantic.RootModel[List[Public]]
        self.check((Public, ann, SHOWN), (Private, ann, {**ROW, "more": 1}), (many, many([ann]), [SHOWN]), (many, [ann], [SHOWN]),
                   (Box[Public], Box(item=ann), {"item": SHOWN}), (Box[Public], Box[Private](item=ann), {"item": SHOWN}),
                   (Holder, Holder(user=ANN), {"user": SHOWN}),
                   (Holder, Holder.model_construct(user=ROW), {"user": SHOWN}))


class Run(BaseService):
    SERVICE_NAME = "users"

    @service_method
    def plain(self) -> User:
        return ANN

    @service_method
    async def awaited(self) -> Optional[User]:
        return ANN

    @service_method
    async def late(self) -> "list[models.User]":
        return [ANN]

    @service_method
    async def late_row(self) -> "FunctionProfile":
        return {"ncalls": "1", "password_hash": "secret"}

    @service_method(stream=True)
    def items(self) -> Iterator[User]:
        yield ANN

    @service_method(stream=True)
    async def async_items(self) -> AsyncIterator[Row]:
        yield ROW

    @service_method(failed_if="error")
    def failing(self) -> Row:
        return {**ROW, "error": "full"}

    @service_method
    def cycle(self) -> Tree:
        tree = Tree(ANN, [])
        tree.below.append(tree)
        return tree


class InTheKit(unittest.TestCase):
    def test_every_kind_of_method_is_trimmed(self) -> None:
        with ServiceHarness(Run) as users:
            for method in ("plain", "awaited"):
                self.assertEqual(users.call(method), SHOWN, method)
            for method in ("late", "items", "async_items"):
                self.assertEqual(users.call(method), [SHOWN], method)
            self.assertEqual(users.call("late_row"), {"ncalls": "1"})
            self.assertEqual(users.call("failing"), {**SHOWN, "error": "full"})
            with self.assertRaisesRegex(RpcError, "nested more than 60 levels"):
                users.call("cycle")


if __name__ == "__main__":
    unittest.main()
