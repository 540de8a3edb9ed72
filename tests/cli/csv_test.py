"""-o csv, read back by Python's csv module."""

import csv
import io

from session import CliCase, start
from testbed.local.node import main


class Csv(CliCase):
    def rows(self, *words, **more):
        return list(csv.DictReader(io.StringIO(self.works(*words, "-o", "csv", **more).out), strict=True))

    def test_each_list_has_a_heading_and_rows_of_its_width(self):
        self.works("run", "--yes", "--", "true")
        self.works("call", "system.ping")
        for command in ("nodes", f"nodes {self.node.id}", "services", "services system", "methods", "methods system.ping", "jobs",
                        "jobs ls", "trace", "audit", "logs", "explain system.ping", "config show",
                        "broadcast system.ping --include-self"):
            rows = self.rows(*command.split())
            self.assertTrue(rows, command)
            for row in rows:
                self.assertNotIn(None, [*row, *row.values()], command)
        for command in "deploy ls", "context ls":
            self.assertEqual(len(self.works(*command.split(), "-o", "csv").lines), 1, command)

    def test_values_are_exact_and_formulas_stay_text(self):
        command = '=1+1,"quoted" ' + "x" * 150 + " || true"
        self.works("run", "--yes", "--", command)
        job = self.rows("jobs", env={"COLUMNS": "40"})[0]
        self.assertEqual(job["COMMAND"], "'" + command)
        self.assertRegex(job["STARTED"], r"^\d{4}-\d\d-\d\dT")

    def test_other_commands_refuse_it_before_they_act(self):
        marker = self.node.folders.path / "ran"
        self.block(self.cli("run", "--yes", "-o", "csv", "--", "touch", marker), 2,
                   "-o csv: the command run does not print a list", "use -o json")
        self.assertFalse(marker.exists())

    def test_the_variable_applies_only_to_lists(self):
        self.assertTrue(self.works("nodes", env={"P2P_OUTPUT": "csv"}).out.startswith("NODE,ROLE,"))
        self.assertTrue(self.works("version", env={"P2P_OUTPUT": "csv"}).out.startswith("p2p_admin "))

    def test_a_watched_list_is_csv_too(self):
        with start(self.node.folders, "nodes", "-w", "-o", "csv", "--coord", f"127.0.0.1:{self.node.port}") as process:
            lines = [process.stdout.readline() for _ in range(2)]
            process.kill()
        self.assertEqual([line.split(",")[0] for line in lines], ["NODE", self.node.id])


if __name__ == "__main__":
    main()
