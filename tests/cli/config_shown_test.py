"""`config set` takes what `config show` prints, and its dry run shows the old and new values."""

import csv

from session import CliCase
from testbed.local.node import main
from testbed.wire import free_ports

FIXED = ("node.id", "node.port", "node.state_dir", "node.address", "auth.secret_file")


class ShownSettings(CliCase):
    options = {"port": free_ports(1)[0]}  # without a port of its own, a node refuses settings that need a restart

    def config(self, *words: str) -> str:
        return self.works("config", *words, "--node", self.node.id).out

    def test_every_shown_line_is_accepted_and_changes_no_value(self) -> None:
        lines = [line for line in self.config("show").splitlines() if line.split()[0] not in FIXED]
        self.assertGreater(len(lines), 60)
        done = self.works("config", "set", *lines, "--node", self.node.id, "--dry-run", "-o", "json")
        self.assertEqual([row for row in done.json["changes"] if row["member"] == "value"], [])
        self.assertNotRegex(done.err, "refused|unknown")

    def test_lists_and_tables_arrive_as_they_are_shown(self) -> None:
        for line in ('node.tags = { place = "row 3, left", zone = "a" }', "node.tags = {}", 'call.timeout = "45s"',
                     r'system.services_allow = ["a\\x2db.service", "c*"]', "system.services_allow = []"):
            self.config("set", line)
            self.assertEqual(self.config("show", line.split()[0]).strip(), line)
        self.config("set", "call.timeout", "=", '"50s"')
        row, = csv.DictReader(self.config("show", "call.timeout", "-o", "csv").splitlines())
        self.assertEqual(row["VALUE"], "50s")

    def test_a_dry_run_shows_both_values_and_changes_nothing(self) -> None:
        self.assertIn('value: "1m" -> "2m"', self.config("set", "http.idle_timeout=2m", "--dry-run"))
        self.assertIn('"1m"', self.config("show", "http.idle_timeout"))
        self.config("set", "http.idle_timeout=3m")
        self.assertIn('value: "3m" -> "1m"', self.config("unset", "http.idle_timeout", "--dry-run"))
        self.assertIn('"3m"', self.config("show", "http.idle_timeout"))
        done = self.works("config", "set", "tls.cert=/no/such/file", "--node", self.node.id, "--dry-run")
        self.assertIn("would be refused", done.err)


if __name__ == "__main__":
    main()
