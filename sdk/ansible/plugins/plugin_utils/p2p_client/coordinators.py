"""The addresses of the cluster's coordinators. The command line shares the file (src/programs/cli/connection/saved_tokens.cpp).

Threads: any.
"""

from __future__ import annotations

import contextlib
import json

from .address import Address, parse_address
from .config_files import read_text
from .credentials import cache_path, write_cache
from .documents import dump
from .errors import ConfigError
from .settings import Settings

_MAX_ADDRESSES = 8


def _addresses(texts: object) -> list[Address]:
    """A damaged entry only costs its address, which the next token brings again."""
    found = []
    for text in texts[:_MAX_ADDRESSES] if isinstance(texts, list) else ():
        with contextlib.suppress(ConfigError, TypeError):
            found.append(parse_address(text))
    return found


class Coordinators:
    def __init__(self, settings: Settings) -> None:
        credential, cache_dir = settings.credential, settings.cache_dir
        self._path = cache_path(cache_dir, credential, "coordinators") if credential and cache_dir else ""
        self._configured = settings.address
        self.addresses = self._read()

    def _read(self) -> list[Address]:
        try:
            return list(dict.fromkeys(_addresses(json.loads(read_text(self._path, is_secret=True)))))
        except (ConfigError, ValueError, RecursionError):
            return []

    def _keep(self, addresses: list[Address]) -> None:
        """The configured address is never dropped, because only a known coordinator is replaced by another."""
        kept = list(dict.fromkeys(addresses))[:_MAX_ADDRESSES]
        if self._configured in addresses and self._configured not in kept:
            kept[-1] = self._configured
        self.addresses = kept

    def reload(self) -> bool:
        """Whether another program with the same credential has saved a new address."""
        known = self.addresses
        self._keep([*self._read(), *known])
        return not set(self.addresses) <= set(known)

    def add(self, listed: object, issuer: Address | None) -> None:
        """Earlier addresses stay at the end, since a context may still name one of them."""
        saved = self._read()
        merged = [*_addresses(listed), *([issuer] if issuer else []), *saved, *self.addresses]
        self._keep(merged)
        if self._path and self.addresses != saved:
            write_cache(self._path, dump(list(map(str, self.addresses))))
