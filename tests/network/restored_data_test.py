"""Restored data reaches the folder that the service reads, and gets its release command before the copy serves it."""

import shutil
import unittest
from pathlib import Path

from backup_kit import LEDGER, BackupCase, archive
from testbed.wire import until

# It logs the schema with which it starts, and migrates its data when it is asked for /migrate.
SERVER = """import http.server, os, pathlib
schema = pathlib.Path(os.environ["DATA_DIR"], "schema")
if not schema.exists():
    schema.write_text("1")
with open(f"{schema.parent}.log", "a") as log:
    print("start", schema.read_text().strip(), file=log)

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/migrate":
            schema.write_text("2")
        self.send_response(200)
        self.end_headers()

http.server.HTTPServer((os.environ["HOST"], int(os.environ["PORT"])), Handler).serve_forever()
"""
THROUGH_PORT = 'python3 -c "import urllib.request as u; u.urlopen(\'http://$HOST:$PORT/migrate\')"'
# The files NAME.pause and NAME.fail beside the data folder steer it.
IN_FILES = """echo run >>"$DATA_DIR.log"; echo half >"$DATA_DIR/schema"
while [ -e "$DATA_DIR.pause" ]; do sleep 0.1; done
[ ! -e "$DATA_DIR.fail" ] || { echo no such table; exit 1; }
echo 2 >"$DATA_DIR/schema"
"""


