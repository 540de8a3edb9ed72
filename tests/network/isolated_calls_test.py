"""The cap on an isolated service's calls holds on other nodes."""

import json
import unittest

from testbed.local.relaying_service import AUTO, ask, relaying
from testbed.network.machines import Machines, NetworkCase
from testbed.wire import until


def call(machine, method, params, *options):
    """The method's result, or the error message."""
    words = [f"{name}={value}" if isinstance(value, str) else f"{name}:={json.dumps(value)}" for name, value in params.items()]
    ran = machine.ran("call", method, *words, *options, "-o", "json")
    return json.loads(ran.stdout) if ran.returncode == 0 else ran.stdout + ran.stderr


class IsolatedCalls(NetworkCase):
    @classmethod
    def setUpClass(cls):
        cls.ctl, cls.web, cls.laptop = cls.enterClassContext(Machines("ctl", "web", "laptop")).all.values()
        cls.ctl.serve("shop", relaying(AUTO))
        cls.ctl.serve("plain", relaying())
        cls.web.serve("far", relaying())
        cls.ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        cls.web.joins(cls.ctl)
        for name in ("shop", "plain", "far"):
            until(lambda service=name: call(cls.ctl, service + ".role", {}) == "admin", cls.ctl.text, 60)

    def setUp(self):
        self.file = self.web.home / self.id()

    def test_an_administrators_role_does_not_reach_another_node(self):
        command = ask("system/execute_command", {"command": f"touch {self.file}"}, node="web")
        for params in (command, ask("far/ask", command), ask("far/ask", command, how="broadcast", node="web"),
                       ask("far/touch", {"file": str(self.file)}, how="stream")):
            with self.subTest(params):
                self.assertEqual(call(self.ctl, "shop.ask", params), "forbidden")
                self.assertFalse(self.file.exists())
                call(self.ctl, "plain.ask", params)
                self.file.unlink()
        self.assertEqual(call(self.ctl, "shop.ask", ask("system/list_processes", node="web")), "forbidden")

    def test_a_users_rule_does_not_reach_another_node_but_her_name_does(self):
        self.laptop.run(*self.ctl.run("user", "add", "support", "--role", "operator").split()[1:])
        self.ctl.run("allow", "support", "call:far/touch", "--node", "web")
        touch = {"file": str(self.file)}
        for params in (ask("far/touch", touch), ask("far/ask", ask("far/touch", touch))):
            self.assertEqual(call(self.laptop, "shop.ask", params), "forbidden")
        self.assertFalse(self.file.exists())
        self.laptop.run("call", "far.touch", f"file={self.file}", "--target", "web")
        self.assertTrue(self.file.exists())

        def records():
            log, = self.web.home.rglob("audit.jsonl")
            return [json.loads(line) for line in log.read_text().splitlines() if "far/role_in_handler" in line]

        call(self.laptop, "shop.ask", ask("far/role_in_handler"))
        record = until(records, "the record")[0]
        self.assertEqual((record["actor"], record["amr"].split(",")[-1]), ("support", "service:shop"))


if __name__ == "__main__":
    unittest.main()
