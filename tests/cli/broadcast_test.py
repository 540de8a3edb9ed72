"""Other nodes at the command line: remote calls, explain, broadcast."""

import json
import re
import signal

from fleet import Fleet
from session import ESCAPE, start
from testbed.local.node import main
from testbed.wire import LOOP, until


class Calls(Fleet):
    def test_a_call_runs_on_the_selected_node(self):
        one, other = self.workers
        for words, node in ((["--node", one.id], one), (["--tag", "zone=b"], other), (["--target", other.id], other),
                            (["--target", "tag:zone=a"], one), (["--target", "zone=b"], other),
                            (["--role", "coordinator"], self.coordinator)):
            done = self.works("call", "system.ping", *words)
            self.assertEqual(done.json["node_id"], node.id, words)
            self.assertTrue(done.err.startswith(node.id + ", "), done)
        self.assertIn(self.works("call", "system.ping", "--target", "worker").json["node_id"], self.ids)

    def test_a_selector_that_matches_several_nodes_is_refused_with_a_hint(self):
        done = self.cli("call", "system.ping", "--role", "worker")
        self.assertEqual(done.code, 2, done)
        self.assertIn("error: 2 nodes match, but a call goes to one node\ncause: " + ", ".join(self.ids), done.err)
        self.assertIn(", or let the cluster choose one: --target worker\n", done.err)

    def test_explain_names_the_chosen_node_and_why_others_were_not(self):
        done = self.works("explain", "system.ping", "--target", "worker")
        self.assertRegex(done.out, rf"(?m)^{self.coordinator.id} +no: does not match the target")
        self.assertRegex(done.lines[-1], rf"^system\.ping would run on ({'|'.join(self.ids)})$")
        self.assertEqual(len(re.findall(r" (chosen|possible) ", done.out)), 2, done)
        done = self.works("explain", "system.ping", "-o", "json")
        self.assertEqual(done.json["chosen"], self.coordinator.id)
        self.assertEqual(self.works("explain", "system.ping", "--node", self.ids[0], "-o", "json").json["chosen"], self.ids[0])
        self.assertEqual(self.cli("explain", "system.ping", "--target", "tag:zone=c").code, 8)
        self.assertIn("did you mean system.ping?", self.cli("explain", "system.pin").err)


