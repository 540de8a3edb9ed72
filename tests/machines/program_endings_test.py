"""A program that could outlive its node ends gracefully whenever no node will follow that wants it."""

import sys
import unittest

from program_case import AUTO, ProgramCase
from testbed.systemd.machines import wait_for
from testbed.systemd.proxied import UPSTREAMS, Requests, start_nginx
from testbed.systemd.upgrades import package

LONG = "--long" in sys.argv
ENDED = ["started 1", "stopping 1", "stopped 1"]


class Endings(ProgramCase):
    """The cases run in the order of their names."""

    node, where = "p2p-admin@worker", "--node web-1"

    @classmethod
    def setUpClass(cls):
        cls.ctl, cls.host = cls.shared().cluster(workers=1)
        start_nginx(cls.ctl, cls.ctl, "shop", "pair")

    def is_listed(self, about):
        return "{host}:{port}".format(**about) in self.ctl.read(UPSTREAMS)

    def reboot_gracefully(self, about):
        wait_for("the listing", lambda: self.is_listed(about))
        boot = self.host.boot_id()
        self.host.run("reboot", code=None)
        wait_for("the unlisting", lambda: not self.is_listed(about))
        self.ctl.run("curl -f http://{host}:{port}".format(**about))
        wait_for("the next boot", lambda: self.host.succeeds(f"! grep {boot.strip()} /proc/sys/kernel/random/boot_id"), 200)
        self.host.wait_until_booted(boot)
        wait_for("the next start", lambda: len(self.events(about)) == 4)
        self.assertEqual(self.events(about), [*ENDED, "started 1"])

    def test_0_through_an_upgrade_and_a_crash_a_healthy_copy_stays_listed_and_a_sick_one_unlisted(self):
        shop, sick = self.deploy("shop"), self.deploy("pair", flags="--node coordinator-8001")
        self.get("{host}:{port}".format(**sick), "/sick")
        wait_for("the unlisting", lambda: not self.is_listed(sick))
        for name in "shop", "pair":
            wait_for("nginx", lambda: self.ctl.run(f"curl -f --fail-early 'http://127.0.0.1/{name}/[1-20]'"))
        self.host.put("/root/new.deb", package("9.0.0"))
        with Requests(self.ctl, "http://127.0.0.1/shop/") as alone, Requests(self.ctl, "http://127.0.0.1/pair/") as paired:
            for command in "dpkg --force-unsafe-io -i /root/new.deb", f"systemctl kill --kill-who=main -s KILL {self.node}":
                self.host.run(command)
                self.assertEqual(self.serving("shop"), shop)
                alone.next(60)
        self.assertEqual((alone.failures, paired.failures, alone.seen("pid")), ([], [], [shop["pid"]]))

    def test_1_a_worker_adopts_without_its_coordinator_and_learns_of_changes_later(self):
        self.ctl.run("p2p_admin var set KEY --node '*' --for kept --yes", "correct-horse")
        kept, gone = self.deploy("kept", top='vars = { KEY = "KEY" }'), self.deploy("gone")
        only = self.deploy("only", flags="--copies 1", top="exclusive = true")
        self.systemctl("stop")
        self.assertEqual(self.events(only), ENDED)
        self.assertEqual([self.is_listed(kept), self.is_listed(only)], [True, False])
        self.ctl.run("p2p_admin var set KEY --node '*' --for kept --yes", "battery-staple", code=7)
        self.ctl.run("p2p_admin deploy rm gone --yes; p2p_admin deploy rm only --yes; systemctl stop p2p-admin@coordinator")
        self.systemctl("start --no-block")
        self.assertEqual(self.serving("kept"), kept)
        self.ctl.run("systemctl start p2p-admin@coordinator")
        self.await_units("gone", 0)
        self.assertEqual(self.events(gone), ENDED)
        self.assertEqual(self.serving("kept", other_than=kept)["env"]["KEY"], "battery-staple")
        self.await_units("kept", 1)
        self.assertEqual(self.events(kept), ["started 1", *ENDED])

    def test_2_a_plain_reboot_unlists_it_and_waits_until_it_has_stopped(self):
        job = self.deploy("job", AUTO.replace("200ms", "3s"), top='timeouts.stop = "120s"', stop_seconds=95 if LONG else 3)
        self.systemctl("start")
        self.reboot_gracefully(job)
        self.ctl.run("p2p_admin deploy rm job --yes")

    def test_2_a_reboot_during_the_nodes_start_ends_it_gracefully(self):
        early = self.deploy("early", AUTO.replace("200ms", "3s"))
        self.host.put("/run/systemd/system/p2p-admin@.service.d/never-ready.conf", "[Service]\nUnsetEnvironment=NOTIFY_SOCKET\n")
        self.host.run(f"systemctl daemon-reload && systemctl stop {self.node} p2p-admin-end-programs")
        self.systemctl("start --no-block")
        self.assertEqual(self.serving("early"), early)
        wait_for("the cluster", lambda: "restarting" not in self.ctl.run("p2p_admin endpoints early -o json").out)
        self.assertIn(f"{self.node}.service is still starting", self.host.run("/usr/lib/p2p_admin/activate").err)
        self.reboot_gracefully(early)

    def test_2_a_reboot_after_a_change_of_target_ends_it_gracefully(self):
        self.host.run("systemctl isolate multi-user.target", seconds=300)
        self.reboot_gracefully(self.deploy("late", AUTO.replace("200ms", "3s")))

    def test_3_the_node_stops_it_if_the_installed_release_cannot_adopt(self):
        old = self.deploy("old")
        self.host.run("mv /usr/libexec/p2p_admin/end-programs /root")
        self.systemctl("stop")
        self.assertEqual(self.events(old), ENDED)
        self.host.run("mv /root/end-programs /usr/libexec/p2p_admin")
        self.systemctl("start")

    def test_4_removing_the_package_stops_it(self):
        last = self.deploy("last")
        self.host.run("dpkg --remove p2p-admin", seconds=300)
        self.assertEqual((self.units(), self.events(last), self.is_listed(last)), ([], ENDED, False))


if __name__ == "__main__":
    unittest.main(argv=[word for word in sys.argv if word != "--long"])
