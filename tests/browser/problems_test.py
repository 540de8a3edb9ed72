"""From an alert to its repair, on a phone; problems.mjs has the steps."""

import json

from browser_kit import BrowserCase
from testbed.local.node import main, run_program
from testbed.local.notify_kit import Receiver
from testbed.local.schedules_kit import Clock
from testbed.wire import until

# A lost connection stays lost until the copy is loaded again.
CHECKOUT = """
import pathlib
from service_framework import BaseService

HOME = pathlib.Path({home!r})

class Run(BaseService):
    async def initialize(self):
        if (HOME / "locked").exists():
            raise RuntimeError("the database is locked")
        (HOME / f"connection-{{self.node_id}}").write_text({version!r})

    async def health_check(self):
        if {version!r} == "two" and (HOME / "bug").exists():
            return {{"status": "unhealthy", "reason": "wrong totals"}}
        if not (HOME / f"connection-{{self.node_id}}").exists():
            return {{"status": "unhealthy", "reason": "lost the connection to `orders` <b>db</b>"}}
        return {{"status": "healthy"}}
"""
WATCHER = """
from service_framework import BaseService, cluster

class Run(BaseService):
    async def initialize(self):
        await cluster.raise_problem(self, "nginx/web-1", "<b>down</b>")
"""


class Problems(BrowserCase):
    def machine(self, role, name, *args, **env):
        services = self.folders.path / f"services-{name}"
        services.mkdir(exist_ok=True)
        return self.node(role, "--state-dir", self.folders.state, "--services-dir", services, "--node-id", name, *args,
                         flags=False, env={"P2P_SERVICES_HEALTH_INTERVAL": "1s", **env})

    def test_a_broken_copy(self):
        home, ctl = self.folders.home, self.machine("coordinator", "ctl")
        coord = ("--coord", f"127.0.0.1:{ctl.port}")
        worker = self.machine("worker", "web-1", *coord)
        until(lambda: ctl.get("/cluster/status").json["live_nodes"] == 2, "both nodes are there", 60)
        (home / "checkout").mkdir()
        for version in ("one", "two"):
            (home / "checkout/main.py").write_text(CHECKOUT.format(home=str(home), version=version))
            ran = run_program(self.folders, "deploy", str(home / "checkout"), "--healthy-for", "0s", *coord)
            self.assertEqual(ran[0], 0, ran)
        chat = Receiver(self)
        self.assertEqual(ctl.post("/notify/receivers", {"name": "chat", "url": chat.listen(), "after_ms": 1000}).status, 200)
        (home / "connection-web-1").unlink()
        event = chat.wait("problem", code="service_unhealthy")
        message = next(each for each in chat.messages if event in each["events"])
        viewer = run_program(self.folders, "token", "issue", "--role", "viewer", *coord)[1].strip()
        print(self.in_browser("problems.mjs", ctl, P2P_MESSAGE=json.dumps(message), P2P_FOLDER=str(home), P2P_VIEWER=viewer,
                              P2P_WORKER_PID=str(worker.pid)))
        worker.stop()
        self.machine("worker", "web-1", *coord)
        chat.wait("resolved", "lost the connection")

    def test_a_problem_that_a_service_has_raised(self):
        (folder := self.folders.path / "services-ctl/watcher").mkdir(parents=True)
        (folder / "main.py").write_text(WATCHER)
        ctl = self.machine("coordinator", "ctl")
        until(lambda: "service_raised" in str(ctl.get("/cluster/problems").json), "the problem is raised", 60)
        self.in_browser("problems_raised.mjs", ctl)

    def test_a_failed_scheduled_run(self):
        clock = Clock(self.folders.path)
        clock.next_hour(-120)
        ctl = self.machine("coordinator", "ctl", **clock.env)
        job = {"command": "mv source copied", "working_dir": str(self.folders.home)}
        saved = ctl.post("/runbooks", {"runbooks": [{"name": "backup", "job": job, "schedule": {"cron": "@hourly"}}]})
        self.assertEqual(saved.status, 200)
        clock.next_hour(-2)
        until(lambda: "scheduled_run_failed" in str(ctl.get("/cluster/problems").json), "the run fails", 60)
        self.in_browser("problems_runbook.mjs", ctl, P2P_FOLDER=str(self.folders.home))


if __name__ == "__main__":
    main()
