"""Decides what to do with the output of sudo, su or another become plugin, until the command itself has started."""

from __future__ import annotations

from typing import Any

MAX_DIALOGUE_BYTES = 1 << 20   # of output before the command starts; all of it is searched again after each frame


class BecomeError(Exception):
    pass


class BecomeDialogue:
    """The command must get no input before `succeeded`, or the become program could read that input as a password."""

    def __init__(self, become: Any, password: bytes | None) -> None:
        self._become, self._password = become, password
        self._answered = False
        self.succeeded = False
        self.stdout, self.stderr = bytearray(), bytearray()   # since the prompt

    def hear(self, data: bytes, is_stderr: bool) -> bytes:
        """Takes output, and returns the input that it calls for. Raises BecomeError."""
        heard = self.stderr if is_stderr else self.stdout
        heard += data
        text, name = bytes(heard), self._become.name
        if not is_stderr and self._become.check_success(text):
            self.succeeded = True
            return b""
        if len(text) > MAX_DIALOGUE_BYTES:
            raise BecomeError(f"{name}: too much output before the command started")
        prompts = any(self._become.check_password_prompt(line) for line in text.splitlines())
        if self._answered and (prompts or self._become.check_incorrect_password(text)):
            raise BecomeError(f"Incorrect {name} password")
        if self._become.check_missing_password(text) or (prompts and not self._password):
            raise BecomeError(f"Missing {name} password; use --ask-become-pass or set ansible_become_password")
        if not prompts:
            return b""
        self._answered = True
        heard.clear()
        return self._password + b"\n"
