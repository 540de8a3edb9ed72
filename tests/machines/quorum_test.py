"""Three coordinators with the installed package, one of which loses power during a job."""

import json
import unittest

from testbed.systemd.machines import MachinesTest, wait_for


class Quorum(MachinesTest):
    def test_etcd_runs_in_the_sandbox_and_a_job_outlives_its_coordinator(self):
        ctl, second, third, web = self.cluster(workers=3)
        for machine in (second, third):
            token = ctl.run("p2p_admin token join --coordinator -q").out.strip()
            machine.run("systemctl disable --now p2p-admin@worker")
            machine.run(f"p2p_admin setup coordinator --coord {ctl.address}:8001 --join-token {token}")
        wait_for("all three to vote", lambda: ctl.succeeds("p2p_admin coordinators"))
        self.assertIn("p2p-admin@coordinator", third.run("cat /proc/$(pgrep -x etcd)/cgroup").out)
        self.assertNotIn("etcd", third.run("ss -Htulp").out)

        command = "echo x >> /root/ran; until test -e /root/go; do sleep 0.1; done"
        started = ctl.run(f"p2p_admin run --detach -o json --node web-2,web-3 --batch 1 --as root -- '{command}'")
        job = json.loads(started.out)["job_id"]
        wait_for("the first command", lambda: third.succeeds("test -e /root/ran"))
        ctl.power_off()
        for machine in (third, web):
            machine.run("touch /root/go")
        wait_for("a change", lambda: second.succeeds("p2p_admin user add ann"))
        wait_for("the second command", lambda: web.succeeds("test -e /root/ran"))
        second.run(f"p2p_admin jobs attach {job}")

        ctl.boot()
        wait_for("all three to vote again", lambda: ctl.succeeds("p2p_admin coordinators"))
        self.assertIn("ann", ctl.run("p2p_admin user ls").out)
        self.assertEqual([machine.read("/root/ran") for machine in (third, web)], ["x\n"] * 2)


if __name__ == "__main__":
    unittest.main()
