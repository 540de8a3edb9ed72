"""Changes each variable of the examples, and checks the effect.

tests/machines/application_guide_test.py does that for Django and Caddy."""

import hmac
import json
import os
import pwd
import shutil
import subprocess
import unittest

from testbed import ROOT, user_namespace
from testbed.network.bridge import done
from testbed.network.examples_kit import EXAMPLES, ODD_PASSWORD, ExamplesCase
from testbed.wire import until

# notes_db of release 1.5.0 took the password only once, and the locale from its machine.
EARLIER_START = """set -eu
initdb --username notes --pwfile "$PASSWORD_FILE" --auth scram-sha-256 --encoding UTF8
echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
echo "log_statement = 'all'" >>"$PGDATA/postgresql.conf"
echo 'CREATE DATABASE notes' | postgres --single postgres
exec postgres -h "$HOST" -p "$PORT" -c unix_socket_directories=
"""
TABLES = "SELECT string_agg(schemaname || '.' || relname, ' ' ORDER BY relname) FROM pg_stat_user_tables"


@unittest.skipUnless(os.path.exists("/usr/lib/postgresql/15/bin/initdb"), "needs postgresql-15")
@unittest.skipIf(user_namespace.IS_ENTERED, "needs root")
class Database(ExamplesCase):
    def setUp(self) -> None:
        self.start(spare=("db",))
        db = self.net["db"]
        db.user = pwd.getpwnam("nobody").pw_uid  # initdb needs a user that has a name
        done("chown", "-R", "nobody", db.home)
        db.joins(self.ctl)
        self.ctl.wait_nodes("ctl", "db")
        self.password = "first"
        self.set_variable("DB_PASSWORD", self.password, "--node", "db", "--for", "notes_db,notes_worker")

    def psql(self, password: str, sql: str = "SELECT 1") -> tuple[int, str]:
        ran = self.client("psql", "-XAtw", "-h", self.net["db"].address, "-U", "notes", "-c", sql, "notes", PGPASSWORD=password)
        return ran.returncode, ran.stdout.strip() + ran.stderr

    def sql(self, sql: str) -> str:
        code, said = self.psql(self.password, sql)
        self.assertEqual(code, 0, said)
        return said

    def change_password(self, password: str) -> None:
        self.set_variable("DB_PASSWORD", password, "--node", "db")
        self.assertIn("password authentication failed", self.psql(self.password)[1])
        self.password = password
        self.sql("SELECT 1")

    def test_the_password_follows_its_variable_through_changes_and_a_restore(self) -> None:
        self.deploy("notes_db", "--node", "db")
        self.assertEqual(self.sql("SELECT DISTINCT datcollate, datctype FROM pg_database"), "C.UTF-8|C.UTF-8")
        self.sql("CREATE TABLE notes AS SELECT 'buy milk' AS text")
        self.ctl.run("service", "backup", "notes_db", "notes_db.tar", "--yes")
        self.change_password(ODD_PASSWORD)
        self.ctl.run("service", "restore", "notes_db", "notes_db.tar", "--yes")
        self.assertEqual(self.sql("SELECT text FROM notes"), "buy milk")
        self.assert_password_is_hidden()

        self.sql("ALTER ROLE notes PASSWORD 'by hand'")
        until(lambda: "password authentication failed" in self.ctl.ran("status").stdout, self.net["db"].text)
        self.ctl.run("service", "restart", "notes_db", "--node", "db", "--yes")
        self.sql("SELECT 1")

    def test_a_database_of_the_earlier_example_starts_and_takes_a_new_password(self) -> None:
        script = self.ctl.home / "notes_db/start.sh"
        script.write_text(EARLIER_START)
        self.deploy("notes_db", "--node", "db")
        self.sql("CREATE TABLE notes AS SELECT 'buy milk' AS text")
        script.write_text((EXAMPLES / "notes_db/start.sh").read_text())
        self.deploy("notes_db")
        self.change_password(ODD_PASSWORD)
        self.assertEqual(self.sql("SELECT text FROM notes"), "buy milk")
        self.assert_password_is_hidden()

    def test_a_dump_replaces_any_schema_and_a_damaged_one_changes_nothing(self) -> None:
        settings = self.ctl.home / "notes/worker.toml"
        settings.write_text('vars = { PGPASSWORD = "DB_PASSWORD" }\n[program]\nrun = ["sleep", "infinity"]\n'
                            f'env = {{ PGHOST = "{self.net["db"].address}", PGUSER = "notes" }}\n')
        self.deploy("notes_db", "--node", "db")
        self.deploy("notes", "--name", "notes_worker", "--file", "worker.toml", "--node", "db")
        in_worker = "run", "--in", "notes_worker", "--"
        self.sql("CREATE TABLE note AS SELECT generate_series(1, 20000) AS id; ALTER TABLE note ADD PRIMARY KEY (id); "
                 "CREATE SCHEMA extra; CREATE TABLE extra.kept (); CREATE EXTENSION citext; SELECT lo_create(7)")
        self.ctl.run(*in_worker, "sh dump.sh")
        self.sql("CREATE TABLE tag (note int REFERENCES note); DROP TABLE extra.kept; DELETE FROM note WHERE id > 1")

        self.ctl.run(*in_worker, 'cd "$DATA_DIR" && head -c -9000 latest.dump >cut.dump')
        self.assertNotEqual(self.ctl.ran(*in_worker, "sh load.sh cut.dump").returncode, 0)
        self.assertEqual((self.sql(TABLES), self.sql("SELECT count(*) FROM note")), ("public.note public.tag", "1"))
        self.ctl.run(*in_worker, "sh load.sh")
        self.assertEqual((self.sql(TABLES), self.sql("SELECT count(*) FROM note")), ("extra.kept public.note", "20000"))


