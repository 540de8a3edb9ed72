"""A login key, for tests that log in over HTTP as the dashboard does. It builds the bodies, and sends nothing."""

import base64
import hashlib
import json
import secrets
import time
import urllib.parse

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat


def base64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def query_of(address):
    return dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(address).query))


class LoginKey:
    def __init__(self, device):
        self.device, self.secret = device, Ed25519PrivateKey.generate()
        self.public = self.secret.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)

    def sign(self, text):
        return base64url(self.secret.sign(text.encode()))

    def claim(self, token):
        """For POST /auth/claim."""
        _, token_id, secret, _ = token.split(".")
        return {"token_id": token_id, "secret": secret, "public_key": base64url(self.public), "device": self.device}

    def start(self, redirect_uri="http://127.0.0.1:8019/callback"):
        """For POST /auth/sso/start."""
        return {"public_key": base64url(self.public), "redirect_uri": redirect_uri, "device": self.device}

    def finish(self, address):
        """For POST /auth/sso/finish, from the address to which the provider has redirected."""
        query = query_of(address)
        return query | {"signature": self.sign(f"p2p-sso\n{query['state']}\n{query.get('code', '')}")}

    def assertion(self, login, coordinator, method):
        """The credential for POST /auth/token. `login` is the response that has registered the key; `method` is key or sso."""
        cluster, now = f"p2p://{login['cluster_id']}", int(time.time())
        header = {"alg": "EdDSA", "typ": "at+jwt", "kid": base64url(hashlib.sha256(self.public).digest())[:16]}
        claims = {"iss": cluster, "aud": f"{cluster}/coordinator/{coordinator}", "sub": login["user"], "iat": now, "nbf": now,
                  "exp": now + 60, "jti": secrets.token_urlsafe(16), "amr": [method], "role": "viewer"}
        text = ".".join(base64url(json.dumps(part).encode()) for part in (header, claims))
        return f"{text}.{self.sign(text)}"
