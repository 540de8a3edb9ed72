"""A real browser with the headers that the node sends: it logs in, and the page of a service works in its frame.

Needs chromium on the PATH; without it all tests are skipped."""

import os
import shutil
import subprocess
import tempfile
import unittest

from testbed.local import node as harness
from testbed.local.node import Folders, Node, die_with
from testbed.wire import until

CHROMIUM = shutil.which("chromium") or shutil.which("chromium-browser")
# It talks to the node alone, and stays open until the test ends it.
OPTIONS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
           "--disable-component-update", "--disable-sync", "--disable-extensions", "--remote-debugging-port=0",
           "--host-resolver-rules=MAP * ~NOTFOUND , EXCLUDE 127.0.0.1"]  # fmt: skip
SERVICE = """
from service_framework import BaseService, service_method

class Run(BaseService):
    found = None

    @service_method(public=True, role="viewer")
    async def greet(self, name: str) -> str:
        return "hello " + name

    @service_method(public=True, role="viewer")
    async def report(self, found: dict) -> None:
        self.found = found

    @service_method(public=True, role="viewer")
    async def reported(self) -> dict | None:
        return self.found
"""
# What the node's own page does for the frame, in a few lines.
HOST = """
const post = (path, body, more) => fetch(path, {method: "POST", body: JSON.stringify(body),
  headers: {"Content-Type": "application/json", ...more}}).then((answer) => answer.json());
const session = post("../auth/session", {role: "viewer"});
const event = session.then(() => new Promise((resolve) => {
  new EventSource("../events?since=1h").addEventListener("service", ({type}) => resolve(type));
}));
addEventListener("message", async ({source, origin, data}) => {
  if (source !== frames[0]) return;
  const {role} = await session;
  if (data.method === "hello.report") Object.assign(data.params.found, {role, origin, event: await event});
  const {result, error} = await post("../rpc/" + data.method, {params: data.params}, {"X-P2P-CSRF": "1"});
  const answer = error ? {error: {...error.data, message: error.message}} : {result};
  source.postMessage({p2p: 1, id: data.id, ...answer}, "*");
});
"""
INDEX = '<!doctype html><script src="app.js"></script><iframe src="services/hello/"></iframe>'
PAGE = {
    "main.py": SERVICE,
    "ui/index.html": """<!doctype html><link rel="stylesheet" href="style.css"><script src="../../p2p.js"></script>
<script>document.title = "inline"</script><p>text</p><script src="page.js"></script>""",
    "ui/style.css": "p { color: rgb(1, 2, 3) }",
    "ui/page.js": """
const outcome = (promise) => promise.then((value) => value, (error) => error.name === "Error" ? error.code : error.name);
addEventListener("load", async () => {
  p2p.call("hello.report", {found: {
    style: getComputedStyle(document.querySelector("p")).color,
    inline_script: document.title,
    call: await outcome(p2p.call("hello.greet", {name: "frame"})),
    wrong_call: await outcome(p2p.call("hello.greet", {nmae: "frame"})),
    request: await outcome(fetch("../../../services").then(() => "sent")),
    storage: await outcome((async () => localStorage.length)()),
  }});
});
""",
}


@unittest.skipUnless(CHROMIUM, "chromium is not installed")
class Browser(unittest.TestCase):
    def open(self, url):
        profile = tempfile.TemporaryDirectory()
        self.addCleanup(profile.cleanup)
        sandbox = ["--no-sandbox"] if os.geteuid() == 0 else []
        browser = subprocess.Popen(
            [CHROMIUM, *OPTIONS, *sandbox, f"--user-data-dir={profile.name}", url],
            env={**os.environ, "HOME": profile.name},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            preexec_fn=die_with(os.getpid()),
        )
        self.addCleanup(browser.communicate, timeout=30)  # also waits for its children, which write to the profile
        self.addCleanup(browser.terminate)

    def test_a_page_logs_in_and_shows_the_page_of_a_service(self):
        folders = Folders()
        self.addCleanup(folders.close)
        own_page = folders.path / "page"
        own_page.mkdir()
        (own_page / "index.html").write_text(INDEX)
        (own_page / "app.js").write_text(HOST)
        folders.put("hello", PAGE)
        node = Node(folders=folders, args=["--ui-dir", own_page])
        self.addCleanup(node.close)
        node.wait_call("hello/greet", {"name": "x"})
        self.open(f"http://127.0.0.1:{node.port}/")
        found = until(lambda: node.call("hello/reported"), lambda: "the page reports\n" + node.log()[-5000:], 60)
        self.assertEqual(
            found,
            {
                "role": "viewer",
                "event": "service",
                "origin": "null",
                "style": "rgb(1, 2, 3)",
                "inline_script": "",
                "call": "hello frame",
                "wrong_call": "invalid_params",
                "request": "TypeError",
                "storage": "SecurityError",
            },
        )


if __name__ == "__main__":
    harness.main()
