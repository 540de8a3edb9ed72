"""The command logs: the last lines, filters, following."""

import json
import re
import signal
import threading
import time

from fleet import Fleet
from session import ESCAPE, CliCase, StubNode, problem, run, start
from testbed.local.node import main
from testbed.wire import LOOP, until

TALKER = """
#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  static constexpr auto SERVICE_NAME = "talker";
  SERVICE_METHOD(say, (text), description = "Logs it", public = true, role = "viewer");
  Task<Value> say(std::string text) {
    logger.info("{}", text);
    logger.warning("careful: {}", text);
    co_return Value();
  }
};
EXPORT_SERVICE(Run)
"""


class Logs(CliCase):
    services = {"talker": TALKER}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.runs("talker")

    def say(self, text):
        self.node.call("talker/say", {"text": text})

    def test_lines_have_the_format_of_the_log_file_after_the_node(self):
        self.say("hello there")
        done = self.works("logs", "--service", "talker", "--grep", "hello there")
        self.assertRegex(done.lines[0], rf"^{self.node.id} \| \d\d:\d\d:\d\d \| INFO  \| Service\.talker \| hello there")
        self.assertRegex(done.lines[1], rf"^{self.node.id} \| \d\d:\d\d:\d\d \| WARN  \| Service\.talker \| careful: hello there")
        self.assertEqual(len(done.lines), 2, "oldest first, and no others")

    def test_days_and_times_are_those_of_the_users_zone(self):
        self.say("in my zone")
        hour_ago = time.strftime("%Y-%m-%d %H:%M", time.gmtime(time.time() - 3600))
        cases = (hour_ago, "UTC0", 1), (hour_ago, "WEST+5", 0), ("yesterday", "EAST-9", 1), ("1h30m", "UTC0", 1)
        for since, zone, lines in cases:
            done = self.works("logs", "--since", since, "--level", "warning", "--grep", "in my zone", env={"TZ": zone})
            self.assertEqual(len(done.lines), lines, (since, zone))
        self.assertEqual(len(self.node.get("/cluster/logs?since=yesterday&level=warning&grep=in+my+zone").json["logs"]), 1)

    def test_the_default_limit_says_when_it_cuts_the_log(self):
        for number in range(51):
            self.say(f"one of many {number}")
        done = self.works("logs", "--grep", "one of many")
        self.assertEqual(len(done.lines), 100)
        self.assertIn("older lines are not shown", done.err)
        self.assertTrue(self.works("logs", "--grep", "one of many", "-o", "json").json["truncated"])
        self.assertFalse(self.works("logs", "--grep", "one of many", "--tail", "102", "-o", "json").json["truncated"])

    def test_control_characters_are_escaped_in_every_format(self):
        command = r"command=printf '\302\233\177'"
        for verb in ("call",), ("broadcast", "--include-self", "--yes"):
            for output in "table", "json", "yaml", "ndjson":
                done = self.works(*verb, "system.execute_command", command, "-o", output)
                self.assertNotRegex(done.out, "[\x7f-\x9f]", (verb, output))
        self.assertEqual(self.works("call", "system.execute_command", command).json["stdout"], "\x9b\x7f")

    def test_filters(self):
        self.say("filter me")
        self.assertEqual(len(self.works("logs", "--level", "warn", "--grep", "filter me").lines), 1)
        self.assertEqual(self.works("logs", "--logger", "Http", "--grep", "filter me").out, "")
        self.assertEqual(len(self.works("logs", "--since", "1h", "--grep", "filter me").lines), 2)
        self.assertEqual(self.cli("logs", "--level", "loud").code, 2)
        for words in ((), ("-f",)):
            self.block(self.cli("logs", "--service", "talkr", *words), 5, "no service talkr",
                       "did you mean talker?   (p2p_admin services)")
        self.block(self.cli("logs", "-o", "name"), 2, "log lines cannot be printed with -o name",
                   "use -o table, json, yaml, ndjson or csv")
        self.assertEqual(self.cli("logs", "--since", "lately").code, 2)
        self.assertEqual(self.cli("logs", "--tail", "many").code, 2)

    def test_tail_prints_the_newest_lines_in_order(self):
        for i in range(5):
            self.say(f"number {i}")
        done = self.works("logs", "--tail", "3", "--level", "warn", "--service", "talker")
        self.assertEqual([line[-1] for line in done.lines], ["2", "3", "4"])
        self.assertEqual(self.works("logs", "--tail", "0").out, "")

    def test_formats(self):
        self.say("as a document")
        lines = self.works("logs", "-o", "ndjson", "--grep", "as a document").lines
        self.assertEqual([json.loads(line)["level"] for line in lines], ["INFO", "WARN"])
        document = self.works("logs", "-o", "json", "--grep", "as a document").json
        self.assertEqual([line["message"] for line in document["logs"]], ["as a document", "careful: as a document"])
        self.assertEqual(document["total"], 2)

    def test_escape_sequences_in_a_line_are_not_printed(self):
        self.say("evil \x1b[2J and\nmore")
        done = self.works("logs", "--service", "talker", "--tail", "1")
        self.assertNotIn(ESCAPE, done.out)
        self.assertIn(r"evil \u001b[2J and\nmore", done.out)

    def test_following_prints_each_line_as_it_is_written(self):
        self.say("before")
        process = start(self.node.folders, "logs", "-f", "--service", "talker", "--tail", "2",
                        env={"P2P_COORD": f"127.0.0.1:{self.node.port}"})
        lines = []
        thread = threading.Thread(target=lambda: [lines.append(line.rstrip()) for line in process.stdout], daemon=True)
        thread.start()
        until(lambda: len(lines) == 2, lambda: str(lines))
        self.assertTrue(lines[-1].endswith("careful: before"), lines)
        self.say("after")
        until(lambda: len(lines) == 4, lambda: str(lines))
        self.assertTrue(re.search(r"Service\.talker \| after", lines[2]), lines)
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(30), 130)
        thread.join(10)
        self.assertEqual(process.stderr.read(), "error: interrupted\n")
        process.stdout.close()
        process.stderr.close()

    def test_following_ends_after_its_duration(self):
        done = self.cli("logs", "-f", "--tail", "0", "--timeout", "300ms", "--grep", "nothing like it")
        self.assertEqual((done.code, done.out, done.err), (6, "", "error: stopped after --timeout\n"))

    def test_a_viewer_is_refused(self):
        for words in ([], ["-f"]):
            done = self.cli("logs", *words, "--token", self.node.token("viewer"))
            self.assertEqual((done.code, done.out), (4, ""))


