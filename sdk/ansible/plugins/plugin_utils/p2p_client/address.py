"""The address of a node, in the forms that the command line accepts."""

from __future__ import annotations

import ipaddress
import re
import socket
from typing import NamedTuple

from .errors import ConfigError

DEFAULT_PORT = 8001
_FORMS = (r":?(?P<port>[0-9]{1,5})(?P<host>)", r"\[(?P<host>[\w.:%-]+)\](:(?P<port>[0-9]{1,5}))?",
          r"(?P<host>[\w.-]+)(:(?P<port>[0-9]{1,5}))?", r"(?P<host>[\w.%-]*:[\w.%-]*:[\w.:%-]*)(?P<port>)")


class Address(NamedTuple):
    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    @property
    def is_numeric(self) -> bool:
        return _ip_address(self.host) is not None

    @property
    def is_loopback(self) -> bool:
        found = _ip_address(self.host)
        return found is not None and found.is_loopback


def _ip_address(host: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        return ipaddress.ip_address(host)
    except ValueError:
        return None


def _is_misread(host: str) -> bool:
    """Resolvers read 94000 as the four bytes of an address, and 010 in an address as 8."""
    try:
        socket.inet_aton(host)
    except OSError:
        return False
    return _ip_address(host) is None


def parse_address(text: str) -> Address:
    bare = re.sub(r"^https?://(.*?)/?$", r"\1", text)
    found = next(filter(None, (re.fullmatch(form, bare, re.ASCII) for form in _FORMS)), None)
    if not found or len(found["host"]) > 253 or _is_misread(found["host"]) or not 0 < int(found["port"] or 1) < 65536:
        raise ConfigError(f"'{text[:80]}' is not a valid address", "write HOST:PORT or [IPV6]:PORT")
    # Nodes listen on 127.0.0.1, even if localhost resolves to ::1 first.
    return Address("127.0.0.1" if found["host"] in ("", "localhost") else found["host"], int(found["port"] or DEFAULT_PORT))
