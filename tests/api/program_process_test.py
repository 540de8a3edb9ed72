"""What a program gets from a real node, and what remains when it ends."""

import json
import re
import signal
import unittest
from pathlib import Path

from played_node import is_alive
from testbed.local import node as harness
from testbed.local.vars_kit import Vars
from testbed.wire import until

SECRET = "pa$$word ${PORT} 100%s\nsecond 'line'\n"
SCRIPT = """#!/bin/sh
(trap "" TERM; setsid sleep 600 & echo $! > "$1/child")
printf %s "$PASSWORD" > "$1/variable"
printf %s "$FILE" > "$1/path"
until rm "$1/crash" 2> /dev/null; do sleep 0.05; done
echo "cannot log in with $PASSWORD"
exit 3
"""


class Worker(unittest.TestCase):
    def setUp(self):
        self.node = node = harness.Node(env={"REDIS_URL": ""})
        self.addCleanup(node.close)
        self.folder = node.folders.path
        Vars(lambda method, path, body: node.request(method, path, body, node.token()), nodes=["*"]).set(SECRET)

    def put(self):
        self.node.folders.put("shop", {"work.sh": SCRIPT, "service.toml": f"""
            vars = {{ PASSWORD = "PASSWORD", FILE = "PASSWORD" }}
            timeouts.stop = "1s"
            [program]
            run = ["sh", "work.sh", "{self.folder}"]
            secret_files = ["FILE"]"""})

    def wait_running(self):
        self.node.wait_service("shop", lambda entry: entry["status"] == "running")
        return int((self.folder / "child").read_text()), Path((self.folder / "path").read_text())

    def test_a_secret_arrives_unchanged_and_a_crash_neither_shows_it_nor_leaves_anything(self):
        self.put()
        child, file = self.wait_running()
        self.assertEqual([(self.folder / "variable").read_text(), file.read_text()], [SECRET] * 2)
        self.assertTrue(is_alive(child))
        (self.folder / "crash").touch()
        self.node.wait_log("sh exited with status 3")
        self.assertFalse(is_alive(child) or file.exists())
        self.assertIn("cannot log in with ***", self.node.log())
        self.assertNotRegex(self.node.log(), r"pa\$\$word|second 'line")

    def test_a_failed_start_shows_its_last_lines_without_the_secret(self):
        (self.folder / "crash").touch()
        self.put()
        for_viewers = json.dumps(self.node.wait_service("shop", lambda entry: "status 3" in json.dumps(entry)))
        self.assertNotIn("cannot log in", for_viewers)
        self.node.wait_log("its last output")
        shown = next(line for line in self.node.log().splitlines() if "its last output" in line)
        self.assertIn("cannot log in with ***", shown)
        self.assertNotRegex(shown, r"pa\$\$word|second 'line")

    def test_the_latest_crash_reports_are_kept_and_other_files_stay(self):
        self.node.folders.put("shop", {"core.py": "", "service.toml": """[program]
            run = ["sh", "-c", "ls core.py && for n in 1 2 3 4 5 6 7; do echo $n > hs_err_pid$n.log; done; exit 134"]"""})
        self.node.wait_log("its crash report is in")
        folder = Path(re.search(r"its crash report is in (\S+\.log)", self.node.log())[1]).parent
        until(lambda: self.node.log().count("| core.py") > 1, "a second start")
        until(lambda: sorted(file.name[-5] for file in folder.iterdir()) == [*"34567"], "five reports")

    def test_a_crash_report_in_the_package_is_not_taken_for_a_new_one(self):
        self.node.folders.put("shop", {"hs_err_pid1.log": "old", "service.toml": '[program]\nrun = ["sh", "-c", "exit 3"]'})
        self.node.wait_log("sh exited with status 3")
        self.assertNotIn("crash report", self.node.log())

    def test_a_secret_with_a_terminal_code_is_masked(self):
        node = self.node
        Vars(lambda method, path, body: node.request(method, path, body, node.token()), nodes=["*"]).set("left\x1b[0mright")
        self.put()
        self.wait_running()
        (self.folder / "crash").touch()
        self.node.wait_log("sh exited with status 3")
        self.assertIn("cannot log in with ***", self.node.log())
        self.assertNotIn("leftright", self.node.log())

    def test_a_child_that_ignores_the_stop_signal_is_killed_with_a_warning(self):
        self.put()
        child, _ = self.wait_running()
        self.node.post("/admin/services/shop/restart")
        self.node.wait_log("did not stop within 1 s and were killed")
        self.assertFalse(is_alive(child))

    def test_children_and_secret_files_end_with_a_killed_node(self):
        self.put()
        child, file = self.wait_running()
        self.node.signal(signal.SIGKILL)
        until(lambda: not is_alive(child) and not file.exists(), "nothing remains")


if __name__ == "__main__":
    harness.main()
