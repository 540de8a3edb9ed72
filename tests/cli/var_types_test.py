"""The types of variables, the reloads that they cause, and the dry runs of `var`, judged by what services receive."""

import json
import pathlib
import shutil
import subprocess
from typing import Any

from service_framework.testing_source import config_from_vars
from session import CliCase
from testbed.local.node import main, replace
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
DOCUMENTS = [("array", ' ["a", 1]\n', ["a", 1]), ("table", '{"a": [true]}', {"a": [True]})]
UNFITTING = [("boolean", ""), ("boolean", "2"), ("boolean", '"true"'), ("integer", "010"), ("integer", "1.0"), ("integer", "1_0"),
             ("integer", "9007199254740992"), ("integer", "\u0663"), ("number", "nan"), ("number", "1,5"), ("number", "1e999"),
             ("number", ".5"), ("number", "0x10"), ("number", "1" * 65), ("array", "a,b"), ("array", "{}"), ("array", "[NaN]"),
             ("table", "[]"), ("table", "null")]
IN_CONFIG = {"boolean": "true", "integer": "0xE", "number": "1.0", "string": "'a'", "array": "[]", "table": "{}"}


def typed(prefix: str, rows: list[Any]) -> str:
    return "[vars]\n" + "".join(f'v{i} = {{ name = "{prefix}{i}", type = "{row[0]}" }}\n' for i, row in enumerate(rows))


def implied(prefix: str, rows: list[Any]) -> str:
    return "".join(f'vars.v{i} = "{prefix}{i}"\nconfig.v{i} = {IN_CONFIG[row[0]]}\n' for i, row in enumerate(rows))


