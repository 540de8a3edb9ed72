"""A service that lets tests call `start_runbook` and `job`, and a command whose runs can be counted and held."""

import contextlib
import pathlib

from testbed.wire import UnixConnection, exchange, expect_status, until

SOURCE = '''import asyncio
from service_framework import BaseService, RpcError, cluster, service_method

class Run(BaseService):
    async def one(self, function, first, options):
        try:
            result = await getattr(cluster, function)(self, first, **options)
            return result._asdict() | {"nodes": [row._asdict() for row in result.nodes]} if function == "job" else result
        except RpcError as error:
            return {"error": error.data["code"], "message": error.message, **error.data}

    @service_method(public=True, timeout=100)
    async def ask(self, requests: list):
        return await asyncio.gather(*(self.one(*each) for each in requests))
'''


def source_named(name):
    return SOURCE + f"\n    SERVICE_NAME = {name!r}\n"


def refusal(result):
    """ "forbidden/paused" for an error; anything else is returned as it is."""
    if not isinstance(result, dict) or "error" not in result:
        return result
    return "/".join(filter(None, (result["error"], result.get("reason"))))


class Watcher:
    """The copy of a service on the node with this Unix socket."""

    def __init__(self, socket, name="watcher"):
        self.socket, self.name = socket, name

    def ask(self, *requests, headers=None):
        with contextlib.closing(UnixConnection(str(self.socket), timeout=100)) as node:
            token = exchange(node, "POST", "/auth/token", {"node_id": "test"}).json["access_token"]
            response = exchange(node, "POST", f"/rpc/{self.name}/ask",
                                {"params": {"requests": requests}, "target": "local", "id": "1"}, token, headers)
        expect_status(response.status == 200, response.json)
        return response.json["result"]

    def ready(self):
        until(lambda: self.ask() == [], f"{self.name} runs", 60)
        return self

    def start(self, runbook, **options):
        return self.ask(("start_runbook", runbook, options))[0]

    def job(self, job, wait=60):
        assert isinstance(job, str), job
        return self.ask(("job", job, {"wait": wait}))[0]

    def run(self, runbook, **options):
        return self.job(self.start(runbook, **options))


class Work:
    """`note` is a command that records its run, and `hold` one that then waits for `release`."""

    def __init__(self, file):
        self.file = file
        self.note = f"echo $$ >> {file}"
        self.hold = f"{self.note}; until [ -e {file}.go -o ! -e {file} ]; do sleep 0.2; done"

    def runs(self):
        return self.file.read_text().split() if self.file.exists() else []

    def wait_running(self, count):
        until(lambda: sum(pathlib.Path("/proc", pid).exists() for pid in self.runs()) == count, f"{count} commands run", 60)

    def release(self):
        pathlib.Path(f"{self.file}.go").touch()
