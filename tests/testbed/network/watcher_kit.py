"""The service `watcher`, which passes a test's calls on to `_node`."""

import json

from testbed.wire import until

SOURCE = '''import os
from typing import Any
from service_framework import BaseService, RpcError, cluster, service_method

class Run(BaseService):
    @service_method(public=True)
    async def ask(self, method: str, args: dict) -> Any:
        if method == "pid":
            return os.getpid()
        try:
            return await cluster._call(self, method, **args)
        except RpcError as error:
            return {"error": error.data["code"], "message": str(error), "data": error.data}
'''


def deploy(coordinator, *options, settings="", version=1):
    folder = coordinator.home / "watcher"
    folder.mkdir(exist_ok=True)
    (folder / "main.py").write_text(f"{SOURCE}# version {version}\n")
    (folder / "service.toml").write_text(settings)
    coordinator.run("deploy", "./watcher", "--healthy-for", "0s", "--yes", *options)


def ask(machine, method, **args):
    """An error of `_node` is returned as a dict."""
    return machine.json("call", "watcher.ask", "--target", "local", "--data", json.dumps({"method": method, "args": args}))


def wait_running(machine, other_than=None):
    until(lambda: ask(machine, "pid") != other_than, machine.text, 90)
