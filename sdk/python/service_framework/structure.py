"""The shape of a dataclass, TypedDict or pydantic model. A parameter with such a hint is passed to the method as an
object of it."""

from __future__ import annotations

import dataclasses
import typing
from typing import Any, Callable

from .hints import field_hints
from .members import REQUIRED, Member, Members, member
from .misfit import misfit
from .model import is_model, model_shape
from .shape import PLAIN, Schema, Shape

ShapeOf = Callable[[Any], Shape]  # the shape of a field, from its type hint
QUALIFIERS = ("Required", "NotRequired", "ReadOnly")  # of typing or typing_extensions

_known: dict[Any, Shape] = {}


class Unsupported(TypeError):
    def __init__(self, kind: Any) -> None:
        super().__init__(f"{getattr(kind, '__name__', kind)} cannot be sent as JSON")
        self.kind = kind


def once(kind: Any, schema: Schema, make: Callable[[], Shape]) -> Shape:
    """Makes the shape of `kind` at the first use. `schema`: where `kind` contains itself."""

    def read(value: Any) -> Any:
        if _known[kind].read is read:  # it is still being made, and Optional asks whether it accepts null
            raise misfit("")
        return _known[kind].read(value)

    if kind not in _known:
        _known[kind] = Shape(schema, "object" if schema else "another type", read)
        try:
            _known[kind] = make()
        except BaseException:
            del _known[kind]
            raise
    return _known[kind]


def structure(kind: Any, shape_of: ShapeOf) -> Shape:
    """Raises TypeError when `kind` is none of them, or has a field of an unsupported type."""
    return once(kind, {"type": "object"}, lambda: _make(kind, shape_of))


def _make(hint: Any, shape_of: ShapeOf) -> Shape:
    kind = typing.get_origin(hint) or hint
    if is_model(kind):
        return model_shape(kind)
    members = Members(_members(hint, shape_of))

    def read(value: Any) -> Any:
        given = members.read(value)
        try:
            return kind(**given)
        except ValueError as refused:  # raised by its __post_init__
            raise misfit(str(refused)) from refused

    properties = {**members.schema["properties"], **_computed_fields(hint)}
    return Shape({**members.schema, "properties": properties}, "object", read)


def _computed_fields(whole: Any) -> dict[str, Schema]:
    """A dataclass sends its fields with init=False, but does not read them. Only simple types are described, because
    these fields may have any type, and the node limits the depth of a schema."""
    kind: Any = typing.get_origin(whole) or whole
    schemas: dict[str, Schema] = {}
    for field in dataclasses.fields(kind) if dataclasses.is_dataclass(kind) else ():
        if not field.init:
            hint = field_hints(whole).get(field.name)
            schema: Schema = next((shape.schema for plain, shape in PLAIN.items() if plain is hint), {})
            schemas[field.name] = {**schema, "readOnly": True}
            if field.default is None:
                schemas[field.name]["default"] = None
    return schemas


def _members(whole: Any, shape_of: ShapeOf) -> dict[str, Member]:
    kind: Any = typing.get_origin(whole) or whole
    if dataclasses.is_dataclass(kind):
        hints = field_hints(whole)
        return {one.name: _field(one, shape_of(hints[one.name])) for one in dataclasses.fields(kind) if one.init}
    if hasattr(kind, "__required_keys__"):  # a TypedDict
        keys = field_hints(whole, include_extras=True).items()
        return {name: member(shape_of(hint))._replace(required=_is_required(kind, name, hint)) for name, hint in keys}
    raise Unsupported(kind)


def _is_required(kind: Any, name: str, hint: Any) -> bool:
    """`__required_keys__` does not know the qualifiers of a module with `from __future__ import annotations`."""
    qualifier = getattr(typing.get_origin(hint), "_name", "")
    return qualifier == "Required" if qualifier in QUALIFIERS[:2] else name in kind.__required_keys__


def _field(field: dataclasses.Field[Any], shape: Shape) -> Member:
    factory: Any = field.default_factory
    if factory in (list, dict, set):
        return member(shape, factory())
    if factory is not dataclasses.MISSING:  # may differ each time, so it is not in the schema
        return member(shape)._replace(required=False)
    return member(shape, REQUIRED if field.default is dataclasses.MISSING else field.default)
