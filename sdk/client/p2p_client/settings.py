"""Finds the cluster and the credentials as the command line does (src/programs/cli/connection/node_session.cpp): from arguments,
then the environment, then the current context, and otherwise on this machine."""

from __future__ import annotations

import contextlib
import os
import re
import sys
from collections.abc import Mapping
from dataclasses import dataclass, field

from .address import DEFAULT_PORT, Address, parse_address
from .config_files import Context, checked_token, read_contexts, read_text, read_token
from .credentials import ApiKey, Login, api_key_in, read_login
from .errors import ConfigError

DEFAULT_TIMEOUT = 30.0
_SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400}


@dataclass(frozen=True)
class Settings:
    address: Address
    context: Context  # empty: none
    ca: str  # PEM; empty: that of this machine's cluster, if it has one
    credential: Login | ApiKey | None
    token: str = field(repr=False)  # an access token, which the client cannot renew
    token_file: str  # where `token` has come from
    timeout: float
    cache_dir: str
    state_dirs: tuple[str, ...]
    login_name: str  # who has logged in, in a process of root
    may_fail_over: bool  # another coordinator may stand in for `address`
    ca_file: str = ""  # where `ca` has come from


class _Environment:
    def __init__(self, variables: Mapping[str, str]) -> None:
        self._variables = variables
        self._home = self.get("USERPROFILE" if sys.platform == "win32" else "HOME")

    def get(self, name: str) -> str:
        """Some files of variables, such as Docker's, leave quotes and carriage returns in the value."""
        text = self._variables.get(name, "").strip(" \t\r\n")
        return text[1:-1] if len(text) > 1 and text[0] == text[-1] and text[0] in "'\"" else text

    def folder(self, name: str, below_home: str) -> str:
        if os.path.isabs(self.get(name)):
            return f"{self.get(name)}/p2p_admin"
        return f"{self._home}/{below_home}/p2p_admin" if self._home else ""

    def path(self, path: str) -> str:
        """Absolute, because the program may change its directory before the file is read again."""
        if path.startswith("~/") and self._home:
            path = self._home + path[1:]
        return path and os.path.join(os.getcwd() if path[0] not in "/~" else "", os.path.expanduser(path))


def _timeout(text: str) -> float:
    amount = r"([0-9]+(?:\.[0-9]+)?) ?"
    if re.fullmatch(amount, text):
        text += "s"
    part = amount + "(ms|s|m|h|d) ?"
    seconds = sum(float(count) * _SECONDS[unit] for count, unit in re.findall(part, text))
    if not re.fullmatch(f"({part})+", text) or seconds < 0.001:
        raise ConfigError(f"P2P_TIMEOUT: '{text}' is not a duration", "write 500ms, 30s, 5m or 1h; a bare number is seconds")
    return seconds


def _login_name(environment: _Environment) -> str:
    if sys.platform == "win32" or os.geteuid() != 0:
        return ""
    import pwd  # not on Windows
    with contextlib.suppress(ConfigError, ValueError, KeyError, OverflowError):
        return pwd.getpwuid(int(read_text("/proc/self/loginuid", is_secret=False))).pw_name
    return environment.get("SUDO_USER")


def _state_dirs(environment: _Environment) -> tuple[str, ...]:
    if sys.platform == "win32":  # no node runs there, and any user could create /var/lib with a CA of their own
        return ()
    own = (environment.path(environment.get("P2P_STATE_DIR") or environment.get("P2P_NODE_STATE_DIR"))
           or environment.folder("XDG_STATE_HOME", ".local/state"))
    return tuple(filter(None, (own, "/var/lib/p2p_admin")))


def _saved_context(config_dir: str, name: str) -> Context:
    current, contexts = read_contexts(config_dir)
    name = name or current
    if name and name not in contexts:
        raise ConfigError(f"no context '{name}'", "list the contexts with: p2p_admin context ls")
    return contexts.get(name, Context())


def _context_for(address: Address, config_dir: str, named: str, preferred: str) -> Context:
    """What a node that was named may use of a context: its CA and its login, but never its token. The nodes of this machine
    need no login, and may belong to another cluster."""
    if named:
        found = _saved_context(config_dir, named)
    elif address.is_loopback:
        return Context()
    else:
        try:
            current, contexts = read_contexts(config_dir)
            same = [name for name, each in contexts.items() if parse_address(each.coord) == address]
        except ConfigError:
            return Context()
        current = preferred or current
        found = contexts.get(same[0] if same and current not in same else current, Context())
    if not found.name or not read_login(config_dir, found.name):
        return Context(ca=found.ca)
    return Context(found.name, ca=found.ca, user=found.user, is_protected=found.is_protected)


def find_settings(coord: str | None, context: str | None, token: str | None, token_file: str, ca_file: str,
                  timeout: float | None, variables: Mapping[str, str]) -> Settings:
    environment = _Environment(variables)
    config_dir, preferred = environment.folder("XDG_CONFIG_HOME", ".config"), environment.get("P2P_CONTEXT")
    is_named = coord is not None or bool(environment.get("P2P_COORD") and not context)
    if is_named:
        address = parse_address(environment.get("P2P_COORD") if coord is None else coord)
        saved = _context_for(address, config_dir, context or "", preferred)
    else:
        saved = _saved_context(config_dir, context or preferred)
        address = parse_address(saved.coord or str(DEFAULT_PORT))

    if token is not None:
        token, token_file = checked_token(token, "token"), ""
    elif not token_file and environment.get("P2P_API_TOKEN"):
        token = checked_token(environment.get("P2P_API_TOKEN"), "P2P_API_TOKEN")
    elif not token_file and saved.token:
        token = checked_token(saved.token, f"context {saved.name}")
    else:
        token_file = environment.path(token_file or saved.token_file)
        token = read_token(token_file) if token_file else ""
    credential = api_key_in(token) if token else read_login(config_dir, saved.name) if saved.name else None
    # An access token may be for one node alone. An API key has no context, so P2P_COORD is its usual address.
    may_fail_over = coord is None if isinstance(credential, ApiKey) else bool(credential) and not is_named

    ca_file = "" if isinstance(credential, ApiKey) else environment.path(ca_file or saved.ca)
    ca = read_text(ca_file, is_secret=False) if ca_file else ""
    if ca_file and "BEGIN CERTIFICATE" not in ca:
        raise ConfigError(f"{ca_file}: not a certificate in PEM format", "save the CA's certificate: p2p_admin ca > ca.pem")
    if timeout is None:
        timeout = _timeout(environment.get("P2P_TIMEOUT")) if environment.get("P2P_TIMEOUT") else DEFAULT_TIMEOUT
    if not isinstance(timeout, (int, float)) or not timeout > 0:
        raise ConfigError("timeout: expected a positive number of seconds")
    return Settings(address, saved, ca, credential, "" if credential else token, token_file, timeout,
                    environment.folder("XDG_CACHE_HOME", ".cache"), _state_dirs(environment),
                    _login_name(environment), may_fail_over, ca_file)
