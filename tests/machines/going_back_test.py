"""The package after a restore, a recovery, the loss of a whole cluster, and before a rollback."""

import json
import re
import unittest

from testbed.systemd.machines import wait_for
from testbed.systemd.upgrades import QUICK, UpgradeCase, package, version_of

SHOP = """
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True)
    async def get(self) -> str:
        return self.config["db"]
"""


def deploy_shop(ctl, database, options, settings=""):
    ctl.put("/root/shop/main.py", SHOP)
    ctl.put("/root/shop/service.toml", 'vars = { db = "DB" }\n' + settings)
    ctl.run(f"p2p_admin var set DB={database} --node '*' --for shop --yes")
    ctl.run(f"p2p_admin deploy /root/shop {options} --batch 100% --healthy-for 1s")


def status(machine):
    return machine.run("p2p_admin status").out


class GoingBack(UpgradeCase):
    def test_a_recovery_warns_and_pauses_and_a_restored_coordinator_starts_at_boot(self):
        ctl, standby = self.machines().add("ctl", "standby")
        ctl.run("p2p_admin setup coordinator")
        token = ctl.run("p2p_admin token join --coordinator -q").out
        standby.run(f"p2p_admin setup coordinator --coord {ctl.address}:8001 --join-token-file -", token)
        ctl.run("p2p_admin runbook set trim --node standby --cron @daily -- true")
        standby.run("systemctl disable p2p-admin@coordinator")
        self.assertIn("warning: on standby: p2p-admin@coordinator will not start at boot", status(ctl))

        ctl.run("systemctl stop p2p-admin@coordinator")
        wait_for("the writer to count as off", lambda: not standby.succeeds("p2p_admin coordinators"))
        recovered = standby.run("p2p_admin coordinators recover --yes --accept data --pause-schedules")
        self.assertRegex(recovered.err, "may be outdated.*schedules.*variables")
        self.assertIn("a recovery", standby.run("p2p_admin runbook ls trim").out)
        standby.run("p2p_admin runbook resume trim && systemctl restart p2p-admin@coordinator")
        self.assertNotIn("a recovery", standby.run("p2p_admin runbook ls trim").out)
        self.assertRegex(status(standby), "warning: .*may be outdated.*schedules.*variables")
        standby.run("p2p_admin coordinators dismiss")

        standby.run("p2p_admin backup /root/backup && systemctl stop p2p-admin@coordinator")
        standby.run(re.search("next: (.*)", standby.run("p2p_admin restore /root/backup").err)[1])
        standby.reboot()
        self.assertNotRegex(status(standby), "at boot|may be outdated")

    def test_former_workers_join_a_rebuilt_cluster(self):
        site = self.machines()
        old, hub = site.cluster(workers=1)
        edge, new = site.add("edge", "new")
        add_hub = f"p2p_admin hub add web-1 --address {hub.address}:8443"
        dial_out = f"p2p_admin setup worker --hub {hub.address}:8443 --join-token-file -"
        old.run(add_hub)
        edge.run(dial_out, token := old.run("p2p_admin token join --dial-out -q").out)
        edge.put("/etc/credstore/p2p_admin.join_token", token, 0o600)
        deploy_shop(old, "first", "--role worker")
        old.run(f"p2p_admin config set join.coordinators={old.address}:8001 call.timeout=17s --node web-1")
        new.run("p2p_admin setup coordinator")
        key = new.run("ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519 && cat ~/.ssh/id_ed25519.pub").out
        new.put("/root/.ssh/config", "StrictHostKeyChecking accept-new\n")
        hub.put("/root/.ssh/authorized_keys", key)
        hub.run("systemctl start ssh")
        over_ssh = f"p2p_admin setup worker --ssh {hub.address}"
        self.assertIn("whose coordinator is running", new.run(over_ssh, code=7).out)

        old.power_off()
        new.run(over_ssh)
        new.run(add_hub)
        token = new.run("p2p_admin token join --dial-out -q").out
        edge.run(dial_out.replace(":8443", ":9") + " --join-timeout 1s", token, code=3)
        wait_for("the worker to run again", lambda: edge.succeeds("systemctl show -p MainPID p2p-admin@worker | grep -v =0"))
        edge.run(dial_out, token)
        deploy_shop(new, "second", "--role worker")
        for worker in (hub, edge):
            self.assertIn("second", new.run(f"p2p_admin call shop.get --node {worker.name}").out)
            worker.run("ls /var/lib/p2p_admin/earlier/*/deployments.json")
        self.assertIn("17s", new.run("p2p_admin config show call.timeout --node web-1").out)
        new.run("p2p_admin status --check && p2p_admin audit verify")
        edge.run("systemctl disable p2p-admin@worker")
        self.assertIn("warning: on edge: p2p-admin@worker will not start at boot", status(new))

    def test_a_rollback_names_what_the_earlier_release_refuses_and_ignores(self):
        ctl = self.ctl = self.cluster(workers=0)[0]
        kept, digest = "/var/lib/p2p_admin-upgrade/previous", ctl.run("sha256sum /var/cache/p2p-admin.deb").out[:64]
        ctl.put(f"{kept}/upgrade.json", json.dumps({"version": version_of(ctl), "hashes": [digest]}))
        deploy_shop(ctl, "first", "--copies 1", 'isolation = "process"\nlimits.threads = 2')
        ctl.run("p2p_admin runbook set trim --node '*' -- 'ls | wc -l'")
        rollback = f"rollback /var/cache/p2p-admin.deb {QUICK}"
        pid = ctl.run("systemctl show -p MainPID p2p-admin@coordinator").out
        for version, parts in (("1.4.0", ["can go back only to 1.5.0"]), ("1.5.0", ["pipelines: trim", "remove limits.threads"])):
            ctl.put(f"{kept}/p2p-admin.deb", package(version))
            for text in (self.upgrade(rollback + " --dry-run"), self.upgrade(rollback, code=7).partition(" | ")[2]):
                for part in parts:
                    self.assertIn(part, text)
        self.assertEqual(ctl.run("systemctl show -p MainPID p2p-admin@coordinator").out, pid)

        deploy_shop(ctl, "second", "--copies 1", 'isolation = "process"')
        self.assertIn("pipelines: trim", self.upgrade(rollback))
        self.assertEqual(version_of(ctl), "1.5.0")

    def test_a_release_before_1_5_is_replaced_only_while_its_node_is_stopped(self):
        ctl = self.cluster(workers=0)[0]
        ctl.run("mv /usr/bin/p2p_admin /root")
        ctl.put("/usr/bin/p2p_admin", "#!/bin/sh\necho p2p_admin 1.3.0\n")
        ctl.put("/root/new.deb", package("9.1"))
        install = "chmod +x /usr/bin/p2p_admin && dpkg --install /root/new.deb 2>&1"
        self.assertIn("a node of release 1.3.0 is running", ctl.run(install, code=1).out)
        ctl.run("systemctl is-active p2p-admin@coordinator && systemctl stop p2p-admin@coordinator")
        ctl.run(install)
        self.assertEqual(version_of(ctl), "9.1")


if __name__ == "__main__":
    unittest.main()
