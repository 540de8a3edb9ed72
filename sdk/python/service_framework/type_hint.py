"""Converts type hints to shapes. Supported types of parameters:

    str int float bool bytes (base64) datetime (RFC 3339) timedelta (seconds) dict list[T] dict[K, T] set[T]
    tuple[A, B] Optional Union Literal Enum (enum_form.py) dataclass TypedDict NamedTuple, pydantic's models, Any,
    and those of text_form.py: date Decimal UUID Path ...

A method with a parameter of another type is an error when the service is loaded, not when it is called.
"""

from __future__ import annotations

import collections
import collections.abc
import enum
import functools
import json
import types
from typing import Annotated, Any, Callable, Iterable, Literal, TypeVar, Union, get_args, get_origin

from .hints import field_hints
from .misfit import Misfit, expected, misfit, read_each
from .shape import PLAIN, Shape, enum_shape, kinds_of, literal_shape, with_null
from .structure import QUALIFIERS, once, structure
from .text_form import unfrozen


NoneType = type(None)  # Python 3.9 has no other name for it


def shape_of(hint: Any) -> Shape:
    """Raises TypeError for an unsupported type."""
    hint = getattr(hint, "__supertype__", hint)  # a NewType is read like its base type
    origin, arguments = get_origin(hint) or unfrozen(hint), get_args(hint)
    if hasattr(origin, "__value__"):  # `type Names = list[str]`, from Python 3.12
        value = origin.__value__[arguments] if arguments else origin.__value__
        return once(hint, {}, lambda: shape_of(value))
    if origin is Annotated or getattr(origin, "_name", "") in QUALIFIERS:
        return shape_of(arguments[0])
    if isinstance(hint, TypeVar):  # of a generic class that is named without its parameters
        return _union(*hint.__constraints__) if hint.__constraints__ else shape_of(hint.__bound__ or Any)
    if hint is any:  # a common slip, which Python accepts
        return PLAIN[Any]
    if not arguments and origin in PLAIN:
        return PLAIN[origin]
    if origin in MAKERS:
        return MAKERS[origin](*arguments)
    if isinstance(origin, type) and issubclass(origin, enum.Enum):
        return enum_shape(origin)
    if isinstance(origin, type) and issubclass(origin, tuple) and hasattr(origin, "_fields"):
        if not hasattr(origin, "_sent_members"):  # sendable.py makes an object of such a tuple
            return _named_tuple(origin, field_hints(hint))
    return structure(hint if hasattr(origin, "__parameters__") else origin, shape_of)


def _steps(items: list[Any]) -> Iterable[str]:
    return map("[{}]".format, range(len(items)))


def _list(item: Any = Any, make: type = list) -> Shape:
    shape = shape_of(item)

    def read(value: Any) -> Any:
        if type(value) is not list:
            raise expected("array", value)
        items = read_each(shape.read, _steps(value), value)
        return items if make is list else make(items)

    return Shape({"type": "array", "items": shape.schema}, "array", read)


def _tuple(*items: Any) -> Shape:
    if not items or items[-1] is Ellipsis:
        return _list(items[0] if items else Any, tuple)
    shapes = [shape_of(item) for item in items]

    def read(value: Any) -> Any:
        if type(value) is not list:
            raise expected("array", value)
        if len(value) != len(shapes):
            raise misfit(f"expected {len(shapes)} items, got {len(value)}")
        return tuple(read_each(lambda pair: pair[0].read(pair[1]), _steps(value), list(zip(shapes, value))))

    schema = {"type": "array", "prefixItems": [shape.schema for shape in shapes]}
    return Shape({**schema, "minItems": len(shapes), "maxItems": len(shapes)}, "array", read)


def _named_tuple(kind: Any, hints: dict[str, Any]) -> Shape:
    shape = _tuple(*(hints.get(name, Any) for name in kind._fields))
    return shape._replace(read=lambda value: kind(*shape.read(value)))


def _dict(key: Any = str, item: Any = Any) -> Shape:
    keys = None if key in (str, Any) else _key_shape(key)
    shape = shape_of(item)

    def read(value: Any) -> Any:
        if type(value) is not dict:
            raise expected("object", value)
        names = value if keys is None else read_each(keys.read, value, list(value))
        return dict(zip(names, read_each(shape.read, value, list(value.values()))))

    schema = {"type": "object", "additionalProperties": shape.schema}
    if keys and (spelling := {word: keys.schema[word] for word in ("format", "x-aliases") if word in keys.schema}):
        schema["propertyNames"] = spelling
    return Shape(schema, "object", read)


def _key_shape(key: Any) -> Shape:
    """Keys are text in JSON, so a number is read from text."""
    shape = shape_of(key)
    if key in (int, float):
        return shape._replace(read=functools.partial(_read_number, key))
    if "enum" in shape.schema:
        return shape._replace(read=functools.partial(_read_choice, shape))
    if "string" not in kinds_of(shape.schema):
        raise TypeError("the keys of a dict must be str, int, or another type that is a string in JSON")
    return shape


def _read_number(kind: type, name: str) -> Any:
    try:
        return kind(name)
    except ValueError:
        raise misfit(f"its key must be {'an integer' if kind is int else 'a number'}") from None


def _read_choice(shape: Shape, name: str) -> Any:
    """A key of an Enum or Literal: "9" for 9."""
    for value in shape.schema["enum"]:
        if name == (value if isinstance(value, str) else json.dumps(value)):
            return shape.read(value)
    return shape.read(name)  # raises


def _union(*hints: Any) -> Shape:
    shapes = [shape_of(hint) for hint in hints if hint is not NoneType]
    shape = shapes[0] if len(shapes) == 1 else _first_that_fits(shapes)
    return shape if len(shapes) == len(hints) else with_null(shape)


def _first_that_fits(shapes: list[Shape]) -> Shape:
    wanted = " or ".join(shape.wanted for shape in shapes)

    def read(value: Any) -> Any:
        for shape in shapes:
            try:
                return shape.read(value)
            except Misfit as wrong:
                if wrong.problems[0].path:  # it has this type, but an item or member is wrong
                    raise
        raise expected(wanted, value)

    return Shape({"anyOf": [shape.schema for shape in shapes]}, wanted, read)


MAKERS: dict[Any, Callable[..., Shape]] = {
    list: _list,
    set: functools.partial(_list, make=set),
    frozenset: functools.partial(_list, make=frozenset),
    tuple: _tuple,
    dict: _dict,
    collections.deque: functools.partial(_list, make=collections.deque),
    collections.abc.Sequence: _list,
    collections.abc.MutableSequence: _list,
    collections.abc.Collection: _list,
    collections.abc.Iterable: _list,
    collections.abc.Set: functools.partial(_list, make=set),
    collections.abc.MutableSet: functools.partial(_list, make=set),
    collections.abc.Mapping: _dict,
    collections.abc.MutableMapping: _dict,
    Literal: literal_shape,
    Union: _union,
    getattr(types, "UnionType", Union): _union,  # int | None, from Python 3.10
}
