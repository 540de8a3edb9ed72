"""`run --as` and `run --stdin`: commands that run in a process apart from their node."""

import hashlib
import os
import pwd
import random
import signal
import subprocess
import unittest
from pathlib import Path

from fleet import Fleet
from session import start
from testbed.local.node import main
from testbed.wire import until


def is_running(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except OSError:
        return False


class Tasks(Fleet):
    @classmethod
    def add(cls, role, args=()):
        node = super().add(role, args)
        node.args[node.args.index("--port") + 1] = node.port  # also after a restart
        return node

    def setUp(self):
        self.worker = self.workers[0]

    def path(self, name):
        return self.folders.path / f"{self._testMethodName}.{name}"

    def until_there(self, name):
        return f"until test -e {self.path(name)} || ! test -d {self.folders.path}; do sleep 0.1; done"

    def begin(self, *words, **more):
        process = start(self.folders, "run", "-q", *words, env=self.environment(), **more)
        self.addCleanup(process.__exit__, None, None, None)
        self.addCleanup(process.kill)
        return process

    def pid_in(self, name):
        until(lambda: self.path(name).exists() and self.path(name).read_text().endswith("\n"), "the command runs", 30)
        return int(self.path(name).read_text())

    def files_with(self, text):
        return [file for file in self.folders.path.rglob("*") if file.is_file() and text in file.read_bytes()]

    def last_job(self):
        def newest():
            return self.coordinator.get("/jobs").json["jobs"][0]

        until(lambda: newest()["status"] != "running", "the job ends", 30)
        return self.coordinator.get(f"/jobs/{newest()['job_id']}").json

    def restart(self, node, meanwhile):
        node.signal(signal.SIGKILL)
        node.wait()
        meanwhile()
        node.start()
        node.wait_ready()
        self.wait_together()


@unittest.skipIf(os.geteuid() != 0, "needs root")
class As(Tasks):
    def as_user(self, user, *words, **more):
        return self.cli("run", "-q", "--node", self.worker.id, "--as", user, *words, **more)

    def test_command_lines_and_scripts_run_under_the_account_with_its_environment(self):
        wanted = f"daemon\n{pwd.getpwnam('daemon').pw_dir} x y\n"
        self.assertEqual(self.as_user("daemon", "--raw", "--", "id -un; echo $HOME x y").out, wanted)
        done = self.as_user("daemon", "--raw", "--script", "-", "--", "x", "y", stdin="id -un; echo $HOME $*; echo $0 >&2")
        self.assertEqual(done.out, wanted)
        self.assertFalse(Path(done.err.strip()).exists())
        self.assertRegex(self.as_user("no-such-account", "--", "true").err, "not run: .*no such account")

    def test_the_account_is_listed_audited_and_kept_by_a_retry(self):
        self.assertNotIn("hint:", self.as_user("nobody", "--", "id -un; touch /not-allowed").err)
        job = self.last_job()["job_id"]
        self.assertRegex(self.works("jobs", "-o", "wide").out, f"{job} .* nobody ")
        records = self.works("audit", "-o", "json").json["audit"]
        starts = [one for one in records if (one["action"], one["object"]) == ("job.start", job)]
        self.assertEqual([one["params"]["as"] for one in starts], ["nobody"])
        self.assertIn("| nobody\n", self.cli("jobs", "retry", job).out)

    def test_a_command_outlives_its_node_and_the_node_that_stores_its_job(self):
        for number, node in enumerate([self.worker, self.coordinator]):
            pid, go = f"pid{number}", f"go{number}"
            command = f"echo before; echo $$ >> {self.path(pid)}; {self.until_there(go)}; echo after; exit 3"
            process = self.begin("--node", node.id, "--as", "root", "--raw", "--", command)
            shell = self.pid_in(pid)
            self.restart(node, lambda: (self.path(go).touch(), until(lambda: not is_running(shell), "it ends", 10)))
            out, err = process.communicate(timeout=60)
            self.assertEqual((process.returncode, out, self.pid_in(pid)), (7, "before\nafter\n", shell))
            self.assertIn("exit code 3", err)

    def test_a_cancel_after_a_restart_and_a_time_limit_end_it_and_its_task(self):
        self.as_user("root", "--detach", "--", f"echo $PPID > {self.path('task')}; {self.until_there('never')}")
        task = self.pid_in("task")
        self.restart(self.worker, lambda: None)
        self.cli("jobs", "cancel", self.coordinator.get("/jobs").json["jobs"][0]["job_id"])
        self.assertEqual(self.last_job()["nodes"][0]["status"], "cancelled")
        until(lambda: not is_running(task), "the task exits", 10)
        self.assertIn("time limit", self.as_user("nobody", "--timeout", "1s", "--", "sleep 30").err)

    def test_a_killed_task_gives_an_unknown_outcome_that_is_counted_once(self):
        done = self.as_user("nobody", "--", "kill -KILL $PPID; sleep 30")
        self.assertIn("outcome unknown: the process that ran the command is gone", done.err)
        self.assertRegex(self.works("jobs").lines[1], r"interrupted +1 +0 +0 +1 ")

    def test_a_stored_secret_is_masked_under_another_account(self):
        self.coordinator.post("/vars", {"set": [{"name": "KEY", "value": "zq7-stored", "secret": True}], "nodes": ["*"]})
        process = self.begin("--node", self.worker.id, "--as", "nobody", "--var", "KEY", "--", "echo $KEY ${#KEY}")
        self.assertIn("| *** 10\n", process.communicate(timeout=60)[0])
        self.assertEqual([file.name for file in self.files_with(b"zq7-stored")], ["vars.json"])

    def test_values_of_env_reach_no_command_line_and_no_file(self):
        search = 'echo $SECRET; cat /proc/$$/cmdline /proc/$PPID/cmdline | grep -c "$SECRET"'
        process = start(self.folders, "run", "-q", "--raw", "--node", self.worker.id, "--as", "nobody", "--env", "SECRET", "--",
                        f"({search}) | tr a-z A-Z", env={**self.environment(), "SECRET": "hunter2"})
        self.assertEqual(process.communicate(timeout=60)[0], "HUNTER2\n0\n")
        self.assertEqual(self.files_with(b"hunter2"), [])

    def test_input_and_much_output_pass_under_another_account(self):
        text = "a line\n" * 3_000_000
        self.assertTrue(self.as_user("nobody", "--raw", "--stdin", "--", "cat", stdin=text).out == text)

    def test_only_jobs_may_name_an_account(self):
        self.assertIn("only for jobs", self.cli("call", "system.start_command", "job=own", "command=id", "user=nobody").err)


class Input(Tasks):
    def commit_at_the_end(self, wrapper="sh -c"):
        """A command that survives SIGTERM, and leaves a file if it sees the end of its input."""
        reader = f"trap \"\" TERM; read line; echo $$ > {self.path('pid')}; cat >/dev/null; touch {self.path('committed')}"
        process = self.begin("--stdin", "--node", self.worker.id, "--", f"echo $PPID > {self.path('task')}; {wrapper} '{reader}'",
                             stdin=subprocess.PIPE)
        process.stdin.write("first\n")
        process.stdin.flush()
        return process, self.pid_in("pid")

    def assert_not_committed(self, reader):
        until(lambda: not is_running(reader), "the command is killed", 20)
        self.assertFalse(self.path("committed").exists())
        self.path("pid").unlink()

    def test_every_node_gets_all_of_a_pipe_or_a_file_also_in_batches(self):
        data = random.Random(1).randbytes(20 << 20)
        self.path("input").write_bytes(data)
        for batch in ([], ["--batch", "1"]):
            with open(self.path("input"), "rb") as file:
                for stdin, sent in ((subprocess.PIPE, data), (file, None)):
                    process = self.begin("--stdin", "--yes", *batch, "--", "sha256sum", stdin=stdin, text=False)
                    out, err = process.communicate(sent, 120)
                    self.assertEqual((process.returncode, out.count(hashlib.sha256(data).hexdigest().encode())), (0, 3), err)

    def test_input_is_not_stored_so_a_retry_needs_it_again(self):
        self.cli("run", "--stdin", "--node", self.worker.id, "--", "wc -c; false", stdin="confidential")
        self.assertEqual(self.files_with(b"confidential"), [])
        job = self.last_job()["job_id"]
        self.assertIn("its input is never stored", self.cli("jobs", "retry", job).err)
        self.assertIn("| 5\n", self.cli("jobs", "retry", job, "--stdin", stdin="again").out)

    def test_a_command_need_not_read_an_endless_input_which_then_takes_little_memory(self):
        with subprocess.Popen(["yes"], stdout=subprocess.PIPE) as endless:
            command = f"head -c 100M >/dev/null; echo $$ > {self.path('pid')}; {self.until_there('go')}"
            process = self.begin("--stdin", "--node", self.worker.id, "--", command, stdin=endless.stdout)
            self.pid_in("pid")
            buffers = [fd for fd in Path(f"/proc/{process.pid}/fd").iterdir() if "memfd:input" in os.readlink(fd)]
            self.assertLess(buffers[0].stat().st_blocks * 512, 8 << 20)
            self.path("go").touch()
            self.assertEqual(process.wait(30), 0)
            endless.kill()

    def test_a_killed_client_never_looks_like_the_end_of_the_input(self):
        for wrapper in ("sh -c", "cat | sh -c", "setsid --wait sh -c"):
            process, reader = self.commit_at_the_end(wrapper)
            process.kill()
            self.assert_not_committed(reader)
            node = self.last_job()["nodes"][0]
            self.assertEqual((node["outcome"], node["error"]),
                             ("failed",
                              "the input for --stdin was interrupted after 6 bytes, so the command was killed"))

    def test_nor_does_an_interrupt_that_also_ends_the_pipe(self):
        process, reader = self.commit_at_the_end("cat | sh -c")
        process.send_signal(signal.SIGINT)
        process.stdin.close()
        self.assert_not_committed(reader)
        self.assertEqual(self.last_job()["status"], "cancelled")

    def test_nor_does_a_killed_node_or_task(self):
        process, reader = self.commit_at_the_end()
        self.restart(self.worker, lambda: self.assert_not_committed(reader))
        self.assertEqual(process.wait(60), 7)
        process, reader = self.commit_at_the_end()
        os.kill(self.pid_in("task"), signal.SIGKILL)
        self.assert_not_committed(reader)
        self.assertEqual(process.wait(60), 7)

    def test_options_that_cannot_work_with_it_are_refused(self):
        for words in (["--detach", "--", "cat"], ["--script", "-"]):
            self.assertIn("error: --stdin: ", self.cli("run", "--stdin", "--node", self.worker.id, *words, stdin="true").err)


class Hints(Tasks):
    def test_only_a_failure_that_the_sandbox_may_have_caused_suggests_as(self):
        for command, count in (("echo Read-only file system >&2; echo more; false", 1), ("false", 0),
                               ("echo Permission denied >&2", 0)):
            self.assertEqual(self.cli("run", "--yes", "--", command).err.count("add --as root"), count)

    def test_an_obvious_reboot_causes_a_warning(self):
        self.assertIn("`p2p_admin reboot` drains", self.works("run", "--dry-run", "--", "systemctl reboot").err)

    def test_reboot_shows_its_plan_with_the_jobs_own_node_last(self):
        """Only as a dry run: these nodes run on the machine of the test."""
        lines = self.works("reboot", "--dry-run", "--batch", "5").lines
        self.assertEqual(lines[1:], [f"batch 1  {', '.join(self.ids)}", f"last     {self.coordinator.id}, which stores the job"])


if __name__ == "__main__":
    main()
