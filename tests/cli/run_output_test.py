"""`run` passes on what was typed, and prints all of the output or says that it has not."""

import gzip
import hashlib
import json
import os
import random
import re
import subprocess

from fleet import Fleet
from session import start
from testbed.local.node import main
from testbed.wire import until


class RunCase(Fleet):
    def path(self, name):
        return self.folders.path / name

    def on_one(self, *words, **more):
        return self.cli("run", "--node", self.ids[0], *words, **more)

    def texts(self, done):
        self.assertEqual(done.code, 0, done.err)
        return [line.split(" | ", 1)[1] for line in done.out.split("\n")[:-1]]

    def script(self, content):
        self.path("script").write_bytes(content)
        return self.path("script")

    def wait_end(self, job):
        until(lambda: self.coordinator.get(f"/jobs/{job}").json["status"] != "running", "its end", 120)


class WhatWasTyped(RunCase):
    def test_an_option_between_the_words_runs_nothing(self):
        done = self.on_one("touch", "-v", self.path("touched"))
        self.assertEqual(done.code, 2, done)
        self.assertFalse(self.path("touched").exists())

    def test_exec_passes_the_arguments_exactly(self):
        words = ["shop old", "", "$HOME", "*", "it's", "-v", "a\tb"]
        done = self.on_one("--exec", "--", "printf", r"[%s]\n", *words)
        self.assertEqual(self.texts(done), [f"[{word}]" for word in words])
        self.assertNotIn("warning", done.err)

    def test_an_argument_with_a_space_stays_one_argument_and_shell_syntax_in_one_is_refused(self):
        kept, removed = self.path("shop"), self.path("shop old")
        kept.mkdir()
        for command in (("run", "--node", self.ids[0]), ("call", "system.execute_command"),
                        ("broadcast", "system.execute_command", "--yes", "--node", self.ids[0])):
            with self.subTest(command):
                removed.mkdir()
                self.works(*command, "--", "rm", "-rf", removed)
                self.assertEqual((kept.exists(), removed.exists()), (True, False))
                for word in (f"{kept}*", f"{kept};", f"{kept}$NOTHING"):
                    self.assertEqual(self.cli(*command, "--", "rm", "-rf", word).code, 2)
                self.assertTrue(kept.exists())

    def test_input_that_no_command_would_get_is_refused(self):
        (kept := self.path("settings")).write_text("old\n")
        refused = self.cli("run", "--node", self.ids[0], "--", f"cat > {kept}", stdin="new\n")
        self.assertEqual((refused.code, "--stdin" in refused.err, kept.read_text()), (2, True, "old\n"))
        self.assertNotIn("warning", self.on_one("--", "cat", stdin="").err)

    def test_a_slow_pipe_causes_a_warning(self):
        with start(self.folders, "run", "--node", self.ids[0], "true", env=self.environment(), stdin=subprocess.PIPE) as process:
            self.assertIn("standard input is ignored", process.stderr.read())

    def test_a_misplaced_interpreter_line_and_a_limit_without_batches_run_nothing(self):
        touch = f"touch {self.path('refused')}"
        self.assertEqual(self.on_one("--script", self.script(f"\n#!/bin/bash\n{touch}\n".encode())).code, 2)
        self.assertEqual(self.on_one("--max-failures", "0", "--", touch).code, 2)
        self.assertFalse(self.path("refused").exists())

    def test_a_script_arrives_byte_for_byte_and_can_execute_itself(self):
        content = b'#!/bin/sh\n[ "$1" ] || exec "$0" again\nexec cat "$0" > "$PWD/copy"\n\xfc\0\r\n\xff'
        self.assertEqual(self.on_one("--dir", self.folders.path, "--script", self.script(content)).code, 0)
        self.assertEqual(self.path("copy").read_bytes(), content)

    def test_a_dry_run_prints_the_batches_and_runs_nothing(self):
        before = self.coordinator.get("/jobs").json["total"]
        done = self.works("run", "--batch", "2", "--dry-run", "--", f"touch {self.path('dry')}")
        self.assertEqual(done.lines[1:], [f"batch 1  {self.coordinator.id}, {self.ids[0]}", f"batch 2  {self.ids[1]}"])
        self.assertEqual(self.coordinator.get("/jobs").json["total"], before)
        self.assertFalse(self.path("dry").exists())


