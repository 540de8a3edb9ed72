"""The data of a program with its own account, which the node cannot read, through a real reboot and a lost disk."""

import unittest

from testbed.systemd.machines import MachinesTest, wait_for

DATA = "/var/lib/p2p_admin-services/{}@8001"
IDLE = '[program]\nrun = ["sleep", "9999"]\n'
EAGER = '[program]\nrun = ["sh", "-c", "touch $DATA_DIR/schema; exec sleep 9999"]\n'


class LeftData(MachinesTest):
    def test_a_reboot_leaves_the_copy_with_its_data_and_status_notices_an_empty_folder_after_a_boot(self):
        ctl, web = self.cluster(workers=1)
        ctl.run("mkdir /root/books /root/ledger /root/intact")
        for name, settings in ("books", IDLE), ("ledger", EAGER), ("intact", EAGER):
            ctl.put(f"/root/{name}/service.toml", settings)
        for name in "ledger", "intact":
            ctl.run(f"p2p_admin deploy /root/{name} --node {web.name} --healthy-for 0s")
        ctl.run("p2p_admin deploy /root/books --copies 1 --healthy-for 0s")
        self.assertIn("Permission denied", web.run(f"runuser -u p2p_admin -- ls {DATA.format('books')}", code=2).err)
        reboot = f"p2p_admin reboot --node {web.name} --accept outage:ledger,outage:intact"
        self.assertNotIn("books: no ready copy", ctl.run(f"{reboot} --dry-run").err)

        web.put(DATA.format("books") + "/orders", "1000")
        self.assertIn("--accept outage:books", ctl.run(f"{reboot} --yes", code=1).err)
        ctl.run(f"{reboot} --accept outage:books --yes", seconds=300)
        ctl.run(f"test ! -e {DATA.format('books')}")
        self.assertEqual(ctl.run('p2p_admin run --in books -- \'cat "$DATA_DIR/orders"\'').out.split()[-1], "1000")

        web.run("systemctl stop p2p-admin@worker 'p2p-admin-service-*'")
        web.run(f"rm -r {DATA.format('ledger')}")
        web.reboot()
        wait_for("the loss in status", lambda: "ledger has started without its data" in ctl.run("p2p_admin status").out)
        self.assertNotIn("intact has started", ctl.run("p2p_admin status").out)
        self.assertEqual(web.read(DATA.format("books") + "/orders"), "1000")


if __name__ == "__main__":
    unittest.main()
