"""Decides whether a server is a node of the cluster: its certificate must come from the cluster's CA, and name a node."""

from __future__ import annotations

import base64
import hashlib
import re
import ssl
from typing import Any, NamedTuple

from .errors import ConfigError, UntrustedServer

SERVER_NAME = "node.p2p-admin.internal"  # makes a node show its cluster certificate, and not one for browsers
_URI = re.compile("p2p://([0-9a-f]{32})/(coordinator|worker)/([a-z0-9][a-z0-9._-]{0,62})")


class Identity(NamedTuple):
    """What a node's certificate says. All is empty without TLS."""
    uri: str = ""
    cluster: str = ""
    role: str = ""
    node: str = ""


def base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def _element(der: bytes, at: int) -> tuple[int, int]:
    """Where the contents of the DER element at `at` begin and end."""
    size, begin = der[at + 1], at + 2
    if size & 0x80:
        begin += size & 0x7f
        size = int.from_bytes(der[at + 2 : begin])
    return begin, begin + size


def key_hash(certificate: bytes) -> str:
    """The fingerprint in an API key: SHA-256 of the SubjectPublicKeyInfo (RFC 5280, section 4.1). Empty if there is none."""
    try:
        at = _element(certificate, _element(certificate, 0)[0])[0]
        for _ in range(6 if certificate[at] == 0xa0 else 5):  # version, serial number, algorithm, issuer, validity, subject
            at = _element(certificate, at)[1]
        return base64url(hashlib.sha256(certificate[at : _element(certificate, at)[1]]).digest())
    except IndexError:
        return ""


def key_hashes(context: ssl.SSLContext) -> set[str]:
    return {key_hash(certificate) for certificate in context.get_ca_certs(binary_form=True)} - {""}


def _client_context() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.check_hostname = False  # nodes are identified by a URI, whatever their address is
    return context


def verifying_context(ca: str | bytes) -> ssl.SSLContext:
    """Trusts this certificate, in PEM or DER, and none of the system's."""
    context = _client_context()
    try:
        context.load_verify_locations(cadata=ca.encode("ascii", "ignore").decode() if isinstance(ca, str) else ca)
    except (ssl.SSLError, ValueError):
        raise ConfigError("the CA's certificate cannot be read", "save it again: p2p_admin ca > ca.pem") from None
    return context


def probing_context() -> ssl.SSLContext:
    """Only for a handshake that fetches the server's certificates. Nothing is ever sent on such a connection."""
    context = _client_context()
    context.verify_mode = ssl.CERT_NONE
    return context


def sent_certificates(connection: Any) -> list[bytes]:
    if hasattr(connection, "get_unverified_chain"):  # public since Python 3.13
        return list(connection.get_unverified_chain())
    return [ssl.PEM_cert_to_DER_cert(each.public_bytes()) for each in connection._sslobj.get_unverified_chain() or ()]


def identity_of(connection: ssl.SSLSocket, address: str) -> Identity:
    names: Any = (connection.getpeercert() or {}).get("subjectAltName", ())
    found = _URI.fullmatch(next((value for kind, value in names if kind == "URI"), ""))
    if not found:
        raise UntrustedServer(f"{address} is not a node of this cluster", "check the address")
    return Identity(found[0], found[1], found[2], found[3])
