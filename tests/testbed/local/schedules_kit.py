"""For tests of schedules: a wall clock that the test moves, and the routes of runbooks."""

import contextlib
import datetime
import os
import pathlib
import time
from typing import Any

from testbed.local.node import PROGRAM
from testbed.wire import UnixConnection, exchange, expect_status, until


def seconds(text: str) -> int:
    return int(datetime.datetime.fromisoformat(text).timestamp())


class Clock:
    """Of the nodes that are started with `env`. It begins just after the next full hour."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.file, self.offset = folder / "clock", 0
        self.env = {"LD_PRELOAD": str(PROGRAM.parent / "p2p_other_day.so"), "DAYS_AHEAD_FILE": str(self.file),
                    "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0:handle_abort=1"}
        self.next_hour(30)

    def now(self) -> float:
        return time.time() + self.offset

    def set(self, to: int) -> int:
        self.offset = to - int(time.time())
        draft = self.file.with_suffix(".new")
        draft.write_text(f"{self.offset}s")
        draft.chmod(0o644)
        draft.replace(self.file)
        return to

    def next_hour(self, past: int = 0) -> int:
        """Moves to that many seconds past the next full hour, and returns the hour."""
        return self.set((int(self.now()) // 3600 + 1) * 3600 + past) - past


class Schedules:
    def __init__(self, socket: pathlib.Path) -> None:
        self.socket = socket

    def ask(self, method: str, path: str, body: object = None, status: int = 200) -> Any:
        """With a new token, since the clock jumps."""
        with contextlib.closing(UnixConnection(str(self.socket))) as node:
            token = exchange(node, "POST", "/auth/token", {"node_id": "test"}).json.get("access_token")
            answer = exchange(node, method, path, body, token)
        expect_status(answer.status == status, answer)
        return answer.json

    def set(self, name: str, command: str, select: object = None, **schedule: object) -> None:
        job = {"command": command} | ({"select": select} if select else {})
        self.ask("POST", "/runbooks", {"runbooks": [{"name": name, "job": job, "schedule": {"cron": "@hourly"} | schedule}]})

    def show(self, name: str) -> Any:
        return self.ask("GET", f"/runbooks/{name}")["schedule"]

    def wait(self, name: str, due: int, *results: str) -> Any:
        """Returns that run once it has one of the results."""
        return until(lambda: [run for run in self.show(name)["recent"]
                              if seconds(run["due"]) == due and run["result"] in results],
                     lambda: f"{results} at {time.asctime(time.gmtime(due))}: {self.show(name)}", 120)[0]

    def problems(self) -> str:
        return str(self.ask("GET", "/cluster/problems")["summary"])
