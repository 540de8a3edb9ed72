"""With restart.if_unhealthy_for, copies that stay unhealthy are restarted in place, one at a time."""

import os
import signal
import unittest

from testbed.local.programs import WEB, program_files
from testbed.local.requester import request
from testbed.network.machines import NetworkCase, cluster, network_of
from testbed.network.store_kit import call_directly
from testbed.wire import until

WORKERS = ("web1", "web2")
SETTINGS = 'stateful = false\nrestart.if_unhealthy_for = "1s"\nhealth.interval = "200ms"\n'
SERVICE = """import os
from service_framework import BaseService, service_method

class Run(BaseService):
    async def initialize(self):
        (self.data_dir / "started").touch()

    async def health_check(self):
        return {"status": "unhealthy", "reason": "no database"} if (self.data_dir / "outage").exists() else None

    @service_method(public=True)
    async def pid(self) -> int:
        return os.getpid()
"""


class UnhealthyRestarts(NetworkCase):
    def start(self, name, files, *workers):
        self.net = self.enterContext(cluster("ctl", *workers))
        self.ctl = self.net["ctl"]
        self.deploy(name, files)

    def deploy(self, name, files):
        (folder := self.ctl.home / name).mkdir(exist_ok=True)
        for file, text in files.items():
            (folder / file).write_text(text)
        self.ctl.run("deploy", name, "--role", "worker", "--healthy-for", "0s", "--yes")

    def data(self, worker, name):
        return self.net[worker].state / "nodes/8001/data" / name

    def process(self, worker):
        return self.net[worker].json("services", "shop")["process"]

    def ask(self, worker, path):
        address = self.process(worker)["address"]
        with network_of(self.net[worker]):
            request(f"http://{address}{path}")

    def wait_status(self, text):
        until(lambda: text in self.ctl.ran("status").stdout, lambda: self.ctl.ran("status").stdout, 60)

    def wait_no_problem(self):
        until(lambda: self.ctl.ran("status", "--check").returncode == 0, lambda: self.ctl.ran("status").stdout, 60)

    def test_the_second_copy_waits_until_the_first_is_healthy_again(self):
        self.start("shop", program_files(WEB.replace('"auto"', "7000"), SETTINGS, start_seconds=12), *WORKERS)
        before = {worker: self.process(worker)["pid"] for worker in WORKERS}
        seen = {worker: len((self.data(worker, "shop") / "events").read_text().splitlines()) for worker in WORKERS}
        for worker in WORKERS:
            self.ask(worker, "/sick")
        self.wait_status("has the turn")

        def events():
            lines = [(*line.split(), worker) for worker in WORKERS
                     for line in (self.data(worker, "shop") / "events").read_text().splitlines()[seen[worker]:]]
            return [(event, worker) for event, _, _, _, worker in sorted(lines, key=lambda line: float(line[3]))]
        until(lambda: len(events()) == 6, events, 120)
        first, second = events()[0][1], events()[-1][1]
        steps = ("stopping", "stopped", "started")
        self.assertEqual(events(), [(step, worker) for worker in (first, second) for step in steps])
        self.wait_no_problem()
        for worker in WORKERS:
            self.assertNotEqual(self.process(worker)["pid"], before[worker])
            self.assertIn("restarting it, because it has been unhealthy for 1s", self.net[worker].text())
        self.assertEqual(self.ctl.run("audit", "--node", first).count("service.restart"), 1)

    def test_a_service_is_restarted_less_often_in_an_outage_and_only_with_a_writer(self):
        settings = SETTINGS + 'health.timeout = "1s"\ntimeouts.stop = "1s"'
        self.start("till", {"main.py": SERVICE, "service.toml": settings}, "web1")
        web, data = self.net["web1"], self.data("web1", "till")
        (data / "outage").touch()
        self.wait_status("no database; restarted 2 times, and again if that lasts 4s")
        self.ctl.stop()
        until(lambda: "its restart waits, because no writer" in web.text(), web.text, 60)
        (data / "outage").unlink()
        self.ctl.start("coordinator")
        self.wait_no_problem()

        def pid():
            return call_directly(web, "till/pid", {"params": {}, "id": "1"})
        os.kill(frozen := pid(), signal.SIGSTOP)
        until(lambda: not os.path.exists(f"/proc/{frozen}"), web.text, 90)
        until(lambda: pid() != frozen, web.text)

    def test_a_restart_that_fails_leaves_no_problem_after_the_outage(self):
        files = program_files(WEB, SETTINGS + 'timeouts.start = "4s"')
        files["web.py"] = 'import os\nassert not os.path.exists(os.environ["DATA_DIR"] + "/outage")\n' + files["web.py"]
        self.start("shop", files, "web1")
        before = self.process("web1")
        (self.data("web1", "shop") / "outage").touch()
        self.ask("web1", "/sick")
        self.wait_status("restarted 1 time")
        self.ask("web1", "/well")
        self.wait_no_problem()
        self.assertEqual(self.process("web1")["pid"], before["pid"])


if __name__ == "__main__":
    unittest.main()
