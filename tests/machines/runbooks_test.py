"""Runbooks, schedules and notifications of the installed package, with a help desk that has only rules."""

import json
import unittest
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

from testbed.systemd.machines import MachinesTest, wait_for

RECEIVER = """
import http.server

class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        with open("/root/messages", "ab") as file:
            file.write(self.rfile.read(int(self.headers["Content-Length"])) + b"\\n")
        self.send_response(204)
        self.end_headers()

http.server.HTTPServer(("127.0.0.1", 9000), Hook).serve_forever()
"""
LIST_TOOLS = """
from p2p_client import Cluster
print(Cluster().request("POST", "/mcp", {"jsonrpc": "2.0", "id": 1, "method": "tools/list"}))
"""
SET_VACUUM = ("p2p_admin runbook set vacuum --script /root/vacuum.sh --as postgres --label team=db --param 'table=[a-z_]+' "
              "--default table=orders --cron '{}' --zone Europe/Berlin")
HELPDESK = "runuser -u helpdesk -- env HOME=/home/helpdesk p2p_admin"
VACUUMED = "/home/postgres/vacuumed"


class Runbooks(MachinesTest):
    def setUp(self):
        self.ctl, self.first, self.second = self.cluster(workers=2)
        for machine in (self.first, self.second):
            machine.run("useradd -m postgres")
            self.ctl.run(f"p2p_admin label {machine.name} team=db")
        self.ctl.put("/root/vacuum.sh", f'echo "$(whoami) $P2P_PARAM_TABLE" >>{VACUUMED}\n')
        self.ctl.put("/root/receiver.py", RECEIVER)
        self.ctl.run("systemd-run python3 /root/receiver.py")
        self.ctl.run('useradd -m helpdesk && runuser -l helpdesk -c "$(p2p_admin user add helpdesk --role viewer -q)"')
        self.ctl.run("p2p_admin notify set ops --on failed,problem --after 1s", stdin="http://127.0.0.1:9000/hook\n")
        wait_for("the receiver", lambda: self.ctl.succeeds("p2p_admin notify test ops"))

    def messages(self, word):
        texts = [json.loads(line)["text"] for line in self.ctl.read("/root/messages").splitlines()]
        return [text for text in texts if word in text]

    def test_a_help_desk_and_a_schedule_work_and_only_failures_are_reported(self):
        self.run_with_only_a_rule()
        due = datetime.now(ZoneInfo("Europe/Berlin")) + timedelta(seconds=70)
        self.second.power_off()
        self.ctl.run(SET_VACUUM.format(f"{due.minute} {due.hour} * * *"))
        wait_for("a message about the machine that is off", lambda: self.messages("web-2"))
        wait_for("a message about the scheduled job", lambda: self.messages("vacuum"), 180)
        self.assertEqual(self.first.read(VACUUMED), "postgres users\npostgres orders\n")
        self.assertRegex(self.ctl.run(f"{HELPDESK} runbook ls").out, "vacuum .* failed")
        self.ctl.run(f"{HELPDESK} run --runbook vacuum", code=7)
        self.reboot_without_a_message()

    def run_with_only_a_rule(self):
        self.assertEqual(self.ctl.run(SET_VACUUM.format("30 2 29 2 *")).out.count("T02:30:00+01:00"), 3)
        self.ctl.run("p2p_admin allow helpdesk runbook:vacuum --label team=db --expires 30d")
        self.ctl.run("p2p_admin runbook set boot --reboot --node web-1 --check 'touch /root/checked'")
        for words in ("run --node web-1 --as postgres -- id", "run --runbook boot --yes", "runbook pause vacuum",
                      "runbook set vacuum -- id", "runbook export"):
            self.assertRegex(self.ctl.run(f"{HELPDESK} {words}", code=None).err, "no rule allows|needs role|requires the", words)
        self.ctl.run(f"{HELPDESK} run --runbook vacuum table=users")
        self.assertEqual([machine.read(VACUUMED) for machine in (self.first, self.second)], ["postgres users\n"] * 2)
        tools = self.ctl.run("runuser -l helpdesk -c python3", LIST_TOOLS).out
        self.assertIn("runbook_vacuum", tools)
        self.assertNotIn("runbook_boot", tools)

    def reboot_without_a_message(self):
        # The machine stays away for longer than --after.
        self.first.put("/etc/systemd/system/p2p-admin@.service.d/slow.conf", "[Service]\nExecStartPre=/bin/sleep 12\n")
        self.first.run("systemctl daemon-reload")
        before, earlier = self.first.boot_id(), self.messages("web-1")
        self.ctl.run("p2p_admin allow helpdesk runbook:boot --label team=db", code=7)  # web-2 is off
        self.ctl.run(f"{HELPDESK} run --runbook boot --yes")
        self.assertNotEqual(self.first.boot_id(), before)
        self.first.run("test -e /root/checked")
        self.ctl.run("p2p_admin runbook set last --role coordinator -- false && p2p_admin run --runbook last --detach")
        wait_for("a later message", lambda: self.messages("runbook last"))
        self.assertEqual(self.messages("web-1"), earlier)


if __name__ == "__main__":
    unittest.main(verbosity=2)
