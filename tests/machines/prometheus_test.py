"""The recipe of docs/guide/monitoring.md, read from that page, with Debian's Prometheus under its own unit."""

import json
import re
import unittest

from testbed.systemd import images
from testbed.systemd.machines import MachinesTest, until, wait_for

RECIPE = (images.ROOT / "docs/guide/monitoring.md").read_text().split("### Configure Prometheus")[1].split("\n### ")[0]
REFRESH = "systemctl start p2p-admin-prometheus || { journalctl -n 9 -u p2p-admin-prometheus; false; }"
TOKEN = "/var/lib/prometheus/p2p_admin/token"


class Prometheus(MachinesTest):
    def setUp(self):
        self.network = self.machines()
        self.ctl, = self.network.cluster(workers=0)
        self.mon, self.web = self.network.add("mon", "web")
        self.mon.put("/etc/systemd/system/p2p-admin-prometheus.timer.d/fast.conf", "[Timer]\nOnUnitInactiveSec=2\n")
        self.mon.run("systemctl daemon-reload; systemctl start prometheus")   # as installing its package does
        wait_for("Prometheus", lambda: self.mon.succeeds("curl -f localhost:9090/-/ready"))
        invitation = ""
        for language, block in re.findall(r"(?s)```(\w+)\n(.*?)```", RECIPE):
            if language == "yaml":
                self.add_settings(block)
            for host, command in re.findall(r"(?m)^(\w+)\$ +(.*)", block):
                if host == "laptop":
                    invitation = self.ctl.run(command).out.strip()
                else:
                    self.mon.run(re.sub("p2p_admin login .*", invitation, command))

    def add_settings(self, block):
        settings = self.mon.read("/etc/prometheus/prometheus.yml").replace(" 15s", " 1s")
        for key, entries in re.findall(r"(?m)^(\w+:\n)((?: .*\n)+)", block):
            settings = settings.replace(key, key + entries)
        self.mon.put("/etc/prometheus/prometheus.yml", settings)

    def api(self, path):
        return json.loads(self.mon.run(f"curl -f 'localhost:9090/api/v1/{path}'").out)["data"]

    def expect(self, ctl="up", **others):
        """The health of all targets, in scrapes that begin from now on."""
        since = self.mon.run("date -u +%FT%T.%N").out

        def health():
            return {target["labels"]["machine"]: target["lastScrape"] > since and target["health"]
                    for target in self.api("targets")["activeTargets"] if target["scrapePool"] == "p2p_admin"}
        until(lambda: health() == {"coordinator-8001": ctl, **others},
              lambda: str(self.api("targets")) + self.mon.run("journalctl -n 20 -u p2p-admin-prometheus").out, 90)

    def join(self, machine, setup, kind=""):
        machine.run(f"p2p_admin setup {setup} --join-token-file -", self.ctl.run(f"p2p_admin token join -q {kind}").out)

    def test_it_follows_machines_certificates_and_keys(self):
        self.expect()
        self.assertIn("P2pNodeNotScraped", str(self.api("rules")))
        self.ctl.run(f"p2p_admin hub add coordinator-8001 --address {self.ctl.address}:8443")
        self.join(self.mon, f"worker --hub {self.ctl.address}:8443", "--dial-out")
        self.join(self.web, f"worker --coord {self.ctl.address}:8001")
        self.expect(web="up")
        self.assertTrue(self.api("query?query=p2p_build_info")["result"])

        self.use_browser_certificate()
        self.ctl.run("p2p_admin keys rotate ca --yes")
        wait_for("the login to move", lambda: self.ctl.succeeds("p2p_admin keys rotate ca --finish"))
        self.assertEqual(self.ctl.run("p2p_admin ca").out.count("BEGIN"), 1)
        self.expect(web="up")
        self.ctl.run("p2p_admin token revoke --user prometheus")
        self.expect(web="up")

        self.web.run("systemctl stop p2p-admin@worker")
        self.mon.run(REFRESH)
        self.expect(web="down")
        self.ctl.run("p2p_admin forget web --remove --yes")
        self.expect()

    def use_browser_certificate(self):
        self.ctl.run("cd /etc/p2p_admin && openssl req -x509 -newkey rsa:2048 -nodes -keyout web.key -out web.pem "
                     "-subj /CN=admin.example -addext subjectAltName=DNS:admin.example && chown p2p_admin web.* && "
                     "p2p_admin config set tls.cert=$PWD/web.pem tls.key=$PWD/web.key --node coordinator-8001 --yes && "
                     f"echo {self.ctl.address} admin.example >>/etc/hosts")
        wait_for("tls.cert", lambda: self.ctl.succeeds("curl --cacert /etc/p2p_admin/web.pem https://admin.example:8001/health"))

    def test_it_renews_its_token_and_outlasts_the_writer(self):
        self.mon.run("systemctl stop p2p-admin-prometheus.timer")
        self.join(self.web, f"coordinator --coord {self.ctl.address}:8001 --node-id web", "--coordinator")
        self.join(self.mon, f"worker --coord {self.ctl.address}:8001")
        short = self.mon.run(f"sudo -u prometheus p2p_admin token issue --ttl 30s | tee {TOKEN}").out
        wait_for("a renewal before the end", lambda: self.mon.succeeds(REFRESH) and self.mon.read(TOKEN) != short, 25)
        renewed = self.mon.read(TOKEN)
        self.mon.run(REFRESH)
        self.assertEqual(self.mon.read(TOKEN), renewed)

        self.ctl.run("systemctl stop p2p-admin@coordinator")
        self.mon.run(REFRESH, code=None)
        self.mon.run("systemctl restart prometheus")
        self.expect("down", web="up", mon="up")
        self.assertIn("web is a standby", self.mon.run(f"echo damaged >{TOKEN}; {REFRESH}", code=1).out)
        self.expect("down", web="up", mon="down")
        self.ctl.run("systemctl start p2p-admin@coordinator")
        wait_for("a token from the writer", lambda: self.mon.succeeds(REFRESH))
        self.expect(web="up", mon="up")


if __name__ == "__main__":
    unittest.main(verbosity=2)
