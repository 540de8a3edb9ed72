"""Method: a declared method of a service, ready to be called by name: its parameters, result and options.

The signature is inspected once, when the service is loaded, so that calls are fast.
"""

from __future__ import annotations

import collections.abc
import inspect
import types
from typing import Any, Callable, get_args, get_origin, get_type_hints

from .declaration import BadDeclaration, Options, declared_methods
from .declared_result import keeping_failure, trimmer
from .hints import signature, unresolved_hints
from .late_name import with_late_names
from .legacy import is_legacy
from .members import REQUIRED, Member, Members, member
from .nearest import did_you_mean
from .sendable import can_be_sent
from .shape import Shape
from .structure import Unsupported
from .trimmed_function import trimmed
from .type_hint import shape_of

Function = Callable[..., Any]
STREAMS = (collections.abc.AsyncIterable, collections.abc.Iterable)  # a generator is hinted as one of these


class Method:
    def __init__(self, name: str, function: Function, options: Options) -> None:
        """`function` is a bound method. Raises BadDeclaration."""
        made_by = inspect.unwrap(function)  # behind decorators: a wrapper does not show whether it is async
        self.function = function
        self.warning = ""  # about the declaration, for `p2p_admin lint`
        self.is_async = inspect.iscoroutinefunction(made_by) or inspect.isasyncgenfunction(made_by)
        self.is_stream = inspect.isgeneratorfunction(made_by) or inspect.isasyncgenfunction(made_by)
        try:
            hints = _hints(function)
            self.parameters, result = self._read_parameters(hints), self._result(hints.get("return", Any))
            self._check(options)
            trim = trimmer(self._item_or_result(hints["return"] if "return" in hints else _late_result_hint(made_by)))
        except (TypeError, NameError) as wrong:
            raise BadDeclaration(f"{name}: {wrong}", *_place(made_by)) from wrong
        self.description = {"name": name, **options, "params": self.parameters.schema, **result}
        if trim and not self.is_stream:
            trim = keeping_failure(options.get("failed_if", ""), trim)
        if trim:
            self.function = trimmed(function, trim, self.is_async, self.is_stream)

    def _read_parameters(self, hints: dict[str, Any]) -> Members:
        members: dict[str, Member] = {}
        rest: Shape | None = None
        for name, parameter in signature(self.function).parameters.items():
            hint = hints.get(name, Any)
            if parameter.kind is parameter.VAR_KEYWORD:
                rest = shape_of(hint)
            elif parameter.kind is parameter.POSITIONAL_ONLY:
                raise TypeError(f"{name} is positional-only, but arguments are passed by name")
            elif parameter.kind is not parameter.VAR_POSITIONAL:
                members[name] = _member(name, hint, parameter)
        return Members(members, strict=True, rest=rest)

    def _item_or_result(self, hint: Any) -> Any:
        origin = get_origin(hint)
        is_iterator = isinstance(origin, type) and issubclass(origin, STREAMS) and get_args(hint)
        return get_args(hint)[0] if self.is_stream and is_iterator else hint

    def _result(self, hint: Any) -> dict[str, Any]:
        """The schema of the result; empty for a type without one, because each result is checked when it is sent."""
        try:
            return {"result": shape_of(self._item_or_result(hint)).schema}
        except TypeError as wrong:
            if isinstance(wrong, Unsupported) and isinstance(wrong.kind, type) and not can_be_sent(wrong.kind):
                self.warning = f"returns {wrong.kind.__name__}, which cannot be sent: calls will fail"
            return {}

    def _check(self, options: Options) -> None:
        if self.is_stream and not options.get("stream"):
            raise TypeError("it yields its result item by item: add stream=True")
        if options.get("stream") and not self.is_stream:
            raise TypeError("stream=True, so it must yield its items")
        for name in options.get("secret", ()):
            known = self.parameters.schema["properties"]
            if name not in known:
                raise TypeError(f"secret: no such parameter {name}{did_you_mean(name, known)}")


def _hints(function: Function) -> dict[str, Any]:
    try:
        return get_type_hints(function)
    except NameError:  # fine for a result, whose type may be imported for type checkers only
        hints: dict[str, Any] = {}
        plain = inspect.unwrap(function)
        for name, hint in unresolved_hints(plain).items():
            one = types.SimpleNamespace(__annotations__={name: hint})
            try:
                hints.update(get_type_hints(one, getattr(plain, "__globals__", {})))
            except NameError:
                if name != "return" and not is_legacy():
                    raise
        return hints


def _late_result_hint(function: Function) -> Any:
    hint = unresolved_hints(function).get("return", Any) if inspect.isroutine(function) else Any
    return with_late_names(hint, getattr(function, "__globals__", {}))


def _place(function: Function) -> tuple[str | None, int | None]:
    code = getattr(function, "__code__", None)
    return (code.co_filename, code.co_firstlineno) if code else (None, None)


def _member(name: str, hint: Any, parameter: inspect.Parameter) -> Member:
    default = REQUIRED if parameter.default is parameter.empty else parameter.default
    try:
        return member(shape_of(hint), default)
    except TypeError as wrong:
        if is_legacy():
            return member(shape_of(Any), default)
        raise TypeError(f"{name}: {wrong}") from wrong


def bound(service: Any, name: str) -> Any:
    """Looks the method up in the class, because the object may have an attribute of that name, such as `status`."""
    member = inspect.getattr_static(type(service), name)
    return member.__get__(service, type(service)) if hasattr(member, "__get__") else member


def methods_of(service: object) -> dict[str, Method]:
    """All declared methods of `service` by name. Raises BadDeclaration."""
    declared = declared_methods(type(service)).items()
    return {name: Method(name, bound(service, name), options) for name, options in declared}