class RestoredData(BackupCase):
    port = 7100

    def setUp(self) -> None:
        pass

    def migrated(self, name: str, script: str, port: str = "") -> Path:
        """NAME.tar is from before the version with this release command. Returns the data folder."""
        type(self).port += 1
        (folder := self.ctl.home / name).mkdir()
        (folder / "server.py").write_text(SERVER)
        (folder / "migrate.sh").write_text(script)
        settings = f'stateful = true\n[program]\nrun = ["python3", "server.py"]\nport = {port or self.port}\nlinger = "0s"\n'
        (folder / "service.toml").write_text(settings)
        self.ctl.run("deploy", name, "--node", "db1", "--healthy-for", "0s")
        self.works("backup", name, f"{name}.tar")
        (folder / "service.toml").write_text(settings + 'release = ["sh", "migrate.sh"]\n')
        self.ctl.run("deploy", name, "--node", "db1", "--healthy-for", "0s")
        (data := self.data.with_name(name)).with_suffix(".log").write_text("")
        return data

    def events(self, data: Path) -> list[str]:
        return data.with_suffix(".log").read_text().splitlines()

    def await_events(self, data: Path, *lines: str) -> None:
        until(lambda: self.events(data) == list(lines), lambda: f"{self.events(data)}\n{self.db1.text()[-3000:]}", 90)

    def test_the_copy_starts_only_with_migrated_data_also_on_another_machine_and_if_it_was_disabled(self) -> None:
        data = self.migrated("shop", IN_FILES)
        self.assertRegex(self.works("restore", "shop", "shop.tar"), r"4\. run its release command.*\n *5\. start it")
        self.assertNotIn("release command", self.restore(archive(("rows", b"new\n")), "--dry-run"))
        self.assertEqual(self.events(data), ["run", "start 2"])
        self.works("disable", "shop", "--node", "db1", "--yes")
        self.works("restore", "shop", "shop.tar")
        self.works("enable", "shop", "--node", "db1")
        self.await_events(data, "run", "start 2", "run", "start 2")
        self.assertRegex(self.works("restore", "shop", "shop.tar", "--node", "db2"),
                         r"move shop.*\n *4\. run its release command")
        self.assertEqual(self.events(self.db2.state / "nodes/8001/data/shop"), ["run", "start 2"])

    def test_a_failed_command_fails_the_restore_and_is_repeated_only_on_request(self) -> None:
        data = self.migrated("blog", IN_FILES)
        data.with_suffix(".fail").touch()
        self.assertRegex(self.works("restore", "blog", "blog.tar", code=3), "release command has failed.*no such table")
        self.restart_node()
        until(lambda: "release command has failed" in self.ctl.ran("status").stdout, lambda: self.ctl.ran("status"), 60)
        self.assertEqual(self.events(data), ["run"])
        self.ctl.run("run", "--in", "blog", "--", 'rm "$DATA_DIR.fail"')
        self.works("restart", "blog", "--node", "db1", "--yes")
        self.await_events(data, "run", "run", "start 2")

    def test_after_the_list_of_restores_was_unreadable_only_a_restart_starts_a_copy_with_a_command(self) -> None:
        data = self.migrated("news", IN_FILES)
        data.with_suffix(".fail").touch()
        self.works("restore", "news", "news.tar", code=3)
        data.with_suffix(".fail").unlink()
        for damage in "\0" * 100, "x" * 17_000_000, None:
            self.restart_node(lambda text=damage: text and (self.data.parents[1] / "restored").write_text(text))
            until(lambda: "service restart news --node db1" in self.ctl.ran("status").stdout, lambda: self.ctl.ran("status"), 60)
            self.works("backup", "db", "db.tar")  # it has no command
            self.assertEqual(self.events(data), ["run"])
        self.works("restart", "news", "--node", "db1", "--yes")
        self.await_events(data, "run", "run", "start 2")

    def test_a_command_outlasts_its_node_and_the_copy_still_waits_for_it(self) -> None:
        data = self.migrated("wiki", IN_FILES)
        data.with_suffix(".pause").touch()
        with self.piped("restore", "wiki", "wiki.tar"):
            self.await_events(data, "run")
            self.restart_node()
        until(lambda: "on the restored data" in self.ctl.ran("status").stdout, lambda: self.ctl.ran("status"), 60)
        data.with_suffix(".pause").unlink()
        self.await_events(data, "run", "start 2")

    def test_a_command_that_works_through_an_automatic_port_gets_the_copy(self) -> None:
        data = self.migrated("auto", THROUGH_PORT, '"auto"')
        self.works("restore", "auto", "auto.tar")
        self.assertEqual(self.events(data), ["start 1", "start 2"])

    def test_a_command_that_fails_without_a_fixed_port_gets_the_copy_only_on_request(self) -> None:
        data = self.migrated("asks", THROUGH_PORT)
        self.assertRegex(self.works("restore", "asks", "asks.tar", code=3), "needs the running copy.*service restart asks")
        self.assertEqual(self.events(data), [])
        self.ctl.ran("service", "restart", "asks", "--node", "db1", "--yes")
        self.await_events(data, "start 1", "start 2")

    def test_a_command_that_writes_nothing_for_long_gets_the_copy_only_on_request(self) -> None:
        data = self.migrated("waits", f"""[ ! -e "$DATA_DIR.pause" ] || {{ sleep 15; echo slow >>"$DATA_DIR.log"; }}
            until {THROUGH_PORT} 2>/dev/null; do sleep 1; done""")
        data.with_suffix(".pause").touch()
        with self.piped("restore", "waits", "waits.tar") as client:
            until(lambda: self.events(data), self.db1.text, 90)
            self.assertEqual(self.events(data), ["slow"])
            self.assertIn("if that waits for port", self.ctl.ran("status").stdout)
            self.ctl.ran("service", "restart", "waits", "--node", "db1", "--yes")
            self.assertIn(b"ok: restored", client.communicate(timeout=90)[0])
        self.assertEqual(self.events(data), ["slow", "start 1", "start 2"])

    def test_a_copy_that_was_started_for_a_failing_command_is_never_ready_and_stops_again(self) -> None:
        data = self.migrated("cart", f"""[ -e "$DATA_DIR.fail" ] || exit 0
            {THROUGH_PORT.replace("migrate", "")} || exit 1
            echo asked >>"$DATA_DIR.log"; while [ -e "$DATA_DIR.fail" ]; do sleep 0.1; done; exit 1""")
        data.with_suffix(".fail").touch()
        self.works("restore", "cart", "cart.tar", code=3)
        self.assertIn("runs only for its release command", self.works("restart", "cart", "--node", "db1", "--yes", code=7))
        self.await_events(data, "start 1", "asked")
        plan = self.ctl.ran("service", "backup", "cart", "unused.tar", "--dry-run", "-o", "json").stdout
        self.assertRegex(plan, '"state": *"starting"')
        data.with_suffix(".fail").unlink()
        until(lambda: "failed on the restored data: " in self.ctl.ran("status").stdout, lambda: self.ctl.ran("status"), 60)
        self.assertIn("Connection refused", self.ctl.run("run", "--in", "cart", "--", THROUGH_PORT, code=7))

    def test_a_disabled_service_keeps_its_data_folder_when_its_node_restarts(self) -> None:
        (folder := self.ctl.home / "ledger").mkdir()
        (folder / "main.py").write_text(LEDGER)
        (folder / "service.toml").write_text("stateful = true\n")
        self.ctl.run("deploy", "ledger", "--node", "db1", "--healthy-for", "0s")
        until(lambda: self.ctl.run("call", "accounts.write", "text=good") is not None, self.ctl.text, 30)
        self.works("disable", "accounts", "--node", "db1", "--yes")
        self.restart_node()
        self.works("backup", "ledger", "ledger.tar")
        self.ctl.run("run", "--in", "ledger", "--", 'echo damaged >"$DATA_DIR/rows"')
        self.assertEqual((rows := self.data.with_name("accounts") / "rows").read_text(), "damaged\n")

        (name := self.data.parents[1] / "names/ledger").rename(aside := name.with_name("aside"))  # 1.5.0 has no such file
        self.assertIn("its data folder is not known", self.works("restore", "ledger", "ledger.tar", code=1))
        self.assertIn("is not known", self.ctl.run("run", "--in", "ledger", "--node", "db1", "--", "true", code=7))
        aside.rename(name)
        self.works("restore", "ledger", "ledger.tar")
        self.assertEqual(rows.read_text(), "good")
        self.assertFalse(self.data.with_name("ledger").exists())
        self.works("restore", "ledger", "ledger.tar", "--node", "db2")
        self.assertEqual((self.db2.state / "nodes/8001/data/accounts/rows").read_text(), "good")

    def test_a_service_does_not_start_unless_its_name_is_saved_which_then_stays_as_long_as_its_data(self) -> None:
        (folder := self.ctl.home / "journal").mkdir()
        (folder / "main.py").write_text(LEDGER.replace("accounts", "entries"))
        (name := self.data.parents[1] / "names/journal").mkdir()  # no file can take its place
        deploy = ("deploy", "journal", "--node", "db1", "--healthy-for", "0s", "--yes")
        refused = self.ctl.ran(*deploy)
        self.assertIn("its name cannot be saved", refused.stdout + refused.stderr)
        self.assertNotEqual(self.ctl.ran("call", "entries.write", "text=early").returncode, 0)
        name.rmdir()
        self.ctl.run(*deploy)
        until(lambda: self.ctl.run("call", "entries.write", "text=good") is not None, self.ctl.text, 30)
        self.ctl.run("deploy", "rm", "journal", "--yes")
        until(lambda: not (self.db1.home / "services/journal").exists(), self.db1.text, 60)

        shutil.copy2(name, unused := name.with_name("gone"))
        unused.write_text("nothing\n")
        self.restart_node()
        until(lambda: not unused.exists(), self.db1.text, 30)
        self.assertEqual(name.read_text(), "entries\n")
        self.restart_node(lambda: shutil.rmtree(self.data.with_name("entries")))
        until(lambda: not name.exists(), self.db1.text, 30)
        self.assertTrue(name.with_name("db").exists())


if __name__ == "__main__":
    unittest.main()
