"""A service under its own account has filled the disk that also has the node's state and the units' private folders."""

import unittest

from testbed.systemd.machines import MachinesTest, wait_for

FOLDERS = "/var/lib/p2p_admin /var/lib/p2p_admin-services /var/cache/p2p_admin-services"
REDIS = '[program]\nrun = ["redis-server", "--port", "${PORT}", "--dir", "${DATA_DIR}", "--save", "3600 1"]\nport = 7000\n'


class ServiceOnFullDisk(MachinesTest):
    def test_a_backup_leaves_it_running_and_its_own_command_frees_the_disk(self) -> None:
        ctl, = self.cluster(workers=0)
        ctl.run("systemctl stop p2p-admin@coordinator")
        ctl.small_disk("/srv", 128)
        ctl.run(f"for each in {FOLDERS}; do mkdir -p -m 700 $each && cp -a --parents $each /srv && "
                "mount --bind /srv$each $each; done")
        ctl.run("mount -o remount,nr_inodes=5000 /srv && systemctl start p2p-admin@coordinator")
        ctl.run("mkdir /root/db && cat >/root/db/service.toml",
                stdin='stateful = true\nisolation = "account"\n'
                      '[program]\nrun = ["sh", "db.sh"]\nrelease = ["sh", "migrate.sh"]\n')
        ctl.run("cat >/root/db/db.sh", stdin='echo $$ >"$DATA_DIR/pid"; exec sleep infinity\n')
        ctl.run("cat >/root/db/migrate.sh", stdin='echo migrated >>"$DATA_DIR/schema"\n')
        ctl.run("cat >/root/db/clean.sh", stdin='id -un; rm -r "$DATA_DIR/exports"\n')
        ctl.run("p2p_admin deploy /root/db --node coordinator-8001 --healthy-for 0s")
        wait_for("the reserve", lambda: ctl.succeeds("test $(stat -c %b /var/lib/p2p_admin/nodes/*/jobs/.spare-*-95) -gt 0"))
        data = "/var/lib/p2p_admin-services/db@8001"
        pid = ctl.read(f"{data}/pid").strip()
        for fill in "cat /dev/zero >log", "seq 5000 | xargs touch":
            ctl.run(f"mkdir -m 777 {data}/exports && cd {data}/exports && ! {fill} 2>/dev/null")
            self.assertIn("could not be started again", ctl.run("! p2p_admin service backup db /root/db.tar").err)
            self.assertIn("p2ps-", ctl.run("p2p_admin run --in db -- sh clean.sh").out)
            ctl.run(f"test ! -e {data}/exports && kill -0 {pid}")
        wait_for("the removal of the commands' files", lambda: not ctl.succeeds("ls -d /dev/shm/p2p-task-*"))

        ctl.run("p2p_admin service backup db /root/db.tar && p2p_admin service restore db /root/db.tar")
        self.assertEqual(ctl.read(f"{data}/schema"), "migrated\nmigrated\n")

    def test_redis_keeps_its_unsaved_rows_in_updates_and_is_not_stopped_while_its_own_disk_is_full(self) -> None:
        ctl, = self.cluster(workers=0)
        data, deploy = "/var/lib/p2p_admin-services/db@8001", "p2p_admin deploy /root/db --node coordinator-8001 --healthy-for 0s"
        ctl.small_disk(data, 32)
        ctl.put("/root/db/service.toml", REDIS)
        ctl.run(f"{deploy} && redis-cli -p 7000 rpush rows first")
        ctl.run(f"echo 2 >/root/db/version && {deploy} && redis-cli -p 7000 rpush rows second")
        ctl.run(f"! cat /dev/zero >{data}/filler 2>/dev/null")
        refused = ctl.run(f"echo 3 >/root/db/version && {deploy} 2>&1", code=7).out
        self.assertIn("its data folder: No space left on device", refused)
        ctl.run(f"rm {data}/filler && {deploy}")
        self.assertEqual(ctl.run("redis-cli -p 7000 lrange rows 0 -1").out, "first\nsecond\n")


if __name__ == "__main__":
    unittest.main()
