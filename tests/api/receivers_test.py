"""The options of receivers: formats against a real ntfy and strict stand-ins for the hosted chats, and jobs that are left out."""

import http.server
import json
import os
import pty
import re
import shutil
import signal
import subprocess
import unittest
import urllib.parse
import urllib.request

from notify_case import MARKUP, NotifyCase
from testbed.local import node as harness
from testbed.local.hosts import python_service
from testbed.local.notify_kit import TOKEN
from testbed.wire import LOOP, free_ports, until


# Each returns the text and the link that its chat would show.
def discord(path, body):
    assert path.endswith("?wait=true") and set(body) == {"content", "allowed_mentions"}
    assert len(body["content"]) <= 2000 and body["allowed_mentions"] == {"parse": []}
    return re.fullmatch(r"```\n([^`]+)\n```\n<(\S+)>", body["content"]).groups()


def google_chat(_, body):
    assert set(body) == {"text"} and len(body["text"]) <= 4096
    return re.fullmatch(r"```\n([^`]+)\n```\n<(\S+)\|[\w ]+>", body["text"]).groups()


def teams(_, body):
    assert body["type"] == "message" and len(json.dumps(body)) <= 28_000
    (attachment,) = body["attachments"]
    card = attachment["content"]
    assert (attachment["contentType"], card["type"]) == ("application/vnd.microsoft.card.adaptive", "AdaptiveCard")
    runs = [run for block in card["body"] for run in block["inlines"]]
    assert {each["type"] for each in card["body"] + runs + card["actions"]} == {"RichTextBlock", "TextRun", "Action.OpenUrl"}
    assert not any("{{" in run["text"] for run in runs)
    return "\n".join(run["text"] for run in runs), card["actions"][0]["url"]


def slack(_, body):
    assert len(body["text"]) <= 4000 and body["parse"] == "none"
    return re.fullmatch(r"```\n([^`]+)\n```", body["text"])[1], body["attachments"][0]["title_link"]


class ReceiverCase(NotifyCase):
    def setUp(self):
        super().setUp()
        self.node = self.coordinator()

    def break_services(self):
        """Their problems are longer than any message."""
        self.kill(self.node)
        for number in range(12):
            self.folders.supply(f"broken{number}", {**python_service(""), "service.toml": f'"{"é" * 150}" = 1\n'})
        self.node = self.coordinator(port=self.node.port)
        until(lambda: all(f"broken{number}" in self.problems() for number in range(12)), self.problems, 60)


class Chats(ReceiverCase):
    def chat(self, read):
        """Its URL, and what it has accepted. Its error page repeats the request."""
        shown = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                shown.append((self.path, self.headers["Content-Length"]))
                self.send_error(200)

            def do_POST(self):
                try:
                    assert self.headers["Content-Type"] == "application/json"
                    shown.append(read(self.path, json.loads(self.rfile.read(int(self.headers["Content-Length"])))))
                    self.send_error(204)
                except (AssertionError, AttributeError, KeyError):
                    self.send_error(400, "Invalid body", f"{urllib.parse.quote(self.path, '')} {self.headers['Authorization']}")

            def log_message(self, *_):
                pass

        return f"http://ops:hunter@{LOOP}:{self.serve(lambda client: Handler(client, (LOOP, 0), None))}{TOKEN}", shown

    def test_each_chat_gets_inert_text_with_a_link_also_in_a_large_incident(self):
        chats = {}
        for name, read in ("discord", discord), ("teams", teams), ("google-chat", google_chat), ("json", slack):
            url, chats[name] = self.chat(read)
            self.cli("notify", "set", name, "--format", name, "--after", "1s", text=url)
            self.cli("notify", "test", name)
        self.break_services()
        until(lambda: all("broken0" in str(shown) for shown in chats.values()), lambda: str(chats), 60)
        (folder := self.folders.path / "blog").mkdir()
        code = f"\n    async def initialize(self):\n        raise RpcError(Errc.conflict, '{MARKUP} {{{{DATE(1)}}}}')\n"
        for name, text in python_service(code).items():
            harness.write(folder / name, text)
        self.cli("deploy", folder, "--yes", code=7)
        until(lambda: all("é😀" in str(shown) for shown in chats.values()), lambda: str(chats), 60)
        self.assertRegex(str(chats["discord"]), r"and \d+ more")
        for text, link in sum(chats.values(), []):
            self.assertNotRegex(text, "@channel|://|[<>`]")
            self.assertRegex(link, rf"\Ahttp://\S+:{self.node.port}/ui/#/")

    def test_a_wrong_format_is_explained_without_secrets(self):
        url, _ = self.chat(discord)
        self.cli("notify", "set", "chat", text=url)
        said = self.cli("notify", "test", "chat", code=1)
        self.assertRegex(said, r"(?s)--format.*Invalid body.*Basic \*\*\*")
        self.assertNotRegex(said, "secret|hooks|<")
        for words in ["--format", "irc"], ["--format", "get"], ["--skip-watched", "--on", "problem"]:
            self.assertIn(words[0], self.cli("notify", "set", "chat", *words, text=url, code=2))
        self.assertNotRegex((self.folders.state / "notify.json").read_text(), "extended|skip_watched")

    def test_a_heartbeat_can_use_get(self):
        url, shown = self.chat(None)
        self.cli("notify", "set", "monitor", "--heartbeat", "1s", "--format", "get", text=url + "?status=up&ping=")
        self.assertEqual(until(lambda: shown[1:], self.node.log)[0], (TOKEN + "?status=up&ping=", None))
        self.assertRegex(self.cli("notify", "ls"), r"monitor .*\s+format: get")


