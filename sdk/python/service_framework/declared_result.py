"""Trims a result to the fields of its declared type, so that a subclass or a database's row cannot add any.

`trimmer(hint)` is made once for each method. It is None for a type that allows any fields, such as `dict`. A trimmer refuses
an object where a single value is declared, and checks nothing else: what does not fit its type is left to sendable.py.
"""

from __future__ import annotations

import collections.abc
import dataclasses
import enum
import inspect
import itertools
import sys
import types
from typing import Annotated, Any, Callable, Literal, NamedTuple, Optional, TypeVar, Union, get_args, get_origin

from .call_context import current
from .hints import field_hints
from .late_name import LateName, late_name, with_late_names
from .legacy import is_legacy
from .model import as_declared_model, is_model, model_as_json, model_hints
from .object_form import has_members, members_of
from .sendable import ARRAYS, Unsendable
from .structure import QUALIFIERS

Trim = Callable[[Any], Any]
SCALARS = frozenset((str, int, float, bool, type(None)))
UNIONS = (Union, getattr(types, "UnionType", Union))


def trimmer(hint: Any) -> Optional[Trim]:
    return _Trimmers().of(hint)


def keeping_failure(declared_rule: str, trim: Trim) -> Trim:
    """Also keeps the member that `failed_if` names, or a failure would count as a success. service.toml can replace the rule."""
    def trim_others(value: Any) -> Any:
        trimmed = trim(value)
        member = current.get()._asked.get("failed_if", declared_rule).lstrip("!")
        if not member or type(trimmed) is not dict or member in trimmed:
            return trimmed
        members = _members(value)
        has_member = isinstance(members, collections.abc.Mapping) and member in members
        return {**trimmed, member: members[member]} if has_member else trimmed

    return trim_others


def _unchanged(value: Any) -> Any:
    return value


def _single(value: Any) -> Any:
    """For a text, a number or a boolean. A row in its place would be sent with all of its fields."""
    if type(value) in SCALARS:
        return value
    if _is_array(value):
        return list(map(_single, value))
    if isinstance(_members(value), collections.abc.Mapping):
        raise Unsendable(f"result: {type(value).__name__} cannot be sent where the return hint declares a single value")
    return value


def _are_single(values: Any) -> bool:
    return SCALARS.issuperset(map(type, values))


def _kind(hint: Any) -> Any:
    return get_origin(hint) or hint


def _is_a(hint: Any, base: Any) -> bool:
    return isinstance(_kind(hint), type) and issubclass(_kind(hint), base)


def _choices(hint: Any, aliases: tuple[Any, ...] = ()) -> list[Any]:
    """The types that a value may have, without unions, aliases and qualifiers."""
    kind, arguments = _kind(hint), get_args(hint)
    if isinstance(hint, str) or hasattr(hint, "__forward_arg__"):
        return [late_name(getattr(hint, "__forward_arg__", hint))]
    if isinstance(hint, LateName):
        return [hint]
    if hasattr(hint, "__supertype__"):
        inner = [hint.__supertype__]
    elif hasattr(kind, "__value__"):  # `type Users = list[User]`
        inner = [] if hint in aliases else [kind.__value__[arguments] if arguments else kind.__value__]
    elif kind is Annotated or getattr(kind, "_name", "") in (*QUALIFIERS, "Final"):
        inner = list(arguments[:1]) or [Any]
    elif isinstance(hint, TypeVar):
        inner = list(hint.__constraints__) or [hint.__bound__ or Any]
    elif kind in UNIONS:
        inner = list(arguments)
    else:
        return [hint]
    return [choice for one in inner for choice in _choices(one, (*aliases, hint))]


def _fields(hint: Any) -> Optional[dict[str, Any]]:
    """The hints of a structure by the names in its JSON; None for another type."""
    kind = _kind(hint)
    if not isinstance(kind, type) or issubclass(kind, enum.Enum):
        return None
    if dataclasses.is_dataclass(kind):
        names = [field.name for field in dataclasses.fields(kind)]
    elif is_model(kind):
        return model_hints(kind)
    elif hasattr(kind, "__required_keys__"):
        names = list(kind.__annotations__)
    elif hasattr(kind, "__attrs_attrs__") and not hasattr(kind, "to_dict"):
        names = [field.name for field in kind.__attrs_attrs__]
    elif issubclass(kind, tuple) and hasattr(kind, "_fields") and not hasattr(kind, "_sent_members"):
        names = list(kind._fields)
    else:
        return None
    try:
        hints = field_hints(hint)
    except (NameError, TypeError):  # it names a type that only type checkers import
        hints = {name: with_late_names(one, getattr(sys.modules.get(base.__module__), "__dict__", {}))
                 for base in reversed(kind.__mro__) for name, one in getattr(base, "__annotations__", {}).items()}
    return {name: hints.get(name, Any) for name in names}


