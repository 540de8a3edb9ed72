"""`setup worker --hub` with the package: the machine listens on loopback only, and is managed as any other."""

import unittest

from testbed.systemd.machines import MachinesTest, wait_for


class DialOut(MachinesTest):
    def test_a_machine_dials_out_survives_reboots_and_can_change_its_way_of_joining(self):
        machines = self.machines()
        ctl, hub = machines.cluster(workers=1)
        (edge,) = machines.add("edge")
        ctl.run(f"p2p_admin hub add web-1 --address {hub.address}:8443")
        token = ctl.run("p2p_admin token join --dial-out --no-calls -q").out
        setup = f"p2p_admin setup worker --hub {hub.address}:8443 --roaming --allow-root --join-token-file -"
        self.assertEqual(edge.run(setup, token).out, "edge is running and connected via web-1\n")
        self.assertFalse(ctl.succeeds(f"true </dev/tcp/{edge.address}/8001"))
        ctl.run("p2p_admin run --node edge --as root -- touch /root/was-here")
        edge.run("test -e /root/was-here")
        self.assertRegex(edge.run("p2p_admin doctor", code=None).out, "ok +tunnel +connected to the hub web-1")

        before = {edge.boot_id(), hub.boot_id()}
        ctl.run("p2p_admin reboot --role worker --batch 2 --yes && p2p_admin run --node edge -- true")
        self.assertFalse(before & {edge.boot_id(), hub.boot_id()})
        hub.power_off()
        hub.boot()
        wait_for("the machine's return", lambda: ctl.succeeds("p2p_admin run --node edge -- true"))

        refused = edge.run(f"p2p_admin setup worker --hub {hub.address}:8443 --proxy ann:s3cret@{ctl.address}:9", code=3)
        self.assertNotIn("s3cret", refused.err + edge.read("/etc/p2p_admin/config.toml"))
        edge.run(f"p2p_admin setup worker --coord {ctl.address}:8001")
        self.assertIn(f"{edge.address}:8001", ctl.run("p2p_admin nodes --node edge").out)
        edge.run(f"p2p_admin setup worker --hub {hub.address}:8443")
        self.assertIn("via web-1", ctl.run("p2p_admin nodes --node edge").out)


if __name__ == "__main__":
    unittest.main()
