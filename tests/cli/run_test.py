"""Commands on many nodes at the command line: run and jobs."""

import json
import signal

from fleet import Fleet
from session import ESCAPE, run, start
from testbed.local.node import main
from testbed.wire import until


class Runs(Fleet):
    def path(self, name):
        return self.folders.path / name

    def until_there(self, name):
        """In a command: waits for the file."""
        return f"until test -e {self.path(name)}; do sleep 0.1; done"

    def jobs(self):
        return self.coordinator.get("/jobs").json["jobs"]

    def test_each_line_has_its_node_in_front_and_the_summary_names_who_failed(self):
        done = self.works("run", "--role", "worker", "--", "echo one; echo two >&2")
        width = max(map(len, self.ids))
        self.assertEqual(sorted(done.lines), sorted(f"{node:<{width}} | one" for node in self.ids))
        for node in self.ids:
            self.assertIn(f"{node:<{width}} | two\n", done.err)
        self.assertRegex(done.err, r"job \w+-\S+ on 2 nodes; to reattach: p2p_admin jobs attach \w+-\S+\n")
        self.assertTrue(done.err.endswith("\n2 of 2 ok\n"), done)
        done = self.cli("run", "--role", "worker", "--", "echo no space left; exit 3")
        self.assertEqual(done.code, 7, done)
        self.assertIn(f"0 of 2 ok, 2 failed\n  {', '.join(self.ids)}: exit code 3: no space left\n", done.err)

    def test_lines_come_while_the_command_runs(self):
        screen = self.screen("run", "--node", self.ids[0], "--", f"echo ready; {self.until_there('go-on')}; echo done")
        screen.wait_for(r"\| ready")
        self.assertNotIn("| done", screen.read())
        self.path("go-on").touch()
        screen.wait_for(r"\| done.*1 of 1 ok")
        self.assertEqual(screen.end(), 0)

    def test_equal_outputs_are_shown_once(self):
        done = self.works("run", "--yes", "--group", "--", "echo same")
        self.assertEqual(done.out, f"3 nodes: {', '.join([self.coordinator.id, *self.ids])}\nsame\n")

    def test_no_escape_sequence_of_a_node_reaches_the_terminal(self):
        screen = self.screen("run", "--color", "never", "--node", self.ids[0], "--", r"printf 'a\033[31mb\033]0;title\007c\n'")
        screen.wait_for("1 of 1 ok")
        self.assertIn("| abc", screen.text)
        self.assertNotIn(ESCAPE, screen.text)

    def test_a_failing_node_stops_the_batches(self):
        file = self.path("begun")
        done = self.cli("run", "--yes", "--batch", "1", "--", f"echo x >> {file}; exit 1")
        self.assertEqual(done.code, 7, done)
        self.assertIn("0 of 3 ok, 1 failed, 2 not started\n", done.err)
        self.assertEqual(file.read_text(), "x\n")
        done = self.cli("run", "--yes", "--batch", "1", "--max-failures", "1", "--", f"echo x >> {file}; exit 1")
        self.assertIn("0 of 3 ok, 2 failed, 1 not started\n", done.err)

    def test_a_script_runs_by_its_first_line_with_its_arguments(self):
        script = "#!/usr/bin/env python3\nimport sys\nprint(sys.argv[1:])\n"
        done = self.works("run", "--node", self.ids[0], "--script", "-", "--", "a b", "--c", stdin=script)
        self.assertEqual(done.lines, [f"{self.ids[0]} | ['a b', '--c']"])
        self.assertEqual(list(self.folders.state.glob("nodes/*/data/system/script-*")), [], "they are removed")

    def test_output_for_programs(self):
        document = self.works("run", "--role", "worker", "-o", "json", "--", "echo one").json
        self.assertEqual(document["job"]["status"], "done")
        self.assertEqual([row["text"] for row in document["output"]], ["one", "one"])
        rows = [json.loads(line) for line in self.works("run", "--role", "worker", "-o", "ndjson", "--", "echo one").lines]
        self.assertEqual([row["text"] for row in rows if "text" in row], ["one", "one"])
        self.assertEqual(rows[-1]["job"]["success_count"], 2)

    def test_all_nodes_need_a_confirmation(self):
        done = self.cli("run", "--", "true")
        self.assertEqual((done.code, done.out), (2, ""), done)
        self.assertIn("hint:  add --yes\n", done.err)
        screen = self.screen("run", "--", "echo hello")
        screen.wait_for(r"run -- echo hello on 3 nodes.*: .*Continue\? \[y/N\]")
        screen.type("y\n")
        screen.wait_for("3 of 3 ok")

    def test_a_job_goes_on_when_its_terminal_is_lost_and_is_taken_up_again(self):
        screen = self.screen("run", "--node", self.ids[0], "--", f"echo ready; {self.until_there('later')}; echo later")
        job = screen.wait_for(r"jobs attach (\S+)\r?\n")[1]
        screen.wait_for(r"\| ready")
        screen.process.kill()
        self.assertEqual(self.coordinator.get(f"/jobs/{job}").json["status"], "running")
        self.path("later").touch()
        for word in (job, job.split("-")[0]):
            done = self.works("jobs", "attach", word)
            self.assertEqual(done.lines, [f"{self.ids[0]} | ready", f"{self.ids[0]} | later"])
        self.assertEqual(self.works("jobs", "log", job).lines, done.lines)
        self.assertRegex(self.works("jobs").out, rf"(?m)^{job} +done +1 +1 +0 ")

    def test_ctrl_c_cancels_the_job_everywhere(self):
        words = ["run", "--role", "worker", "--", "echo ready; exec sleep 600"]
        with start(self.folders, *words, env=self.environment()) as process:
            for _ in self.ids:
                self.assertIn("| ready", process.stdout.readline())
            process.send_signal(signal.SIGINT)
            _, err = process.communicate(timeout=30)
        self.assertEqual(process.returncode, 130, err)
        self.assertIn("cancelling job ", err)
        self.assertIn("0 of 2 ok, 2 cancelled\n", err)
        self.assertEqual(self.jobs()[0]["status"], "cancelled")

    def test_a_job_can_be_left_alone_and_cancelled_from_any_node(self):
        job = self.works("run", "--detach", "--role", "worker", "--", "sleep 600").out.strip()
        other = {"P2P_COORD": f"127.0.0.1:{self.workers[0].port}"}
        done = run(self.folders, "jobs", "cancel", job, env=other)
        self.assertEqual((done.code, done.out), (0, f"{job} is cancelled\n"), done)
        until(lambda: self.coordinator.get(f"/jobs/{job}").json["status"] == "cancelled", "it is cancelled")
        self.assertEqual(run(self.folders, "jobs", "cancel", job, env=other).out, f"{job} has already ended: cancelled\n")

    def test_what_does_not_exist_is_named(self):
        done = self.cli("run", "--tag", "zone=c", "--", "true")
        self.assertEqual((done.code, done.err), (8, "no node matches\n"))
        name = self.ids[0]
        done = self.cli("run", "--node", f"{name},{name}x", "--", "true")
        self.assertEqual((done.code, done.out), (5, ""))
        self.assertIn(f"error: no node {name}x\nhint:  did you mean {name}", done.err)
        self.assertEqual(self.cli("jobs", "attach", "nothing").code, 5)
        self.assertEqual(self.cli("jobs", "log", f"nothing-{self.coordinator.id}").code, 5)
        done = self.cli("exec", "uptime")
        self.assertEqual((done.code, done.err), (2, "error: unknown command exec\nhint:  p2p_admin run -- uptime\n"))


class Restarts(Fleet):
    def test_run_goes_on_when_the_node_that_keeps_the_job_is_killed_and_started_again(self):
        keeper, go = self.coordinator, self.folders.path / "go"
        command = f"echo before; until test -e {go}; do sleep 0.1; done; echo after"
        with start(self.folders, "run", "--role", "worker", "--", command, env=self.environment()) as process:
            for _ in self.ids:
                self.assertIn("| before", process.stdout.readline())
            keeper.signal(signal.SIGKILL)
            keeper.wait()
            keeper.args[keeper.args.index("--port") + 1] = keeper.port
            keeper.start()
            go.touch()
            out, err = process.communicate(timeout=90)
        self.assertEqual((process.returncode, out.count("| after\n"), out.count("| before\n")), (0, 2, 0), err)
        self.assertIn("2 of 2 ok\n", err)


if __name__ == "__main__":
    main()
