"""The service in node_probe/, for tests that compare the Node.js test kit with a node."""

import contextlib
import json
import pathlib
import shutil
import subprocess
import unittest

PROBE = pathlib.Path(__file__).resolve().with_name("node_probe")
SDK = PROBE.parents[2] / "sdk/node"
needed = unittest.skipUnless(shutil.which("node"), "Node.js is not installed (apt install nodejs)")


def install_probe(node):
    """Returns the service's name."""
    node.folders.put("probe_js", {name: (PROBE / name).read_text() for name in ("main.js", "service.toml")})
    return "probe_js"


@contextlib.contextmanager
def probe_in_kit():
    """Yields a function of the method and its arguments."""
    def send(*request):
        print(json.dumps(request), file=kit.stdin, flush=True)
        return json.loads(kit.stdout.readline())
    command = ["node", "--require", SDK / "dist/register.js", PROBE / "kit.js"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8") as kit:
        yield send
    assert kit.returncode == 0, kit.returncode
