"""audit: who did what, on all nodes."""

import os
import pwd
import re
import select
import signal

from fleet import Fleet
from session import start
from testbed.local.node import main
from testbed.wire import until


class Audit(Fleet):
    user = pwd.getpwuid(os.geteuid()).pw_name

    def test_a_command_is_shown_with_who_ran_it_and_where(self):
        self.works("call", "system.execute_command", "echo who", "--node", self.ids[0])
        done = self.works("audit", "--since", "1h", "--action", "system.execute_command")
        self.assertRegex(done.lines[0], "^TIME +WHO +NODE +OUTCOME +WHAT$")
        self.assertRegex(done.lines[-1], rf"^[0-9:]+ +{self.user} .* {self.ids[0]} +ok +run -- echo who$")
        self.assertEqual(self.works("audit", "--user", "nobody-here").out, "")

    def test_the_end_of_a_job_says_where_it_failed(self):
        failing = self.ids[0]
        done = self.cli("run", "--node", failing, "--", "exit 3")
        self.assertEqual(done.code, 7, done)
        end = rf"failed +0 of 1 ok, failed on {failing}: run -- exit 3\n"
        until(lambda: re.search(end, self.works("audit", "--action", "run").out), "the end of the job")

    def test_tail_counts_the_lines_of_a_table_and_the_records_of_other_formats(self):
        for step in range(4):
            self.works("run", "--yes", "--", f": step{step}")
        until(lambda: "ok: run -- : step3" in self.works("audit", "--action", "run", "--tail", "1").out, "the last end")
        for count in 3, 8:
            words = "audit", "--action", "run", "--tail", str(count)
            self.assertEqual([": step" in line for line in self.works(*words).lines[1:]], [True] * count)
            self.assertEqual(len(self.works(*words, "-o", "json").json["audit"]), count)

    def test_a_command_takes_its_token_without_a_record(self):
        self.works("nodes")
        issued = self.works("audit", "--action", "token.issue", "-o", "json").json["audit"]
        self.assertNotIn(self.user, [record["actor"] for record in issued])

    def test_new_records_are_followed(self):
        with start(self.folders, "audit", "-f", "--tail", "0", "--action", "system.execute_command",
                   env=self.environment()) as follower:
            def prints():
                self.works("call", "system.execute_command", "echo news")
                return select.select([follower.stdout], [], [], 3)[0]

            until(prints, "a new record")
            self.assertRegex(follower.stdout.readline(), "^TIME ")
            self.assertRegex(follower.stdout.readline(), "run -- echo news$")
            follower.send_signal(signal.SIGINT)
            follower.communicate()
            self.assertEqual(follower.returncode, 130)

    def test_the_chains_of_all_nodes_are_verified(self):
        done = self.works("audit", "verify")
        self.assertEqual(len([line for line in done.lines if "complete and unchanged" in line]), 3, done)
        node = self.coordinator
        copy = self.folders.path / "copy.jsonl"
        log = node.folders.state / "nodes" / str(node.port) / "audit.jsonl"
        copy.write_text(log.read_text().replace("node.start", "node.stop", 1))
        done = self.cli("audit", "verify", copy)
        self.assertEqual(done.code, 1, done)
        self.assertIn("the record was changed", done.out)


if __name__ == "__main__":
    main()
