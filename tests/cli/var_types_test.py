"""Declared types of variables, `--reload`, and the warnings and dry runs of `var`, judged by what services receive."""

import json
import pathlib
import shutil
import subprocess
from typing import Any

from service_framework.testing_source import config_from_vars
from session import CliCase
from testbed.local.node import main
from testbed.wire import until

SDK = pathlib.Path(__file__).resolve().parents[2] / "sdk"

ALL = ("--node", "*", "--healthy-for", "0")
SHOP = """
import os
from service_framework import BaseService, service_method

class Run(BaseService):
    async def initialize(self):
        self.login = self.config.get("password", "")
        if self.login.startswith("wrong"):
            raise OSError("login refused for " + self.login)

    @service_method(public=True)
    async def show(self) -> dict:
        return {**self.config, "login": self.login, "pid": os.getpid()}
"""
WITH_HOOK = SHOP + """
    async def config_changed(self):
        pass
"""
FITTING = [("boolean", "false", False), ("boolean", " No\r\n", False), ("boolean", "0", False), ("boolean", "ON", True),
           ("integer", "-7", -7), ("integer", "-0", 0), ("integer", "9007199254740991", 2**53 - 1), ("number", "42", 42),
           ("number", "-0.5", -0.5), ("number", "1E+6", 1e6), ("number", "1" + "0" * 20, 1e20), ("string", " 1 ", " 1 ")]
UNFITTING = [("boolean", ""), ("boolean", "2"), ("boolean", '"true"'), ("integer", "010"), ("integer", "1.0"), ("integer", "1_0"),
             ("integer", "9007199254740992"), ("integer", "\u0663"), ("number", "nan"), ("number", "1,5"), ("number", "1e999"),
             ("number", ".5"), ("number", "0x10"), ("number", "1" * 65)]


def typed(prefix: str, rows: list[Any]) -> str:
    return "[vars]\n" + "".join(f'v{i} = {{ name = "{prefix}{i}", type = "{row[0]}" }}\n' for i, row in enumerate(rows))


