"""Encodes and decodes JSON Web Tokens, valid and invalid ones."""

import base64
import hashlib
import hmac
import json
import secrets
import time

SECRET = "kX7-vQ2mZ9tLw4RbN8sYc3HdJ6gFp1Ua5eTo0iBqVnM"


def encode(data):
    if not isinstance(data, bytes):
        data = json.dumps(data, separators=(",", ":")).encode()
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def decode(part):
    return json.loads(base64.urlsafe_b64decode(part + "=" * (-len(part) % 4)))


def signed_for(other, instance, sender, method, target, body=b"", secret=SECRET, **changes):
    """What the node `sender` signs for one request to this start of the node `other`; `changes` of the claims."""
    head, claims = (decode(part) for part in other.token().split(".")[:2])
    asked = hashlib.sha256(f"{method} {target}\n".encode() + body).digest()
    now = int(time.time())
    claims |= {"aud": f"p2p-node:{other.id}:{instance}", "sub": sender, "role": "node", "jti": secrets.token_hex(16),
               "iat": now, "nbf": now, "exp": now + 30, "req": encode(asked)}
    return hs256(head, {**claims, **changes}, secret.encode())


def hs256(header, claims, secret):
    text = f"{encode(header)}.{encode(claims)}"
    return f"{text}.{encode(hmac.new(secret, text.encode(), hashlib.sha256).digest())}"
