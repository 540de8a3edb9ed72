"""The commands health, status, nodes, services, methods, version and capabilities, in every format."""

import json
import pathlib
import re
import unittest

from session import ESCAPE, CliCase, run
from testbed.local.node import Node, main, replace
from testbed.wire import until

HELLO = """
#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  static constexpr auto SERVICE_NAME = "hello";
  Run() { info.description = "Greets"; info.version = "2.3.4"; }
  SERVICE_METHOD(greet, (name), description = "Greets somebody", public = true);
  Task<std::string> greet(std::string name) { co_return "hello " + name; }
};
EXPORT_SERVICE(Run)
"""
BROKEN = '#include <p2p/service.hpp>\nclass Run : public p2p::BaseService {\n  frobnicate x;\n};\nEXPORT_SERVICE(Run)\n'
SERVICES = {"hello": HELLO, "broken": BROKEN}
VOLATILE = {"last_seen", "cpu_percent", "memory_percent", "facts_age_ms", "rtt_ms", "timestamp", "calls", "uptime",
            "calls_per_second"}


def steady(value):
    """The document without what changes from one look to the next."""
    if isinstance(value, dict):
        return {k: steady(v) for k, v in value.items() if k not in VOLATILE}
    return [steady(item) for item in value] if isinstance(value, list) else value


