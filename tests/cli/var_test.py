"""The command `var` and the Python client's methods, judged by what a service receives."""

import asyncio
import contextlib
import json
import signal
import termios
from typing import Any

import p2p_client as p2p
from screen import Screen
from session import CliCase, StubNode, problem, start
from testbed.local.node import main

SHOP = """
from service_framework import BaseService, service_method

class Run(BaseService):
    async def config_changed(self):
        if self.config["host"] == "bad":
            raise ValueError("no such database")

    @service_method(public=True)
    async def show(self) -> dict:
        return {key: value.encode().hex() for key, value in self.config.items()}
"""
ALL = ("--node", "*", "--healthy-for", "0")


class Variables(CliCase):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.env = {"HOME": str(cls.node.folders.home), "P2P_COORD": f"127.0.0.1:{cls.node.port}"}
        cls.cluster = cls.enterClassContext(p2p.Cluster(environ=cls.env))
        cls.cluster.set_vars({"HOST": "db-1"}, secret=False, node="*", services="shop", healthy_for=0).check()
        cls.cluster.set_vars({"KEY": "first-secret"}, node="*", services="shop", healthy_for=0).check()
        cls.node.folders.put("shop", {"service.toml": 'vars = { host = "HOST", key = "KEY" }', "main.py": SHOP})
        cls.runs("shop")

    def config(self) -> dict[str, str]:
        return {key: bytes.fromhex(value).decode() for key, value in self.cluster.call("shop.show").items()}

    def test_one_piped_line_loses_its_end_and_several_stay_exact(self) -> None:
        for given, stored in (("hunter2-a\n", "hunter2-a"), (" hunter2-b \r\n", " hunter2-b "), ("hunter2\r\nsecond\n",) * 2):
            self.assertNotIn("hunter2", repr(self.works("var", "set", "KEY", *ALL, "-v", stdin=given)))
            self.assertEqual(self.config()["key"], stored)
        for output in ("table", "wide", "json", "yaml", "ndjson", "name", "csv"):
            listed = self.works("var", "ls", "--node", self.node.id, "-o", output).out
            self.assertIn("KEY", listed)
            self.assertNotIn("hunter2", listed)
        self.assertEqual(self.works("__complete", "bash", "--", "var", "rm", "K").lines, ["KEY"])

    def test_mistakes_and_dry_runs_change_nothing_and_show_no_value(self) -> None:
        before = self.config()
        for words, given in (("set KEY", ""), ("set KEY", "\r\n"), ("set KEY hunter2", "x"), ("set KEY=hunter2", ""),
                             ("set HOST=hunter2\udce9", ""), ("import -", "KEY='hunter2"), ("import -", "KEY=")):
            done = self.cli("var", *words.split(), *ALL, stdin=given)
            self.assertNotEqual(done.code, 0, words)
            self.assertNotIn("hunter2", repr(done))
        self.assertIn("would set HOST", self.works("var", "set", "HOST=planned", *ALL, "--dry-run").out)
        self.assertEqual(self.config(), before)

    def test_the_prompt_shows_nothing_cuts_nothing_and_restores_the_terminal(self) -> None:
        value = "hunter2" * 700
        for keys, status in ((value + "я\x7f\r", 0), ("hunter2\rpasted\r", 2), ("hunter2\x03", 130)):
            with contextlib.closing(Screen(self.node.folders, "var", "set", "KEY", *ALL, env=self.env)) as screen:
                screen.wait_for("Value of KEY")
                screen.type(keys)
                self.assertEqual(screen.end(), status, screen.text)
                self.assertNotIn("hunter2", screen.text)
                self.assertTrue(termios.tcgetattr(screen.master)[3] & termios.ECHO)
            self.assertEqual(self.config()["key"], value)

    def test_a_file_is_imported_as_secrets(self) -> None:
        (self.node.folders.path / ".env").write_text('export KEY="größer\r\nzweite" # note\r\nOTHER=\r\n', "utf-16")
        change = self.works("var", "import", ".env", *ALL, "-o", "json").json
        self.assertEqual({row["name"]: row["secret"] for row in change["vars"]}, {"KEY": True, "OTHER": False})
        self.assertEqual(self.config()["key"], "größer\nzweite")
        self.works("var", "rm", "OTHER", *ALL)
        self.assertEqual(self.works("var", "ls", "-o", "name").lines, ["HOST", "KEY"])

    def test_the_secret_of_another_service_is_overwritten_only_if_that_is_accepted(self) -> None:
        self.works("var", "set", "TOKEN", *ALL, "--for", "blog", stdin="hunter2-blog")
        self.addCleanup(self.works, "var", "rm", "TOKEN", *ALL)

        def stored() -> str:
            return str(self.works("run", "--var", "TOKEN", "--", "echo ${TOKEN#*-}").out)
        for words, given in (("set TOKEN", "hunter2-mail"), ("import -", "TOKEN=hunter2-mail")):
            for option in "--yes", "--force", "--dry-run", "--accept=data:KEY":
                done = self.cli("var", *words.split(), *ALL, "--for", "mail", option, stdin=given)
                self.assertEqual((done.code, "repeat with --accept data:TOKEN" in done.err), (1, True), done)
                self.assertNotIn("hunter2", repr(done))
        self.assertIn("blog", stored())
        self.works("var", "set", "TOKEN", *ALL, stdin="hunter2-rotated")
        self.works("var", "set", "TOKEN", *ALL, "--for", "mail", "--accept", "data:TOKEN", stdin="hunter2-mail")
        self.assertIn("mail", stored())
        self.assertIn("data:TOKEN", self.works("audit", "--action", "var.set", "-o", "json").out)

        with contextlib.closing(Screen(self.node.folders, "var", "set", "TOKEN", *ALL, "--for", "wiki", env=self.env)) as screen:
            screen.wait_for("Value of TOKEN")
            screen.type("hunter2-wiki\r")
            screen.wait_for("This accepts data:TOKEN")
            screen.type("y\r")
            self.assertEqual(screen.end(), 0, screen.text)
        self.assertIn("wiki", stored())

    def test_a_rotation_that_would_miss_the_service_is_refused(self) -> None:
        before = self.config()
        self.assertIn("add --for shop", self.cli("var", "set", "KEY", "--node", self.node.id, stdin="hunter2-missed").err)
        self.assertIn("exclude nothing", self.cli("var", "set", "NEW=1", *ALL, "--node", "!typo").err)
        self.assertEqual((self.config(), self.works("var", "ls", "-o", "name").lines), (before, ["HOST", "KEY"]))

    def test_a_rejected_value_is_a_failure(self) -> None:
        done = self.cli("var", "set", "HOST=bad", *ALL, "-q")
        self.assertEqual((done.code, "no such database" in done.err), (7, True), done)
        with self.assertRaisesRegex(p2p.PartialFailure, "no such database"):
            self.cluster.set_vars({"HOST": "bad"}, secret=False, node="*").check()
        self.assertEqual(self.config()["host"], "db-1")

    def test_a_change_outlives_its_command_until_it_is_cancelled(self) -> None:
        for cancel in (lambda: self.works("var", "cancel"), self.cluster.cancel_var_change):
            with start(self.node.folders, "var", "set", "HOST=slow", *ALL, "--healthy-for", "1m", env=self.env) as process:
                self.assertIn("trying", process.stderr.readline())
                process.send_signal(signal.SIGINT)
                self.assertEqual(process.wait(30), 130)
            cancel()
            self.assertEqual(self.config()["host"], "db-1")

    def test_asyncio_sets_lists_and_removes(self) -> None:
        async def work() -> None:
            async with p2p.AsyncCluster(environ=self.env) as cluster:
                change = await cluster.set_vars({"HOST": "own-database"}, node=self.node.id, services=["shop"], healthy_for=0)
                self.assertEqual(self.config()["host"], "own-database")
                entry, = (each for each in await cluster.vars(service="shop") if each.nodes == [self.node.id])
                self.assertEqual((entry.value, entry.uses[0]["version"]), (None, change.version))
                both = [self.node.id, "*"]
                (await cluster.move_vars("HOST", from_node=self.node.id, node=both, healthy_for=0)).check()
                (await cluster.remove_vars("HOST", node=both, healthy_for=0)).check()
        asyncio.run(work())
        self.assertEqual(self.config()["host"], "db-1")

    def test_following_outlasts_an_outage_and_takes_no_other_change_for_its_own(self) -> None:
        def change(status: str, name: str = "A") -> tuple[int, dict[str, Any]]:
            return 200, {"change_id": 1, "status": status, "vars": [{"name": name}], "nodes": []}

        outage = [(200, b"{", {"Content-Length": "9"}), (503, problem("unavailable", 503))]
        for end, status in ((change("done"), "done"), (change("incomplete"), "incomplete"), (change("done", "B"), None)):
            responses = iter([change("running"), *outage, end])
            with StubNode(lambda *_: next(responses)) as stub:
                done = self.cli("var", "set", "A=1", *ALL, "--coord", stub.at, "-o", "ndjson")
            self.assertEqual((json.loads(done.lines[-1]).get("status"), done.code == 0), (status, status == "done"), done)

    def test_release_1_5_0_gets_the_change_without_the_acceptance(self):
        def answer(method, path, body):
            if "accept" in json.loads(body):
                return 422, {"code": "invalid_params", "detail": "accept: unknown field"}
            return 200, {"change_id": 1, "status": "done", "vars": [{"name": "A"}], "nodes": []}

        with StubNode(answer) as stub:
            done = self.cli("var", "set", "A=1", *ALL, "--accept", "data", "--coord", stub.at, "-o", "json")
        self.assertEqual((done.code, json.loads(done.out)["status"]), (0, "done"), done)


if __name__ == "__main__":
    main()