def _members(value: Any) -> Any:
    """What sendable.py would make an object of, with its members not yet converted. No mapping for other values."""
    kind = type(value)
    if kind is dict or kind in SCALARS or isinstance(value, (enum.Enum, type, *ARRAYS)):
        return value
    if dataclasses.is_dataclass(kind):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, collections.abc.Mapping):
        return value
    if is_model(kind):
        return model_as_json(value)
    return members_of(value) if has_members(kind) and not hasattr(kind, "tolist") else value


def _is_array(value: Any) -> bool:
    return isinstance(value, ARRAYS) or (isinstance(value, types.GeneratorType) and is_legacy())


def _is_named_tuple(value: Any) -> bool:
    return isinstance(value, tuple) and hasattr(value, "_asdict")


class _Structure:
    """A dataclass, TypedDict, NamedTuple, model or class of attrs."""

    def __init__(self, hint: Any, fields: dict[str, Any]) -> None:
        self.kind = _kind(hint)
        self.names = frozenset(fields)
        self.trims: dict[str, Optional[Trim]] = dict.fromkeys(fields)
        self.is_flat = False  # no field has fields of its own
        self._is_model = is_model(self.kind)
        self._is_typed_dict = hasattr(self.kind, "__required_keys__")
        self._is_tuple = issubclass(self.kind, tuple)
        self._required = getattr(self.kind, "__required_keys__", self.names)
        self._tags = {name: get_args(one) for name, one in fields.items() if get_origin(one) is Literal}
        self._keeps_others = self._is_model and _allows_extras(self.kind)

    def trim(self, value: Any) -> Any:
        if type(value) is dict:
            return value if self.names.issuperset(value) and _are_single(value.values()) else self._pick(value)
        if self._is_model:
            if self.is_flat and type(value) is self.kind:
                return model_as_json(value)
            if (written := as_declared_model(self.kind, value)) is not None:
                return written
        elif self._is_tuple:
            if _is_named_tuple(value) and self.names.issubset(value._fields):
                return list(self._read(value).values())
            if isinstance(value, (tuple, list)):
                return [trim(item) if trim else item for trim, item in zip(self.trims.values(), value)]
        elif not self._is_typed_dict and isinstance(value, self.kind):
            return self._read(value)
        members = value._asdict() if _is_named_tuple(value) else _members(value)
        if isinstance(members, collections.abc.Mapping):
            return self._pick(members)
        return [self.trim(item) for item in members] if _is_array(members) else members

    def _read(self, value: Any) -> dict[str, Any]:
        return self._with_trimmed({name: getattr(value, name) for name in self.trims})

    def _pick(self, members: Any) -> dict[str, Any]:
        own = self.names
        return self._with_trimmed({name: item for name, item in members.items() if name in own or self._keeps_others})

    def _with_trimmed(self, kept: dict[str, Any]) -> dict[str, Any]:
        if not _are_single(kept.values()):
            kept.update({name: trim(kept[name]) for name, trim in self.trims.items() if trim and name in kept})
        return kept

    def fit(self, members: Any) -> tuple[bool, bool, int]:
        """Ranks the structures of a union for a mapping."""
        has_tags = all(members[name] in allowed for name, allowed in self._tags.items() if name in members)
        return has_tags, self._required <= members.keys(), len(self.names.intersection(members))


def _allows_extras(model: Any) -> bool:
    if hasattr(model, "model_config"):
        return bool(model.model_config.get("extra") == "allow")
    return bool(getattr(model.__config__, "extra", "") == "allow")


class _Choices(NamedTuple):
    structures: list[_Structure]
    late_names: list[str]
    array: Optional[Trim]  # None: no such choice
    mapping: Optional[Trim]


