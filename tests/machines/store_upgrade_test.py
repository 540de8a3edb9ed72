"""`upgrade finish` after an upgrade with dpkg converts the stores, and earlier packages are refused from then on."""

import unittest

from testbed.systemd import images
from testbed.systemd.counter_service import COUNTER
from testbed.systemd.machines import wait_for
from testbed.systemd.upgrades import UpgradeCase, package, version_of

STATE = "/var/lib/p2p_admin"


class Finishing(UpgradeCase):
    def test_the_way_back_ends_with_finish(self):
        self.ctl, = ctl, = self.cluster(workers=0)
        ctl.run(f"rm {STATE}/format-5.allowed")  # as after an upgrade
        ctl.put("/root/counter/main.py", COUNTER)
        ctl.run("p2p_admin deploy /root/counter --role coordinator --healthy-for 0s --yes && p2p_admin call counter.add")
        self.assertIn('"format":4', ctl.read(f"{STATE}/cluster.json"))

        self.upgrade("finish --yes")
        wait_for("the conversion", lambda: ctl.succeeds(f"test -e {STATE}/stores/counter.snapshot"))
        self.assertEqual(ctl.run("p2p_admin call counter.add").out, "2\n")
        ctl.run(f'p2p_admin backup /root/state.tar.gz && test -z "$(find {STATE}/stores -user root)"')

        installed = version_of(ctl)
        check = (images.ROOT / "packaging/preinst.in").read_text().replace("@P2P_STATE_FORMAT@", "4")
        ctl.put("/root/old.deb", package("1.3.0", {"DEBIAN/preinst": check}))
        self.assertIn("format 5; this one reads up to 4", ctl.run("dpkg --install /root/old.deb 2>&1", code=1).out)
        self.assertEqual(version_of(ctl), installed)
        wait_for("the store", lambda: ctl.run("p2p_admin store get counter count", code=None).out == "2\n")


if __name__ == "__main__":
    unittest.main()