class LogsOfAll(Fleet):
    """Of a coordinator and two workers."""

    def follow(self, *words):
        """The command, and lists that its stdout and stderr fill."""
        process = start(self.folders, "logs", "-f", *words, env=self.environment())
        texts = []
        for stream in process.stdout, process.stderr:
            lines = []
            thread = threading.Thread(target=lambda s=stream, to=lines: [to.append(line) for line in s], daemon=True)
            thread.start()
            texts.append(lines)
            self.addCleanup(stream.close)
            self.addCleanup(thread.join, 10)
        self.addCleanup(process.wait, 10)
        self.addCleanup(process.kill)
        return process, *texts

    def test_lines_of_all_nodes_are_merged_by_time(self):
        done = self.works("logs", "--tail", "1000", "-o", "json")
        self.assertEqual({line["node"] for line in done.json["logs"]}, {self.coordinator.id, *self.ids})
        times = [line["timestamp"] for line in done.json["logs"]]
        self.assertEqual(times, sorted(times))
        chosen = self.works("logs", "--tag", "zone=a", "--coord", f"{LOOP}:{self.workers[1].port}")
        self.assertEqual({line.split(" | ")[0] for line in chosen.lines}, {self.workers[0].id})

    def test_an_unknown_node_is_an_error_with_a_similar_name(self):
        name = self.ids[0]
        for words in (), ("-f",):
            done = self.cli("logs", "--node", self.coordinator.id, "--node", name + "x", *words)
            self.assertEqual((done.code, done.out), (5, ""))
            self.assertIn(f"error: no node {name}x\nhint:  did you mean {name}", done.err)
        done = self.cli("logs", "--node", "nobody", "--allow-empty")
        self.assertEqual((done.code, done.out, done.err), (0, "", ""))

    def test_a_drained_node_still_shows_its_log(self):
        worker = self.workers[1]
        self.works("drain", worker.id)
        try:
            self.assertIn("drained: ", self.works("logs", "--node", worker.id, "--tail", "50").out)
            at_itself = self.works("logs", "--coord", f"{LOOP}:{worker.port}", "-o", "json")
            self.assertEqual({line["node"] for line in at_itself.json["logs"]}, {self.coordinator.id, *self.ids})
        finally:
            self.works("resume", worker.id)
            self.wait_together()

    def test_nodes_that_join_are_followed_and_silent_ones_named(self):
        process, lines, notes = self.follow("--tail", "1")
        until(lambda: lines, "the last line")
        late = self.add("worker", ["--coord", f"{LOOP}:{self.coordinator.port}"])
        until(lambda: any(line.startswith(late.id + " | ") for line in lines), lambda: str(lines))
        until(lambda: f"--- {late.id} has joined; following its log too ---\n" in notes, lambda: str(notes))
        late.close()
        until(lambda: any(late.id in note and "lines are missing" in note for note in notes), lambda: str(notes))
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(30), 130)

    def test_a_node_without_the_logs_of_others_shows_its_own(self):
        row = {"timestamp": "2026-11-22T05:52:35.637Z", "level": "INFO", "logger": "Main", "message": "old", "node": "a"}

        def answer(_, path, __):
            if path.startswith("/logs?"):
                return 200, {"logs": [row], "total": 1, "next_cursor": None}
            return 404, problem("not_found", 404)

        with StubNode(answer) as old:
            done = run(self.folders, "logs", "--coord", old.at)
        self.assertEqual((done.code, done.err), (0, ""), done)
        self.assertTrue(done.out.endswith(" | INFO  | Main | old\n"), done)


if __name__ == "__main__":
    main()
