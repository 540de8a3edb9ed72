"""Runbooks and receivers in the cluster's file."""

import http.server
import threading
import unittest

from testbed.network.apply_kit import REMAINS, ApplyCase
from testbed.network.machines import network_of

DISK = """[runbooks.disk]
job = { command = "df -h /", select = { labels = ["env=prod"] } }
schedule = { cron = "30 2 * * *", zone = "Europe/Berlin" }
"""
MAIL = '[runbooks.mail]\njob = { command = "true" }\n[receivers.admins]\nrunbook = "mail"\n'


class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.server.paths.append(self.path)
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class RunbooksAndReceivers(ApplyCase):
    NAMES = ("hub",)

    def runbooks(self):
        return {row["name"]: row for row in self.hub.json("runbook", "ls")["runbooks"]}

    def receivers(self):
        return {row["name"]: row for row in self.hub.json("notify", "ls")["receivers"]}

    def test_each_member_of_a_runbook_is_a_difference_and_a_pause_is_none(self):
        self.assertIn("selects no machine", self.differs(DISK))
        self.apply(DISK + 'for = ["shop", "blog"]')
        self.assertEqual(sorted(self.runbooks()["disk"]["for"]), ["blog", "shop"])
        self.hub.run("runbook", "pause", "disk")
        self.round_trip()
        self.apply(DISK)
        self.assertEqual(self.runbooks()["disk"]["for"], [])
        self.assertTrue(self.runbooks()["disk"]["paused_by"])
        self.matches(DISK.replace("Europe/Berlin", "europe/berlin"))
        for other in (DISK.replace("-h", "-k"), DISK.replace("30 2", "31 2"), DISK + 'description = "x"',
                      DISK + 'params = [{ name = "a", pattern = "b", default = "b" }]'):
            self.differs(other)

    def test_the_plan_shows_a_job_without_options(self):
        for kind in "reboot", "patch":
            self.assertIn(f"job.{kind}", self.dry_run(f"runbooks.nightly.job.{kind} = {{}}"))

    def test_a_runbook_of_the_command_line_is_exported_unchanged(self):
        self.hub.run("runbook", "set", "vacuum", "--param", r"table=\w+", "--cron", "0 3 * * *", "--default", "table=users",
                     "--node", "hub", "--", 'echo "$P2P_PARAM_TABLE"\ntrue')
        self.hub.run("runbook", "set", "updates", "--patch", "--node", "hub")
        self.round_trip()

    def test_the_checks_of_the_node_come_before_any_change(self):
        first = '[labels]\nhub = { new = "1" }\n'
        self.refused(first + DISK.replace("Berlin", "Atlantis"), "Atlantis", at="schedule")
        self.refused(first + DISK.replace("command", "comand"), "comand", at="job")
        self.refused(first + DISK + "colour = 1", "colour", at="colour")
        self.refused(first + '[receivers.x]\nrunbook = "none"', "would not exist", at="runbook =")
        self.refused(first + MAIL.replace('command = "true"', "reboot = {}"), "cannot receive", at="runbook =")
        self.refused(first + "[receivers.x]\nafter_ms = 5", "after_ms", at="after_ms")
        self.assertNotIn("token", self.refused('[receivers.x]\nurl = "http://127.0.0.1/token"', "secret", at="url"))

    def test_a_receiver_uses_a_runbook_of_the_same_file_and_both_are_pruned(self):
        self.apply(MAIL)
        self.hub.run("notify", "mute", "--node", "hub", "--for", "1h")
        self.matches(MAIL)
        for member in 'on = ["failed"]', "after_ms = 5000", "skip_watched = true", "heartbeat_ms = 3_600_000":
            self.differs(MAIL + member)
        self.round_trip()  # before the heartbeat, whose job has audit records
        self.apply(MAIL + "heartbeat_ms = 3_600_000")
        self.assertEqual(self.receivers()["admins"]["heartbeat_ms"], 3_600_000)
        self.assertEqual(self.exported()["receivers"]["admins"], {"runbook": "mail", "heartbeat_ms": 3_600_000})
        self.apply("[runbooks]\n[receivers]", "--prune")
        self.assertEqual((self.runbooks(), self.receivers()), ({}, {}))
        self.assertEqual(len(self.hub.json("notify", "ls")["mutes"]), 1)

    def test_a_webhook_keeps_its_url(self):
        with network_of(self.hub):
            server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Hook))
        server.paths = []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        text = '[receivers.ops]\non = ["failed"]\nafter_ms = 120_000\n'
        self.refused(text, "p2p_admin notify set ops --on failed --after 120s", at="receivers.ops")
        url = f"http://127.0.0.1:{server.server_port}/s3cr3t"
        self.assertEqual(self.hub.tool(self.hub.program, "notify", "set", "ops", text=url)[0], 0)
        self.addCleanup(self.hub.run, "notify", "rm", "ops")
        printed = self.apply(text, "-o", "json") + self.round_trip()
        self.assertEqual((self.receivers()["ops"]["on"], self.receivers()["ops"]["after_ms"]), (["failed"], 120_000))
        printed += self.refused("[receivers.ops]\nheartbeat_ms = 60_000", "notify rm ops")
        for other in "[receivers]", MAIL.replace("admins", "ops"):
            self.assertIn("p2p_admin notify rm ops", self.apply(other, "--prune", code=REMAINS))
        self.hub.run("notify", "test", "ops")
        self.assertIn("/s3cr3t", server.paths)
        self.assertNotIn("s3cr3t", printed)


if __name__ == "__main__":
    unittest.main()