class _Trimmers:
    def __init__(self) -> None:
        self._structures: list[tuple[Any, _Structure]] = []  # a list, because not every hint can be hashed
        self._begun: list[tuple[Any, list[Optional[Trim]]]] = []

    def of(self, *hints: Any) -> Optional[Trim]:
        """For a value that has one of these types."""
        for begun, made in self._begun:
            if begun == hints:  # a type that contains itself
                return lambda value: made[0](value) if made[0] else value
        if all(hint is Any for hint in hints):
            return None
        made = []
        self._begun.append((hints, made))
        made.append(self._make([choice for hint in hints for choice in _choices(hint)]))
        self._begun.pop()
        return made[0]

    def _make(self, choices: list[Any]) -> Optional[Trim]:
        if choices and all(choice is None or (isinstance(choice, type) and choice in SCALARS) for choice in choices):
            return None if is_legacy() else _single  # the first implementation ignored hints, so they may be wrong
        structures, late_names, arrays, values = [], [], [], []
        for choice in choices:
            if choice is Any or choice is object:
                arrays.append(list)
                values.append(Any)
            elif isinstance(choice, LateName):
                late_names.append(choice.__name__)
            elif structure := self._structure(choice):
                structures.append(structure)
            elif root := _root_of(choice):
                return self.of(*root, *(other for other in choices if other is not choice))
            elif _is_a(choice, collections.abc.Mapping):
                values.append((*get_args(choice), Any, Any)[1])
            elif _is_a(choice, collections.abc.Iterable) and not _is_a(choice, (str, bytes, bytearray, enum.Enum)):
                arrays.append(choice)
        array, mapping = self._array(arrays), self._mapping(values)
        if not structures and not late_names and not (arrays and values and (array or mapping)):
            return array or mapping
        if len(structures) == 1 and not (late_names or arrays or values):
            return structures[0].trim
        return self._union(_Choices(structures, late_names, array or (_unchanged if arrays else None),
                                    mapping or (_unchanged if values else None)),
                           has_open_mapping=Any in values or object in values)

    def _structure(self, hint: Any) -> Optional[_Structure]:
        for known, structure in self._structures:
            if known == hint:
                return structure
        fields = _fields(hint)
        if fields is None or _root_of(hint):
            return None
        structure = _Structure(hint, fields)
        self._structures.append((hint, structure))
        structure.trims = {name: self.of(one) for name, one in fields.items()}
        structure.is_flat = all(trim in (None, _single) for trim in structure.trims.values())
        return structure

    def _array(self, hints: list[Any]) -> Optional[Trim]:
        if len(hints) == 1 and _kind(hints[0]) is tuple and len(items := get_args(hints[0])) > 1 and ... not in items:
            return _by_position([self.of(item) for item in items])
        trim = self.of(*(item for hint in hints for item in get_args(hint) or [Any] if item is not ...))
        return _each_item(trim) if trim else None

    def _mapping(self, hints: list[Any]) -> Optional[Trim]:
        trim = self.of(*hints)
        return _each_value(trim) if trim else None

    def _union(self, choices: _Choices, has_open_mapping: bool) -> Trim:
        classes: dict[type, Trim] = {structure.kind: structure.trim for structure in choices.structures}

        def of_class(kind: type) -> Optional[Trim]:
            for base in kind.__mro__:
                if base not in classes and base.__name__ in choices.late_names:
                    classes[base] = trimmer(base) or _unchanged
                if base in classes:
                    return classes[base]
            return None

        def trim(value: Any) -> Any:
            if type(value) in SCALARS:
                return value
            if declared := of_class(type(value)):
                return declared(value)
            if _is_array(value) and (choices.array or not _is_named_tuple(value)):
                return choices.array(value) if choices.array else list(map(trim, value))
            members = value._asdict() if _is_named_tuple(value) and choices.structures else _members(value)
            if not isinstance(members, collections.abc.Mapping):
                return members
            best = max(choices.structures, key=lambda structure: structure.fit(members), default=None)
            if choices.mapping and (not best or has_open_mapping or not all(best.fit(members))):
                return choices.mapping(members)
            return best.trim(members) if best else members

        return trim


def _root_of(hint: Any) -> list[Any]:
    """The type that a root model of pydantic stands for, if `hint` is one."""
    is_root = inspect.isclass(hint) and is_model(hint) and "__root__" in (fields := model_hints(hint))
    return [fields["__root__"]] if is_root else []


def _each_item(trim: Trim) -> Trim:
    rows: Optional[_Structure] = getattr(trim, "__self__", None)

    def trim_items(value: Any) -> Any:
        if type(value) is list and (_has_only_keys(value, rows.names) if rows else _are_single(value)):
            return value
        return list(map(trim, value)) if _is_array(value) else trim(value)

    return trim_items


def _each_value(trim: Trim) -> Trim:
    def trim_values(value: Any) -> Any:
        if type(value) is dict and _are_single(value.values()):
            return value
        members = _members(value)
        return {key: trim(item) for key, item in members.items()} if isinstance(members, collections.abc.Mapping) else members

    return trim_values


def _by_position(trims: list[Optional[Trim]]) -> Optional[Trim]:
    def trim_items(value: Any) -> Any:
        if not _is_array(value):
            return value
        return [trim(item) if trim else item for item, trim in zip(value, itertools.chain(trims, itertools.repeat(None)))]

    return trim_items if any(trims) else None


def _has_only_keys(rows: list[Any], names: frozenset[str]) -> bool:
    """And only single values. Runs no Python code for each row."""
    return (set(map(type, rows)) == {dict} and names.issuperset(itertools.chain.from_iterable(rows))
            and _are_single(itertools.chain.from_iterable(map(dict.values, rows))))
