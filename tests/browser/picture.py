"""Makes the pictures of the dashboard in docs/ anew: four nodes, one of which has just died, with the README's services.

    tests/run.py tests/browser/picture.py
"""

import os
import pathlib
import re
import subprocess
import threading

from testbed import npm_packages
from testbed.local.node import Folders, Node
from testbed.wire import until

HERE = pathlib.Path(__file__).resolve().parent

CHROMIUM = os.environ.get("CHROMIUM", "/usr/bin/chromium")


def put_services_of_readme(folders):
    readme = (HERE.parents[1] / "README.md").read_text(encoding="utf-8")
    for name, file, text in re.findall(r"(?s)file services/(\w+)/(\S+) -->\n```\w+\n(.*?)```", readme):
        folders.put(name, {file: text})


def call_until(done, node):
    while not done.wait(0.02):
        node.call("system/ping")


def make():
    folders = Folders()
    put_services_of_readme(folders)
    tools = npm_packages.install(HERE)
    options = {"folders": folders, "env": {"REDIS_URL": ""}}
    nodes = [Node(args=["--node-id", "control"], **options)]
    join = ["--coord", f"127.0.0.1:{nodes[0].port}", "--node-id"]
    nodes += [Node(role="worker", args=[*join, name], **options) for name in ("web-1", "web-2", "db-1")]
    until(lambda: nodes[0].get("/cluster/status").json["live_nodes"] == len(nodes), "all nodes are there", 60)
    done = threading.Event()
    callers = [threading.Thread(target=call_until, args=(done, node)) for node in nodes[:3]]
    for caller in callers:
        caller.start()
    nodes[3].process.kill()
    url = f"http://127.0.0.1:{nodes[0].port}"
    subprocess.run(
        ["node", "picture.mjs", url, HERE.parents[1] / "docs"], cwd=tools, env={**os.environ, "CHROMIUM": CHROMIUM}, check=True
    )
    done.set()
    for caller in callers:
        caller.join()
    for node in nodes:
        node.close()
    folders.close()


if __name__ == "__main__":
    make()
