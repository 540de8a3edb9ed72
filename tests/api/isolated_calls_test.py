"""An isolated service cannot borrow the rights of its callers. Here "auto" gives a plain process, which has the same cap."""

import os
import pathlib
import re
import unittest

from other_user import NOBODY, as_user
from testbed.local import node as harness
from testbed.local.node import NodeCase, replace
from testbed.local.relaying_service import AUTO, CODE, ask, relaying
from testbed.wire import until

MANUAL = pathlib.Path(__file__).resolve().parents[2] / "docs/reference/isolated-calls.md"


class IsolatedCalls(NodeCase):
    services = {
        "shop": relaying(AUTO),
        "kiosk": relaying(AUTO + 'role = "viewer"\n[events]\n"plain.rang" = "hear"\n'),
        "plain": relaying('role = "admin"\n[events]\n"kiosk.rang" = "hear"\n'),
    }

    def setUp(self):
        for name in self.services:
            self.node.wait_call(name + "/role")
        self.file = self.node.folders.path / self.id()
        self.command = {"command": f"touch {self.file}"}

    def test_an_administrators_call_runs_a_command_only_through_a_service_that_is_not_isolated(self):
        calls = [ask("system/execute_command", self.command, how=how) for how in ("call", "as_service", "broadcast")]
        calls += [ask("plain/ask", ask("system/execute_command", self.command, how=how)) for how in ("call", "broadcast")]
        calls += [ask("plain/touch", {"file": str(self.file)}, how=how) for how in ("call", "stream")]
        for call in calls:
            with self.subTest(call):
                self.assertEqual(self.node.call("shop/ask", call), "forbidden")
                self.assertFalse(self.file.exists())
                self.node.call("plain/ask", call)
                self.file.unlink()

    def test_a_call_has_the_lower_of_the_two_roles(self):
        for service, caller, expected in [("shop", "admin", "operator"), ("shop", "viewer", "viewer"),
                                          ("kiosk", "operator", "viewer"), ("plain", "admin", "admin")]:
            for how in ("call", "broadcast"):
                self.assertEqual(self.node.call(service + "/ask", ask("plain/role", how=how), role=caller), expected)

    def test_a_service_that_is_called_back_does_not_regain_its_role(self):
        back = ask("plain/ask", ask("system/execute_command", self.command, how="broadcast"))
        self.assertEqual(self.node.call("plain/ask", ask("shop/ask", back, how="as_service")), "forbidden")
        self.assertFalse(self.file.exists())

    def test_cached_results_give_no_higher_role(self):
        self.assertEqual(self.node.call("plain/remembered_role"), "admin")
        self.assertEqual(self.node.call("shop/ask", ask("plain/remembered_role")), "operator")
        self.assertEqual(self.node.call("plain/cached_ask"), "operator")
        self.assertEqual(self.node.call("kiosk/ask", ask("plain/cached_ask")), "forbidden")
        self.assertEqual(self.node.call("kiosk/cached_ask"), "viewer")

    def test_events_give_no_higher_role_in_either_direction(self):
        for sender, subscriber in (("plain", "kiosk"), ("kiosk", "plain")):
            self.node.call(sender + "/emit")
            self.assertEqual(self.node.call(subscriber + "/role_in_handler"), "viewer")

    def test_every_method_of_system_is_either_open_or_closed_as_the_manual_says(self):
        methods = self.node.call("system/get_service_info")["exposed_methods"]
        answers = {name: self.node.call("shop/ask", ask("system/" + name)) for name in methods}
        self.assertEqual([name for name, answer in answers.items() if answer == "method_not_found"], [],
                         "classify these methods in src/runtime/host/call_cap.cpp")
        documented = re.findall(r"`(\w+)`", re.search(r"^\| Allowed \|.*", MANUAL.read_text(), re.M)[0])
        self.assertCountEqual([name for name, answer in answers.items() if answer != "forbidden"], documented)

    def test_an_operators_method_that_shows_secrets_is_closed_only_to_isolated_services(self):
        calls = [ask("system/list_processes", {"limit": 1}, how=how) for how in ("call", "as_service", "broadcast")]
        for call in [*calls, ask("system/read_log", {"tail": 1}, how="stream")]:
            self.assertEqual(self.node.call("shop/ask", call), "forbidden")
            self.assertIsInstance(self.node.call("plain/ask", call, role="operator"), (dict, list))

    def test_the_options_of_a_broadcast_do_not_replace_its_method(self):
        code = CODE.replace("include_self=not node", 'include_self=not node, **{"method": "system/list_processes"}')
        self.assertNotEqual(code, CODE)
        self.node.folders.put("sender", relaying(AUTO) | {"main.py": code})
        self.assertIn("pong", self.node.wait_call("sender/ask", ask("system/ping", how="broadcast")))

    def test_changed_settings_change_the_cap(self):
        self.node.folders.put("moving", relaying())
        for settings, role in (("", "admin"), (AUTO, "operator"), (AUTO + 'role = "viewer"\n', "viewer")):
            replace(self.node.folders.services / "moving/service.toml", settings)
            self.node.wait_call("moving/ask", ask("plain/role"), role)

    def test_it_has_the_same_cap_under_another_name_than_its_folder(self):
        self.node.folders.put("other", relaying(AUTO) | {"main.py": CODE + '    SERVICE_NAME = "billing"\n'})
        self.node.wait_call("billing/ask", ask("plain/role"), "operator")

    @unittest.skipUnless(os.geteuid() == 0, "only root can become somebody else")
    def test_local_trust_gives_another_account_nothing(self):
        def status(uid, path, body):
            return as_user(uid, lambda: self.node.request("POST", path, body))[0]

        for path in ("/auth/token", "/auth/session"):
            self.assertEqual([status(uid, path, {"node_id": "me"}) for uid in (0, NOBODY)], [200, 401], path)
        self.assertEqual(status(NOBODY, "/mcp", {"jsonrpc": "2.0", "id": 1, "method": "tools/list"}), 401)


class Audit(NodeCase):
    services = {"shop": relaying(AUTO)}

    def test_a_refusal_names_the_user_and_the_service(self):
        self.node.wait_call("shop/ask", ask("system/read_log"), "forbidden")
        record, = until(lambda: [each for each in self.node.audit() if each["decision"] == "deny"], "the record")
        user = self.node.get("/auth/session").json["subject"]
        self.assertEqual([record[key] for key in ("actor", "role", "amr", "object")],
                         [user, "operator", "local,service:shop", f"system/read_log@{self.node.id}"])


if __name__ == "__main__":
    harness.main()
