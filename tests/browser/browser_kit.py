"""The base of the tests that open the dashboard in Chromium."""

import os
import pathlib
import shutil
import subprocess
import unittest

from testbed import npm_packages
from testbed.local.node import Folders, Node

HERE = pathlib.Path(__file__).resolve().parent
SYSTEMCTL = HERE.parent / "guide/programs"  # a stand-in
CHROMIUM = shutil.which("chromium") or shutil.which("chromium-browser")
# Text that would do something if the page took it for markup.
SERVICE = """
import logging
from dataclasses import dataclass
from typing import Optional
from service_framework import BaseService, progress, service_method

@dataclass
class Place:
    city: str

class Run(BaseService):
    @service_method(description="Says <b>hello</b> <img src=x onerror=document.title='broken'>", public=True, role="viewer")
    async def greet(self, name: str, times: int = 1, at: Optional[Place] = None) -> dict:
        if times > 3:
            raise ValueError("that is too often")
        logging.getLogger("greeter").warning("greeted <img src=x onerror=document.title='broken'> %s", name)
        return {"rows": [{"name": name, "number": number} for number in range(times)]}

    @service_method(description="Takes secrets", public=True, role="viewer", secret="phrase")
    async def enter(self, user: str, phrase: str, door_password: str = "") -> str:
        return user

    @service_method(description="Only administrators", public=True, role="admin")
    async def secret(self) -> int:
        return 42
"""


@unittest.skipUnless(CHROMIUM, "chromium is not installed")
class BrowserCase(unittest.TestCase):
    def setUp(self):
        self.tools = npm_packages.install(HERE)
        self.folders = Folders()
        self.addCleanup(self.folders.close)

    def node(self, role, *args, **more):
        env = {"REDIS_URL": "", "P2P_FACTS_DISK_FULL_PERCENT": "0", **more.pop("env", {})}
        node = Node(role, folders=self.folders, args=args, env=env, **more)
        self.addCleanup(node.close)
        return node

    def in_browser(self, steps, node, **env):
        done = subprocess.run(
            ["node", "--test", "--test-reporter=spec", steps],
            cwd=self.tools,
            env={**os.environ, "P2P_URL": f"http://127.0.0.1:{node.port}", "CHROMIUM": CHROMIUM, **env},
            capture_output=True,
            text=True,
            timeout=800,
            check=False,
        )
        self.assertEqual(done.returncode, 0, done.stdout[-8000:] + done.stderr[-2000:])
        return done.stdout
