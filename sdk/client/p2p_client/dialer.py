"""Connects to one address, as src/programs/cli/connection/transport.cpp does: to a node of this machine in network mode
over its Unix socket, over TLS if the cluster's CA is known, and otherwise over plain HTTP."""

from __future__ import annotations

import os
import socket
import ssl
from typing import Any, NamedTuple

from . import trust
from .address import Address
from .config_files import read_text
from .credentials import ApiKey
from .errors import Unreachable, UntrustedServer
from .settings import Settings
from .waiting import after, blocking
from .wire import Wire

_CONNECT_SECONDS = 10  # for each address of a host
_MAX_HOST_ADDRESSES = 16
_MAX_SOCKET_PATH = 100
_DATE_ERRORS = (9, 10)  # X509_V_ERR_CERT_NOT_YET_VALID, X509_V_ERR_CERT_HAS_EXPIRED


class _Transport(NamedTuple):
    socket_path: str = ""
    tls: ssl.SSLContext | None = None


def _choose_transport(address: Address, settings: Settings, is_repeated: bool) -> _Transport:
    state = next((folder for folder in settings.state_dirs if os.path.exists(f"{folder}/tls/ca.pem")), "")
    if state and address.is_loopback and not settings.credential:  # a credential needs the node's certificate
        path = f"{state}/nodes/{address.port}/run/api.sock"
        if os.path.exists(path):
            return _Transport(path)
        if not settings.ca:
            return _Transport()  # a node with another state directory
    ca = read_text(settings.ca_file, is_secret=False) if is_repeated and settings.ca_file else settings.ca
    ca = ca or (state and read_text(f"{state}/tls/ca.pem", is_secret=False))
    return _Transport(tls=trust.verifying_context(ca) if ca else None)


def is_on_this_machine(wire: Wire) -> bool:
    try:
        return wire.is_unix or Address(*wire.socket.getpeername()[:2]).is_loopback
    except OSError as error:
        raise wire.lost(error.strerror or "") from None


class Dialer:
    def __init__(self, address: Address, settings: Settings) -> None:
        self._address, self._settings = address, settings
        self._transport: _Transport | None = None  # kept once it has worked

    async def connect(self, deadline: float) -> Wire:
        """A connection on which nothing has been sent. With TLS, the server is a node of the cluster."""
        try:
            transport = self._transport or await self._first_transport(deadline)
            try:
                wire = await self._connect(transport, deadline)
            except ssl.SSLCertVerificationError as error:
                if error.verify_code in _DATE_ERRORS and transport.tls:
                    # A CA is trusted by its key. The saved copy of its certificate may have been renewed since.
                    transport = await self._trust_key(trust.key_hashes(transport.tls), deadline)
                else:  # the cluster's CA may have been replaced, and the file with it
                    transport = await self._first_transport(deadline, is_repeated=True)
                wire = await self._connect(transport, deadline)
        except ssl.SSLCertVerificationError as error:
            raise UntrustedServer(f"{self._address}: its certificate is not trusted: {error.verify_message}",
                                  "check the address and the clocks of both machines, and whether the CA was replaced") from None
        except (OSError, UnicodeError) as error:
            if isinstance(error, ssl.SSLError) and error.errno == ssl.SSL_ERROR_SSL and "EOF" not in str(error.reason):
                raise UntrustedServer(f"{self._address}: the TLS handshake failed: {error.reason}",
                                      "check that it is a node in network mode") from None
            raise Unreachable(f"cannot connect to {self._address}: {getattr(error, 'strerror', None) or error}",
                              f"find the cause with: p2p_admin doctor --coord {self._address}", detail={"sent": False}) from None
        self._transport = transport
        return wire

    async def _first_transport(self, deadline: float, is_repeated: bool = False) -> _Transport:
        if isinstance(self._settings.credential, ApiKey):
            return await self._trust_key({self._settings.credential.ca_key_hash}, deadline)
        return await blocking(lambda: _choose_transport(self._address, self._settings, is_repeated), may_abandon=True)

    async def _trust_key(self, hashes: set[str], deadline: float) -> _Transport:
        """Finds the CA with one of these keys among the server's certificates. The next connection is verified with it."""
        wire = await self._connect_tcp(deadline)
        try:
            sent = trust.sent_certificates(await wire.start_tls(trust.probing_context(), deadline))
        finally:
            wire.close()
        for certificate in reversed(sent):  # a new CA has two, of which the last is its own
            if trust.key_hash(certificate) in hashes:
                return _Transport(tls=trust.verifying_context(certificate))
        raise UntrustedServer(f"{self._address} belongs to a cluster with another CA, so nothing was sent to it",
                              "check the address; if the cluster's CA was replaced, create a new API key")

    async def _connect(self, transport: _Transport, deadline: float) -> Wire:
        if transport.socket_path:
            return await self._connect_unix(transport.socket_path, deadline)
        wire = await self._connect_tcp(deadline)
        try:
            if transport.tls:
                wire.identity = trust.identity_of(await wire.start_tls(transport.tls, deadline), wire.name)
        except BaseException:
            wire.close()
            raise
        return wire

    async def _connect_unix(self, path: str, deadline: float) -> Wire:
        if len(os.fsencode(path)) <= _MAX_SOCKET_PATH:
            return await self._open(socket.AF_UNIX, path, deadline)
        folder = os.open(os.path.dirname(path), os.O_RDONLY | os.O_DIRECTORY)
        try:
            return await self._open(socket.AF_UNIX, f"/proc/self/fd/{folder}/{os.path.basename(path)}", deadline)
        finally:
            os.close(folder)

    async def _connect_tcp(self, deadline: float) -> Wire:
        def resolve() -> list[Any]:
            return socket.getaddrinfo(*self._address, type=socket.SOCK_STREAM)[:_MAX_HOST_ADDRESSES]

        *others, last = resolve() if self._address.is_numeric else await blocking(resolve, may_abandon=True)
        for family, _, _, _, place in others:
            try:
                return await self._open(family, place, deadline)
            except OSError:
                continue
        return await self._open(last[0], last[4], deadline)

    async def _open(self, family: int, place: Any, deadline: float) -> Wire:
        wire = Wire(socket.socket(family), str(self._address))
        try:
            await wire.connect(place, min(deadline, after(_CONNECT_SECONDS)))
        except BaseException:
            wire.close()
            raise
        return wire
