"""Follows docs/guide/programs.md with the page's own commands, and checks its claims on the machines."""

import json
import re
import subprocess
import unittest

from testbed.systemd.machines import MachinesTest, wait_for
from testbed.systemd.program_guide import EXAMPLES, PAGE, PROGRAMS, blocks, enter, steps
from testbed.systemd.proxied import Requests


class Guide(MachinesTest):
    def setUp(self):
        self.ctl, *self.workers = self.machines().add("ctl", "db-1", "web-1", "web-2")
        self.ctl.run("p2p_admin setup coordinator --allow-root")
        token = self.ctl.run("p2p_admin token join -q --uses 3").out
        for worker in self.workers:
            worker.run(f"p2p_admin setup worker --coord {self.ctl.address}:8001 --join-token-file - --allow-root", token)
        self.ctl.run("tar -xC /root --no-same-owner", subprocess.check_output(["tar", "-cC", EXAMPLES, "notary", *PROGRAMS]))

    def follow(self, text):
        for block in blocks("text", text):
            if block.startswith("$ "):
                for _, command, shown in steps(block.replace("10.0.0.5", self.ctl.address)):
                    enter(self.ctl, command, shown, may_lag=re.search("/orders/1| logs | endpoints ", command))
            elif block.startswith("server "):
                self.ctl.put("/etc/nginx/sites-enabled/default", block)
            else:
                for line in block.splitlines():
                    self.assertIn(line, (EXAMPLES / "shop_worker/worker.py").read_text())

    def test_the_shop_signs_every_order_through_a_good_and_a_bad_update(self):
        self.assertEqual(blocks("toml", PAGE), [(EXAMPLES / name / "service.toml").read_text() for name in PROGRAMS])
        deployment, updates = PAGE.split("## Update the application")
        self.follow(deployment)
        with Requests(self.ctl, "http://127.0.0.1/orders") as requests:
            self.follow(updates)
        self.assertEqual((requests.failures, requests.seen("version")), ([], [1, 2]))

        db, web, _ = self.workers
        self.assertIn("NOAUTH", web.run("redis-cli -p 16379 ping").out)
        self.assertRegex(db.run("ps -C redis-server -o user:30=").out, "^p2ps-")
        password = re.search(r"REDIS_PASSWORD=(\w+)", web.run("cat /proc/$(pgrep -n gunicorn)/environ").out)[1]
        for machine in self.workers:
            self.assertNotIn(password, machine.run("ps -eww -o args").out)

        def signed():
            return set(map(int, json.loads(web.run(f"REDISCLI_AUTH={password} redis-cli -p 16379 --json hkeys receipts").out)))
        wait_for("a receipt for every order", lambda: signed() >= set(requests.seen("order")))
        self.ctl.run("p2p_admin service restart shop_redis --node db-1 --yes")
        wait_for("the receipts after a restart of Redis", lambda: signed() >= set(requests.seen("order")))


if __name__ == "__main__":
    unittest.main()
