"""Generates web/src/api/openapi.d.ts from /openapi.json of the built program (./p2p_admin, or P2P_ADMIN).

The file is committed, so that web/ can be checked without the program. Its first line has a digest of its input and its text,
which --check compares without npm."""

import argparse
import contextlib
import hashlib
import json
import pathlib
import subprocess
import sys

from testbed import npm_packages
from testbed.local.node import Node

HERE = pathlib.Path(__file__).resolve().parent


TYPES = HERE.parents[1] / "web/src/api/openapi.d.ts"
COMMAND = "tests/run.py tests/openapi/dashboard_types.py"


def without_prose(part):
    return {key: value for key, value in part.items() if key not in ("description", "format") or not isinstance(value, str)}


def schemas_of(document):
    """The named schemas, and each unnamed response under its operationId. Results of methods count as such."""
    schemas = document["components"]["schemas"]
    for operations in document["paths"].values():
        for operation in operations.values():
            schema = operation["responses"].get("200", {}).get("content", {}).get("application/json", {}).get("schema")
            if schema and "$ref" not in schema:
                schemas[operation["operationId"]] = schema
    return json.dumps({"openapi": document["openapi"], "components": {"schemas": dict(sorted(schemas.items()))}})


def first_line(schemas, types):
    return f"// Run {COMMAND} to update this file. Digest: {hashlib.sha256((schemas + types).encode()).hexdigest()[:16]}"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="change nothing, and fail if the file is out of date")
    only_checks = parser.parse_args().check
    with contextlib.closing(Node(env={"REDIS_URL": ""})) as node:
        schemas = schemas_of(json.loads(node.get("/openapi.json").body, object_hook=without_prose))
    if only_checks:
        line, _, types = TYPES.read_text().partition("\n")
        sys.exit(0 if line == first_line(schemas, types) else f"{TYPES}: out of date; run {COMMAND} and commit the result")
    generator = npm_packages.install(HERE) / "node_modules/openapi-typescript/bin/cli.js"
    types = subprocess.check_output(["node", generator, "--default-non-nullable=false"], input=schemas, text=True, timeout=300)
    TYPES.write_text(f"{first_line(schemas, types)}\n{types}")


if __name__ == "__main__":
    main()