@unittest.skipUnless(shutil.which("micromamba"), "needs micromamba, to install ntfy from conda-forge")
class Ntfy(ReceiverCase):
    def start_ntfy(self):
        """Anyone may read. Returns the token that may write."""
        prefix = harness.PROGRAM.parent / "ntfy"
        if not (program := prefix / "bin/ntfy").exists():
            subprocess.run(["micromamba", "create", "-q", "-y", "-p", prefix, "-c", "conda-forge", "ntfy=2.17"], check=True)
        self.address = f"{LOOP}:{free_ports(1)[0]}"
        (config := self.folders.path / "ntfy.yml").write_text(json.dumps({
            "listen-http": self.address, "auth-file": str(self.folders.path / "users.db"), "auth-default-access": "read-only",
            "visitor-request-limit-exempt-hosts": LOOP, "log-level": "error"}))
        env = {"NTFY_CONFIG_FILE": str(config), "NTFY_PASSWORD": "p@ss"}
        server = self.enterContext(subprocess.Popen([program, "serve"], env=env, preexec_fn=harness.die_with(os.getpid())))
        self.addCleanup(server.kill)
        until(lambda: self.published() == [], "ntfy listens", 60)
        for words in ["user", "add", "--role=admin", "ops"], ["token", "add", "ops"]:
            printed = subprocess.check_output([program, *words], env=env, stderr=subprocess.STDOUT, text=True)
        return re.search(r"tk_\w+", printed)[0]

    def published(self, text=""):
        try:
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with opener.open(f"http://{self.address}/hidden-topic/json?poll=1", timeout=30) as lines:
                return [each for each in map(json.loads, lines) if text in each["message"]]
        except OSError:
            return None

    def test_a_message_arrives_as_text_that_opens_its_page(self):
        token = self.start_ntfy()
        for login, code in ("", 1), ("ops:p%40ss@", 0), (f":{token}@", 0):
            self.cli("notify", "set", "phone", "--format", "ntfy", "--after", "1s",
                     text=f"http://{login}{self.address}/hidden-topic?priority=high")
            said = self.cli("notify", "test", "phone", code=code)
            self.assertIn("forbidden" if code else '"topic":"***"', said)
        job = self.fail_job()
        (message,) = until(lambda: self.published(job), self.node.log)
        self.assertRegex(message["message"], r"\A\[phone\] failed: job")
        self.assertEqual((urllib.parse.unquote(message["click"]).split("#")[1], message["priority"]), ("/jobs/" + job, 4))
        self.break_services()
        self.assertGreater(len(until(lambda: self.published("broken0"), self.node.log, 60)[0]["message"].encode()), 2000)


class LeftOut(ReceiverCase):
    def in_terminal(self, *words):
        terminal, streams = pty.openpty()
        for descriptor in terminal, streams:
            self.addCleanup(os.close, descriptor)
        process = self.enterContext(subprocess.Popen(
            [harness.PROGRAM, *words], stdin=streams, stdout=streams, stderr=streams,
            env=harness.environment(self.folders, P2P_COORD=f"{LOOP}:{self.node.port}")))
        self.addCleanup(process.kill)
        os.set_blocking(terminal, False)
        return process, self.enterContext(open(terminal, "rb", closefd=False))

    def test_only_a_job_whose_end_a_terminal_has_shown_is_left_out(self):
        everything, quiet = self.receiver("all"), self.receiver("quiet", "--skip-watched")
        run, gate = ("run", "--node", self.node.id), self.folders.path / "gate"
        waiting = f"echo waits; until test -e {gate}; do sleep 0.1; done; exit "
        self.cli(*run, "--", "exit 11", code=7)
        detached = json.loads(self.cli(*run, "--detach", "-q", "-o", "json", "--", waiting + "12"))["job_id"]
        for words, mishap in ((("jobs", "attach", detached), 0), ((*run, "--", waiting + "13"), signal.SIGKILL),
                              ((*run, "--", waiting + "14"), signal.SIGSTOP), ((*run, "--", waiting + "15"), 0)):
            process, screen = self.in_terminal(*words)
            until(lambda s=screen: b"waits" in (s.read() or b""), "the output", 60)
            process.send_signal(mishap)
        gate.touch()
        self.assertEqual(self.in_terminal(*run, "--", "exit 16")[0].wait(60), 7)
        for status in range(11, 17):
            everything.wait("failed", f"exit status {status}")
        quiet.wait("failed", job_id=self.fail_job())
        self.assertEqual(sorted(map(int, re.findall(r"exit status (\d+)", quiet.texts()))), [3, 11, 12, 13, 14])

    def test_a_dry_run_notifies_nobody(self):
        ops = self.receiver("ops", "--on", "failed")
        self.cli("runbook", "set", "broken", "--node", self.node.id, "--", "false")
        for work in ({"command": "false"}, {"runbook": "broken"}, {"reboot": {}}, {"unit": {"name": "none", "action": "restart"}},
                     {"patch": {}}, {"config": {"log.level": "debug"}}):
            response = self.node.post("/jobs", {**work, "dry_run": True, "select": {"nodes": ["*"]}})
            self.assertIs(response.json.get("dry_run"), True, response.json)
        # These two run jobs, which fail without the package.
        self.cli("patch", "--node", self.node.id, "--dry-run", code=7)
        self.node.post("/jobs", {"upgrade": {"packages": ["0" * 64]}, "dry_run": True, "select": {"nodes": ["*"]}})
        self.assertEqual([job["status"] for job in self.node.get("/jobs").json["jobs"]], ["failed"] * 2)
        last = ops.wait("failed", job_id=self.fail_job())
        self.assertEqual(ops.events("failed"), [last])


if __name__ == "__main__":
    harness.main()
