"""A restore and `coordinators recover` renew all epochs. Only a copy that has used its epoch is reloaded for that."""

import json
import signal
import unittest

from testbed.local.programs import program_files
from testbed.network.machines import NetworkCase, cluster
from testbed.network.store_kit import call_directly
from testbed.wire import until

SERVICE = """import os, uuid
from service_framework import BaseService, cluster, service_method

class Run(BaseService):
    async def initialize(self):
        self.about = {"pid": os.getpid(), "instance": str(uuid.uuid4()), "epoch": EPOCH}

    @service_method(public=True)
    async def ask(self) -> dict:
        return self.about
"""
SERVICES = {"shop": program_files(),
            "plain": {"main.py": SERVICE.replace("EPOCH", "0")},
            "fenced": {"main.py": SERVICE.replace("EPOCH", "await cluster.epoch(self)")}}


class RecoveredPrograms(NetworkCase):
    def ask(self, name):
        return call_directly(self.web, f"{name}/ask", {"params": {}, "id": "1"})

    def deploy(self, name, files):
        (folder := self.ctl.home / name).mkdir(exist_ok=True)
        for file, text in files.items():
            (folder / file).write_text(text)
        self.ctl.run("deploy", name, "--copies", "1", "--node", "web", "--healthy-for", "0s", "--yes")

    def processes(self):
        shop = self.web.json("services", "shop")
        return shop["process"]["pid"], shop["process"]["address"], self.ask("plain")

    def starts(self):
        return [self.web.text().count(f"starting the process of {name}") for name in ("shop", "plain")]

    def epoch(self, name):
        table = json.loads(json.loads((self.web.state / "deployments.json").read_text())["table"])
        return next(row["epochs"]["web"] for row in table["deployments"] if row["service"] == name)

    def assert_survives(self, recovery):
        before, epoch = self.processes(), self.epoch("shop")
        starts = self.starts()
        recovery()
        until(lambda: self.epoch("shop") > epoch, self.web.text, 60)
        until(lambda: self.ask("fenced")["epoch"] == self.epoch("fenced"), self.web.text, 60)
        self.assertEqual(self.processes(), before)
        self.assertEqual(self.starts(), starts)

    def restore(self):
        self.ctl.stop(signal.SIGKILL)
        self.ctl.run("restore", "backup.tar.gz")
        self.ctl.start("coordinator")

    def recover(self):
        self.ctl.stop()
        self.standby.wait_nodes("standby", "web")
        self.standby.run("coordinators", "recover", "--yes", "--accept", "data")

    def test_what_needs_no_lease_keeps_its_process_and_port(self):
        net = self.enterContext(cluster("ctl", "web", spare={"standby"}))
        self.ctl, self.web, self.standby = net["ctl"], net["web"], net["standby"]
        for name, files in SERVICES.items():
            self.deploy(name, files)
        self.ctl.run("backup", "backup.tar.gz")
        self.deploy("shop", program_files(version=2))
        self.assert_survives(self.restore)

        token = self.ctl.run("token", "join", "--coordinator", "-q").strip()
        self.standby.start("coordinator", "--coord", self.ctl.at, "--join-token", token)
        until(lambda: "fenced" in self.standby.run("deploy", "ls"), self.standby.text, 60)
        self.standby.wait_nodes("ctl", "standby", "web")
        self.assert_survives(self.recover)


if __name__ == "__main__":
    unittest.main()