class Looking(CliCase):
    services = SERVICES

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.node.wait_service("broken", lambda entry: entry["status"] == "failed")
        cls.node.wait_service("hello", lambda entry: entry["status"] == "running")

    def test_health_exits_with_the_state_of_the_node(self):
        for words in ((), ("--ready",)):
            done = self.works("health", *words)
            self.assertEqual((done.out, done.err), ("", ""))
        self.assertIn("is ready", self.works("health", "--ready", "-v").out)
        self.assertIn(self.node.id, self.works("health", "-v").out)
        self.assertEqual(self.works("health", "-o", "json").json["node_id"], self.node.id)
        self.assertEqual(self.works("health", "--ready", "-o", "json").json, {"status": "ready"})
        done = self.cli("health", "-o", "json", "--coord", "127.0.0.1:1")
        self.assertEqual((done.code, done.json["error"]["code"]), (3, "node_unreachable"))
        done = self.cli("health", "--coord", "127.0.0.1:1")
        self.assertEqual((done.code, done.out, done.err), (3, "", ""))
        done = self.cli("health", "-v", "--coord", "127.0.0.1:1")
        self.assertEqual(done.code, 3)
        self.assertIn("error: 127.0.0.1:1 does not respond\ncause: connection refused\n", done.err)

    def test_nodes_are_a_table_with_one_line_each(self):
        done = self.works("nodes")
        self.assertEqual(done.err, "")
        head, row, last = done.lines
        self.assertEqual(head.split(), "NODE ROLE STATUS ADDRESS CPU MEM SERVICES RTT SEEN".split())
        self.assertEqual(row.split()[:4], [self.node.id, "coordinator", "alive", f"127.0.0.1:{self.node.port}"])
        self.assertEqual(row.split()[-1], "now")
        self.assertEqual(last, "1 node: 1 alive")
        self.assertIn("VERSION", self.works("nodes", "-o", "wide").lines[0])

    def seen_between(self, path, words):
        """What the command shows, and what the API says before and after it; None when that is not the same:
        the cluster is told of a service up to a second after it runs."""
        before = steady(self.node.get(path).json)
        done = self.works(*words, "-o", "json")
        return (done, before) if steady(self.node.get(path).json) == before else None

    def test_a_list_as_json_is_the_response_of_the_api(self):
        for words, path in (
            (["nodes"], "/cluster/nodes"),
            (["services"], "/services"),
            (["methods"], "/methods"),
            (["methods", "hello"], "/methods?service=hello"),
            (["nodes", self.node.id], "/cluster/nodes/" + self.node.id),
            (["services", "hello"], "/local/services/hello"),
            (["methods", "hello.greet"], "/methods/hello/greet"),
        ):
            done, wanted = until(
                lambda path=path, words=words: self.seen_between(path, words), f"{path} says the same twice", 60
            )
            self.assertEqual(done.out.count("\n"), 1, "one line in a pipe")
            self.assertEqual(steady(done.json), wanted, words)

    def test_every_member_of_the_apis_rows_can_be_a_column(self):
        lists = self.works("capabilities").json["lists"]
        allowed_to_be_absent = {"calls", "version"}
        del lists["user ls"]  # a node that only its own machine can reach has no users
        for command, columns in lists.items():
            document = self.works(*command.split(), "-o", "json").json
            rows = next(value for value in document.values() if isinstance(value, list))
            for column in columns:
                path = column["member"].split(".") if column["member"] else []
                for row in rows:
                    value = row
                    for name in path:
                        if name in allowed_to_be_absent:
                            break
                        self.assertIn(name, value, (command, column))
                        value = value[name]

    def test_ndjson_has_one_object_per_line_and_name_one_name(self):
        rows = [json.loads(line) for line in self.works("methods", "-o", "ndjson").lines]
        self.assertEqual([row["method"] for row in rows], sorted(row["method"] for row in rows))
        names = self.works("methods", "-o", "name").lines
        self.assertEqual(names, [row["method"].replace("/", ".") for row in rows])
        self.assertEqual(self.works("services", "-o", "name").lines, ["broken", "hello", "system"])
        self.assertEqual(self.works("nodes", "-o", "name").lines, [self.node.id])

    def test_yaml_has_the_same_content_as_json(self):
        done = self.works("nodes", "-o", "yaml")
        self.assertIn(f"  - node_id: {self.node.id}\n", done.out)
        self.assertIn("total: 1\n", done.out)

    def test_a_service_that_failed_shows_why_with_file_and_line(self):
        done = self.works("services")
        at = next(i for i, line in enumerate(done.lines) if line.startswith("broken"))
        self.assertIn("failed", done.lines[at])
        self.assertRegex(done.lines[at + 1], r"^  .*main\.cpp:3")
        self.assertEqual(done.lines[-1], "3 services: 1 failed, 2 running")
        self.assertRegex(self.works("services", "broken").out, r"(?s)\nreason\n.*  file +broken/main\.cpp\n  line +3\n")

    def test_a_failed_update_is_shown_beside_the_running_version(self):
        main = self.node.folders.services / "renewed" / "main.cpp"
        self.node.folders.put("renewed", HELLO.replace('"hello"', '"renewed"'))
        self.addCleanup(self.node.take_out, "renewed")
        self.runs("renewed")
        replace(main, BROKEN)
        self.node.wait_service("renewed", lambda entry: "reason" in entry.get("update", {}))
        lines = self.works("services").lines
        at = next(i for i, line in enumerate(lines) if line.startswith("renewed"))
        self.assertIn("running", lines[at])
        self.assertRegex(lines[at + 1], r"^  update failed: compile: renewed/main\.cpp:3:\d+: .*frobnicate")
        status = self.works("status").lines
        self.assertRegex(
            "\n".join(status),
            r"(?m)^problem: service renewed runs its old version because the update failed: compile: renewed/main\.cpp:3:\d+: .*"
            r"\n         p2p_admin services renewed  # service_update_failed$")
        replace(main, HELLO.replace('"hello"', '"renewed"').replace("2.3.4", "2.3.5"))
        self.node.wait_service("renewed", lambda entry: entry["info"]["version"] == "2.3.5" and "update" not in entry)
        self.assertNotIn("renewed runs on", self.works("status").out)

    def test_tables_fit_their_width(self):
        for columns in (80, 100, 200):
            for words in (["nodes"], ["services"], ["methods"]):
                done = self.works(*words, env={"COLUMNS": str(columns)})
                self.assertLessEqual(max(map(len, done.lines)), columns, done.out)
        self.assertIn("METHOD", self.works("methods").lines[0])
        self.assertNotIn("...", self.works("methods").out, "a pipe has no width, so nothing is cut")

    def test_a_method_is_shown_with_its_parameters_and_an_example(self):
        done = self.works("methods", "hello.greet")
        self.assertEqual(done.lines[0], "hello.greet  Greets somebody")
        self.assertRegex(done.lines[1], r"^  name  string  required$")
        self.assertEqual(done.lines[-1], "  try: p2p_admin call hello.greet name=TEXT")
        self.assertEqual(self.works("methods", "hello/greet").out, done.out)
        self.assertEqual(self.works(*done.lines[-1].split()[2:]).json, "hello TEXT")

    def test_methods_can_be_filtered(self):
        self.assertEqual(self.works("methods", "--service", "hello", "-o", "name").lines[0][:6], "hello.")
        needs_admin = self.works("methods", "--role-needed", "admin", "-o", "json").json
        self.assertEqual({row["role"] for row in needs_admin["methods"]}, {"admin"})
        self.assertEqual(needs_admin["total"], len(needs_admin["methods"]))

    def test_the_log_of_a_build_is_shown_with_its_full_path(self):
        place = re.search(r"(?m)^ *log +(\S+)$", self.works("services", "broken").out)[1]
        self.assertTrue(pathlib.Path(place).is_file(), place)

    def test_status_lists_problems_first(self):
        done = self.works("status")
        self.assertTrue(done.lines[0].startswith("problem: service broken: failed, "), done.out)
        self.assertEqual(done.lines[1], "         p2p_admin services broken  # service_not_running")
        self.assertRegex(done.out, rf"(?m)^node      {self.node.id} on 127\.0\.0\.1:{self.node.port}: coordinator, ready")
        self.assertRegex(done.out, r"(?m)^services  3: 1 failed, 2 running$")
        document = self.works("status", "-o", "json").json
        self.assertEqual(set(document), {"health", "cluster", "nodes", "services", "figures", "problems", "warnings"})
        self.assertEqual(document["problems"][0]["hint"], "p2p_admin services broken")
        self.assertTrue(document["problems"][0]["problem"].startswith("service broken: failed, "))

    def test_an_unknown_name_exits_with_5_and_the_nearest_one(self):
        self.block(self.cli("methods", "hello.gret"), 5, "no method hello.gret",
                   "did you mean hello.greet?   (p2p_admin methods hello)")
        self.block(self.cli("nodes", "nobody"), 5, "no node nobody", "p2p_admin nodes")
        self.block(self.cli("nodes", self.node.id[:-1]), 5, f"no node {self.node.id[:-1]}",
                   f"did you mean {self.node.id}?   (p2p_admin nodes)")
        self.block(self.cli("services", "helo"), 5, "no service helo", "did you mean hello?   (p2p_admin services)")
        self.block(self.cli("methods", "helo"), 5, "no service helo", "did you mean hello?   (p2p_admin services)")
        self.assertEqual(self.cli("methods", "not a name").code, 2)

    def test_a_single_object_in_the_format_name_is_its_name(self):
        for words, name in ((["nodes", self.node.id], self.node.id), (["services", "hello"], "hello"),
                            (["methods", "hello.greet"], "hello.greet")):
            self.assertEqual(self.works(*words, "-o", "name").out, name + "\n")

    def test_an_invalid_column_or_status_is_refused_with_the_valid_ones(self):
        done = self.cli("nodes", "--sort", "colour")
        self.assertEqual(done.code, 2, done)
        self.assertRegex(done.err, r"(?m)^hint:  sort by one of node, .*\brtt, ")
        self.block(self.cli("nodes", "--status", "ill"), 2,
                   "--status: 'ill' is not one of alive, suspected, dead, left, off, draining, degraded",
                   "use one of the listed values")

    def test_selectors_without_a_match_exit_with_8(self):
        done = self.cli("nodes", "--role", "worker")
        self.assertEqual((done.code, done.out), (8, "0 nodes\n"))
        self.assertEqual(self.cli("nodes", "--role", "worker", "--allow-empty").code, 0)
        self.assertEqual(self.cli("nodes", "--node", self.node.id[:5] + "*", "--status", "alive").code, 0)

    def test_the_address_comes_from_the_flag_then_the_environment(self):
        here = f"127.0.0.1:{self.node.port}"
        self.assertEqual(self.cli("nodes", "--coord", here, env={"P2P_COORD": "127.0.0.1:1"}).code, 0)
        self.assertEqual(self.cli("nodes", env={"P2P_COORD": "127.0.0.1:1"}).code, 3)
        self.assertEqual(self.cli("--coord", "127.0.0.1:1", "nodes").code, 3)
        self.assertEqual(self.cli("nodes", "--coord", f"localhost:{self.node.port}").code, 0)

    def test_a_token_comes_from_flag_file_or_environment(self):
        token = self.node.token("viewer")
        file = self.node.folders.path / "token"
        file.write_bytes(f"\ufeff {token} \r\n".encode())
        file.chmod(0o600)
        for words, env in ((["--token", token], {}), (["--token-file", file], {}), ([], {"P2P_API_TOKEN": token})):
            done = self.cli("call", "system.execute_simple_test", *words, env=env)
            self.assertEqual(done.code, 4, (words, done))
            self.assertEqual(self.cli("nodes", *words, env=env).code, 0)
        file.chmod(0o644)
        self.block(self.cli("nodes", "--token-file", file), 2, f"{file}: other users can read this secret",
                   f"chmod 0600 {file}")
        self.assertEqual(self.cli("nodes", "--token", "nonsense").code, 4)

    def test_verbose_prints_each_request_on_stderr(self):
        done = self.works("nodes", "-v", "-o", "json")
        self.assertRegex(done.err, r"(?m)^GET /cluster/nodes: 200 in [0-9.]+ ms$")
        self.assertNotIn("eyJ", done.err, "a token is not shown")
        self.assertTrue(done.json["nodes"])

    def test_output_in_a_pipe_has_no_escape_sequences(self):
        for words in (["nodes"], ["services"], ["status"], ["methods", "hello.greet"], ["services", "broken"], ["help"],
                      ["call", "system.get_system_info"], ["methods", "nobody.x"]):
            done = self.cli(*words)
            self.assertNotIn(ESCAPE, done.out + done.err, words)
        self.assertIn(ESCAPE, self.works("nodes", "--color", "always").out)
        self.assertIn(ESCAPE, self.works("nodes", env={"CLICOLOR_FORCE": "1", "NO_COLOR": ""}).out)

    def test_capabilities_list_the_whole_command_line(self):
        document = self.works("capabilities").json
        names = {command["name"] for command in document["commands"]}
        self.assertLessEqual({"call", "nodes", "service reload", "context add", "coordinator"}, names)
        for command in document["commands"]:
            shown = self.works("help", *command["name"].split()).out
            self.assertIn(f"Usage: {command['usage']}\n", shown)
            for option in command["options"]:
                self.assertEqual(option["names"][-1] in shown, not option.get("hidden"), (command["name"], option["names"]))
        self.assertEqual({error["name"]: error["exit_code"] for error in document["errors"]}["timeout"], 6)

    def test_version_works_without_a_node(self):
        done = self.cli("version", env={"HOME": "/nonexistent", "P2P_STATE_DIR": "/nonexistent", "P2P_COORD": "nonsense:x"})
        self.assertEqual(done.code, 0)
        self.assertRegex(done.out, r"\Ap2p_admin 2\.0\.0( \(commit [0-9a-f]+\))?( \((quick|debug) build; .*\))?\n\Z")
        self.assertEqual(self.works("version", "-o", "json").json["version"], "2.0.0")
        self.assertEqual(self.works("--version").out, done.out)

    def test_cheat_prints_short_recipes_by_topic(self):
        self.assertIn("p2p_admin logs -f", self.works("cheat", "logs").out)
        self.assertIn(self.works("cheat", "logs").out, self.works("cheat").out)
        done = self.cli("cheat", "log")
        self.assertEqual((done.code, done.err.splitlines()[-1]), (2, "hint:  did you mean logs?   (p2p_admin cheat)"))