class Broadcasts(Fleet):
    def test_in_a_pipe_every_node_has_a_line_and_the_last_line_has_the_counts(self):
        done = self.works("broadcast", "system.ping")
        *rows, last = done.lines
        self.assertEqual(sorted(row.split()[0] for row in rows), self.ids)
        for row in rows:
            self.assertRegex(row, r'^worker-\d+  ok  .* ms  \{"pong":true,')
        self.assertEqual((last, done.err), ("2 of 2 ok", ""))
        self.assertNotIn(ESCAPE, done.out)
        self.assertEqual(sorted(self.works("broadcast", "system.ping", "-o", "name").lines), self.ids)

    def test_the_node_that_gets_the_request_takes_part_if_selected(self):
        for words in (["--include-self"], ["--status", "alive"]):
            self.assertEqual(self.works("broadcast", "system.ping", *words).lines[-1], "3 of 3 ok", words)

    def test_json_is_the_response_of_the_api_and_ndjson_its_stream(self):
        document = self.works("broadcast", "system.ping", "--role", "worker", "-o", "json").json
        self.assertEqual((document["success_count"], document["total_count"], len(document["results"])), (2, 2, 2))
        again = self.coordinator.get("/admin/broadcast/" + document["broadcast_id"]).json
        self.assertEqual(again, document)
        first, *rows, last = map(json.loads, self.works("broadcast", "system.ping", "-o", "ndjson").lines)
        self.assertEqual(sorted(first["start"]["nodes"]), self.ids)
        self.assertEqual([row["outcome"] for row in rows], ["ok", "ok"])
        self.assertEqual(last["summary"]["success_count"], 2)

    def test_the_exit_code_shows_whether_all_calls_succeeded(self):
        words = ["broadcast", "system.ping", "--node", self.ids[0], "--node", "nobody"]
        done = self.cli(*words)
        self.assertEqual((done.code, done.lines[-1]), (7, "1 of 2 ok, 1 unknown"), done)
        self.assertEqual(done.err, "hint:  p2p_admin nodes\n")
        self.assertEqual(self.cli(*words, "--min-ok", "2").code, 7)
        for enough in (["--min-ok", "1"], ["--first", "1"], ["--quorum", "50%"]):
            self.works(*words, *enough)
        done = self.cli("broadcast", "system.ping", "--tag", "zone=c")
        self.assertEqual((done.code, done.out), (8, "no node matches\n"))
        self.works("broadcast", "system.ping", "--tag", "zone=c", "--allow-empty")

    def test_invalid_options_are_named(self):
        done = self.cli("broadcast", "system.pin")
        self.assertEqual((done.code, done.out), (5, ""))
        self.assertIn("did you mean system.ping?", done.err)
        done = self.cli("broadcast", "system.ping", "--batch", "some")
        self.assertEqual(done.code, 2, done)
        self.assertIn("error: batch: expected", done.err)
        self.assertEqual(self.cli("broadcast", "system.ping", "--first", "1", "--quorum", "1").code, 2)

    def test_a_dry_run_sends_no_calls(self):
        done = self.works("broadcast", "system.execute_command", "command=false", "--dry-run")
        self.assertEqual(done.lines[-1], "dry run, nothing was called: 2 planned")
        self.assertEqual(sorted(line.split()[0] for line in done.lines[:-1]), self.ids)

    def test_the_same_idempotency_key_returns_the_first_response(self):
        words = ["broadcast", "system.ping", "--idempotency-key", "fleet-1", "-o", "json"]
        self.assertEqual(self.works(*words).json, self.works(*words).json)
        self.assertEqual(self.cli("broadcast", "system.ping", "--idempotency-key", "two words").code, 2)

    def test_methods_for_admins_need_a_confirmation(self):
        done = self.cli("broadcast", "system.execute_command", "command=true")
        self.assertEqual((done.code, done.out), (2, ""))
        self.assertIn(f"system.execute_command on 2 nodes of {LOOP}:{self.coordinator.port}: {', '.join(self.ids)}", done.err)
        self.assertIn("hint:  add --yes\n", done.err)
        self.assertEqual(self.works("broadcast", "system.execute_command", "command=true", "--yes").lines[-1], "2 of 2 ok")
        screen = self.screen("broadcast", "system.execute_command", "command=true")
        screen.wait_for(r"Continue\? \[y/N\]")
        screen.type("y\n")
        self.assertEqual(screen.end(), 0, screen.text)
        self.assertIn("2 of 2 ok", screen.text)

    def test_a_timeout_is_that_of_the_nodes_so_that_each_row_says_why(self):
        done = self.cli("broadcast", "system.execute_command", "command=sleep 60", "--yes", "--timeout", "300ms")
        self.assertEqual((done.code, done.lines[-1], done.err), (7, "0 of 2 ok, 2 cancelled", ""), done)
        self.assertEqual(done.out.count("(total_timeout)"), 2, done)

    def test_a_command_may_take_as_long_as_the_broadcast(self):
        done = self.works("broadcast", "system.execute_command", "command=true", "--yes", "--timeout", "50s", "-o", "json")
        for row in done.json["results"]:
            self.assertGreater(row["result"]["timeout_used"], 40, row)

    def test_ctrl_c_cancels_and_prints_the_results_so_far(self):
        process = start(self.folders, "broadcast", "system.execute_command", "command=sleep 60", "timeout=60", "--yes",
                        env=self.environment())
        self.addCleanup(lambda: (process.kill(), process.wait(10), process.stdout.close(), process.stderr.close()))
        for worker in self.workers:
            until(lambda worker=worker: self.running(worker) or process.poll() is not None, "it runs", 60)
        process.send_signal(signal.SIGINT)
        out, err = process.communicate(timeout=60)
        self.assertEqual((process.returncode, err), (130, "error: interrupted\n"), out)
        self.assertEqual(out.splitlines()[-1], "0 of 2 ok, 2 cancelled")
        for worker in self.workers:
            until(lambda worker=worker: not self.running(worker), "it is cancelled there", 60)

    def test_at_a_terminal_rows_are_updated_in_place(self):
        command = "command=while [ ! -e go ]; do sleep 0.05; done; rm go"
        screen = self.screen("broadcast", "system.execute_command", command, f"working_dir={self.folders.home}", "--yes",
                             "--batch", "1")
        screen.wait_for(rf"{self.ids[0]}  \S*waiting.*{self.ids[1]}  \S*waiting.*0 of 2 ok, 2 waiting")
        (self.folders.home / "go").touch()
        screen.wait_for(rf"\x1b\[3A{self.ids[0]}  \S*ok.*{self.ids[1]}  \S*waiting.*1 of 2 ok, 1 waiting")
        (self.folders.home / "go").touch()
        self.assertEqual(screen.end(), 0, screen.text)
        self.assertIn("2 of 2 ok", screen.text)


if __name__ == "__main__":
    main()
