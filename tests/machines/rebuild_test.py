"""Builds the shop of docs/guide/programs.md on new machines, from services/examples/cluster.toml and its secrets alone."""

import json
import re
import subprocess
import unittest

from testbed.systemd.machines import MachinesTest, wait_for
from testbed.systemd.program_guide import EXAMPLES, PAGE, PROGRAMS, blocks


class Rebuild(MachinesTest):
    def enter(self, command, code=0):
        printed = self.ctl.run(f"set -o pipefail; exec 2>&1; cd /root; {command}", code=code, seconds=400).out
        print(f"$ {command}\n{printed}", end="", flush=True)
        return printed

    def setUp(self):
        self.ctl, *workers = self.machines().add("ctl", "db-1", "web-1", "web-2")
        self.ctl.run("p2p_admin setup coordinator --allow-root")
        token = self.ctl.run("p2p_admin token join -q --uses 3").out
        for worker in workers:
            worker.run(f"p2p_admin setup worker --coord {self.ctl.address}:8001 --join-token-file - --allow-root", token)
        self.ctl.run("tar -xC /root --no-same-owner", subprocess.check_output(["tar", "-cC", EXAMPLES, "notary", *PROGRAMS]))
        # The only changes to the file: the coordinator's address, and no batch is watched for some seconds.
        text = (EXAMPLES / "cluster.toml").read_text().replace("10.0.0.5", self.ctl.address)
        self.ctl.put("/root/cluster.toml", re.sub(r"(?m)^folder = .*", r"\g<0>\nhealthy_for_ms = 0", text))

    def test_the_shop_signs_an_order(self):
        commands = re.findall(r"p2p_admin var set [^;\n]+", self.enter("p2p_admin apply cluster.toml --yes", code=2))
        self.assertEqual([command.split()[3] for command in commands], ["NOTARY_KEY", "REDIS_PASSWORD", "SHOP_API_KEY"])
        for command in commands:
            source = "p2p_admin user add shop --api-key -q" if "SHOP_API_KEY" in command else "openssl rand -hex 24"
            self.enter(f"{source} | {command}")
        self.enter("p2p_admin apply cluster.toml --yes")

        [site] = [each for each in blocks("text", PAGE) if each.startswith("server ")]
        self.ctl.put("/etc/nginx/sites-enabled/default", site)
        self.enter("systemctl enable --now p2p-admin-nginx.path && systemctl start p2p-admin-nginx && systemctl restart nginx")
        self.assertEqual(json.loads(self.enter("curl -s -X POST http://127.0.0.1/orders")), {"order": 1, "version": 1})
        wait_for("the receipt", lambda: "signature" in self.ctl.run("curl -s http://127.0.0.1/orders/1").out)
        self.enter("curl -s http://127.0.0.1/orders/1")
        self.assertIn("nothing was changed", self.enter("p2p_admin apply cluster.toml --prune"))

        # The tutorial's own commands would set up the same.
        before = self.enter("p2p_admin export")
        setup = PAGE.split("## Update the")[0]
        for command in re.findall(r"(?m)^\$ (p2p_admin (?:label|deploy|allow|config set|var set) .*)", setup):
            quick = " --healthy-for 0s" if command.split()[1] in ("deploy", "var") else ""
            self.ctl.run(f"cd /root; {command.replace('10.0.0.5', self.ctl.address)}{quick}")
        self.assertEqual(self.ctl.run("p2p_admin export").out, before)


if __name__ == "__main__":
    unittest.main()