class Output(RunCase):
    def test_one_request_checks_the_selectors_starts_the_job_and_brings_its_output(self):
        done = self.on_one("--verbose", "--", "echo hi")
        self.assertEqual(self.texts(done), ["hi"])
        requests = [line.split("?")[0] for line in done.err.splitlines() if line.startswith(("GET ", "POST /jobs"))]
        self.assertEqual(requests, ["POST /jobs"])

    def test_a_reader_that_starts_late_gets_more_than_the_job_keeps(self):
        words = ["run", "--node", self.ids[0], "--raw", "--", "head -c 150000000 /dev/zero"]
        with start(self.folders, *words, env=self.environment()) as process:
            job = process.stderr.readline().split()[1]
            sizes = [0]

            def is_held_back():
                sizes.append(self.coordinator.get(f"/jobs/{job}").json["nodes"][0]["output_bytes"])
                return sizes[-1] > 40_000_000 and len(set(sizes[-10:])) == 1

            until(is_held_back, lambda: f"the command waits: {sizes[-3:]}", 60)
            self.assertLess(sizes[-1], 150_000_000)
            self.assertEqual(sum(map(len, iter(lambda: os.read(process.stdout.fileno(), 1 << 20), b""))), 150_000_000)
            self.assertEqual(process.wait(), 0, process.stderr.read())

    def test_every_view_says_when_the_job_no_longer_has_all_output(self):
        job = self.on_one("--detach", "--", "yes $(printf %09999d 0) | head -n 9000").out.strip()
        self.wait_end(job)
        self.assertFalse(self.coordinator.get(f"/jobs/{job}").json["output_complete"])
        self.assertIn("dropped", self.coordinator.get(f"/jobs/{job}/output").json["output"][0])
        for words in (["log"], ["log", "--group"], ["attach"], ["attach", "-q", "--raw"], ["attach", "-o", "json"]):
            done = self.cli("jobs", *words, job)
            self.assertEqual(done.code, 7, words)
            self.assertRegex(done.err, rf"the output is incomplete\n  {self.ids[0]}: [\d,]+ bytes missing")
        self.assertFalse(done.json["job"]["output_complete"])

    def test_raw_writes_the_exact_bytes_of_one_node(self):
        content = random.Random(1).randbytes(3_000_000)
        self.path("random").write_bytes(content)
        with self.path("fetched").open("wb") as out:
            words = ["run", "--node", self.ids[0], "--raw", "-q", "--", f"cat {self.path('random')}; printf oops >&2"]
            with start(self.folders, *words, env=self.environment(), stdout=out, stdin=subprocess.DEVNULL) as process:
                self.assertEqual((process.stderr.read(), process.wait()), ("oops", 0))
        self.assertEqual(hashlib.sha256(self.path("fetched").read_bytes()).digest(), hashlib.sha256(content).digest())
        self.assertEqual(self.cli("run", "-y", "--raw", "--", f"touch {self.path('raw')}").code, 2)
        self.assertFalse(self.path("raw").exists())

    def test_binary_output_that_is_redirected_as_text_is_no_success(self):
        for options in ((), ("--group",), ("-o", "json")):
            done = self.on_one(*options, "--", "echo hello | gzip")
            self.assertEqual(done.code, 7, done)
            self.assertIn("add --raw", done.err)
        self.assertEqual(self.on_one("--", r"printf 'a\0b'").code, 7)
        self.assertEqual(self.on_one("--", r"printf '\377' >&2; printf '\033[1mgröße\n'").code, 0)
        hint = re.search(r"p2p_admin (jobs log \S+ --raw)", self.on_one("--", "echo hello | gzip").err)[1]
        with self.path("again").open("wb") as out, start(self.folders, *hint.split(), env=self.environment(), stdout=out) as log:
            self.assertEqual(log.wait(), 0)
        self.assertEqual(gzip.decompress(self.path("again").read_bytes()), b"hello\n")

    def test_long_lines_and_their_characters_stay_whole(self):
        line = "a" + "€" * 1_000_000
        self.path("long").write_text(f"{line}\nend", encoding="utf-8")
        self.assertTrue(self.texts(self.on_one("--", "cat", self.path("long"))) == [line, "end"])
        rows = self.on_one("-o", "json", "--", "cat", self.path("long")).json["output"]
        self.assertTrue([row["text"] for row in rows] == [line, "end"])

    def test_rows_are_the_same_on_the_command_line_and_over_http(self):
        done = self.on_one("-o", "json", "--", r"printf 'a\r\n\n\302\233\nb'; echo c >&2")
        self.assertNotIn("\x9b", done.out)
        rows = self.coordinator.get(f"/jobs/{done.json['job']['job_id']}/output").json["output"]
        self.assertEqual(done.json["output"], rows)
        self.assertEqual(sorted(row["text"] for row in rows), ["", "a", "b", "c", "\x9b"])

    def test_groups_compare_and_print_whole_outputs(self):
        done = self.works("run", "--role", "worker", "--group", "--", "seq 1000000; echo $PPID")
        self.assertEqual(done.out.count("1 node: "), 2)
        self.assertEqual(len(done.lines), 2 * 1_000_002)

    def test_a_process_substitution_is_waited_for(self):
        script = b"#!/bin/bash\nexec > >(sleep 0.5; cat | while read -r line; do echo \"[$line]\"; done) 2>&1\n"
        done = self.on_one("--script", self.script(script + b"sleep 600 &\nseq 300\n"))
        self.assertEqual(self.texts(done), [f"[{i}]" for i in range(1, 301)])

    def test_quiet_and_closed_pipes_still_report_a_failure(self):
        done = self.on_one("-q", "--", "exit 3")
        self.assertEqual((done.code, done.err), (7, f"0 of 1 ok, 1 failed\n  {self.ids[0]}: exit code 3\n"))
        self.assertEqual(self.on_one("-q", "--", "true").err, "")
        with start(self.folders, "run", "--node", self.ids[0], "--", "echo a; exit 3", env=self.environment()) as process:
            process.stdout.close()
            self.assertEqual(process.wait(), 7)

    def test_a_reader_that_quits_does_not_hold_the_job_back(self):
        words = ["run", "--node", self.ids[0], "--raw", "--", "head -c 200000000 /dev/zero"]
        with start(self.folders, *words, env=self.environment()) as process:
            job = process.stderr.readline().split()[1]
            process.stdout.read(1)
            process.stdout.close()
        self.wait_end(job)

    def test_a_cancel_does_not_wait_for_a_reader(self):
        with start(self.folders, "run", "--node", self.ids[0], "--timeout", "0s", "--", "yes", env=self.environment()) as process:
            job = process.stderr.readline().split()[1]
            until(lambda: self.coordinator.get(f"/jobs/{job}").json["nodes"][0]["output_bytes"] > 64 << 20, "it is behind", 60)
            self.assertEqual(self.cli("jobs", "cancel", job).code, 0)
            process.kill()

    def test_a_running_job_is_listed_beyond_the_limit_and_the_cut_is_named(self):
        job = self.on_one("--detach", "--", "sleep 600").out.strip()
        self.addCleanup(self.works, "jobs", "cancel", job)
        for _ in range(3):
            self.on_one("--", "true")
        done = self.works("jobs", "--limit", "2", "-o", "json")
        self.assertEqual(len(done.json["jobs"]), 2)
        self.assertIn(job, json.dumps(done.json))
        self.assertRegex(done.err, r"not shown: \d+ older jobs; use --limit")


