"""Redis with `stateful = true` under real systemd: it is updated, drained, rebooted, switched off, and given an empty disk."""

import json
import time
import unittest

from testbed.systemd.machines import MachinesTest, wait_for

# run.sh leaves the file `shared` if an earlier process still has the folder.
SETTINGS = """stateful = true
[program]
run = ["sh", "run.sh"]
port = "auto"
linger = 0
"""
RUN = """# version {}
exec 9<"$DATA_DIR"
flock -n 9 || touch "$DATA_DIR/shared"
exec redis-server --bind "$HOST" --port "$PORT" --protected-mode no --dir "$DATA_DIR" --appendonly yes --appendfsync always
"""


class StatefulRedis(MachinesTest):
    def deploy(self, version):
        self.ctl.put("/root/cache/service.toml", SETTINGS)
        self.ctl.put("/root/cache/run.sh", RUN.format(version))
        self.ctl.run("p2p_admin deploy /root/cache --copies 1 --role worker --replace-after 5s --healthy-for 0s --yes")

    def redis(self, command):
        def ask():
            process = json.loads(self.home.run("p2p_admin services cache -o json").out).get("process")
            return process and self.home.run(f"redis-cli -u redis://{process['address']} {command}").out
        return wait_for("Redis to respond", ask, 120).strip()

    def status(self):
        return self.ctl.run("p2p_admin status", code=None).out

    def assert_runs_only_at_home(self):
        self.assertEqual(self.redis("get stock"), "42")
        self.assertFalse(self.spare.succeeds("journalctl --no-pager | grep p2p-admin-service-cache"))

    def test_the_copy_stays_with_its_data(self):
        self.ctl, self.home, self.spare = self.cluster(workers=2)
        self.deploy(1)
        self.redis("set stock 42")
        folder = self.redis("config get dir").split()[1]
        for step in self.update, self.drain, self.reboot, self.lose_power, self.lose_disk:
            with self.subTest(step.__name__):
                step(folder)

    def update(self, folder):
        self.deploy(2)
        self.home.run("systemctl kill --kill-who=main -s KILL p2p-admin@worker; systemctl restart p2p-admin@worker")
        self.assert_runs_only_at_home()
        wait_for("the node to return", lambda: "problem" not in self.status())
        self.ctl.run("p2p_admin deploy rollback cache --yes")
        self.assert_runs_only_at_home()
        self.home.run(f"test -d {folder} -a ! -e {folder}/shared")

    def drain(self, _):
        gap = "cache: no ready copy remains without web-1; it stays with its data"
        refused = self.ctl.run("p2p_admin drain web-1 --yes", code=None)
        self.assertNotEqual(refused.code, 0)
        self.assertIn(gap, refused.err)
        self.assertIn(gap, self.ctl.run("p2p_admin drain web-1 --dry-run", code=1).err)
        self.ctl.run("p2p_admin drain web-1 --accept outage:cache --yes")
        self.assert_runs_only_at_home()
        self.ctl.run("p2p_admin resume web-1")

    def reboot(self, _):
        before = self.home.boot_id()
        self.assertNotEqual(self.ctl.run("p2p_admin reboot --node web-1 --yes", code=None).code, 0)
        self.assertEqual(self.home.boot_id(), before)
        ran = self.ctl.run("p2p_admin reboot --node web-1 --accept outage:cache --yes", seconds=300)
        self.assertIn("cache: no ready copy remains without web-1; it stays with its data", ran.out + ran.err)
        self.assertNotEqual(self.home.boot_id(), before)
        self.assert_runs_only_at_home()

    def lose_power(self, _):
        self.home.power_off()
        wait_for("status to name the machine", lambda: "the data of cache is on web-1" in self.status())
        time.sleep(15)  # three times --replace-after; the simulation waits for an hour
        self.home.boot()
        self.assert_runs_only_at_home()

    def lose_disk(self, folder):
        self.home.run(f"systemctl stop p2p-admin@worker 'p2p-admin-service-cache@*'; rm -r {folder}")
        self.home.reboot()
        wait_for("status to name the loss", lambda: "stateful_data_missing" in self.status())
        self.assertIn("fix: p2p_admin service restore cache FILE --node web-1", self.status())
        self.assertIn("fix: p2p_admin service accept-loss cache --node web-1", self.status())
        self.assertFalse(self.home.succeeds("pgrep -x redis-server"))
        self.ctl.run("p2p_admin service accept-loss cache --node web-1")
        self.assertEqual(self.redis("dbsize"), "0")


if __name__ == "__main__":
    unittest.main()
