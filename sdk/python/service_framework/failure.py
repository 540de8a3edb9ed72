"""Converts exceptions to errors: for the caller of a method, and for a service that cannot start."""

from __future__ import annotations

import asyncio
import os
import sys
import traceback
from typing import Any

from .declaration import BadDeclaration
from .import_advice import import_advice
from .misfit import Misfit
from .rpc_error import Errc, RpcError
from .sendable import Unsendable

OURS = os.path.dirname(os.path.abspath(__file__))
MOST_FRAMES = 30
# Their texts describe the code or the machine, or were written to be read.
SHOWN_TO_VIEWERS = (BadDeclaration, SyntaxError, ImportError, NameError, MemoryError, SystemExit)


def rpc_error(error: BaseException) -> RpcError:
    """The error that the caller gets when `error` has ended the call."""
    if isinstance(error, RpcError):
        return error
    if isinstance(error, asyncio.CancelledError):
        return RpcError(Errc.cancelled, "cancelled")
    if isinstance(error, Misfit):
        many = f"{len(error.problems)} parameters are wrong: " if len(error.problems) > 1 else ""
        errors = [{"pointer": f"#{one.pointer}", "detail": one.message} for one in error.problems]
        return RpcError(Errc.invalid_params, f"{many}{error}", {"errors": errors})
    data = {"type": type(error).__name__, "traceback": traceback_of(error), "unexpected": True}
    main = getattr(sys.modules.get("main"), "__file__", None) or ""
    return RpcError(Errc.method_failed, _advised(error, os.path.dirname(main)), data)


def summary(error: BaseException) -> str:
    """`KeyError: 'DB_URL'`"""
    if isinstance(error, (BadDeclaration, Unsendable)):  # messages of this SDK, complete without the type
        return str(error)
    try:
        text = error.msg if isinstance(error, SyntaxError) else str(error)  # the place is reported separately
    except Exception:
        text = "(its __str__ has failed too)"
    if isinstance(error, MemoryError) and not text:
        text = "the process exceeded its memory limit; raise limits.memory_mib in service.toml"
    if sys.version_info >= (3, 11) and isinstance(error, BaseExceptionGroup):  # noqa: F821 (unknown before 3.11)
        text += f"; the first is {summary(error.exceptions[0])}"
    return f"{type(error).__name__}: {text}" if text else type(error).__name__


def _advised(error: BaseException, folder: str) -> str:
    return "; ".join(filter(None, (summary(error), import_advice(error, folder))))


def traceback_of(error: BaseException) -> str:
    """The traceback without the SDK's own frames before the service's code."""
    frames = error.__traceback__
    while frames and frames.tb_next and os.path.dirname(frames.tb_frame.f_code.co_filename) == OURS:
        frames = frames.tb_next
    return "".join(traceback.format_exception(type(error), error, frames, -MOST_FRAMES))


def failure(error: BaseException, folder: str) -> dict[str, Any]:
    """Why a service cannot start, with the last file and line in `folder` that were involved."""
    document: dict[str, Any] = {"message": _advised(error, folder)}
    if not isinstance(error, SHOWN_TO_VIEWERS) and _is_unexpected(error):
        document["unexpected"] = True
    for file, line in _places(error):
        if file and line and file.startswith(os.path.join(folder, "")):
            document.update(file=os.path.relpath(file, folder), line=line)
    return {**document, "traceback": traceback_of(error)}


def _is_unexpected(error: BaseException) -> bool:
    return not isinstance(error, RpcError) or (isinstance(error.data, dict) and error.data.get("unexpected") is True)


def _places(error: BaseException) -> list[tuple[str | None, int | None]]:
    frames = [(frame.f_code.co_filename, line) for frame, line in traceback.walk_tb(error.__traceback__)]
    return [*frames, (getattr(error, "filename", None), getattr(error, "lineno", None))]  # set in a SyntaxError
