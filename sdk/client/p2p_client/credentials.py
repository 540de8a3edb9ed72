"""What a client exchanges for access tokens: the key of `p2p_admin login`, or an API key. And the tokens that it has saved."""

from __future__ import annotations

import base64
import contextlib
import hashlib
import os
import re
import sys
import time
from dataclasses import dataclass, field

from .config_files import checked_token, read_text, read_toml
from .documents import dump, member, number, parse
from .errors import ConfigError, P2PError, UntrustedServer
from .trust import Identity, base64url

_SIGNATURE_SECONDS = 60  # the longest that nodes accept


@dataclass(frozen=True)
class Login:
    user: str
    cluster: str
    secret: bytes = field(repr=False)
    sso_file: str = ""  # of a single sign-on; empty for a local user

    def current(self) -> Login:
        """Each single sign-on has a new key. A program that is still running continues with the same user's next one."""
        with contextlib.suppress(ConfigError):
            saved = _read_login_file(self.sso_file) if self.sso_file else None
            if saved and saved.sso_file and (saved.user, saved.cluster) == (self.user, self.cluster):
                return saved
        return self

    def proof_for(self, node: Identity) -> str:
        """A signature that only this node accepts."""
        if node.cluster != self.cluster:
            raise UntrustedServer(f"{self.user} is logged in to the cluster {self.cluster[:8]}, but the node that responded "
                                  f"belongs to {node.cluster[:8] or 'no cluster'}", "check the address and the context")
        if self.sso_file and node.role != "coordinator":
            raise UntrustedServer(f"{node.node} is not a coordinator; only coordinators accept a single sign-on",
                                  "connect to a coordinator, which reaches all nodes")
        try:  # only here, because the import is slow, and other credentials work without the package
            from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
            from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
        except ImportError as error:
            raise ConfigError(f"the login of {self.user} needs the package cryptography, which {sys.executable} cannot import",
                              "install it (Debian: apt install python3-cryptography), or use an API key") from error
        key, now = Ed25519PrivateKey.from_private_bytes(self.secret), int(time.time())
        public_key = key.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)
        header = {"alg": "EdDSA", "typ": "at+jwt", "kid": base64url(hashlib.sha256(public_key).digest())[:16]}
        claims = {"iss": f"p2p://{self.cluster}", "aud": node.uri, "sub": self.user, "iat": now, "nbf": now,
                  "exp": now + _SIGNATURE_SECONDS, "jti": base64url(os.urandom(16)), "amr": ["sso" if self.sso_file else "key"],
                  "role": "viewer"}  # required, but ignored: the node looks up the role of this user
        text = f"{base64url(dump(header))}.{base64url(dump(claims))}"
        return f"{text}.{base64url(key.sign(text.encode()))}"


@dataclass(frozen=True)
class ApiKey:
    ca_key_hash: str
    secret: bytes = field(repr=False)

    def proof_for(self, node: Identity) -> str:
        if node.role != "coordinator":
            raise UntrustedServer(f"{node.node or 'the server'} is not the coordinator, so the API key was not sent to it",
                                  "connect to the coordinator")
        return self.secret.decode()


def api_key_in(token: str) -> ApiKey | None:
    """None for an access token."""
    if not token.startswith("p2pk1."):
        return None
    found = re.fullmatch(r"p2pk1\..{12}\.[\w-]{43}\.([\w-]{43})", token, re.ASCII)
    if not found:
        raise ConfigError("the API key is incomplete or was changed", "copy the whole key again")
    return ApiKey(found[1], token.encode())


def read_login(config_dir: str, context: str) -> Login | None:
    return _read_login_file(f"{config_dir}/logins/{context}.toml")


def _read_login_file(path: str) -> Login | None:
    table = read_toml(path)
    if table is None:
        return None
    user, cluster, key = (value if isinstance(value := table.get(name), str) else "" for name in ("user", "cluster", "key"))
    if not user or not cluster or not re.fullmatch(r"[\w-]{43}", key, re.ASCII):
        raise ConfigError(f"{path}: is damaged, so nobody is logged in", "log in again: p2p_admin login HOST:PORT --claim TOKEN")
    return Login(user, cluster, base64.urlsafe_b64decode(key + "="), path if "sso_port" in table else "")


def role_in(token: str) -> str:
    """What the client's own access token says; empty if it cannot be read."""
    try:
        return member(parse(base64.urlsafe_b64decode(token.split(".")[1] + "==")), "role", str)
    except (P2PError, IndexError, ValueError):
        return ""


@dataclass(frozen=True)
class Token:
    text: str = field(repr=False)
    issuer: str  # the URI of the node, which alone may get the token
    renew_at: float  # by the wall clock, which also advances while a laptop sleeps

    def is_good_for(self, node: Identity) -> bool:
        return self.issuer == node.uri and time.time() < self.renew_at


def cache_path(cache_dir: str, credential: Login | ApiKey, name: str) -> str:
    return f"{cache_dir}/token-{hashlib.sha256(credential.secret).hexdigest()[:16]}-{name}"


def write_cache(path: str, content: bytes) -> None:
    """Atomic. A failure is ignored, because the next token request brings the content again."""
    staged = f"{path}.{os.urandom(8).hex()}"
    try:
        os.makedirs(os.path.dirname(path), 0o700, exist_ok=True)
        with open(os.open(staged, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as file:
            file.write(content)
        os.replace(staged, path)
    except OSError:
        with contextlib.suppress(OSError):
            os.unlink(staged)


class SavedToken:
    """Spares short programs a token request each. The file's name begins as those of the command line's tokens do, so that
    `p2p_admin logout` deletes it. A cache that cannot be used only costs that request."""

    def __init__(self, cache_dir: str, credential: Login | ApiKey, address: str) -> None:
        self._path = cache_path(cache_dir, credential, f"{hashlib.sha256(address.encode()).hexdigest()[:16]}.python")

    def read(self) -> Token | None:
        try:
            saved = parse(read_text(self._path, is_secret=True).encode())
            return Token(checked_token(member(saved, "token", str), ""), member(saved, "issuer", str), number(saved, "renew_at"))
        except P2PError:
            return None

    def write(self, token: Token) -> None:
        write_cache(self._path, dump({"token": token.text, "issuer": token.issuer, "renew_at": token.renew_at}))
