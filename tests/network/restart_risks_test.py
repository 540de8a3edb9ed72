"""A reboot does not take a service's last ready copy unless its job accepts that. The machines have a stand-in for systemctl."""

import signal
import unittest

from testbed.network.machines import Machines, NetworkCase, done
from testbed.seeded.host import Host
from testbed.seeded.ledger import Ledger
from testbed.wire import until

SERVICE = """
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True)
    async def where(self) -> str:
        return self.node_id
"""


class Reboots(NetworkCase):
    def setUp(self) -> None:
        net = self.enterContext(Machines("ctl", "web1", "web2"))
        self.ctl, ledger = net["ctl"], Ledger(net.folder / "traces")
        self.ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        self.web1, self.web2 = (Host(net[name], "worker", ledger) for name in ("web1", "web2"))
        for host in self.web1, self.web2:
            net.all[host.name] = host
            self.addCleanup(done, "umount", "--lazy", host.home)
            self.addCleanup(host.namespaces.communicate)
            self.addCleanup(host.switch_off, signal.SIGKILL)
            host.boot("--coord", self.ctl.at, "--join-token", self.ctl.run("token", "join", "-q").strip())
        self.ctl.wait_nodes("ctl", "web1", "web2")

    def deploy(self, name: str, nodes: str) -> None:
        (self.ctl.home / name).mkdir()
        (self.ctl.home / name / "main.py").write_text(SERVICE)
        self.ctl.run("deploy", name, "--node", nodes, "--healthy-for", "0s")

    def refusal(self, *words: str) -> str:
        ran = self.ctl.ran(*words, "--yes")
        self.assertEqual(ran.returncode, 1, ran)
        return ran.stderr

    def start(self, *words: str) -> str:
        return str(self.ctl.json(*words, "--yes", "--detach")["job_id"])

    def await_reboot(self, host: Host, job: str) -> None:
        until((host.root / "run/reboot").exists, lambda: self.ctl.ran("jobs", "show", job), 90)
        host.supervise()

    def test_each_service_needs_its_own_acceptance_which_a_runbook_can_store(self) -> None:
        for name, nodes in ("db", "web1"), ("mail", "web1"), ("shop", "web1,web2"):
            self.deploy(name, nodes)
        self.ctl.run("runbook", "set", "boot", "--reboot", "--node", "web1")
        for words in (("reboot",), ("reboot", "--dry-run"), ("reboot", "--ignore-services"), ("reboot", "--keep-available"),
                      ("patch", "--reboot"), ("run", "--runbook", "boot")):
            self.assertIn("--accept outage:db,outage:mail\n", self.refusal(*words, "--node", "web1"))
        self.assertIn("--accept outage:mail\n", self.refusal("reboot", "--node", "web1", "--accept", "outage:db"))
        self.assertEqual(self.ctl.json("jobs")["jobs"], [])
        self.assertFalse((self.web1.root / "run/reboot").exists())
        self.ctl.run("reboot", "--node", "web2", "--dry-run")
        (self.ctl.home / "new.deb").write_bytes(b"!<arch>\ndebian-binary" + bytes(100))
        rollback = ("upgrade", "rollback", "new.deb", "--node", "web1", "--dry-run")
        self.assertIn("db: no ready copy remains without web1", self.ctl.json(*rollback)["notes"])
        self.assertIn("--accept outage:db", self.refusal(*rollback, "--keep-available"))

        self.ctl.run("runbook", "set", "boot", "--reboot", "--node", "web1", "--accept", "outage:db")
        job = self.start("run", "--runbook", "boot", "--accept", "outage:mail")
        self.await_reboot(self.web1, job)
        self.ctl.run("jobs", "attach", job)
        self.assertIn("outage:mail", self.ctl.run("audit", "-o", "json"))

    def test_a_later_step_is_judged_again_and_a_retry_extends_the_acceptance(self) -> None:
        self.deploy("db", "web2")
        job = self.start("reboot", "--role", "worker", "--accept", "outage:db")
        until((self.web1.root / "run/reboot").exists, lambda: self.ctl.ran("jobs", "show", job), 90)
        self.deploy("mail", "web2")
        self.web1.supervise()
        self.assertIn("--accept outage:mail", self.ctl.run("jobs", "attach", job, code=7))
        self.assertFalse((self.web2.root / "run/reboot").exists())

        self.assertIn("--accept outage:mail\n", self.refusal("jobs", "retry", job))
        retry = self.start("jobs", "retry", job, "--accept", "outage:mail")
        self.await_reboot(self.web2, retry)
        self.ctl.run("jobs", "attach", retry)


if __name__ == "__main__":
    unittest.main()
