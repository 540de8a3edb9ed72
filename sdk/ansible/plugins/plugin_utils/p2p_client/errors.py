"""The errors of the client. Their class follows the code in the node's error table."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Any

_CONTROL = re.compile("[\x00-\x09\x0b-\x1f\x7f-\x9f]")
_STANDARD_MEMBERS = ("type", "title", "status", "detail", "code", "rpc_code")


def printable(text: str) -> str:
    """Text from another machine must not control the terminal that shows it."""
    return _CONTROL.sub(lambda found: f"\\x{ord(found[0]):02x}", text)


class P2PError(Exception):
    """`code` is a name from the error table, `hint` says what to do, and `detail` has the other members of the error.
    `from_node` is false for an error that the client has found itself."""

    code = "internal"

    def __init__(self, message: str, hint: str = "", *, code: str = "", detail: dict[str, Any] | None = None,
                 from_node: bool = False) -> None:
        super().__init__(message)
        self.message, self.hint, self.detail, self.from_node = message, hint, detail or {}, from_node
        self.code = code or self.code

    def __str__(self) -> str:
        return printable(f"{self.message}; {self.hint}" if self.hint else self.message)


class ConfigError(P2PError):
    """An address, a variable, a context or a token file is invalid."""
    code = "invalid_params"


class ProtectedContext(ConfigError):
    """The context is protected, and the client was created without `allow_protected`."""


class UntrustedServer(P2PError):
    """The server has not proven that it is the right node, so no secret was sent to it."""
    code = "unauthenticated"


class ProtocolError(P2PError):
    """The server has sent something that a node does not send."""
    code = "parse_error"


class Unreachable(P2PError):
    code = "node_unreachable"


class ConnectionLost(Unreachable):
    """An open connection has ended too early."""


class Timeout(P2PError):
    code = "timeout"


class Unauthenticated(P2PError):
    code = "unauthenticated"


class Forbidden(P2PError):
    code = "forbidden"


class NotFound(P2PError):
    code = "not_found"


class NodeNotFound(NotFound):
    code = "node_not_found"


class MethodNotFound(NotFound):
    code = "method_not_found"


class InvalidParams(P2PError):
    code = "invalid_params"


class MethodFailed(P2PError):
    code = "method_failed"


class Conflict(P2PError):
    code = "conflict"


@dataclass(frozen=True)
class Risk:
    """The harm that a change would do."""
    kind: str  # outage, cluster, data or removal
    subject: str  # a service, machine or variable; empty for the whole cluster
    text: str
    accept: str  # what accepts this risk and no other: "outage:db"


class RiskNotAccepted(Conflict):
    """The node has refused a change that would do harm. To make it anyway, repeat the call with `accept=error.accept`."""

    @property
    def risks(self) -> list[Risk]:
        rows = self.detail.get("risks")
        return [Risk(*(str(row.get(name) or "") for name in ("kind", "subject", "text", "accept")))
                for row in (rows if isinstance(rows, list) else ()) if isinstance(row, dict)]

    @property
    def accept(self) -> list[str]:
        """The names of `risks`. The refused call's own `accept` is not among them."""
        return list(dict.fromkeys(risk.accept for risk in self.risks))

    def __str__(self) -> str:
        if not self.risks:
            return super().__str__()
        return printable(f"{'; '.join(dict.fromkeys(risk.text for risk in self.risks))}; repeat with accept={self.accept}")


class TooLarge(P2PError):
    code = "too_large"


class Unavailable(P2PError):
    """The node cannot take the request now."""
    code = "unavailable"


class OutcomeUnknown(P2PError):
    """The request may or may not have taken effect, so it was not repeated. `code` is that of the cause."""


class PartialFailure(P2PError):
    """Raised by `Results.check()` and by a rollout. `detail["nodes"]` names the machines that have not succeeded."""
    code = "method_failed"


class ClusterWarning(UserWarning):
    """Something was left out, such as a machine that lacks a fact, or the client has turned to another coordinator."""


_CLASSES: dict[str, type[P2PError]] = {
    **{kind.code: kind for kind in (Unreachable, Timeout, Unauthenticated, Forbidden, NotFound, NodeNotFound, MethodNotFound,
                                    InvalidParams, MethodFailed, Conflict, TooLarge, Unavailable)},
    **dict.fromkeys(("overloaded", "draining", "rate_limited", "audit_unavailable"), Unavailable),
    "service_not_found": MethodNotFound, "invalid_request": InvalidParams, "parse_error": InvalidParams,
    "request_timeout": Timeout, "uri_too_long": TooLarge, "headers_too_large": TooLarge, "tls_required": ConfigError}


def node_error(code: object, message: object, detail: object) -> P2PError:
    """A code of a later release gives a plain P2PError."""
    members = dict(detail) if isinstance(detail, dict) else {}
    name, hint = code if isinstance(code, str) else "internal", members.pop("hint", "")
    kind = _CLASSES.get(name, P2PError)
    if kind is Conflict and members.get("reason") == "risk":
        kind = RiskNotAccepted
    return kind(message if isinstance(message, str) and message else name, hint if isinstance(hint, str) else "", code=name,
                detail=members, from_node=True)


def error_in(problem: dict[str, Any]) -> P2PError:
    """Reads a problem document, or the member `error` of a call."""
    body = problem["data"] if isinstance(problem.get("data"), dict) else problem
    detail = {name: value for name, value in body.items() if name not in _STANDARD_MEMBERS}
    return node_error(body.get("code"), body.get("detail") or problem.get("message") or body.get("title"), detail)


def outcome_unknown(cause: P2PError, hint: str = "check whether it has taken effect before you repeat it") -> OutcomeUnknown:
    error = OutcomeUnknown(f"the outcome is unknown: {cause.message}", hint, code=cause.code, detail=cause.detail,
                           from_node=cause.from_node)
    error.__cause__ = cause
    return error
