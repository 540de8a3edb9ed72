"""The page of a node in Chromium, with real nodes; the .mjs files have the steps."""

import os

from browser_kit import SERVICE, SYSTEMCTL, BrowserCase
from testbed.local.node import PROGRAM, Node, main
from testbed.wire import until

PRICES = {
    "main.py": """
from typing import Optional
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True)
    async def change(self, rate: float = 0, serial: int = 0, more: Optional[dict] = None) -> dict:
        return {"got": f"{rate:g} {serial} {more}", "serial": serial}

    @service_method(public=True, secret="phrase")
    async def unlock(self, phrase: str, password: str) -> str:
        return "opened" if phrase == password == "hidden" else "closed"
""",
    "ui/index.html": """<!doctype html><script src="../../p2p.js"></script><script src="page.js" defer></script>
<form><button>Save</button><output></output></form><form method="post" action="/health"><button>Post</button></form>
<a id="blob" download="blob.csv">Blob</a> <a href="data:text/csv,c,d" download="data.csv">Data</a>
<a href="list.txt" download>File</a> <a href="list.txt?v=2" download="Zo&euml;'s list.txt"><b>Renamed</b></a>
<a href="/auth/session" download>Session</a>""",
    "ui/list.txt": "e,f",
    "ui/page.js": """document.forms[0].onsubmit = async (event) => {
  event.preventDefault();
  const {serial} = await p2p.call("prices.change", {serial: 2n ** 63n - 1n}, {bigint: true});
  document.querySelector("output").textContent = serial;
};
document.getElementById("blob").href = URL.createObjectURL(new Blob(["a,b"]));""",
}


class Dashboard(BrowserCase):
    def test_in_a_browser(self):
        self.folders.put("greeter", {"main.py": SERVICE})
        coordinator = self.node("coordinator")
        worker = self.node("worker", "--coord", f"127.0.0.1:{coordinator.port}")
        until(lambda: len(coordinator.get("/methods/greeter/greet").json.get("nodes", [])) == 2, "both nodes greet", 60)
        names = {"P2P_NODE": coordinator.id, "P2P_WORKER": worker.id, "P2P_WORKER_PID": str(worker.pid)}
        names["P2P_SERVICES"] = str(self.folders.services)
        self.in_browser("dashboard.mjs", coordinator, **names)

    def two_nodes_with(self, method: str) -> tuple[Node, Node]:
        coordinator = self.node("coordinator")
        worker = self.node("worker", "--coord", f"127.0.0.1:{coordinator.port}")
        until(lambda: len(coordinator.get(f"/methods/{method}").json.get("nodes", [])) == 2, "both nodes offer it", 60)
        return coordinator, worker

    def test_forms(self) -> None:
        self.folders.put("prices", PRICES)
        coordinator, worker = self.two_nodes_with("prices/change")
        self.in_browser("forms.mjs", coordinator, P2P_WORKER=worker.id)

    def test_the_copies_of_a_service(self) -> None:
        self.folders.put("greeter", {"main.py": SERVICE})
        coordinator, worker = self.two_nodes_with("greeter/greet")
        coordinator.post("/vars", {"set": [{"name": "HOST", "value": "db-1", "secret": False}], "nodes": ["*"],
                                   "for": ["greeter"]})
        for times in [9] * 5 + [1] * 15:
            worker.rpc("greeter/greet", {"name": "you", "times": times})
        until(lambda: any(coordinator.get("/cluster/activity?service=greeter").json["series"]["p95_ms"]), "the history", 60)
        self.in_browser("copies.mjs", coordinator, P2P_WORKER=worker.id)

    def test_shells_and_their_recordings(self):
        coordinator = self.node("coordinator")
        worker = self.node("worker", "--coord", f"127.0.0.1:{coordinator.port}")
        until(lambda: coordinator.get("/cluster/status").json["live_nodes"] == 2, "both nodes are there", 60)
        self.in_browser("shell.mjs", coordinator, P2P_WORKER=worker.id)

    def test_the_overview(self) -> None:
        self.folders.put("greeter", {"main.py": SERVICE})
        self.in_browser("overview.mjs", self.node("coordinator", "--node-id", "alone"))

    def test_the_form_for_rules(self) -> None:
        self.in_browser("rule_form.mjs", self.node("coordinator"))

    def test_a_thousand_machines(self):
        print(self.in_browser("large.mjs", self.node("coordinator")))

    def test_work_on_many_nodes(self):
        """Each node has a services folder of its own, as on machines of their own."""
        env = {"PATH": f"{SYSTEMCTL}:{os.environ['PATH']}", "P2P_SYSTEM_SERVICES_ALLOW": "nginx.service,web-*.service"}
        nodes = []
        for name in ("control", "web-1", "web-2"):
            services = self.folders.path / f"services-{name}"
            services.mkdir()
            place = ["--state-dir", self.folders.state, "--services-dir", services, "--node-id", name]
            seed = ["--coord", f"127.0.0.1:{nodes[0].port}"] if nodes else []
            nodes.append(self.node("worker" if nodes else "coordinator", *place, *seed, flags=False, env=env))
        until(lambda: nodes[0].get("/cluster/status").json["live_nodes"] == 3, "all nodes are there", 60)
        self.in_browser(
            "fleet.mjs",
            nodes[0],
            P2P_ADMIN=str(PROGRAM),
            P2P_STATE_DIR=str(self.folders.state),
            P2P_FOLDER=str(self.folders.home),
        )


if __name__ == "__main__":
    main()
