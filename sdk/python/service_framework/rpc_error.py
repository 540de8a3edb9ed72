"""RpcError: the exception for a failed call. A method raises it, and its caller, local or remote, gets it:

    raise RpcError(Errc.conflict, "the shelves are full")

Any other exception that leaves a method reaches the caller as `method_failed`, with its type and text. An HTTP caller
without the admin role gets only an id that finds them in the log.
"""

from __future__ import annotations

import enum
from typing import Any


class Errc(enum.IntEnum):
    """The API's error codes that can occur in services; GET /errors/{name} explains each."""

    invalid_request = -32600
    method_not_found = -32601
    invalid_params = -32602
    internal = -32603
    method_failed = -32000
    unauthenticated = -32001
    forbidden = -32002
    node_not_found = -32003
    node_unreachable = -32004
    timeout = -32005
    overloaded = -32006
    draining = -32007
    conflict = -32008
    too_large = -32009
    cancelled = -32010
    unavailable = -32011
    rate_limited = -32012
    audit_unavailable = -32013
    not_found = 0  # it has no JSON-RPC number, so a node recognizes it by `code` in the data


class RpcError(RuntimeError):
    """`message` is for people; `data` is a dict for programs, with keys such as `errors`, `hint` or `retry_after`
    (seconds)."""

    def __init__(self, code: int, message: str, data: Any = None) -> None:
        super().__init__(message)
        self.code = int(code)
        self.message = str(message)
        self.data = data
        if code is Errc.not_found and (data is None or isinstance(data, dict)):
            self.data = {"code": "not_found", **(data or {})}

    @classmethod
    def read(cls, error: dict[str, Any]) -> RpcError:
        return cls(error["code"], error["message"], error.get("data"))