class Shop(ExamplesCase):
    def deploy_the_shop(self) -> None:
        worker = self.ctl.home / "shop_worker"
        shutil.copytree(ROOT / "sdk/client/p2p_client", worker / "p2p_client")  # the package would install it
        settings = worker / "service.toml"
        settings.write_text(settings.read_text().replace('"python3"', '"/usr/bin/python3"'))
        self.set_variable("REDIS_PASSWORD", "first", "--node", "web", "--for", "shop_redis,shop,shop_worker")
        self.set_variable("NOTARY_KEY", "first", "--node", "web", "--for", "notary")
        self.set_variable("SHOP_API_KEY", self.add_user("shop"), "--node", "web", "--for", "shop_worker")
        self.ctl.run("var", "set", f"COORDINATOR={self.ctl.at}", "--node", "web", "--for", "shop_worker")
        for name in ("shop_redis", "relay", "notary", "shop", "shop_worker"):
            self.deploy(name, "--node", "web")

    def add_user(self, name: str) -> str:
        key = self.ctl.run("user", "add", name, "--api-key", "-q")
        self.ctl.run("allow", name, "call:notary/sign", "--node", "web")
        return key

    def expect_a_signed_order(self, key: str) -> None:
        def ask(path: str, body: bytes | None = None) -> dict[str, str]:
            address = self.addresses("shop").get("web")
            status, text = self.fetch(self.ctl, f"http://{address}{path}", body) if address else (0, b"")
            return json.loads(text) if status == 200 else {}

        order = until(lambda: ask("/orders", b""), self.net["web"].text, 60)["order"]
        receipt = until(lambda: ask(f"/orders/{order}"), self.net["web"].text, 60)
        self.assertEqual(receipt["signature"], hmac.digest(key.encode(), receipt["message"].encode(), "sha256").hex())
        self.assertTrue(ask("/orders/1"))

    def test_the_shop_signs_orders_after_each_variable_has_changed(self) -> None:
        self.start("web")
        self.deploy_the_shop()
        self.expect_a_signed_order("first")

        self.change_shared_password("REDIS_PASSWORD", ODD_PASSWORD, "--node", "web")
        self.expect_a_signed_order("first")
        ping = "redis-cli", "-e", "-h", self.net["web"].address, "ping"
        self.assertEqual([self.client(*ping, REDISCLI_AUTH=each).returncode for each in ("first", ODD_PASSWORD)], [1, 0])
        self.set_variable("NOTARY_KEY", ODD_PASSWORD, "--node", "web")
        self.expect_a_signed_order(ODD_PASSWORD)
        self.assert_password_is_hidden()

        # No order waits, and the worker must still notice that it cannot log in.
        self.set_variable("SHOP_API_KEY", "wrong", "--node", "web", codes=(7,), watch="20s")
        self.ctl.run("var", "set", f"COORDINATOR={self.ctl.address}:8009", "--node", "web", "--healthy-for", "60s", code=7)
        self.set_variable("SHOP_API_KEY", self.add_user("successor"), "--node", "web")
        self.ctl.run("user", "rm", "shop", "--yes")
        self.expect_a_signed_order(ODD_PASSWORD)


class Certificates(ExamplesCase):
    def start_webhook(self, name: str) -> str:
        log = self.ctl.home / name
        process = self.enterContext(subprocess.Popen(
            self.ctl.words("cert_alerts/print_webhook.py", program="/usr/bin/python3"), cwd=self.ctl.home,
            stdout=self.enterContext(log.open("w"))))
        self.addCleanup(process.terminate)
        return until(log.read_text, "the webhook's URL").strip()

    def test_a_new_folder_is_reported_to_a_new_webhook(self) -> None:
        self.start()
        for name in ("first", "second"):
            self.set_variable("CERT_WEBHOOK", self.start_webhook(name + ".log"), "--node", "ctl", "--for", "cert_alerts")
            self.ctl.run("var", "set", f"CERT_FOLDERS={self.ctl.home}/{name}", "--node", "ctl", "--for", "cert_scan",
                         "--healthy-for", "0s")
            if name == "first":
                self.deploy("cert_alerts", "--copies", "1", "--node", "ctl")
                self.deploy("cert_scan", "--node", "ctl")
            self.ctl.run("call", "cert_scan.scan")
            posted = self.ctl.home / f"{name}.log"
            until(lambda: f"not checked: {self.ctl.home}/{name}" in posted.read_text(), self.ctl.text, 60)
        self.assertNotIn("second", (self.ctl.home / "first.log").read_text())


if __name__ == "__main__":
    unittest.main()
