"""The service of accounts.py. It reports what it is, and what it can reach on its own machine."""

import asyncio
import errno
import http.client
import importlib
import json
import os
import pwd
import socket
import subprocess
import sys
from pathlib import Path
from typing import Any

from service_framework import BaseService, Errc, RpcError, cluster, service_method

VERSION = 1


def outcome(action, *arguments):
    try:
        action(*arguments)
        return "ok"
    except OSError as error:
        return errno.errorcode[error.errno]


def connect(path):
    try:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.connect(path)
    except OSError as error:
        if error.errno != errno.EPROTOTYPE:
            raise
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as connection:
            connection.connect(path)


class Run(BaseService):
    async def config_changed(self) -> None:
        """Keeps the process when its settings change."""

    @service_method(public=True)
    async def about(self) -> dict:
        return {"version": VERSION, "pid": os.getpid(), "account": pwd.getpwuid(os.getuid()).pw_name, "uid": os.getuid(),
                "unit": Path("/proc/self/cgroup").read_text().split("/")[-1].strip(),
                "data": os.path.realpath(self.data_dir), "folder": os.getcwd(), "config": self.config, "env": dict(os.environ)}

    @service_method(public=True)
    async def open(self, paths: list[str], flags: int = os.O_RDONLY) -> dict:
        return {path: outcome(lambda: os.close(os.open(path, flags))) for path in paths}

    @service_method(public=True)
    async def connect(self, paths: list[str]) -> dict:
        return {path: outcome(connect, path) for path in paths}

    @service_method(public=True)
    def shell(self, line: str) -> dict:
        ran = subprocess.run(line, shell=True, text=True, stdin=subprocess.DEVNULL, capture_output=True,
                             env=os.environ | {"DATA": str(self.data_dir)})
        return {"code": ran.returncode, "out": ran.stdout, "err": ran.stderr}

    @service_method(public=True)
    def log_in(self, route: str) -> dict:
        node = http.client.HTTPConnection("127.0.0.1", 8001, timeout=20)
        node.request("POST", route, json.dumps({"node_id": "probe"}), {"Content-Type": "application/json", "X-P2P-CSRF": "1"})
        response = node.getresponse()
        return {"status": response.status, "token": b"eyJ" in response.read() or bool(response.getheader("Set-Cookie"))}

    @service_method(public=True)
    async def ask(self, service: str, method: str, arguments: dict) -> dict:
        try:
            return {"result": await self.proxy[service][method](**arguments)}
        except RpcError as error:
            return {"refused": Errc(error.code).name}

    @service_method(public=True)
    async def append(self, text: str) -> int:
        with open(self.data_dir / "lines", "a") as lines:
            print(text, file=lines)
        return VERSION

    @service_method(public=True, timeout=120)
    async def append_later(self, file: str) -> int:
        """Appends the text of one of the package's files, once `continue` exists in the data folder."""
        await self.append("waiting")
        while not (self.data_dir / "continue").exists():
            await asyncio.sleep(0.05)
        return await self.append(Path(__file__).with_name(file).read_text())

    @service_method(public=True)
    async def swap(self, value: str) -> Any:
        before = await cluster.store_get(self, "key")
        version = await cluster.store_put(self, "key", value, before.version)
        await cluster.store_write(self, [cluster.Put("key", value, version), cluster.Put("previous", before.value)])
        return (await cluster.store_scan(self, "previous")).entries[0].value

    @service_method(public=True)
    async def report(self, text: str) -> None:
        for machine in await cluster.nodes(self):
            await (cluster.raise_problem(self, machine.id, text) if text else cluster.clear_problem(self, machine.id))

    @service_method(public=True)
    async def say(self, text: str) -> None:
        self.logger.info("logger %s", text)
        os.write(sys.__stdout__.fileno(), f"stdout {text}\n".encode())
        os.write(sys.__stderr__.fileno(), f"stderr {text}\n".encode())

    @service_method(public=True)
    async def load(self, module: str) -> dict:
        loaded = importlib.import_module(module)
        return {"word": loaded.WORD, "owner": Path(loaded.__file__).owner()}
