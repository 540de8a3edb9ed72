"""Packaged nodes whose state directory has no free space."""

import unittest

from testbed.systemd.machines import MachinesTest, wait_for

STATE = "/var/lib/p2p_admin"


class FullDisk(MachinesTest):
    def test_the_coordinator_restarts_and_accepts_changes_once_there_is_space(self):
        ctl, _ = self.cluster(workers=1)
        ctl.run("p2p_admin label web-1 team=shop")
        ctl.run(f"systemctl stop p2p-admin@coordinator && cp -a {STATE} /tmp/state")
        ctl.small_disk(STATE, 16)
        ctl.run(f"cp -a /tmp/state/. {STATE} && install -o p2p_admin -m 600 /dev/null {STATE}/filler")
        self.assertIn("No space left", ctl.run(f"head -c 17M /dev/zero >>{STATE}/filler", code=1).err)

        ctl.run("systemctl start p2p-admin@coordinator")
        wait_for("the worker", lambda: ctl.succeeds("p2p_admin call system.ping --node web-1"))
        self.assertIn("disk full", ctl.run("p2p_admin label web-1 team-", code=3).err)
        self.assertIn("team=shop", ctl.run("p2p_admin nodes").out)

        ctl.run(f"rm {STATE}/filler")
        wait_for("the change", lambda: ctl.succeeds("p2p_admin label web-1 team-"))
        self.assertNotIn("team=shop", ctl.run("p2p_admin nodes").out)

    def test_root_frees_a_worker_and_the_only_coordinator_while_their_disks_are_kept_full(self):
        ctl, web = self.cluster(workers=1)
        for machine, role in (ctl, "coordinator"), (web, "worker"):
            self.assertIn('service_calls = "summary"', machine.read("/etc/p2p_admin/config.toml"))
            machine.run(f"systemctl stop p2p-admin@{role}")
            machine.small_disk("/srv", 64)
            machine.run(f"cp -a {STATE} /srv/state && mount --bind /srv/state {STATE} && mkdir -m 1777 /srv/tmp && "
                        f"mount --bind /srv/tmp /tmp && mount --bind /srv/tmp /var/tmp && systemctl start p2p-admin@{role}")
            wait_for("the reserve", lambda: machine.succeeds(f"test $(stat -c %b {STATE}/nodes/*/jobs/.spare-*-95) -gt 0"))
            machine.run("touch /srv/old; cat /dev/zero >/srv/log; "
                        "systemd-run -u filler sh -c 'while :; do cat /dev/zero >>/srv/log 2>/dev/null; done'")
            machine.run(f"systemctl stop p2p-admin@{role}")
            machine.run("mount -t tmpfs -o nr_inodes=1 no-room-for-folders /tmp")
            machine.run(f"systemctl start p2p-admin@{role}")
        wait_for("the worker", lambda: ctl.succeeds("p2p_admin call system.ping --node web-1"))

        for machine, node in (web, "web-1"), (ctl, "coordinator-8001"):
            for _ in range(4):
                self.assertIn("100%", ctl.run(f"p2p_admin run --node {node} --as root -- df /srv").out)
            ctl.run(f"p2p_admin shell {node} --as root", stdin="rm -v /srv/old\n")
            machine.run(f"test ! -e /srv/old && grep -q removed {STATE}/nodes/*/recordings/*.cast")
            ctl.run(f"p2p_admin run --node {node} --as root -- 'systemctl stop filler && rm /srv/log'")
            machine.run(f"test ! -e /srv/log && grep -q 'rm /srv/log' {STATE}/nodes/*/audit*.jsonl")
        ctl.run("p2p_admin audit verify")


if __name__ == "__main__":
    unittest.main()