class Services(CliCase):
    def install(self, name: str, toml: str, code: str = SHOP, **values: str) -> None:
        self.works("var", "set", *(f"{key}={text}" for key, text in values.items()), *ALL, "--for", name)
        self.node.folders.put(name, {"service.toml": toml, "main.py": code})
        self.runs(name)

    def show(self, name: str) -> Any:
        return self.works("call", f"{name}.show", "-o", "json").json

    def test_the_node_and_the_test_kits_convert_to_declared_types_alike(self) -> None:
        self.compare_with_kits("declared", FITTING, typed("declared", FITTING))

    def test_the_node_and_the_test_kits_convert_to_the_types_of_config_alike(self) -> None:
        self.compare_with_kits("implied", FITTING + DOCUMENTS, implied("implied", FITTING + DOCUMENTS))

    def compare_with_kits(self, service: str, rows: list[Any], toml: str) -> None:
        texts = {f"{service}{i}": row[1] for i, row in enumerate(rows)}
        wanted = {f"v{i}": row[2] for i, row in enumerate(rows)}
        self.install(service, toml, **texts)
        received = self.show(service)
        folder = self.node.folders.path / f"kit-{service}"
        folder.mkdir()
        (folder / "service.toml").write_text(toml)
        self.assertEqual(repr({key: received[key] for key in wanted}), repr(wanted))
        self.assertEqual(repr(config_from_vars(folder, texts)), repr(wanted))
        kinds = [row[0] for row in rows]
        wrong = [{f"{service}{kinds.index(kind)}": text} for kind, text in UNFITTING if kind in kinds]
        for change in wrong:
            (name, text), = change.items()
            done = self.cli("var", "set", f"{name}={text}", *ALL, "--dry-run")
            self.assertEqual((done.code, f"which {service} on" in done.err), (2, True), done)
            self.assertRaisesRegex(ValueError, f"{name} is not", config_from_vars, folder, {**texts, **change})
        if not shutil.which("node"):
            self.skipTest("Node.js is not installed")
        script = """const [kit, folder, all] = process.argv.slice(1), settings = new (require(kit).Settings)(folder);
            const read = (vars) => { try { return settings.config(undefined, vars); } catch { return null; } };
            console.log(JSON.stringify(JSON.parse(all).map(read)));"""
        printed = subprocess.check_output(["node", "-e", script, SDK / "node/dist/testing_settings.js", folder,
                                           json.dumps([{**texts, **change} for change in [{}, *wrong]])], timeout=60)
        self.assertEqual(json.loads(printed), [wanted] + [None] * len(wrong))

    def test_a_value_of_another_type_is_refused_and_not_shown(self) -> None:
        self.install("purger", 'vars.purge = "PURGE"\nconfig.purge = false', WITH_HOOK, PURGE="yes")
        self.assertNotIn("warning", self.works("var", "set", "PURGE=false", *ALL).err)
        for option in "--yes", "--force":
            done = self.cli("var", "set", "PURGE", *ALL, option, stdin="hunter2-maybe")
            self.assertEqual((done.code, "is not a boolean" in done.err), (2, True), done)
            self.assertNotIn("hunter2", repr(done) + self.node.log())
        self.assertIs(self.show("purger")["purge"], False)
        self.assertNotIn("problem", self.works("var", "ls", "PURGE").out)

    def test_a_program_that_waits_for_its_variable_rejects_it_too_and_gets_one_spelling(self) -> None:
        result = self.node.folders.path / "flag"
        self.node.folders.put("tool", {"service.toml": f'''vars.FLAG = {{ name = "FLAG", type = "boolean" }}
            isolation = "process"
            program.run = ["sh", "-c", "echo $FLAG >{result}; exec sleep 600"]'''})
        until(lambda: "tool on" in self.cli("var", "ls", "FLAG").out, "the program to need its variable", 60)
        self.assertIn("is not a boolean", self.cli("var", "set", "FLAG=maybe", *ALL, "--for", "tool").err)
        self.works("var", "set", "FLAG=Off", *ALL, "--for", "tool")
        until(lambda: result.exists() and result.read_text() == "false\n", "the program's output", 60)

    def test_a_service_does_not_start_with_an_earlier_value_that_does_not_fit(self) -> None:
        folder = self.node.folders.path / "limited"
        folder.mkdir(mode=0o755)
        for name, text in (("service.toml", 'vars.limit = "LIMIT"\nconfig.limit = 5\n'), ("main.py", WITH_HOOK)):
            (folder / name).write_text(text)
            (folder / name).chmod(0o644)
        self.works("var", "set", "LIMIT=many", *ALL, "--for", "limited")
        deploy = ("deploy", str(folder), "--healthy-for", "0")
        done = self.cli(*deploy)
        self.assertEqual((done.code != 0, "which config.limit requires" in done.out + done.err), (True, True), done)
        for words in (("lint", str(folder)), ("var", "set", "LIMIT=7", *ALL), deploy):
            done = self.works(*words)
            self.assertNotIn("as text", done.out + done.err)
        self.assertEqual(self.show("limited")["limit"], 7)

    def test_a_service_without_config_changed_is_reloaded_to_try_a_value(self) -> None:
        for name, mode in (("pausing", "pause"), ("stopping", "stop-first"), ("overlapping", "overlap"), ("waiting", "manual")):
            with self.subTest(mode):
                self.install(name, f'vars.password = "{name}"\nreload = "{mode}"', **{name: "first"})
                self.assertNotIn("warning", self.works("var", "set", name, *ALL, stdin="second-secret").err)
                self.assertEqual(self.show(name)["login"], "second-secret")
                done = self.cli("var", "set", name, *ALL, stdin="wrong-hunter2")
                self.assertEqual((done.code, "login refused" in done.err, "1 restored" in done.out), (7, True, True), done)
                self.assertNotIn("hunter2", repr(done) + self.node.log())
                after = self.show(name)
                self.assertEqual((after["login"], after["password"]), ("second-secret", "second-secret"))
                self.assertNotIn("login refused", repr(self.cli("status")))
                self.works("var", "set", name, *ALL, stdin="second-secret")
                self.assertEqual(self.show(name)["pid"], after["pid"], "the same value needs no reload")

    def test_a_service_with_config_changed_is_reloaded_only_on_request(self) -> None:
        self.install("hooked", 'vars.password = "HOOKED"', WITH_HOOK, HOOKED="first")
        self.works("var", "set", "HOOKED=second", *ALL)
        self.assertEqual((self.show("hooked")["login"], self.show("hooked")["password"]), ("first", "second"))
        self.works("var", "set", "HOOKED=second", *ALL, "--reload")
        self.assertEqual(self.show("hooked")["login"], "second")

    def test_a_value_does_not_release_files_that_wait_for_a_manual_reload(self) -> None:
        self.install("held", 'vars.password = "HELD"\nreload = "manual"', HELD="first")
        replace(self.node.folders.services / "held/main.py", SHOP.replace('"pid"', '"next"'))
        until(lambda: "pending" in repr(self.node.get("/local/services/held").json), "the change to be noticed", 60)
        done = self.cli("var", "set", "HELD=second", *ALL)
        self.assertEqual((done.code, "--reload" in done.err, "pid" in self.show("held")), (7, True, True), done)
        self.works("var", "set", "HELD=second", *ALL, "--reload")
        self.assertEqual((self.show("held")["login"], "next" in self.show("held")), ("second", True))

    def test_a_reloaded_service_gets_its_time_to_warm_up(self) -> None:
        warming = SHOP + """
    checks = 0

    async def health_check(self):
        self.checks += 1
        return {"status": "healthy" if self.checks > 3 or self.login == "first" else "unhealthy"}
"""
        self.install("warming", 'vars.password = "WARM"\nhealth.warm_up = "1m"', warming, WARM="first")
        until(lambda: "warming_up" not in repr(self.node.get("/local/services/warming").json), "its first check", 60)
        self.works("var", "set", "WARM=second", *ALL)

    def test_changed_config_reloads_a_service_without_config_changed(self) -> None:
        self.install("edited", 'config.password = "first"', UNUSED="1")
        replace(self.node.folders.services / "edited/service.toml", 'config.password = "second"')
        until(lambda: self.show("edited")["login"] == "second", self.node.log, 60)

    def test_cancelling_has_a_dry_run_and_reloads_again(self) -> None:
        self.install("cancelled", 'vars.password = "LOGIN"', LOGIN="first")
        self.cli("var", "set", "LOGIN=second", *ALL, "--healthy-for", "10m", "--timeout", "3s")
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