class NotJoined(unittest.TestCase):
    """A worker whose coordinator is not there says so, and what to type."""

    def test_status_and_doctor_name_the_seed_it_waits_for(self):
        worker = Node("worker", args=["--coord", "127.0.0.1:1"], wait=False)
        self.addCleanup(worker.close)
        worker.wait_log("waiting for 127.0.0.1:1")
        cli = lambda *words: run(worker.folders, *words, "--coord", f"127.0.0.1:{worker.port}")  # noqa: E731
        problems = {row["problem"]: row["hint"] for row in cli("status", "-o", "json").json["problems"]}
        self.assertEqual(problems["no coordinator is reachable"], "p2p_admin coordinator --port 1")
        why = [problem for problem in problems if problem.startswith(f"node {worker.id} is starting: ")]
        self.assertRegex(why[0], r": not joined: 127\.0\.0\.1:1: ")
        self.assertIn("waiting for 127.0.0.1:1", cli("logs", "--logger", "Gossip").out, "as doctor says")


class NothingOpened(unittest.TestCase):
    """`version` and `help` touch no file of ours and open no socket."""

    def test_version_opens_no_socket_and_reads_no_state(self):
        import shutil
        import subprocess
        import tempfile

        from session import PROGRAM, environment
        from testbed.local.node import Folders

        if not shutil.which("strace"):
            self.skipTest("strace is not installed")
        folders = Folders()
        self.addCleanup(folders.close)
        with tempfile.NamedTemporaryFile("r") as trace:
            done = subprocess.run(
                ["strace", "-f", "-o", trace.name, "-e", "trace=socket,openat,mkdir", PROGRAM, "version"],
                env=environment(folders, ASAN_OPTIONS="detect_leaks=0"),  # the leak check cannot run under a tracer
                capture_output=True, timeout=60, check=False,
            )
            text = trace.read()
        if done.returncode != 0:
            self.skipTest("strace may not run here")
        self.assertNotIn("socket(", text)
        self.assertNotRegex(text, re.escape(str(folders.path)))


if __name__ == "__main__":
    main()
