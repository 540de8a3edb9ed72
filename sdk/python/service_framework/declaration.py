"""service_method: declares a method that can be called by name.

    @service_method(description="Adds", public=True, role="viewer")
    async def add(self, a: int, b: int) -> int: ...

Options and defaults are those of C++ (docs/guide/write-a-service.md). The default description is the first line of the
docstring. Methods without this decorator cannot be called.
"""

from __future__ import annotations

import re
import warnings
from typing import Any, Callable, Iterable, TypeVar, overload

from .nearest import did_you_mean

F = TypeVar("F", bound=Callable[..., Any])
Options = dict[str, Any]
MARK = "_service_method"


class BadDeclaration(TypeError):
    """A service or method is declared wrongly. Has `filename` and `lineno`, like SyntaxError."""

    def __init__(self, message: str, filename: str | None, lineno: int | None = 1) -> None:
        super().__init__(message)
        self.filename = filename
        self.lineno = lineno


def _flag(value: Any) -> bool:
    return isinstance(value, bool)


def _number(least: float, most: float) -> Callable[[Any], bool]:
    return lambda value: isinstance(value, (int, float)) and not _flag(value) and least <= value <= most


def _one_of(*words: str) -> Callable[[Any], bool]:
    return lambda value: value in words


def _text(value: Any) -> bool:
    return isinstance(value, str)


def _failure_rule(value: Any) -> bool:
    return isinstance(value, str) and re.fullmatch(r"!?[A-Za-z0-9_-]{1,128}", value) is not None


CHECKS: dict[str, tuple[Callable[[Any], bool], str]] = {
    "description": (_text, "a str"),
    "public": (_flag, "True or False"),
    "role": (_one_of("viewer", "operator", "admin"), "viewer, operator or admin"),
    "cache_ttl": (_number(0, 1e9), "seconds"),
    "cache_scope": (_one_of("node", "cluster", "caller"), "node, cluster or caller"),
    "cache_tags": (_text, 'a str: "prices, stock"'),
    "timeout": (_number(0.001, 600), "seconds, at most 600"),
    "idempotent": (_flag, "True or False"),
    "broadcastable": (_flag, "True or False"),
    "stream": (_flag, "True or False"),
    "max_concurrency": (_number(0, 1e6), "a number of calls"),
    "max_body": (_number(1, 2**24), "a number of bytes, at most 16 MiB"),
    "failed_if": (_failure_rule, "the name of a member of the result, optionally prefixed with !"),
    "secret": (lambda value: isinstance(value, (str, tuple, list)), "names of parameters"),
}


@overload
def service_method(function: F, /) -> F:
    ...


@overload
def service_method(
    description: str = ...,
    *,
    public: bool = ...,
    role: str = ...,
    cache_ttl: float = ...,
    cache_scope: str = ...,
    cache_tags: str = ...,
    timeout: float = ...,
    idempotent: bool = ...,
    broadcastable: bool | None = ...,
    stream: bool = ...,
    max_concurrency: int = ...,
    max_body: int = ...,
    secret: str | Iterable[str] = ...,
    failed_if: str = ...,
    requires_auth: bool = ...,
    track_metrics: bool = ...,
) -> Callable[[F], F]:
    ...


def service_method(function: Any = None, /, **options: Any) -> Any:
    if isinstance(function, str):  # @service_method("Adds")
        return service_method(description=function, **options)
    if function is not None:
        return service_method(**options)(function)
    checked = _checked(_without_legacy(options))

    def declare(method: F) -> F:
        setattr(method, MARK, {**_described(method), **checked})
        return method

    return declare


def declared_methods(service: type) -> dict[str, Options]:
    """The options of each declared method by name, those of the service's own class first.

    A method that overrides a declared one is declared too, without a decorator of its own; what is no method is not.
    """
    found: dict[str, Options] = {}
    for kind in service.__mro__:
        for name, member in vars(kind).items():
            options = getattr(member, MARK, None)
            if name not in found and isinstance(options, dict) and callable(getattr(service, name, None)):
                found[name] = options
    return found


def _without_legacy(options: Options) -> Options:
    """Supports options of the first implementation. `requires_auth=False` allowed calls by anyone; each caller has a
    role, and it is read as role="viewer". `track_metrics` has no effect, since all calls are counted."""
    options.pop("track_metrics", None)
    if options.pop("requires_auth", True):
        return options
    warnings.warn('requires_auth=False is read as role="viewer"', stacklevel=3)
    return {"role": "viewer", **options}


def _checked(options: Options) -> Options:
    for name, value in options.items():
        if name not in CHECKS:
            raise TypeError(f"service_method has no option {name}{did_you_mean(name, CHECKS)}")
        fits, wanted = CHECKS[name]
        if not fits(value) and not (name == "broadcastable" and value is None):
            raise TypeError(f"service_method: {name} must be {wanted}, not {value!r}")
    options = {name: value for name, value in options.items() if value is not None}
    if isinstance(options.get("secret"), str):
        options["secret"] = options["secret"].replace(",", " ").split()
    return options


def _described(method: Callable[..., Any]) -> Options:
    first_line = (method.__doc__ or "").strip().partition("\n")[0]
    return {"description": first_line} if first_line else {}
