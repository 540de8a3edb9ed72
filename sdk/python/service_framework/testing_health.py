"""What the result of a health check says. The rules are those of the node, in src/core/model/check_verdict.cpp."""

from __future__ import annotations

import re
from typing import Any

MAX_TEXT = 300
MAX_PART_DEPTH = 2
NEGATIONS = {"no", "not", "0", "without"}
GOOD_WORDS = {"ok", "healthy", "ready", "running", "serving", "available", "reachable", "responding", "connected", "connection",
              "database"}
BAD_WORDS = {"down", "error", "err", "fail", "failed", "failing", "failure", "fatal", "false", "unhealthy", "unavailable",
             "unreachable", "broken", "dead", "critical", "offline", "disconnected", "refused", "timeout", "cannot"}
STATUSES = {  # the worst first
    "unhealthy": {"bad", "ko", "no", "nok", "notok", "notready", "outofservice", "red", "stopped"},
    "warning": {"degraded", "warn", "warning"},
    "healthy": {"ok", "healthy", "up", "pass", "passing", "success", "ready", "running", "serving", "alive", "good", "green",
                "true"},
}


def _words(text: str) -> list[str]:
    return re.findall("[a-z0-9]+", text[:MAX_TEXT].lower())


def _plain_key(key: str) -> str:
    return "".join(_words(key)).removeprefix("is")


def _word_means_failure(previous: str, word: str, following: str) -> bool:
    if previous in NEGATIONS:
        return word in GOOD_WORDS
    is_count = (word == "failed" and previous.isdigit()) or following == "0"
    return word in BAD_WORDS and not is_count


def _text_means_failure(text: Any) -> bool:
    words = _words(text) if isinstance(text, str) else []
    if not words or words[0] in ("ok", "healthy"):
        return False
    return any(map(_word_means_failure, ["", *words], words, [*words[1:], ""]))


def _verdict_of_text(text: str) -> str | None:
    if _text_means_failure(text):
        return "unhealthy"
    return next((verdict for verdict, words in STATUSES.items() if "".join(_words(text)) in words), None)


def _verdict_of_member(key: str, value: Any) -> str | None:
    if key not in ("ok", "healthy", "health", "status", "success"):
        return None
    if isinstance(value, bool):
        return "healthy" if value else "unhealthy"
    if value is None and key in ("ok", "healthy"):
        return "unhealthy"
    if isinstance(value, str):
        return _verdict_of_text(value) or ("warning" if key == "status" else None)
    if isinstance(value, int) and (value >= 400 if key == "status" else key != "success" and value == 0):
        return "unhealthy"
    return None


def _stated_verdict(result: dict[str, Any]) -> str | None:
    stated = {_verdict_of_member(_plain_key(key), value) for key, value in result.items()}
    return next((verdict for verdict in STATUSES if verdict in stated), None)


def _part_means_failure(key: str, value: Any, depth: int) -> bool:
    if key.startswith("last") or key.endswith(("level", "mode")):
        return False
    if depth == 0 and key in ("error", "errors"):
        return isinstance(value, (bool, str, list, dict)) and bool(value)
    if value is False:
        return key in ("ready", "alive", "up", "connected", "reachable", "db", "database", "postgres", "mysql", "redis")
    if key == "statuscode":
        return isinstance(value, int) and value >= 400
    if not isinstance(value, dict):
        return _text_means_failure(value)
    return depth < MAX_PART_DEPTH and _verdict_of_object(value, depth + 1) == "unhealthy"


def _verdict_of_object(result: dict[str, Any], depth: int) -> str:
    if stated := _stated_verdict(result):
        return stated
    has_failed = any(_part_means_failure(_plain_key(key), value, depth) for key, value in result.items())
    return "unhealthy" if has_failed else "healthy"


def verdict_of_check(result: Any) -> str:
    """Returns "healthy", "warning" or "unhealthy"."""
    if isinstance(result, str):
        return _verdict_of_text(result) or "healthy"
    if isinstance(result, dict):
        return _verdict_of_object(result, 0)
    first = result[0] if isinstance(result, list) and result else result
    return "unhealthy" if first is False else "healthy"


class CheckHistory:
    def __init__(self) -> None:
        self._results = ""  # "F" for a failure; the last ten, and the one before them

    def add(self, result: Any) -> str:
        """Returns a warning, or an empty text."""
        self._results = self._results[-10:] + ("F" if verdict_of_check(result) == "unhealthy" else " ")
        if self._results.rjust(11).lstrip("F").split().count("F") >= 3:
            return "its health check alternates between passing and failing, which counts as healthy"
        return ""
