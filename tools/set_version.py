#!/usr/bin/env python3
"""Copies the version in `project(...)` of CMakeLists.txt into the SDKs, the client and the Ansible collection.

Each of their folders is installed on its own, and so cannot read that file. With --check, nothing is written, and the exit
status is 1 if a copy differs.
"""

import argparse
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
PYTHON = '^__version__ = "(.*)"$'
COPIES = {
    "sdk/ansible/galaxy.yml": "^version: (.*)$",
    "sdk/ansible/plugins/plugin_utils/p2p_client/__init__.py": PYTHON,
    "sdk/client/p2p_client/__init__.py": PYTHON,
    "sdk/cpp/include/p2p/service.hpp": '^#define P2P_SDK_VERSION "(.*)"$',
    "sdk/node/package.json": '^  "version": "(.*)",$',
    "sdk/python/service_framework/__init__.py": PYTHON,
}


def find(name, pattern):
    found = re.search(pattern, (ROOT / name).read_text(encoding="utf-8"), re.MULTILINE)
    return found or sys.exit(f"{name}: no line matches {pattern}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="only compare")
    only_check = parser.parse_args().check
    version = find("CMakeLists.txt", r"^project\(p2p_admin VERSION ([0-9.]+)")[1]
    status = 0
    for name, pattern in COPIES.items():
        found = find(name, pattern)
        if found[1] == version:
            continue
        if only_check:
            print(f"{name}: has version {found[1]} instead of {version}; run tools/set_version.py")
            status = 1
        else:
            (ROOT / name).write_text(found.string[:found.start(1)] + version + found.string[found.end(1):], encoding="utf-8")
            print(f"{name}: {found[1]} -> {version}")
    return status


if __name__ == "__main__":
    sys.exit(main())