class MachinesThatAreOff(RunCase):
    def test_they_are_named_and_retried_later(self):
        off, ran = self.workers[0], self.path("ran")
        off.args[off.args.index("--port") + 1] = off.port
        off.stop()
        until(lambda: "1 left" in self.works("nodes").out, "it has left")
        words = ["--batch", "1", "--", f"echo $PPID >> {ran}"]
        done = self.cli("run", "-y", "-o", "json", *words)
        self.assertEqual(done.code, 7, done)
        self.assertIn(f"2 of 3 ok, 1 unreachable\n  {off.id}: not run: the machine is off (left)\n", done.err)
        self.assertEqual(self.cli("run", "--status", "alive", "--", "true").code, 0)
        detached = self.cli("run", "--role", "worker", "--detach", "--", "true")
        self.assertEqual((detached.code, off.id in detached.err), (7, True), detached)

        off.start()
        self.wait_together()
        job = done.json["job"]["job_id"]
        elsewhere = self.cli("jobs", "retry", job, "--coord", f"127.0.0.1:{off.port}")
        self.assertIn("1 of 1 ok", elsewhere.err)
        self.assertIn("nothing to retry", self.works("jobs", "retry", job).err)
        pids = ran.read_text().split()
        self.assertEqual((len(pids), len(set(pids))), (3, 3))


if __name__ == "__main__":
    main()
