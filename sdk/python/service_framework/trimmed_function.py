"""Wraps a method, so that its result, or each item of its stream, is trimmed (declared_result.py)."""

from __future__ import annotations

import contextlib
from typing import Any, AsyncGenerator, Callable, Generator

from .declared_result import Trim
from .sendable import MOST_LEVELS, Unsendable


def trimmed(function: Callable[..., Any], trim: Trim, is_async: bool, is_stream: bool) -> Callable[..., Any]:
    def checked(value: Any) -> Any:
        try:
            return trim(value)
        except RecursionError:
            what = "item" if is_stream else "result"
            raise Unsendable(f"{what}: values nested more than {MOST_LEVELS} levels deep cannot be sent") from None

    async def awaited(**arguments: Any) -> Any:
        return checked(await function(**arguments))

    async def each_async(items: AsyncGenerator[Any, None]) -> AsyncGenerator[Any, None]:
        try:
            async for item in items:
                yield checked(item)
        finally:
            await items.aclose()

    def each(items: Generator[Any, None, None]) -> Generator[Any, None, None]:
        with contextlib.closing(items):
            for item in items:
                yield checked(item)

    if is_stream:
        return lambda **arguments: each_async(function(**arguments)) if is_async else each(function(**arguments))
    return awaited if is_async else lambda **arguments: checked(function(**arguments))
