"""Makes the pictures of the dashboard in docs/ anew: six nodes with a small shop, one of whose copies is unhealthy.

    tests/run.py tests/browser/picture.py

Run it on a machine with systemd. Elsewhere the picture says that the failed units are not known.
"""

import contextlib
import os
import pathlib
import subprocess
import threading
from collections.abc import Iterator

from browser_kit import SYSTEMCTL
from testbed import npm_packages
from testbed.local.node import Folders, Node
from testbed.wire import until

HERE = pathlib.Path(__file__).resolve().parent

CHROMIUM = os.environ.get("CHROMIUM", "/usr/bin/chromium")
PLACEMENT = {
    "control": ["reports"],
    "web-1": ["shop", "search"],
    "web-2": ["shop", "search"],
    "web-3": ["shop", "images"],
    "worker-1": ["orders", "mailer"],
    "worker-2": ["orders", "images"],
}
SERVICE = """
from service_framework import BaseService

class Run(BaseService):
    async def health_check(self):
        if (self.node_id, {name!r}) == ("web-2", "shop"):
            return {{"status": "unhealthy", "reason": "no connection to the database"}}
        return {{"status": "healthy"}}
"""


def start_node(folders: Folders, name: str, coordinator: Node | None) -> Node:
    services = folders.path / f"services-{name}"
    for service in PLACEMENT[name]:
        (services / service).mkdir(parents=True)
        (services / service / "main.py").write_text(SERVICE.format(name=service))
    place = ["--state-dir", folders.state, "--services-dir", services, "--node-id", name]
    seed = ["--coord", f"127.0.0.1:{coordinator.port}"] if coordinator else []
    env = {"REDIS_URL": "", "P2P_SERVICES_HEALTH_INTERVAL": "3s", "P2P_FACTS_DISK_FULL_PERCENT": "0",
           "PATH": f"{SYSTEMCTL}:{os.environ['PATH']}"}
    return Node("worker" if coordinator else "coordinator", folders=folders, args=[*place, *seed], flags=False, env=env)


@contextlib.contextmanager
def cluster() -> Iterator[list[Node]]:
    with contextlib.ExitStack() as stack:
        folders = stack.enter_context(contextlib.closing(Folders()))
        nodes: list[Node] = []
        for name in PLACEMENT:
            nodes.append(stack.enter_context(contextlib.closing(start_node(folders, name, nodes[0] if nodes else None))))
        until(lambda: nodes[0].get("/cluster/status").json["live_nodes"] == len(nodes), "all nodes are there", 60)
        assert nodes[0].post("/cluster/title", {"title": "production", "color": "#6d28d9"}).status == 200
        yield nodes


def call_until(done: threading.Event, node: Node) -> None:
    while not done.wait(0.02):
        node.call("system/ping")


def make() -> None:
    tools = npm_packages.install(HERE)
    with cluster() as nodes:
        done = threading.Event()
        callers = [threading.Thread(target=call_until, args=(done, node)) for node in nodes[:3]]
        for caller in callers:
            caller.start()
        try:
            subprocess.run(["node", "picture.mjs", f"http://127.0.0.1:{nodes[0].port}", HERE.parents[1] / "docs"],
                           cwd=tools, env={**os.environ, "CHROMIUM": CHROMIUM}, check=True)
        finally:
            done.set()
            for caller in callers:
                caller.join()


if __name__ == "__main__":
    make()
