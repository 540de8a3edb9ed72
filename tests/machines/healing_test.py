"""Deploys services/examples/nginx_healer with the commands of docs/guide/heal-nginx.md, and breaks a real nginx."""

import json
import re
import subprocess
import unittest

from testbed.systemd.images import ROOT
from testbed.systemd.machines import MachinesTest, wait_for

COMMANDS = re.findall(r"(?m)^\$ (.*)", (ROOT / "docs/guide/heal-nginx.md").read_text())
SERVES, BROKEN = "curl -sfI 127.0.0.1", "/etc/nginx/conf.d/broken.conf"
HAS_OWN_ACCOUNT = "ps -eo user:30,unit:80 | grep '^p2ps-.*nginx_healer'"


def show(machine, command, code=0):
    ran = machine.run(f"exec 2>&1; cd /root; {command}", code=code)
    print(f"{machine.name}# {command}\n{ran.out}", end="", flush=True)
    return ran.out


class Healing(MachinesTest):
    def setUp(self):
        self.ctl, *workers = self.cluster(workers=2)
        for worker in workers:
            worker.run("systemctl start nginx")
        folder = subprocess.check_output(["tar", "-cC", ROOT / "services/examples", "nginx_healer"])
        self.ctl.run("tar -xC /root --no-same-owner", folder)
        for command in COMMANDS:
            show(self.ctl, command.replace("--copies", "--healthy-for 0s --copies"))
        self.other, self.host = sorted(workers, key=lambda each: each.succeeds(HAS_OWN_ACCOUNT))
        show(self.host, HAS_OWN_ACCOUNT)

    def jobs(self):
        jobs = json.loads(self.ctl.run("p2p_admin jobs -o json", code=None).out)["jobs"]
        return [job for job in jobs if job["by"] == "for:nginx_healer"]

    def status(self):
        return self.ctl.run("p2p_admin status", code=None).out

    def await_report_from(self, machine):
        report = f"nginx_healer on {machine.name}: {self.other.name}: nginx is down: gave up after 2 restarts; job .* failed"
        wait_for(self.status, lambda: re.search(report, self.status()), 180)
        self.assertEqual(show(self.ctl, "p2p_admin status", None).count("nginx is down"), 1)
        self.assertEqual([job["status"] for job in self.jobs()], ["failed", "done"])

    def check_healing(self):
        self.assertEqual(self.jobs(), [])
        show(self.other, "systemctl stop nginx")
        wait_for(self.status, lambda: self.other.succeeds(SERVES))
        show(self.other, SERVES + " | head -2")
        wait_for("the end of the job", lambda: self.jobs()[0]["status"] == "done")
        show(self.ctl, "p2p_admin jobs")
        record, = json.loads(show(self.ctl, "p2p_admin audit --user for:nginx_healer --action job.start -o json"))["audit"]
        self.assertEqual((record["actor"], record["params"]["service_node"]), ("for:nginx_healer", self.host.name))
        self.assertIn(self.other.name, show(self.ctl, "p2p_admin audit --user for:nginx_healer"))
        self.assertNotIn("nginx is down", self.status())

    def test_it_heals_another_machine_and_reports_a_broken_configuration_also_after_its_own_machine_is_off(self):
        self.check_healing()
        show(self.other, f"echo 'nonsense;' >{BROKEN}; systemctl stop nginx")
        self.await_report_from(self.host)
        print(f"({self.host.name} loses power)")
        self.host.power_off()
        self.await_report_from(self.other)
        show(self.other, f"rm {BROKEN}")
        show(self.ctl, f"p2p_admin store rm nginx_healer {self.other.name}")
        wait_for(self.status, lambda: self.other.succeeds(SERVES) and "nginx is down" not in self.status())
        self.assertIn(f"{self.host.name} is dead", show(self.ctl, "p2p_admin status", None))
        self.assertEqual([job["status"] for job in self.jobs()], ["done", "failed", "done"])


if __name__ == "__main__":
    unittest.main()
