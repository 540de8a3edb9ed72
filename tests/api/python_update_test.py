"""After an update of Python, a restart reuses the virtual environments that still work, and rebuilds the others."""

import sys

from testbed.local import node as harness
from testbed.local.node import Node
from testbed.local.program_wheel import files_with_wheel
from testbed.wire import until

WHEEL = "tiny-1-py3-none-any.whl"
SERVICE = """import os, tiny
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True)
    async def ask(self) -> str:
        return os.path.realpath(tiny.__file__)
"""


class PythonUpdate(harness.unittest.TestCase):
    def setUp(self):
        self.folders = harness.Folders()
        self.addCleanup(self.folders.close)
        self.index, self.python = self.folders.path / "index", self.folders.path / "python3"
        self.index.mkdir()
        self.publish()
        self.python.write_text(f'#!/bin/sh\nexec {sys.executable} "$@"\n')
        self.python.chmod(0o755)
        settings = f'python = "{self.python}"\n'
        program = files_with_wheel()["service.toml"]
        self.folders.supply("script", {"main.py": SERVICE, "service.toml": settings, "requirements.txt": "tiny==1\n"})
        self.folders.supply("program", {"service.toml": settings + program, "requirements.txt": "tiny==1\n"})
        self.node = None
        self.addCleanup(lambda: self.node and self.node.close())

    def publish(self):
        (self.index / WHEEL).write_bytes(files_with_wheel()[f"wheels/{WHEEL}"])

    def stop(self):
        self.node.stop()
        self.node.close()

    def start(self):
        self.node = Node(folders=self.folders, env={"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(self.index)})

    def serve(self):
        """Starts and stops a node, and returns the file from which the package was imported."""
        self.start()
        self.node.wait_service("program", lambda entry: "process" in entry, seconds=120)
        imported = self.node.wait_call("script/ask", seconds=120)
        self.stop()
        return imported

    def links(self):
        return [path for path in (self.folders.state / "venv").iterdir() if path.is_symlink()]

    def test_an_environment_is_reused_until_it_no_longer_works(self):
        first = self.serve()
        (self.index / WHEEL).unlink()
        self.python.touch()
        self.assertEqual(self.serve(), first)

        with self.subTest("release 1.4.0 has built it, and Python was updated before the node"):
            for link in self.links():
                link.unlink()
            self.python.touch()
            self.assertEqual(self.serve(), first)

        with self.subTest("its packages are those of another minor version"):
            [packages] = (self.links()[0] / "lib").iterdir()
            packages.rename(packages.with_name("python3.1"))
            self.python.touch()
            self.start()
            failed = self.node.wait_service("script", lambda entry: entry["status"] == "failed", seconds=120)
            self.assertEqual(failed["reason"]["step"], "dependencies")
            until(lambda: self.node.service("program")["status"] == "failed", self.node.log, 120)
            self.stop()
            self.publish()
            self.assertNotEqual(second := self.serve(), first)

        with self.subTest("its interpreter is gone"):
            for interpreter in (self.folders.state / "venv").glob("*/bin/python"):
                interpreter.unlink(missing_ok=True)
            self.assertEqual(self.serve(), second)


if __name__ == "__main__":
    harness.main()
