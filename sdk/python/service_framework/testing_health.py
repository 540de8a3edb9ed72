"""Health checks that count as healthy although they suggest otherwise. The rules are those of the node, in
src/core/model/check_warnings.cpp.
"""

from __future__ import annotations

import json
import re
from typing import Any

MAX_TEXT = 300
NEGATIONS = {"no", "not", "0", "without"}
GOOD_WORDS = {"ok", "healthy", "ready", "running", "available", "connected", "connection", "database"}
BAD_WORDS = {"down", "error", "fail", "failed", "failing", "failure", "false", "unhealthy", "unavailable", "unreachable",
             "broken", "dead", "critical", "offline", "degraded", "disconnected", "refused", "timeout", "cannot"}
GOOD_KEYS = {"ok", "healthy", "health", "status", "success", "ready", "alive", "up", "connected"}


def _text_means_failure(text: Any) -> bool:
    words = re.findall("[a-z0-9]+", text[:MAX_TEXT].lower()) if isinstance(text, str) else []
    if not words or words[0] in ("ok", "healthy"):
        return False
    return any(word in (GOOD_WORDS if previous in NEGATIONS else BAD_WORDS) for previous, word in zip(["", *words], words))


def _member_means_failure(key: str, value: Any) -> bool:
    if key in ("error", "errors"):
        return isinstance(value, (bool, str, list, dict)) and bool(value)
    if key == "status" and type(value) is int:
        return value >= 400
    return key in GOOD_KEYS if value == 0 else _text_means_failure(value)


def _has_failed(result: Any) -> bool:
    healthy, status = (result.get("healthy"), result.get("status")) if isinstance(result, dict) else (result, result)
    return healthy is False or (isinstance(status, str) and status.lower() == "unhealthy")


def _is_misleading(result: Any) -> bool:
    if _has_failed(result):
        return False
    if isinstance(result, list):
        return bool(result) and result[0] is False
    if not isinstance(result, dict):
        return _text_means_failure(result)
    if isinstance(result.get("status"), str) or result.get("healthy") is True or result.get("ok") is True:
        return False
    return any(_member_means_failure(key, value) for key, value in result.items())


class CheckHistory:
    def __init__(self) -> None:
        self._results = ""  # "F" for a failure; the last ten, and the one before them

    def add(self, result: Any) -> str:
        """Returns a warning, or an empty text."""
        self._results = self._results[-10:] + ("F" if _has_failed(result) else " ")
        if _is_misleading(result):
            return (f"its health check returns {json.dumps(result)}, which counts as healthy; "
                    'return {"status": "unhealthy"} to report a failure')
        if self._results.rjust(11).lstrip("F").split().count("F") >= 3:
            return "its health check alternates between passing and failing, which counts as healthy"
        return ""
