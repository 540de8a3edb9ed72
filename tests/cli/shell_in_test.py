"""shell --in on a node without accounts: what the shell gets, who may open it, and what remains of it."""

import json
import os
import signal
import unittest
import urllib.parse
from pathlib import Path

from screen import Screen
from session import run
from testbed.local.node import Node, main
from testbed.local.program_wheel import files_with_wheel
from testbed.wire import LOOP, expect_status, until

SECRET = "correct-horse-battery"
SHOP = """vars = { PASSWORD = "PASSWORD", KEY_FILE = "PASSWORD" }
limits = { open_files = 300, memory_mib = 200 }
[program]
run = ["sh", "-c", "echo ann > $DATA_DIR/users; exec sleep 600"]
env = { MODE = "production" }
secret_files = ["KEY_FILE"]
linger = 0
"""
NATIVE = """from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True)
    async def data(self) -> str:
        return str(self.data_dir)
"""


class ShellIn(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = Node(env={"ONLY_FOR_THE_NODE": "1"})
        cls.addClassCleanup(cls.node.close)
        cls.folders = cls.node.folders
        cls.env = {"P2P_COORD": f"{LOOP}:{cls.node.port}"}
        cls.works("var", "set", "PASSWORD", "--node", cls.node.id, "--for=shop", "--for=blog", "--for=native", stdin=SECRET)
        cls.deploy("shop", {"service.toml": SHOP, "version": "one"})

    @classmethod
    def cli(cls, *words, stdin=None, env=None):
        return run(cls.folders, *words, env={**cls.env, **(env or {})}, stdin=stdin, seconds=300)

    @classmethod
    def works(cls, *words, **more):
        done = cls.cli(*words, **more)
        expect_status(done.code == 0, done)
        return done

    @classmethod
    def deploy(cls, name, files):
        for path, content in files.items():
            (file := cls.folders.path / name / path).parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(content if isinstance(content, bytes) else content.encode())
        cls.works("deploy", name, "--node", cls.node.id, "--healthy-for", "0s", "--yes")

    def inside(self, service, script):
        return self.works("shell", self.node.id, "--in", service, stdin=script).out

    def terminal(self, service):
        screen = Screen(self.folders, "shell", self.node.id, "--in", service, env=self.env)
        self.addCleanup(screen.close)
        self.addCleanup(screen.end)
        self.addCleanup(screen.process.terminate)   # which also closes the shell
        screen.id = screen.wait_for(r"shell (\w+); its output is recorded")[1]
        return screen

    def ask(self, screen, command):
        screen.text = ""
        screen.type(f"printf '<%s' '<'; {command}; printf '>%s' '>'\r")
        return screen.wait_for("<<(.*)>>")[1].strip()

    def recording(self, shell_id):
        header, *events = (self.folders.state / f"nodes/{self.node.port}/recordings/{shell_id}.cast").read_text().splitlines()
        return json.loads(header), "".join(json.loads(event)[2] for event in events)

    def task_folders(self):
        return list((self.folders.state / f"nodes/{self.node.port}/run/tasks").iterdir())

    def setUp(self):
        self.addCleanup(until, lambda: not self.task_folders(), self.task_folders)

    def test_it_has_the_files_variables_data_and_limits_of_the_program(self):
        script = 'cat version; echo " $MODE $(cat "$DATA_DIR/users") ${ONLY_FOR_THE_NODE-unset} $(ulimit -n)"\n' \
                 'printf %s "$PASSWORD" | cmp - "$KEY_FILE" && echo ${#PASSWORD} $(stat -c %a "$KEY_FILE"); exit 3\n'
        done = self.cli("shell", "--in", "shop", stdin=script)
        self.assertEqual((done.code, done.lines), (3, ["one production ann unset 300", f"{len(SECRET)} 400"]), done)
        self.assertIn(f"opening a shell on {self.node.id}", done.err)

    def test_secrets_are_masked_and_the_records_name_the_service(self):
        pieces = 'echo $PASSWORD; printf %s ${PASSWORD%-*}; sleep 0.3; echo -${PASSWORD##*-}; printf corr\n'
        self.assertEqual(self.inside("shop", pieces), "***\n***\ncorr")
        screen = self.terminal("shop")
        self.assertEqual(self.ask(screen, 'cat "$KEY_FILE"'), "***")
        screen.type(": correct")
        screen.wait_for(": correct")   # the echo is not held back
        screen.type("-horse-battery; exit\r")
        self.assertEqual(screen.end(), 0)
        ended = until(lambda: [row["params"] for row in self.node.audit()
                               if row["action"] == "shell.end" and row["params"]["id"] == screen.id], "its end is recorded")
        self.assertEqual(ended[0]["in"], "shop")
        header, output = self.recording(screen.id)
        self.assertEqual(header["title"], "shell --in shop")
        self.assertIn(": ***; exit", output)
        self.assertNotIn(SECRET, output)
        self.assertIn(f"--replay {screen.id} (in shop)", self.works("audit", "--action", "channel.shell").out)

    def test_it_keeps_its_files_through_an_update_a_removal_and_a_killed_node(self):
        self.deploy("blog", {"service.toml": SHOP, "version": "one"})
        screen = self.terminal("blog")
        self.deploy("blog", {"version": "two"})
        self.assertEqual((self.ask(screen, "cat version"), self.inside("blog", "cat version")), ("one", "two"))
        self.works("service", "disable", "blog", "--node", self.node.id, "--yes")
        self.assertEqual(self.inside("blog", 'cat "$DATA_DIR/users"'), "ann\n")
        self.works("deploy", "rm", "blog", "--yes")
        until(lambda: "does not have the service" in self.cli("shell", self.node.id, "--in", "blog").err, self.node.log)
        self.node.signal(signal.SIGKILL)
        self.node.wait()
        self.node.args[self.node.args.index("--port") + 1] = self.node.port
        self.node.start()
        self.node.wait_ready()
        screen.wait_for("reconnected")
        self.assertEqual(self.ask(screen, 'cat version "$KEY_FILE"'), "one***")
        left = self.ask(screen, "setsid -f sh -c 'echo $$; exec sleep 600 >&-' | cat")
        screen.type("exit\r")
        self.assertEqual(screen.end(), 0)
        until(lambda: not Path(f"/proc/{left}").exists(), "what the shell has left is killed")
        until(lambda: [row for row in self.node.audit() if row["action"] == "shell.end" and row["params"].get("in") == "blog"
                       and row["params"]["id"] == screen.id], "the restarted node names the service")

    def test_the_secret_files_of_a_killed_runner_are_deleted_by_the_next_task(self):
        screen = self.terminal("shop")
        runner, file = self.ask(screen, "echo $(ps -o ppid= $PPID) $KEY_FILE").split()
        os.kill(int(runner), signal.SIGKILL)
        screen.wait_for("the shell has ended: stopped by a signal")
        until(lambda: self.inside("shop", "echo next") and not Path(file).exists(), "the file is deleted")

    def test_a_shell_that_exceeds_a_limit_ends_with_the_reason(self):
        done = self.cli("shell", self.node.id, "--in", "shop",
                        stdin="python3 -c 'import time; held = b\"x\" * (260 << 20); time.sleep(200)'\n")
        self.assertEqual(done.code, 137, done)
        self.assertRegex(done.err, "the shell used too much memory: .* the limit is 200")

    def test_the_virtual_environment_is_on_the_path(self):
        self.deploy("tiny", files_with_wheel())
        self.assertEqual(self.inside("tiny", "command -v tiny-server > /dev/null && python3 -c 'import tiny; print(1)'"), "1\n")

    def test_a_service_that_was_installed_by_hand_is_entered_in_its_own_folder(self):
        self.folders.put("native", {"main.py": NATIVE, "service.toml": 'vars = { password = "PASSWORD" }', "app.log": "kept"})
        self.node.wait_service("native", lambda entry: entry["status"] == "running")
        data = json.loads(self.works("call", "native.data").out)
        self.assertEqual(self.inside("native", 'pwd -P; echo "$DATA_DIR"; echo $password; cat app.log').splitlines(),
                         [str((self.folders.services / "native").resolve()), data, "***", "kept"])

    def test_what_cannot_be_entered_starts_no_shell(self):
        mark = self.folders.path / "ran"
        self.inside("shop", "true")
        self.folders.put("unset", {"service.toml": 'vars = { A = "NOT_SET" }\nprogram.run = ["sleep", "600"]'})
        for words, reason in ((["--in", "nothing"], "no service nothing"),
                              ([self.node.id, "--in", "../shop"], "name of a service"),
                              ([self.node.id, "--in", "system"], "built into the node"), ([self.node.id, "--in", ""], "--in"),
                              ([self.node.id, "--in", "unset"], "NOT_SET"), (["--in", "shop", "--as", "root"], "exclude"),
                              (["--in", "shop", "--attach", "1"], "cannot be combined"), ([], "NODE is missing")):
            with self.subTest(words=words):
                done = self.cli("shell", *words, stdin=f"touch {mark}\n")
                self.assertNotEqual(done.code, 0)
                self.assertIn(reason, done.err)
        self.assertFalse(mark.exists())

    def test_the_node_refuses_lower_roles_and_ambiguous_requests(self):
        self.inside("shop", "true")
        for role, kind, params, more, status in (("operator", "shell.in", {"in": "shop"}, "", 403),
                                                 ("admin", "shell", {"in": "shop"}, "", 422),
                                                 ("admin", "shell.in", {}, "", 422),
                                                 ("admin", "shell.in", {"in": "shop", "attach": "1"}, "", 422),
                                                 ("admin", "shell.in", {"in": "shop"}, "&as=root", 422)):
            with self.subTest(role=role, kind=kind, params=params, more=more):
                path = f"/channels/{self.node.id}/{kind}?params={urllib.parse.quote(json.dumps(params))}{more}"
                answer = self.node.request("GET", path, None, self.node.token(role),
                                           {"Connection": "Upgrade", "Upgrade": "p2p-channel/1"})
                self.assertEqual(answer.status, status, answer)


if __name__ == "__main__":
    main()