class Services(CliCase):
    def install(self, name: str, toml: str, code: str = SHOP, **values: str) -> None:
        self.works("var", "set", *(f"{key}={text}" for key, text in values.items()), *ALL, "--for", name)
        self.node.folders.put(name, {"service.toml": toml, "main.py": code})
        self.runs(name)

    def show(self, name: str) -> Any:
        return self.works("call", f"{name}.show", "-o", "json").json

    def test_the_node_and_the_test_kits_convert_alike(self) -> None:
        texts = {f"FIT{i}": row[1] for i, row in enumerate(FITTING)}
        wanted = {f"v{i}": row[2] for i, row in enumerate(FITTING)}
        self.install("alike", typed("FIT", FITTING), **texts)
        received = self.show("alike")
        folder = self.node.folders.path / "kit"
        folder.mkdir()
        (folder / "service.toml").write_text(typed("FIT", FITTING))
        self.assertEqual(repr({key: received[key] for key in wanted}), repr(wanted))
        self.assertEqual(repr(config_from_vars(folder, texts)), repr(wanted))
        wrong = [{f"FIT{next(i for i, row in enumerate(FITTING) if row[0] == kind)}": text} for kind, text in UNFITTING]
        for change in wrong:
            (name, text), = change.items()
            self.assertIn("will reject", self.works("var", "set", f"{name}={text}", *ALL, "--dry-run").err, change)
            self.assertRaisesRegex(ValueError, f"{name} is not", config_from_vars, folder, {**texts, **change})
        if not shutil.which("node"):
            self.skipTest("Node.js is not installed")
        script = """const [kit, folder, all] = process.argv.slice(1), settings = new (require(kit).Settings)(folder);
            const read = (vars) => { try { return settings.config(undefined, vars); } catch { return null; } };
            console.log(JSON.stringify(JSON.parse(all).map(read)));"""
        printed = subprocess.check_output(["node", "-e", script, SDK / "node/dist/testing_settings.js", folder,
                                           json.dumps([{**texts, **change} for change in [{}, *wrong]])], timeout=60)
        self.assertEqual(json.loads(printed), [wanted] + [None] * len(wrong))

    def test_a_value_of_another_type_is_undone_and_not_shown(self) -> None:
        self.install("purger", 'vars.purge = { name = "PURGE", type = "boolean" }', WITH_HOOK, PURGE="yes")
        self.assertNotIn("warning", self.works("var", "set", "PURGE=false", *ALL).err)
        done = self.cli("var", "set", "PURGE", *ALL, stdin="hunter2-maybe")
        self.assertEqual((done.code, "PURGE is not a boolean" in done.err), (7, True), done)
        self.assertNotIn("hunter2", repr(done) + self.node.log())
        self.assertIs(self.show("purger")["purge"], False)
        self.assertNotIn("problem", self.works("var", "ls", "PURGE").out)

    def test_a_program_that_waits_for_its_variable_rejects_it_too_and_gets_one_spelling(self) -> None:
        result = self.node.folders.path / "flag"
        self.node.folders.put("tool", {"service.toml": f'''vars.FLAG = {{ name = "FLAG", type = "boolean" }}
            isolation = "process"
            program.run = ["sh", "-c", "echo $FLAG >{result}; exec sleep 600"]'''})
        until(lambda: "tool on" in self.cli("var", "ls", "FLAG").out, "the program to need its variable", 60)
        self.assertIn("undone", self.cli("var", "set", "FLAG=maybe", *ALL, "--for", "tool").out)
        self.works("var", "set", "FLAG=Off", *ALL, "--for", "tool")
        until(lambda: result.exists() and result.read_text() == "false\n", "the program's output", 60)

    def test_lint_deploy_and_var_set_warn_of_text_in_place_of_a_number(self) -> None:
        folder = self.node.folders.path / "limited"
        folder.mkdir(mode=0o755)
        for name, text in (("service.toml", 'vars.limit = "LIMIT"\nconfig.limit = 5\n'), ("main.py", WITH_HOOK)):
            (folder / name).write_text(text)
            (folder / name).chmod(0o644)
        self.works("var", "set", "LIMIT=6", *ALL, "--for", "limited")
        deploy = ("deploy", str(folder), "--healthy-for", "0")
        for words in (("lint", str(folder)), deploy, (*deploy, "--dry-run"), ("var", "set", "LIMIT=7", *ALL)):
            done = self.works(*words)
            self.assertEqual((done.out + done.err).count('{ name = "LIMIT", type = "integer" }'), 1, done)
        self.assertEqual(self.show("limited")["limit"], "7")

    def test_only_a_reload_tries_a_value_that_is_read_at_the_start(self) -> None:
        for name, mode in (("pausing", "pause"), ("stopping", "stop-first")):
            with self.subTest(mode):
                self.install(name, f'vars.password = "{name}"\nreload = "{mode}"', **{name: "first"})
                self.assertIn("--reload", self.works("var", "set", name, *ALL, stdin="second-secret").err)
                self.assertEqual(self.show(name)["login"], "first")
                self.assertNotIn("warning", self.works("var", "set", name, *ALL, "--reload", stdin="second-secret").err)
                done = self.cli("var", "set", name, *ALL, "--reload", stdin="wrong-hunter2")
                self.assertEqual((done.code, "login refused" in done.err, "1 restored" in done.out), (7, True, True), done)
                self.assertNotIn("hunter2", repr(done) + self.node.log())
                after = self.show(name)
                self.assertEqual((after["login"], after["password"]), ("second-secret", "second-secret"))
                self.assertNotIn("login refused", repr(self.cli("status")))
                self.works("var", "set", name, *ALL, stdin="third-secret")
                self.assertEqual(self.show(name)["pid"], after["pid"])

    def test_cancelling_has_a_dry_run_and_reloads_again(self) -> None:
        self.install("cancelled", 'vars.password = "LOGIN"', LOGIN="first")
        self.cli("var", "set", "LOGIN=second", *ALL, "--reload", "--healthy-for", "10m", "--timeout", "3s")
        until(lambda: self.show("cancelled")["login"] == "second", "the trial", 60)
        self.assertIn('value: "second" -> "first"', self.works("var", "cancel", "--dry-run").out)
        self.assertIn("the latest change is running", self.works("var", "ls").out)
        self.works("var", "cancel")
        self.assertEqual(self.show("cancelled")["login"], "first")

    def test_dry_runs_show_old_and_new_values_but_no_secret(self) -> None:
        self.works("var", "set", "PLAIN=old", "HIDDEN", *ALL, stdin="hunter2-old")
        before = self.works("var", "ls", "-o", "csv").out
        for words, given, wanted in (("set PLAIN=new", "", '"old" -> "new"'), ("rm PLAIN", "", '"old" -> (none)'),
                                     ("set HIDDEN", "hunter2-new", "(secret) -> (secret)"),
                                     ("rm HIDDEN", "", "(secret) -> (none)"),
                                     ("import -", "FRESH=hunter2-new", "(none) -> (secret)"),
                                     ("set PLAIN --force", "hunter2-new", "secret: false -> true")):
            command = ("var", *words.split(), *ALL, "--dry-run")
            done = self.works(*command, stdin=given)
            self.assertIn(wanted, done.out)
            self.assertNotIn("hunter2", repr(done) + repr(self.works(*command, "-o", "json", stdin=given)))
        self.assertEqual(self.works("var", "ls", "-o", "csv").out, before)
        self.assertEqual([line.split(",")[:2] for line in self.works("var", "ls", "PLAIN", "-o", "csv").lines],
                         [["NAME", "VALUE"], ["PLAIN", "old"]])
        self.assertIn("no variable FRESH", self.cli("var", "ls", "FRESH").err)


if __name__ == "__main__":
    main()
