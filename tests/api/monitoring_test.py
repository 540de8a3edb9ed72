"""packaging/monitoring: the dashboard and the alerts name metrics, labels and commands that exist."""

import json
import pathlib
import re
import subprocess
import unittest

from probe import PROBE
from promtool import PROMTOOL
from redis_case import RedisCase
from testbed.local import node as harness
from testbed.local.node import run_program
from testbed.wire import until

FOLDER = pathlib.Path(__file__).resolve().parents[2] / "packaging/monitoring"
ALERTS = FOLDER / "prometheus-alerts.yml"
DASHBOARD = json.loads((FOLDER / "grafana-dashboard.json").read_text())
# Not on this node: standby_test.py, quorum_test.py, own_certificate_test.py and inventory_test.py in tests/network read them.
ELSEWHERE = {"p2p_coordinator_up": {"coordinator", "duty"},
             "p2p_quorum_members": set(), "p2p_quorum_voters": set(), "p2p_quorum_has_majority": set(),
             "p2p_certificate_expiry_timestamp_seconds": {"certificate"},
             "p2p_node_last_seen_timestamp_seconds": {"node_id"}}  # only while a machine is missing
OF_PROMETHEUS = {"up", "job", "instance", "le"}


def queries():
    """(where, query, the labels that its text shows) of all panels, variables and alerts."""
    for panel in DASHBOARD["panels"]:
        for target in panel.get("targets", ()):
            yield panel["title"], target["expr"], re.findall(r"{{(\w+)}}", target["legendFormat"])
    for variable in DASHBOARD["templating"]["list"]:
        if variable["type"] == "query":
            metric, label = re.fullmatch(r"label_values\((.+), (\w+)\)", variable["definition"]).groups()
            yield variable["name"], metric, [label]
    for alert in ALERTS.read_text().split("- alert: ")[1:]:
        name, _, rest = alert.partition("\n")
        query, rest = re.match(r"\s+expr: (?:>-)?(.*?)\n\s+(?:for|labels): (.*)", rest, re.S).groups()
        yield name, query, re.findall(r"\$labels\.(\w+)", rest)


def named_in(query):
    """The metrics of a query, and the labels by which it chooses or groups."""
    metrics = set(re.findall(r'(?<!job=")\b(?:p2p|process)_[a-z0-9_]+', query))
    labels = set(re.findall(r'(\w+)\s*(?:=~|!~|!=|=)\s*"', query))
    for group in re.findall(r"\b(?:by|on|without|ignoring)\s*\(([^)]*)\)", query):
        labels |= {label.strip() for label in group.split(",")}
    return metrics, labels


def known_in(text):
    """Metric -> its labels, of the text of /metrics."""
    known = {}
    for name, labels in re.findall(r"^(\w+)(?:{(.*)})? \S+$", text, re.M):
        known.setdefault(name, set()).update(re.findall(r'(\w+)="', labels))
    return known


class Names(RedisCase):
    def test_every_metric_and_label_exists(self):
        self.folders.supply("probe", PROBE)
        node = self.node(OTEL_EXPORTER_OTLP_ENDPOINT="http://127.0.0.1:1", OTEL_BSP_SCHEDULE_DELAY="3600000")
        node.wait_call("probe/echo", seconds=120)
        self.assertEqual(node.post("/admin/services/probe/restart", {}).status, 200)
        self.assertEqual(node.post("/admin/services/probe/reload", {}).status, 200)
        self.assertEqual(node.request("GET", "/services").status, 401)
        self.redis.ask("CONFIG", "SET", "maxmemory", "1")  # it refuses to store results

        def known():
            node.call("counted/get", {"key": str(len(seen))})
            seen.append(1)
            text = node.request("GET", "/metrics").body.decode()
            late = ("p2p_redis_trouble{", "p2p_service_reloads_total{", "p2p_cluster_problems{")
            return known_in(text) if all(name in text for name in late) else None

        seen = []
        metrics = until(known, "Redis refuses, and a reload is counted", 60) | ELSEWHERE
        for where, query, shown in queries():
            with self.subTest(where):
                names, labels = named_in(query)
                self.assertTrue(names or "up" in query, query)
                self.assertEqual(sorted(names - metrics.keys()), [])
                there = set().union(*(metrics[name] for name in names & metrics.keys())) | OF_PROMETHEUS
                self.assertEqual(sorted((labels | set(shown)) - there), [], query)


class Alerts(unittest.TestCase):
    def promtool(self, *words):
        self.assertIsNotNone(PROMTOOL, "promtool is missing: apt install prometheus")
        done = subprocess.run([PROMTOOL, *words], capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_they_fire_when_they_should(self):
        self.promtool("check", "rules", ALERTS)
        self.promtool("test", "rules", pathlib.Path(__file__).with_name("monitoring_alerts.yml"))

    def test_each_says_what_to_do_with_a_command_that_exists(self):
        folders = harness.Folders()
        self.addCleanup(folders.close)
        commands = set()
        for alert in ALERTS.read_text().split("- alert: ")[1:]:
            description = re.search(r"description: (.*)", alert, re.S)[1]
            found = re.findall(r"p2p_admin ((?:[a-z]+ ?)+)((?: ?--[a-z]+)?)", description)
            self.assertTrue(found, alert)
            commands |= {(words.split()[0], flag.strip()) for words, flag in found}
        for command, flag in commands:
            with self.subTest(command):
                code, text, _ = run_program(folders, "help", command)
                self.assertEqual(code, 0)
                self.assertIn(flag, text)


if __name__ == "__main__":
    harness.main()
