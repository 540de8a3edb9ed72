"""What the package offers for watching machines: the certificate watcher, and the alerts for Prometheus."""

import json
import unittest

from testbed.systemd.machines import MachinesTest, wait_for

SHARE = "/usr/share/p2p_admin"
CERTIFICATE = "openssl req -x509 -newkey ed25519 -nodes -keyout /dev/null -days 5"


def metrics_of(machine):
    token = "$(p2p_admin token issue -q --role viewer)"
    return machine.run(f'p2p_admin ca >/root/ca.pem && curl -sf --cacert /root/ca.pem -H "Authorization: Bearer {token}" '
                       f"https://{machine.address}:8001/metrics").out


class Watching(MachinesTest):
    def assert_alerts(self, machine, *names):
        """Those that are pending or firing if the node's metrics stay as they are now for two hours."""
        text = metrics_of(machine)
        now, target = float(machine.run("date +%s").out), 'job="p2p_admin",instance="a"'
        series = [{"series": f"up{{{target}}}", "values": "1x120"}]
        for name, value in (line.rsplit(" ", 1) for line in text.splitlines() if line and not line.startswith("#")):
            if "_timestamp_seconds" in name:  # promtool's clock begins at 0
                value = f"{float(value) - now:.0f}"
            labelled = name.replace("{", f"{{{target},", 1) if "{" in name else f"{name}{{{target}}}"
            series.append({"series": labelled, "values": f"{value}x120"})
        check = {"expr": "group by (alertname) (ALERTS)", "eval_time": "2h",
                 "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": 1} for name in names]}
        machine.put("/root/test.yml", json.dumps({"rule_files": [f"{SHARE}/monitoring/prometheus-alerts.yml"], "tests": [
            {"interval": "1m", "input_series": series, "promql_expr_test": [check]}]}))
        machine.run("promtool test rules /root/test.yml")
        return True

    def wait_alerts(self, machine, *names):
        wait_for(f"the alerts {names}", lambda: self.assert_alerts(machine, *names))

    def test_no_alert_fires_by_default_and_those_about_redis_do_once_it_is_in_use(self):
        ctl, = self.cluster(workers=0, allow_root=False)
        wait_for("an attempt to reach Redis", lambda: "p2p_redis_trouble{" in metrics_of(ctl))
        self.wait_alerts(ctl)

        ctl.run("systemd-run --unit cache redis-server --save ''")
        wait_for("Redis", lambda: "\np2p_redis_up 1" in metrics_of(ctl))
        self.wait_alerts(ctl)
        ctl.run("systemctl stop cache")
        self.wait_alerts(ctl, "P2pRedisDown", "P2pRedisRefuses")

        ctl.run("printf '[cache]\\nredis_url = \"redis://localhost:6379\"\\n' >>/etc/p2p_admin/config.toml")
        ctl.run("systemctl restart p2p-admin@coordinator")
        self.wait_alerts(ctl, "P2pRedisDown", "P2pRedisRefuses")

    def test_the_packaged_watcher_reports_a_certificate_and_a_folder_of_root(self):
        ctl, = self.cluster(workers=0, allow_root=False)
        ctl.run(f"mkdir -m 755 /etc/open && mkdir -m 700 /etc/closed && {CERTIFICATE} -subj /CN=shop -out /etc/open/shop.pem && "
                f"{CERTIFICATE} -subj /CN=hidden -out /etc/closed/hidden.pem")
        ctl.run(f"systemd-run -p StandardOutput=file:/root/posted python3 {SHARE}/services/cert_alerts/print_webhook.py")
        url = wait_for("the webhook", lambda: ctl.run("head -n 1 /root/posted", code=None).out)
        ctl.run("p2p_admin var set CERT_FOLDERS=/etc/open:/etc/closed --node '*' --for cert_scan")
        ctl.run("p2p_admin var set CERT_WEBHOOK --node '*' --for cert_alerts", url)
        ctl.run(f"p2p_admin deploy {SHARE}/services/cert_alerts --copies 1 --healthy-for 0s")
        ctl.run(f"p2p_admin deploy {SHARE}/services/cert_scan --copies all --healthy-for 0s")
        ctl.run("p2p_admin call cert_scan.scan")
        error = "/etc/closed: cannot read the folder: Permission denied"
        wait_for("both messages", lambda: all(text in ctl.read("/root/posted") for text in ("CN=shop expires", error)))
        self.assertIn(error, ctl.run("p2p_admin status", code=None).out)

        ctl.run("chmod 755 /etc/closed && p2p_admin call cert_scan.scan")
        wait_for("the hidden certificate", lambda: "CN=hidden expires" in ctl.read("/root/posted"))
        self.assertNotIn(error, ctl.run("p2p_admin status", code=None).out)
        self.assertEqual(ctl.read("/root/posted").count(error), 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)
