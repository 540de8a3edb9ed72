"""What a rollback says about settings that the earlier release refuses. tests/machines/going_back_test.py uses real state."""

import hashlib
import json
import re
import tempfile
import unittest
from pathlib import Path

import tomllib
from downgrade import Downgrade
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
        return Downgrade(version, "known=5\n", folder, {folder: runs})

    def test_keys_are_found_in_every_spelling_but_not_in_comments_or_texts(self):
        for text in ('[ "a" ]  # [b]\r\nc = 1.5\r\n# d = 1\r\n', "a . 'b' = '#'\nc = {d = [1, 2], e = {f = \"=\"}, g = 1}",
                     'a = """\n[b]\nc = \\"""\n"""\nd = [\n ["e"], # ]\n {f = 1}, {g = 2}\n]\n[[h.i]]\nj = ""\n[k]'):
            self.assertEqual(keys_in(text), set(parsed_keys(tomllib.loads(text))), text)

    def test_the_node_has_no_setting_that_release_1_5_refuses(self):
        documented = set(re.findall(r"(?m)^\| `([a-z_.]+)", (ROOT / "docs/reference/settings.md").read_text()))
        self.assertEqual(len(documented), 75, "let packaging/upgrade/downgrade.py find the new setting")

    def test_a_release_before_1_5_is_refused(self):
        for version, obstacles in (("1.2.0-1", 1), ("1:1.4.0+20270101120000.643db69", 1), ("1.5.0", 0), ("1.10.0", 0)):
            self.assertEqual(len(self.machine(version, {}).obstacles()), obstacles, version)

    def test_a_newer_format_forbids_any_rollback(self):
        for version in "1.5.0", "2.0.0":
            self.assertIn("reads only up to format 5", self.machine(version, {"cluster.json": '{"format": 6}'}).obstacles()[0])

    def test_only_a_running_service_forbids_the_rollback(self):
        files = {"service.toml": "exclusive = true\n[limits]\nthreads = 4"}
        self.assertIn("remove limits.threads from", self.machine("1.5.0", files).obstacles()[0])
        stopped = self.machine("1.5.0", files, runs=False)
        self.assertEqual((stopped.obstacles(), len(stopped.losses())), ([], 1))

    def test_an_account_that_release_1_5_would_not_give_forbids_the_rollback(self):
        for settings, name, advice in (("", "shop", '"auto"'), ("isolation = 'auto'", "shop", None), ("[program]", "", None),
                                       ("isolation = 'auto'", "store", '"process"'), ("", None, None)):
            record = {} if name is None else {"nodes/8001/accounts/shop": f"/var/lib/p2p_admin-services/shop@8001\n{name}\n"}
            state = self.machine("1.5.0", {"shop/service.toml": settings, **record}).state
            obstacles = Downgrade("1.5.0", "", state, {state / "shop": True}).obstacles()
            self.assertEqual([advice in text for text in obstacles], [True] if advice else [], (settings, name))
            self.assertEqual(Downgrade("2.0.0", "", state, {state / "shop": True}).obstacles(), [])

    def test_a_variable_with_the_type_of_its_config_forbids_the_rollback_unless_it_still_gets_text(self):
        typed = "vars.purge = 'PURGE'\n[config]\npurge = false\n"
        digest = hashlib.sha256(typed.encode()).hexdigest()
        for text, inherited, obstacles in ((typed, "", 1), (typed, f"shop {digest}", 0), (typed, f"shop {digest} renewed", 1),
                                           (typed, "shop abc", 0), (typed.replace("false", "'no'"), "", 0),
                                           (typed.replace("'PURGE'", "{ name = 'PURGE', type = 'boolean' }"), "", 0)):
            state = self.machine("1.5.0", {"shop/service.toml": text, "shop/.deployed": '{"package":"abc"}',
                                           "nodes/8001/inherited-types": inherited}).state
            found = Downgrade("1.5.0", "", state, {state / "shop": True}).obstacles()
            self.assertEqual(len(found), obstacles, (text, inherited))

    def test_a_drain_and_a_stored_acceptance_forbid_the_rollback(self):
        runbooks = json.dumps({"runbooks": [{"definition": {"name": "nightly", "job": {"reboot": {}, "accept": ["outage"]}}}]})
        for files, advice in (({"nodes/8001/drain.json": "{}"}, "resume"), ({"runbooks.json": runbooks}, "nightly")):
            (obstacle,) = self.machine("1.5.0", files).obstacles()
            self.assertIn(advice, obstacle)
            self.assertEqual(self.machine("2.0.0", files).obstacles(), [])

    def test_a_damaged_table_is_named_and_does_not_forbid_the_rollback(self):
        machine = self.machine("1.5.0", {"runbooks.json": "{"})
        self.assertEqual(machine.obstacles(), [])
        self.assertIn("runbooks.json is damaged", machine.losses()[0])


if __name__ == "__main__":
    unittest.main()
