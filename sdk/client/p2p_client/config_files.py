"""The files that `p2p_admin context` and `p2p_admin login` write, and token files."""

from __future__ import annotations

import os
import re
import stat
import sys
import tomllib
from dataclasses import dataclass, field
from typing import Any

from .errors import ConfigError

MAX_FILE_BYTES = 64 * 1024
_KEYS = {"coord": str, "token": str, "token_file": str, "ca": str, "as": str, "protected": bool}


@dataclass(frozen=True)
class Context:
    name: str = ""
    coord: str = ""
    token: str = field(default="", repr=False)
    token_file: str = ""
    ca: str = ""
    user: str = ""
    is_protected: bool = False


def _is_exposed(fd: int) -> bool:
    """Docker and Kubernetes mount secrets readable for all, but not writable."""
    if sys.platform == "win32":  # the mode says nothing about who can read a file
        return False
    facts = os.fstat(fd)
    if not stat.S_ISREG(facts.st_mode) or not facts.st_mode & 0o077:
        return False
    is_mounted = facts.st_uid in (0, os.geteuid()) and not facts.st_mode & 0o222
    return not is_mounted and not os.fstatvfs(fd).f_flag & os.ST_RDONLY


def read_text(path: str, *, is_secret: bool) -> str:
    try:
        with open(path, "rb") as file:
            if is_secret and _is_exposed(file.fileno()):
                raise ConfigError(f"{path}: other users can read this secret", "run chmod 0600 on it")
            content = file.read(MAX_FILE_BYTES + 1)
        if len(content) > MAX_FILE_BYTES:
            raise ConfigError(f"{path}: larger than 64 KiB, which is the limit", "check that it is the right file")
        return content.decode("utf-8-sig")
    except UnicodeDecodeError:
        raise ConfigError(f"{path}: not UTF-8 text", "save it as UTF-8") from None
    except (OSError, ValueError) as error:
        raise ConfigError(f"{path}: cannot be read: {getattr(error, 'strerror', error)}") from None


def read_toml(path: str) -> dict[str, Any] | None:
    """None when the file does not exist."""
    try:
        os.stat(path)
    except FileNotFoundError:
        return None
    except OSError:
        pass  # reading reports it
    try:
        return tomllib.loads(read_text(path, is_secret=True).rstrip("\r\n"))
    except (tomllib.TOMLDecodeError, RecursionError) as error:
        raise ConfigError(f"{path}: not valid TOML: {error}") from None


def checked_token(token: str, origin: str) -> str:
    """A token is sent in a header, so it must be one word of visible ASCII."""
    if not re.fullmatch("[!-~]{1,8192}", token):
        raise ConfigError(f"{origin}: not a valid token", "a token has no spaces or line breaks; copy it again")
    return token


def read_token(path: str) -> str:
    return checked_token(read_text(path, is_secret=True).strip(" \t\r\n"), path)


def _context(path: str, name: str, table: object) -> Context:
    if not isinstance(table, dict) or not re.fullmatch(r"[\w-][\w.-]{0,63}", name, re.ASCII):
        raise ConfigError(f"{path}: '{name}' is not a context", "write [contexts.NAME]")
    for key, value in table.items():
        if key not in _KEYS:
            raise ConfigError(f"{path}: context '{name}' has the unknown key '{key}'", f"use {', '.join(_KEYS)}")
        if not isinstance(value, _KEYS[key]):
            raise ConfigError(f"{path}: {key} of context '{name}' must be {'a string' if _KEYS[key] is str else 'true or false'}")
    if not table.get("coord"):
        raise ConfigError(f"{path}: context '{name}' has no coord key", 'add coord = "HOST:PORT"')
    return Context(name, table["coord"], table.get("token", ""), table.get("token_file", ""), table.get("ca", ""),
                   table.get("as", ""), table.get("protected", False))


def read_contexts(config_dir: str) -> tuple[str, dict[str, Context]]:
    """The name of the current context, and all contexts."""
    path = f"{config_dir}/contexts.toml"
    document = (read_toml(path) if config_dir else None) or {}
    current, tables = document.pop("current", ""), document.pop("contexts", {})
    if document or not isinstance(current, str) or not isinstance(tables, dict):
        raise ConfigError(f"{path}: the top level allows only current = \"NAME\" and [contexts.NAME] sections")
    return current, {name: _context(path, name, table) for name, table in tables.items()}
