"""Ed25519 signatures (RFC 8032, section 5.1), which the standard library lacks.

Python's integers do not compute in constant time. Every scalar is therefore blinded with a random multiple of the group's
order, and takes the same sequence of point operations.
"""

from __future__ import annotations

import hashlib
import os

_Point = tuple[int, int, int, int]  # extended coordinates
_P = 2**255 - 19
_ORDER = 2**252 + 27742317777372353535851937790883648493
_D = -121665 * pow(121666, -1, _P) % _P
_BASE_X = 15112221349535400772501151409588531511454012693041857206046113283949847762202
_BASE_Y = 4 * pow(5, -1, _P) % _P
_BLINDING_BYTES = 16


def _add(one: _Point, other: _Point) -> _Point:
    (x1, y1, z1, t1), (x2, y2, z2, t2) = one, other
    a, b, c, d = (y1 - x1) * (y2 - x2) % _P, (y1 + x1) * (y2 + x2) % _P, 2 * _D * t1 * t2 % _P, 2 * z1 * z2 % _P
    return (b - a) * (d - c) % _P, (d + c) * (b + a) % _P, (d - c) * (d + c) % _P, (b - a) * (b + a) % _P


def _times_base(scalar: int) -> bytes:
    """The encoded point, by a Montgomery ladder."""
    scalar += _ORDER * int.from_bytes(b"\x01" + os.urandom(_BLINDING_BYTES))
    pair = [(0, 1, 1, 0), (_BASE_X, _BASE_Y, 1, _BASE_X * _BASE_Y % _P)]
    for position in reversed(range(256 + 8 * _BLINDING_BYTES)):
        bit = scalar >> position & 1
        pair[1 - bit] = _add(pair[0], pair[1])
        pair[bit] = _add(pair[bit], pair[bit])
    x, y, z, _ = pair[0]
    inverse = pow(z, _P - 2, _P)
    return (y * inverse % _P | (x * inverse % _P & 1) << 255).to_bytes(32, "little")


def _hash(data: bytes) -> int:
    return int.from_bytes(hashlib.sha512(data).digest(), "little") % _ORDER


class SigningKey:
    def __init__(self, seed: bytes) -> None:
        digest = hashlib.sha512(seed).digest()
        self._scalar = int.from_bytes(digest[:32], "little") & (2**254 - 8) | 2**254
        self._prefix = digest[32:]
        self.public_key = _times_base(self._scalar)

    def sign(self, message: bytes) -> bytes:
        nonce = _hash(self._prefix + message)
        point = _times_base(nonce)
        return point + ((nonce + _hash(point + self.public_key + message) * self._scalar) % _ORDER).to_bytes(32, "little")
