"""Keeps the files current with which Prometheus scrapes a cluster: targets.json, ca.pem and token.

p2p-admin-prometheus.timer runs it every minute, as a user who has logged in (docs/guide/monitoring.md). A file that cannot be
updated stays as it is, so Prometheus keeps its targets while the coordinators are off.
Example: /usr/libexec/p2p_admin/prometheus /var/lib/prometheus/p2p_admin
"""

import argparse
import base64
import json
import os
import ssl
import subprocess
import sys
import time
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPException, HTTPSConnection
from pathlib import Path
from typing import Any

PROGRAM = Path(__file__).resolve().parents[3] / "bin/p2p_admin"
RENEWALS_PER_LIFETIME = 6  # each is recorded in the audit log
SOME_ARE_OFF = 7  # an exit status of `coordinators`
Document = dict[str, Any]


class Failure(Exception):
    pass


def p2p_admin(*words: str, also_accept: int = 0) -> str:
    ran = subprocess.run([PROGRAM, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if ran.returncode not in (0, also_accept):
        raise Failure(f"p2p_admin {words[0]} failed: {ran.stderr.strip()}")
    return ran.stdout


def save(path: Path, text: str) -> bool:
    """Returns whether the file has changed. Prometheus never sees a part of it."""
    if path.exists() and path.read_bytes() == text.encode():
        return False
    partial = path.with_suffix(".new")
    with partial.open("wb") as file:
        file.write(text.encode())
        file.flush()
        os.fsync(file.fileno())
    partial.replace(path)
    return True


def address_of(node: Document) -> str:
    return ("[{address}]:{port}" if ":" in node["address"] else "{address}:{port}").format_map(node)


def is_target(node: Document) -> bool:
    """A machine that is off stays a target, so that it raises an alert, unless it is not expected back."""
    is_gone = node["status"] in ("dead", "left") and (node.get("ephemeral") or not node.get("in_inventory", True))
    return not is_gone and not node.get("dial_out") and bool(node.get("address"))


def update_targets(path: Path, nodes: list[Document]) -> None:
    groups = [{"targets": [address_of(node)], "labels": {"machine": node["node_id"]}} for node in nodes if is_target(node)]
    if save(path, json.dumps(groups, indent=1) + "\n"):
        print(f"{path}: {len(groups)} targets; left out {len(nodes) - len(groups)} that dial out or are not expected back")


def is_fresh(token: Path) -> bool:
    try:
        claims = json.loads(base64.urlsafe_b64decode(token.read_text().split(".")[1] + "=="))
        return bool(time.time() < claims["iat"] + (claims["exp"] - claims["iat"]) / RENEWALS_PER_LIFETIME)
    except (OSError, ValueError, LookupError):
        return False


def is_accepted(token: Path, address: str) -> bool:
    """Connects as Prometheus does."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(token.with_name("ca.pem"))
    context.set_alpn_protocols(["http/1.1"])
    try:
        with closing(HTTPSConnection(address, timeout=10, context=context)) as node:
            node.request("GET", "/cluster/status", headers={"Authorization": f"Bearer {token.read_text().strip()}"})
            return node.getresponse().status != HTTPStatus.UNAUTHORIZED
    except FileNotFoundError:
        return False
    except ssl.SSLCertVerificationError as error:
        raise Failure(f"{address} is not trusted: {error.verify_message}; put its CA into extra-ca.pem") from error
    except (OSError, HTTPException) as error:
        raise Failure(f"{address}: {error}") from error
    except ValueError:  # the file holds no token
        return False


def renew(token: Path, address: str) -> None:
    save(token, p2p_admin("token", "issue", "--role", "viewer", "--scope", "read:cluster", "--coord", address))


def update_token(token: Path, nodes: list[Document]) -> None:
    """A standby's token is valid only there, so it is the last resort. Its metrics still say which machines are off."""
    addresses = {node["node_id"]: address_of(node) for node in nodes if is_target(node)}
    coordinators = json.loads(p2p_admin("coordinators", "--output", "json", also_accept=SOME_ARE_OFF))["coordinators"]
    causes = []
    for row in sorted(coordinators, key=lambda row: bool(row["role"] == "standby")):
        if row["status"] != "running" or not (address := addresses.get(row["node_id"])):
            continue
        try:
            if row["role"] != "standby":
                if not is_fresh(token) or not is_accepted(token, address):
                    renew(token, address)
                return
            causes.append(f"{row['node_id']} is a standby")
            if not is_accepted(token, address):
                renew(token, address)
        except Failure as failure:
            causes.append(str(failure))
    raise Failure(f"{token}: not renewed ({'; '.join(causes) or 'no coordinator runs'}); see p2p_admin coordinators")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    folder = parser.parse_args().folder
    os.umask(0o077)
    try:
        folder.mkdir(exist_ok=True)
        nodes = json.loads(p2p_admin("nodes", "--sort", "node_id", "--output", "json"))["nodes"]
        update_targets(folder / "targets.json", nodes)
        try:
            p2p_admin("ca", "--update")
        finally:
            extra = folder / "extra-ca.pem"
            save(folder / "ca.pem", p2p_admin("ca") + (extra.read_text(errors="replace") if extra.exists() else ""))
            update_token(folder / "token", nodes)
    except (Failure, OSError) as error:
        print(error, file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
