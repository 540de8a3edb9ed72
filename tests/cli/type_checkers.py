"""Runs mypy and tsc. They must report an error on every line that ends with the comment "wrong", and on no other line."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import unittest

from session import PROGRAM
from testbed import npm_packages

SDK = pathlib.Path(__file__).resolve().parents[2] / "sdk"
PYTHON_PATH = f"{SDK / 'python'}:{SDK / 'client'}"


def reveal_errors(stubs):
    """Lets mypy report errors in the generated file itself, except for the intended ones."""
    intended = 'disable-error-code="empty-body, no-overload-impl, override, misc"'
    stubs.write_text(stubs.read_text().replace("ignore-errors", intended, 1))


def check_python(case, folder, *files):
    if shutil.which("mypy") is None:
        raise unittest.SkipTest("mypy is not installed (apt install mypy)")
    cache = PROGRAM.parent / "mypy" / type(case).__name__
    compare(case, folder, files, ["mypy", "--strict", "--cache-dir", cache, *files], r"^(\S+):(\d+): error")


def check_typescript(case, folder, *files):
    tsc = npm_packages.install(SDK / "node") / "node_modules/.bin/tsc"
    package = folder / "node_modules/p2p-admin-service"
    shutil.copytree(SDK / "node/dist", package / "dist")
    shutil.copy(SDK / "node/package.json", package)
    options = {"strict": True, "noEmit": True, "target": "es2022", "module": "nodenext", "types": []}
    (folder / "tsconfig.json").write_text(json.dumps({"compilerOptions": options}))
    compare(case, folder, files, [tsc, "--pretty", "false"], r"^(\S+)\((\d+),\d+\): error")


def compare(case, folder, files, command, pattern):
    done = subprocess.run(command, cwd=folder, env={**os.environ, "MYPYPATH": PYTHON_PATH}, capture_output=True, text=True,
                          timeout=280, check=False)
    wrong = {(name, str(number)) for name in files for number, line in enumerate((folder / name).read_text().split("\n"), 1)
             if line.endswith(("# wrong", "// wrong"))}
    case.assertTrue(wrong)
    case.assertEqual(set(re.findall(pattern, done.stdout, re.M)), wrong, done.stdout + done.stderr)
