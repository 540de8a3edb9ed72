"""A standby coordinator with the installed package, when the writer loses power."""

import unittest

from testbed.systemd.machines import MachinesTest, wait_for


class Standby(MachinesTest):
    def test_a_worker_becomes_the_standby_and_replaces_the_writer(self):
        ctl, standby, web = self.cluster(workers=2)
        token = ctl.run("p2p_admin token join --coordinator -q").out.strip()
        joining = f"p2p_admin setup coordinator --coord {ctl.address}:8001 --join-token {token}"
        self.assertIn("disable --now p2p-admin@worker", standby.run(joining, code=1).err)
        ctl.run("p2p_admin config set call.timeout=17s --node web-1")
        standby.run("systemctl disable --now p2p-admin@worker")
        for _ in range(2):
            self.assertIn("web-1 is running", standby.run(joining).out)
        ctl.run("p2p_admin coordinators")
        self.assertIn("17s", ctl.run("p2p_admin config show call.timeout --node web-1").out)

        ctl.power_off()
        standby.run("p2p_admin run --node web-2 --as root -- touch /root/served")
        self.assertTrue(web.succeeds("test -e /root/served"))
        wait_for("the writer to count as off", lambda: not standby.succeeds("p2p_admin coordinators"))
        standby.run("p2p_admin coordinators recover --yes --accept data && p2p_admin user add ann")
        self.assertIn("ann", web.run("p2p_admin user ls").out)

        ctl.boot()
        wait_for("the earlier writer to exit", lambda: ctl.succeeds("systemctl is-failed p2p-admin@coordinator"))
        self.assertEqual(ctl.run("find /var/lib/p2p_admin -name ca.key").out, "")

        def join(role, option=""):
            token = standby.run(f"p2p_admin token join {option} -q").out.strip()
            ctl.run(f"p2p_admin setup {role} --coord {standby.address}:8001 --join-token {token}")

        join("worker")
        self.assertFalse(ctl.succeeds("systemctl is-enabled p2p-admin@coordinator"))
        ctl.run("systemctl disable --now p2p-admin@worker")
        join("coordinator", "--coordinator")
        ctl.run("systemctl stop p2p-admin@coordinator")
        ctl.small_disk("/srv", 16)
        ctl.run("cp -a /var/lib/p2p_admin /srv/state && mount --bind /srv/state /var/lib/p2p_admin && ! cat /dev/zero >/srv/log")
        ctl.run("systemctl start p2p-admin@coordinator")
        wait_for("the standby with a full disk", lambda: standby.succeeds("p2p_admin coordinators"))


if __name__ == "__main__":
    unittest.main()
