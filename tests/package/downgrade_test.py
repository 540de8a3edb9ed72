"""What a rollback says about settings that the earlier release refuses. tests/machines/going_back_test.py uses real state."""

import hashlib
import json
import re
import tempfile
import unittest
from pathlib import Path

import tomllib
from downgrade import NODE_SETTINGS, Downgrade
from toml_keys import keys_in

ROOT = Path(__file__).parents[2]


def parsed_keys(table, prefix=""):
    for key, value in table.items():
        yield prefix + key
        for each in value if isinstance(value, list) else [value]:
            if isinstance(each, dict):
                yield from parsed_keys(each, f"{prefix}{key}.")


class Downgrades(unittest.TestCase):
    def machine(self, version, files, runs=True):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text)
        return Downgrade(version, "known=4\n", folder, folder, {folder: runs})

    def test_keys_are_found_in_every_spelling_but_not_in_comments_or_texts(self):
        for text in ('[ "a" ]  # [b]\r\nc = 1.5\r\n# d = 1\r\n', "a . 'b' = '#'\nc = {d = [1, 2], e = {f = \"=\"}, g = 1}",
                     'a = """\n[b]\nc = \\"""\n"""\nd = [\n ["e"], # ]\n {f = 1}, {g = 2}\n]\n[[h.i]]\nj = ""\n[k]'):
            self.assertEqual(keys_in(text), set(parsed_keys(tomllib.loads(text))), text)

    def test_every_setting_that_release_1_2_lacks_is_listed(self):
        documented = set(re.findall(r"(?m)^\| `([a-z_.]+)", (ROOT / "docs/reference/settings.md").read_text()))
        self.assertEqual(len(documented - set(NODE_SETTINGS)), 67, "add new settings to packaging/upgrade/downgrade.py")

    def test_a_value_of_config_set_is_ignored_by_1_2_and_refused_by_1_3(self):
        files = {"managed-worker.json": '{"values": {"audit.service_calls": "summary"}}'}
        for version, obstacles, losses in (("1.2.0-1", 0, 1), ("1.3.0", 1, 0), ("1.4.0", 0, 0), ("1.10.0", 0, 0)):
            machine = self.machine(version, files)
            self.assertEqual((len(machine.obstacles()), len(machine.losses())), (obstacles, losses), version)

    def test_only_a_running_service_forbids_the_rollback(self):
        files = {"service.toml": "exclusive = true\n[health]\nwarm_up = '1m'"}
        self.assertIn("remove health.warm_up from", self.machine("1.3.0", files).obstacles()[0])
        stopped = self.machine("1.3.0", files, runs=False)
        self.assertEqual((stopped.obstacles(), len(stopped.losses())), ([], 1))

    def test_only_the_new_values_of_isolation_forbid_the_rollback(self):
        for text, obstacles in (("isolation='auto'", 1), ('# x\n"isolation" = "account"', 1), ("[config]\nisolation = 'auto'", 0),
                                ("# isolation = 'auto'\nisolation = 'process'", 0)):
            self.assertEqual(len(self.machine("1.3.0", {"service.toml": text}).obstacles()), obstacles, text)
            self.assertEqual(self.machine("1.4.0", {"service.toml": text}).obstacles(), [])

    def test_an_account_that_release_1_5_would_not_give_forbids_the_rollback(self):
        for settings, name, advice in (("", "shop", '"auto"'), ("isolation = 'auto'", "shop", None), ("[program]", "", None),
                                       ("isolation = 'auto'", "store", '"process"'), ("", None, None)):
            record = {} if name is None else {"nodes/8001/accounts/shop": f"/var/lib/p2p_admin-services/shop@8001\n{name}\n"}
            state = self.machine("1.5.0", {"shop/service.toml": settings, **record}).state
            obstacles = Downgrade("1.5.0", "# runs programs\n", state, state, {state / "shop": True}).obstacles()
            self.assertEqual([advice in text for text in obstacles], [True] if advice else [], (settings, name))
            self.assertEqual(Downgrade("2.0.0", "# runs programs\n", state, state, {state / "shop": True}).obstacles(), [])

    def test_a_typed_variable_forbids_the_rollback_and_a_running_reload_is_named(self):
        for text, obstacles in (("vars = { a = { name = 'A', type = 'boolean' } }", 1), ("vars.type = 'TYPE'", 0),
                                ("[vars.a]\nname = 'A'\ntype = 'number'", 1)):
            self.assertEqual(len(self.machine("1.3.0", {"service.toml": text}).obstacles()), obstacles, text)
        for phase, losses in (("trying", 1), ("ended", 0)):
            table = '{"changes": [{"phase": "%s", "vars": [{"name": "A", "reload": true}]}]}' % phase
            self.assertEqual(len(self.machine("1.3.0", {"vars.json": table}).losses()), losses)

    def test_a_variable_with_the_type_of_its_config_forbids_the_rollback_unless_it_still_gets_text(self):
        typed = "vars.purge = 'PURGE'\n[config]\npurge = false\n"
        digest = hashlib.sha256(typed.encode()).hexdigest()
        for text, inherited, obstacles in ((typed, "", 1), (typed, f"shop {digest}", 0), (typed, f"shop {digest} renewed", 1),
                                           (typed, "shop abc", 0), (typed.replace("false", "'no'"), "", 0),
                                           (typed.replace("'PURGE'", "{ name = 'PURGE', type = 'boolean' }"), "", 0)):
            state = self.machine("1.5.0", {"shop/service.toml": text, "shop/.deployed": '{"package":"abc"}',
                                           "nodes/8001/inherited-types": inherited}).state
            found = Downgrade("1.5.0", "# runs programs\n", state, state, {state / "shop": True}).obstacles()
            self.assertEqual(len(found), obstacles, (text, inherited))

    def test_a_drain_and_a_stored_acceptance_forbid_the_rollback(self):
        runbooks = json.dumps({"runbooks": [{"definition": {"name": "nightly", "job": {"reboot": {}, "accept": ["outage"]}}}]})
        for files, advice in (({"nodes/8001/drain.json": "{}"}, "resume"), ({"runbooks.json": runbooks}, "nightly")):
            (obstacle,) = self.machine("1.5.0", files).obstacles()
            self.assertIn(advice, obstacle)
            self.assertEqual(self.machine("2.0.0", files).obstacles(), [])

    def test_a_program_forbids_the_rollback_to_a_package_without_programs(self):
        old = self.machine("1.4.0", {"service.toml": "[program]\nrun = ['a']"})
        self.assertIn("cannot run the program", old.obstacles()[0])
        state_check = (Path(__file__).resolve().parents[2] / "packaging/preinst.in").read_text()
        self.assertEqual(Downgrade("1.4.0", state_check, old.state, old.settings, old.services).obstacles(), [])

    def test_a_runbook_that_is_granted_to_a_service_is_named(self):
        files = {"runbooks.json": '{"runbooks": [{"definition": {"name": "heal", "job": {}, "for": ["watcher"]}}]}'}
        self.assertRegex(self.machine("1.3.0", files).losses()[0], "--for.*heal")

    def test_a_runbook_in_a_services_environment_is_named(self):
        files = {"runbooks.json": '{"runbooks": [{"definition": {"name": "dump", "job": {"in": "db"}}}]}'}
        self.assertRegex(self.machine("1.4.0", files).losses()[0], "--in.*dump")

    def test_a_stateful_service_forbids_the_rollback_of_its_machine_and_is_named_on_others(self):
        self.assertIn("remove stateful from", self.machine("1.4.0", {"service.toml": "stateful = true"}).obstacles()[0])
        loss = "1.4.0 may move the copies of these stateful services away from their data: db"
        for package, losses in ("7f3a", [loss]), ("", []):
            table = {"deployments": [{"service": "db", "package": package, "stateful": ["7f3a"]}]}
            found = self.machine("1.4.0", {"deployments.json": json.dumps(table)}).losses()
            self.assertEqual(found, losses)

    def test_a_service_with_a_kept_version_in_chunks_is_named(self):
        table = {"deployments": [{"service": "shop", "package": "7f3a", "previous": ["91c0"]},
                                 {"service": "db", "package": "d0"}]}
        files = {"deployments.json": json.dumps(table), "packages/91c0.index": "", "packages/d0.tar": ""}
        self.assertRegex(self.machine("1.4.0", files).losses()[0], "deploy them again: shop$")

    def test_the_title_is_named_only_if_it_is_set(self):
        for titles, losses in ({}, 0), ({"cluster": {"title": "production", "color": "#b91c1c"}}, 1):
            found = self.machine("1.4.0", {"notify.json": json.dumps({"titles": titles})}).losses()
            self.assertEqual(len(found), losses)
        self.assertRegex(found[0], "title and colour.*: #b91c1c, production$")

    def test_a_version_on_trial_is_named(self):
        files = {"deployments.json": '{"deployments": [{"service": "shop", "rollout": {"on_trial": true}}]}'}
        self.assertRegex(self.machine("1.4.0", files).losses()[0], "on trial.*shop")

    def test_a_service_with_another_settings_file_is_named(self):
        files = {"deployments.json": '{"deployments": [{"service": "mailer", "files": {"7f3a": "worker.toml"}}]}'}
        self.assertRegex(self.machine("1.4.0", files).losses()[0], "--file.*mailer")

    def test_a_schedule_or_pattern_that_release_1_3_cannot_read_is_named(self):
        def losses(version="1.3.0", **members):
            table = {"runbooks": [{"definition": {"name": "nightly", "job": {}} | members}]}
            return self.machine(version, {"runbooks.json": json.dumps(table)}).losses()
        for cron in ("0 4 * * TUE#2", "0 4 L * *", "0 4 * * 5L", "0 1,22-6/2 * * *", "0 4 * * Fri-Mon", "0 4 * nov-2 *"):
            self.assertRegex(losses(schedule={"cron": cron})[0], "wrapping range: nightly")
            self.assertEqual(losses("1.4.0", schedule={"cron": cron}), [])
        for cron in ("@daily", "0 6-22 * jul fri-sun", "0 4 * * 5-0", "0 9-10 * * *"):
            self.assertEqual(losses(schedule={"cron": cron}), [], cron)
        self.assertRegex(losses(params=[{"pattern": r"[\pL ]{1,64}"}])[0], "too large.*nightly")
        self.assertEqual(losses(params=[{"pattern": r"\p{Cyrillic}+"}]), [])

    def test_only_a_receiver_that_would_get_nothing_forbids_the_rollback(self):
        for option, obstacles in ('"format": "teams"', 1), ('"format": "ntfy"', 0), ('"skip_watched": true', 0), ("damaged", 0):
            files = {"notify.json": '{"extended_receivers": [{"name": "ops", ' + option + "}]}"}
            machine = self.machine("1.3.0", files)
            self.assertEqual((len(machine.obstacles()), len(machine.losses())), (obstacles, 1), option)
            self.assertEqual(self.machine("1.4.0", files).obstacles(), [])

    def test_teams_are_named_also_for_an_early_build_of_1_4_that_reads_the_state(self):
        users = [{"name": "alice", "sso": {"role": "none"}}, {"name": "bob", "role_change": {"writer": "w", "version": 2}},
                 {"name": "ci", "rules": [{"action": "unit:audit"}]},
                 *({"name": f"user{number}", "rules": [{"action": action}]}
                   for number, action in enumerate(("audit", "rights", "until:9:mute")))]
        files = {"access.json": json.dumps({"table": json.dumps({"users": users, "groups": [{"name": "group:ops"}]})}),
                 "sso.json": '{"providers": {"default": {"issuer": "https://id.example.com", "client_secret": "hunter2"}}}'}
        for version in "1.3.0", "1.4.0+20270101120000.643db69":
            old = self.machine(version, files)
            self.assertEqual([loss.partition(": ")[2] for loss in old.losses()],
                             ["https://id.example.com", "alice", "group:ops", "user0, user1, user2", "bob"])
            self.assertEqual(old.obstacles(), [])
        state_check = (ROOT / "packaging/preinst.in").read_text()
        self.assertEqual(Downgrade("1.4.0", state_check, old.state, old.settings, old.services).losses(), [])

    def test_a_damaged_table_is_named_and_does_not_forbid_the_rollback(self):
        machine = self.machine("1.3.0", {"runbooks.json": "{"})
        self.assertEqual(machine.obstacles(), [])
        self.assertIn("runbooks.json is damaged", machine.losses()[0])


if __name__ == "__main__":
    unittest.main()
