"""Redis is backed up and restored under its own account, also on a machine where that has another uid."""

import unittest

from testbed.systemd.machines import MachinesTest, wait_for

SETTINGS = """stateful = true
isolation = "account"
[program]
run = ["redis-server", "--port", "${PORT}", "--dir", "${DATA_DIR}", "--save", "3600 1"]
port = 7000
"""


class ServiceBackup(MachinesTest):
    def test_the_data_survives_a_full_disk_and_the_loss_of_its_machine(self):
        ctl, first, second = self.cluster(workers=2, allow_root=False)
        second.run("useradd --system spacer")
        first.small_disk("/var/lib/p2p_admin-services", 32)
        ctl.put("/root/db/service.toml", SETTINGS)
        ctl.run("p2p_admin deploy /root/db --node web-1 --healthy-for 0s")
        first.run("redis-cli -p 7000 set rows 42")  # only in memory until Redis stops
        data = first.run("redis-cli -p 7000 config get dir").out.split()[1]
        first.run(f"cd {data}; ln -s /var/lib/p2p_admin keys; mkdir -m 500 sealed; touch unreadable; chmod 600 unreadable; "
                  "chown -h --reference=. keys sealed")

        self.assertIn("unreadable: open failed", ctl.run("p2p_admin service backup db /root/db.tar", code=3).err)
        first.run(f"rm {data}/unreadable")
        ctl.run("test ! -e /root/db.tar && p2p_admin service backup db /root/db.tar")
        self.assertEqual(ctl.run("tar -tf /root/db.tar --exclude .p2p-restore").out.split(), ["dump.rdb", "keys", "sealed/"])

        first.run("redis-cli -p 7000 set rows 43")
        failed = ctl.run("cd /root; head -c 60M /dev/zero >large; tar -cz large | p2p_admin service restore db - --accept data",
                         code=3)
        self.assertIn("disk full", failed.err)
        self.assertEqual(first.run("redis-cli -p 7000 get rows").out, "43\n")
        self.assertIn("checksum is correct", ctl.run("p2p_admin service restore db /root/db.tar --dry-run").out)
        ctl.run("p2p_admin service restore db /root/db.tar")
        self.assertEqual(first.run("redis-cli -p 7000 get rows").out, "42\n")

        listing = f"cd {data}; stat -c '%n %a' dump.rdb sealed; stat -c %u . dump.rdb | uniq"
        *modes, uid = first.run(listing).out.splitlines()
        first.power_off()
        ctl.run("p2p_admin service restore db /root/db.tar --node web-2")
        self.assertEqual(second.run("redis-cli -p 7000 get rows").out, "42\n")
        *restored_modes, other_uid = second.run(listing).out.splitlines()
        self.assertEqual(restored_modes, modes)
        self.assertNotEqual(other_uid, uid)
        wait_for("the task to end", lambda: not second.run("systemctl list-units --no-legend 'p2p-admin-service-*task*'").out)

    def test_a_python_service_moves_with_its_data_under_either_account(self):
        ctl, _, second = self.cluster(workers=2, allow_root=False)
        for name, settings, data in (("ledger", 'isolation = "process"', "p2p_admin/nodes/8001/data/ledger"),
                                     ("books", "", "p2p_admin-services/books@8001")):
            ctl.put(f"/root/{name}/service.toml", f"stateful = true\n{settings}")
            ctl.put(f"/root/{name}/main.py", "from service_framework import BaseService\nclass Run(BaseService): pass\n")
            ctl.run(f"p2p_admin deploy /root/{name} --node web-1 --healthy-for 0s")
            ctl.run(f"cd /root; echo 42 >rows; tar -c rows | p2p_admin service restore {name} - --node web-2 --accept data")
            self.assertEqual(second.read(f"/var/lib/{data}/rows"), "42\n")


if __name__ == "__main__":
    unittest.main()
