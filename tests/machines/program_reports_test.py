"""What commands say about programs is true on the machine when they return."""

import unittest
from concurrent.futures import ThreadPoolExecutor

from program_case import AUTO, FIXED, ProgramCase
from testbed.systemd.machines import wait_for


class Reports(ProgramCase):
    node, where = "p2p-admin@worker", "--node web-1"

    @classmethod
    def setUpClass(cls):
        cls.ctl, cls.host = cls.shared().cluster(workers=1)

    def test_deploy_awaits_the_old_version_also_if_the_node_is_killed_meanwhile(self):
        old = self.deploy("shop", AUTO.replace("200ms", "3s"), stop_seconds=8)
        self.write("/root/shop", version=2)
        with ThreadPoolExecutor() as pool:
            update = pool.submit(self.ctl.run, "p2p_admin deploy /root/shop --same-nodes --healthy-for 0s --yes 2>&1", code=None)
            self.serving("shop", other_than=old)
            self.kill_node()
            self.systemctl("start")
        if "the node went down" in update.result().out:
            self.skipTest("the node was declared dead before it had restarted")
        self.assertEqual(update.result().code, 0, update.result().out)
        self.assertIn("stopped 1", self.events(old))

    def test_a_move_to_a_taken_port_is_rolled_back_before_deploy_returns(self):
        store = self.deploy("store", FIXED)
        self.ctl.run("systemd-run python3 -m http.server 7000")
        wait_for("the other server", lambda: self.ctl.succeeds("true </dev/tcp/127.0.0.1/7000"))
        said = self.ctl.run("p2p_admin deploy /root/store --role coordinator --accept removal --yes 2>&1", code=7).out
        self.assertIn("port 7000 is in use", said)
        self.assertNotIn("not rolled back", said)
        self.assertEqual(self.serving("store"), store)

    def test_forget_names_the_programs_that_would_keep_running(self):
        self.deploy("kept")
        self.assertRegex(self.ctl.run("p2p_admin forget web-1 --remove --accept outage --dry-run").err,
                         "kept.*: programs keep running")


if __name__ == "__main__":
    unittest.main()
