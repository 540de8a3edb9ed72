"""`config set`, `config unset` and `config show` with selectors, on two nodes that share a state directory."""

import json
import unittest
from typing import Any

from testbed.files import find
from testbed.local.node import Node, main, run_program
from testbed.wire import until


class ConfigSet(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.ctl = Node()
        cls.addClassCleanup(cls.ctl.close)
        cls.folders, cls.coord = cls.ctl.folders, f"127.0.0.1:{cls.ctl.port}"
        file = cls.folders.path / "web.toml"
        file.write_text(f'[call]\ntimeout = "7s"\n[cache]\nredis_url = "unix://:hunter2@{cls.folders.path}/none"\n')
        file.chmod(0o600)
        cls.web = Node("worker", folders=cls.folders, args=["--coord", cls.coord, "--node-id", "web", "--config", file],
                       env={"P2P_HTTP_PER_IP": "77"})
        cls.addClassCleanup(cls.web.close)
        cls.web.args[cls.web.args.index("--port") + 1] = cls.web.port
        cls.restart()

    @classmethod
    def restart(cls) -> None:
        cls.web.stop()
        cls.web.start()
        cls.web.wait_ready()
        until(lambda: (found := cls.ctl.post("/cluster/config", {"select": {"nodes": ["web"]}})).status == 200
              and not found.json["failed"], "the worker")

    def cli(self, line: str, code: int | None = 0) -> str:
        status, out, err = run_program(self.folders, *line.split(), "--coord", self.coord)
        self.assertIn(code, (status, None), out + err)
        return out + err

    def value(self, key: str) -> Any:
        return next(row["value"] for row in self.web.get("/config").json["keys"] if row["key"] == key)

    def test_values_rank_between_files_and_the_environment(self) -> None:
        self.assertIn("overridden by env P2P_HTTP_PER_IP", self.cli("config set call.timeout=9s http.per_ip=5 --node web"))
        self.assertEqual((self.value("call.timeout"), self.value("http.per_ip")), ("9s", 77))
        self.cli("config set call.timeout=8s --role coordinator")
        self.assertRegex(self.cli("config show call --node *"), r'# differences\n.*"8s".*\n.*"9s" +# on web\n')
        self.cli("config unset call.timeout http.per_ip --yes")
        self.assertEqual(self.value("call.timeout"), "7s")
        self.assertIn("config unset call.timeout", self.cli("jobs ls"))

    def test_invalid_changes_and_other_roles_are_refused(self) -> None:
        for words in ("call.timeout=soon", "call.timout=1s", "node.port=1", "log.level", "log.ring=1 log.ring=2"):
            self.cli(f"config set {words} --node web", 2)
        for words in ("gossip.probe_timeout=20s", f"log.file={self.folders.path}/no/log", "node.address=127.0.0.2"):
            self.assertIn('"not_run"', self.cli(f"config set {words} call.timeout=3s --node web -o json", 7))
        self.assertEqual(self.ctl.post("/jobs", {"config": {"call.timeout": "3s"}}, role="operator").status, 403)
        self.assertEqual(self.value("call.timeout"), "7s")

    def test_passwords_are_neither_shown_nor_stored(self) -> None:
        text = self.cli("config show --node web -o json")
        for words in ("cache.redis_url=redis://:hunter2@localhost", "cache.redis_url=redis://localhost?password=hunter2",
                      "join.proxy=http://me:hunter2@localhost:1"):
            text += self.cli(f"config set {words} --node web", 2)
        text += "".join(file.read_text(errors="replace") for file in find(self.folders.state, "*") if file.is_file())
        self.assertNotIn("hunter2", text + self.ctl.log())

    def test_a_live_value_that_cuts_the_node_off_is_undone(self) -> None:
        self.assertIn("was restored", self.cli("config set http.max_connections=1 --node web", 7))
        self.assertEqual(self.value("http.max_connections"), 10000)

    def test_a_value_that_prevents_the_start_is_undone_and_a_proven_one_stays(self) -> None:
        self.assertIn("restart needed", self.cli("config set log.ring=123 --node web"))
        self.restart()
        saved = self.folders.state / f"nodes/{self.web.port}/managed.json"
        until(lambda: "log.ring" in json.loads(saved.read_text())["proven"], "the end of the trial")
        audit = self.folders.path / "audit"
        self.cli(f"config set audit.file={audit} --node web")
        self.assertFalse(audit.exists())
        audit.mkdir()
        self.restart()
        self.assertEqual(self.value("log.ring"), 123)
        self.assertIn("audit.file was restored", self.cli("status", None))
        self.cli("config unset audit.file --node web")
        until(lambda: "restored" not in self.cli("status", None), "the end of the report")

    def test_a_key_of_a_later_release_is_reported_and_the_others_apply(self) -> None:
        values = {"later.key": "1", "http.max_body": "2MiB"}
        saved = self.folders.state / f"nodes/{self.web.port}/managed.json"
        saved.touch(0o600)
        saved.write_text(json.dumps({"values": values, "proven": values}))
        self.restart()
        self.assertEqual(self.value("http.max_body"), "2MiB")
        self.assertIn("later.key is unknown", self.cli("status", None))


if __name__ == "__main__":
    main()
