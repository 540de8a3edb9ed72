"""A program that could outlive its node ends gracefully whenever no node will follow that wants it."""

import sys
import unittest

from adoption_test import AUTO, ProgramCase
from machines import wait_for

LONG = "--long" in sys.argv
ENDED = ["started 1", "stopping 1", "stopped 1"]
ENDPOINTS = "/var/lib/p2p_admin-endpoints/nginx.conf"


class Endings(ProgramCase):
    """The cases run in the order of their names."""

    node, where = "p2p-admin@worker", "--node web-1"

    @classmethod
    def setUpClass(cls):
        cls.ctl, cls.host = cls.shared().cluster(workers=1)
        cls.ctl.run("p2p_admin config set endpoints.write=true --role coordinator --yes")

    def is_listed(self, about):
        return "{host}:{port}".format(**about) in self.ctl.read(ENDPOINTS)

    def test_1_a_worker_adopts_without_its_coordinator_and_learns_of_a_removal_later(self):
        self.ctl.run("p2p_admin var set KEY --node '*' --for kept --yes", "correct-horse")
        kept, gone = self.deploy("kept", top='vars = { KEY = "KEY" }'), self.deploy("gone")
        only = self.deploy("only", flags="--copies 1", top="exclusive = true")
        self.systemctl("stop")
        self.assertEqual(self.events(only), ENDED)
        self.assertEqual([self.is_listed(kept), self.is_listed(only)], [True, False])
        self.ctl.run("p2p_admin deploy rm gone --yes; p2p_admin deploy rm only --yes; systemctl stop p2p-admin@coordinator")
        self.systemctl("start --no-block")
        self.assertEqual(self.serving("kept"), kept)
        self.ctl.run("systemctl start p2p-admin@coordinator")
        self.await_units("gone", 0)
        self.assertEqual(self.events(gone), ENDED)
        self.assertEqual(self.serving("kept"), kept)

    def test_2_a_plain_reboot_unlists_it_and_waits_until_it_has_stopped(self):
        job = self.deploy("job", AUTO.replace("200ms", "3s"), top='timeouts.stop = "120s"', stop_seconds=95 if LONG else 3)
        wait_for("the listing", lambda: self.is_listed(job))
        boot = self.host.boot_id()
        self.host.run("reboot", code=None)
        wait_for("the unlisting", lambda: not self.is_listed(job))
        self.ctl.run("curl -f http://{host}:{port}".format(**job))
        wait_for("the next boot", lambda: self.host.succeeds(f"! grep {boot.strip()} /proc/sys/kernel/random/boot_id"), 200)
        self.host.wait_until_booted(boot)
        wait_for("the next start", lambda: len(self.events(job)) == 4)
        self.assertEqual(self.events(job), [*ENDED, "started 1"])

    def test_3_a_variable_that_changes_around_a_crash_reaches_it_without_a_gap(self):
        self.ctl.run("p2p_admin var set SHADE=red --node '*' --for paint --yes")
        red = self.deploy("paint", top='vars = { SHADE = "SHADE" }', start_seconds=2)
        self.ctl.run("p2p_admin var set SHADE=blue --node '*' --for paint --yes &>/dev/null &")
        self.await_units("paint", 2)
        self.kill_node()
        self.systemctl("start")
        self.assertEqual(self.serving("paint", other_than=red)["env"]["SHADE"], "blue")
        self.await_units("paint", 1)
        self.assertEqual(self.events(red)[-3:], ENDED)

    def test_4_removing_the_package_stops_it(self):
        last = self.deploy("last")
        self.host.run("dpkg --remove p2p-admin", seconds=300)
        self.assertEqual((self.units(), self.events(last), self.is_listed(last)), ([], ENDED, False))


if __name__ == "__main__":
    unittest.main(argv=[word for word in sys.argv if word != "--long"])
