"""A service `shop` that reads the variable PASSWORD, and the requests that change it."""

import concurrent.futures
import contextlib
import threading
from collections.abc import Callable, Iterator
from typing import Any

from testbed.local.hosts import python_service
from testbed.wire import Answer, expect_status, until

VARS = 'vars = { password = "PASSWORD" }\n'
SHOP = python_service("""
    async def initialize(self):
        self.offered = []

    async def config_changed(self):
        self.offered.append(self.config["password"])
        if self.config["password"].startswith("refused"):
            raise ValueError("cannot log in")

    def health_check(self):
        return {"status": "unhealthy", "reason": "no database"} if self.config["password"].startswith("harmful") else None

    @method()
    async def look(self) -> dict:
        return {"password": self.config["password"], "offered": self.offered, "pid": os.getpid()}
""", toml=VARS)


class Vars:
    """The API of one node."""

    def __init__(self, request: Callable[[str, str, object], Answer], **selectors: list[str]) -> None:
        self.request, self.selectors = request, selectors

    def ask(self, method: str, path: str, body: object = None) -> Any:
        answer = self.request(method, path, body)
        expect_status(answer.status == 200, answer)
        return answer.json

    def start(self, value: str | None, name: str = "PASSWORD", **more: object) -> str:
        """None removes the entry. Returns the path of the change."""
        what = {"remove": [name]} if value is None else {"set": [{"name": name, "value": value}]}
        body = {"for": ["shop"], "healthy_for_ms": 0, **what, **({} if "nodes" in more else self.selectors), **more}
        return f"/vars/changes/{self.ask('POST', '/vars', body)['change_id']}"

    def wait(self, path: str, status: str = "done") -> Any:
        until(lambda: self.ask("GET", path)["status"] != "running", lambda: self.request("GET", path, None), 90)
        change = self.ask("GET", path)
        assert change["status"] == status, change
        return change

    def set(self, value: str | None, status: str = "done", **more: Any) -> Any:
        return self.wait(self.start(value, **more), status)

    def look(self, target: str = "local") -> Any:
        answer = self.ask("POST", "/rpc/shop/look", {"target": target})
        expect_status(answer.get("result"), answer)
        return answer["result"]

    def wait_password(self, wanted: str) -> None:
        until(lambda: self.look()["password"] == wanted, lambda: f"{wanted}: {self.problems()}", 60)

    def problems(self) -> str:
        return "\n".join(row["text"] for row in self.ask("GET", "/cluster/problems")["summary"])

    @contextlib.contextmanager
    def load(self, targets: list[str]) -> Iterator[list[str]]:
        """Calls each target without a pause, and fails if a call does. Yields the passwords that the calls have seen."""
        seen: list[str] = []
        is_over = threading.Event()

        def call(target: str) -> None:
            while not is_over.is_set():
                seen.append(self.look(target)["password"])
        with concurrent.futures.ThreadPoolExecutor(len(targets)) as pool:
            callers = [pool.submit(call, target) for target in targets]
            try:
                yield seen
            finally:
                is_over.set()
            for caller in callers:
                caller.result()
