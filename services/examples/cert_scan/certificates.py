"""Finds the PEM certificates in folders, and reads them with the openssl command."""

from __future__ import annotations

import hashlib
import os
import re
import ssl
import subprocess
from typing import Any

PEM = re.compile(r"-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----")
MOST_BYTES = 1024 * 1024


def find(folders: list[str]) -> tuple[list[dict[str, Any]], list[str]]:
    """Returns each certificate once, ordered by expiry, and a message for everything that could not be read."""
    found: dict[str, dict[str, Any]] = {}
    errors: list[str] = [] if any(folders) else ["CERT_FOLDERS names no folder"]

    def note_folder(error: OSError) -> None:
        errors.append(f"{printable(error.filename)}: cannot read the folder: {error.strerror}")

    for top in filter(None, folders):
        for folder, _, names in os.walk(top, onerror=note_folder):
            for path in (os.path.join(folder, name) for name in sorted(names) if name.endswith((".pem", ".crt"))):
                shown = printable(path)
                try:
                    for certificate in map(describe, blocks_in(path)):
                        found.setdefault(certificate["id"], {**certificate, "path": shown})
                except (OSError, ValueError, subprocess.TimeoutExpired) as error:
                    errors.append(f"{shown}: {error}")
    return sorted(found.values(), key=lambda each: int(each["expires"])), errors


def printable(path: str) -> str:
    return os.fsencode(path).decode(errors="replace")


def blocks_in(path: str) -> list[str]:
    if os.path.getsize(path) > MOST_BYTES or not os.path.isfile(path):
        raise ValueError("not a regular file of at most 1 MiB")
    with open(path, encoding="latin-1") as file:
        text = file.read()
    blocks = PEM.findall(text)
    if "-----BEGIN " not in text or len(blocks) != text.count("-----BEGIN CERTIFICATE-----"):
        raise ValueError("not a complete PEM file")
    return blocks


def describe(pem: str) -> dict[str, Any]:
    ran = subprocess.run(["openssl", "x509", "-noout", "-subject", "-enddate", "-nameopt", "RFC2253"],
                         input=pem, capture_output=True, text=True, timeout=10)
    if ran.returncode:
        raise ValueError("not a valid certificate")
    subject, end = (line.partition("=")[2].strip() for line in ran.stdout.splitlines())
    digest = hashlib.sha256(ssl.PEM_cert_to_DER_cert(pem)).hexdigest()
    return {"id": digest[:16], "subject": subject, "expires": ssl.cert_time_to_seconds(end)}
