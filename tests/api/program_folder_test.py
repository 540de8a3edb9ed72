"""The folder of a program: what lint says about it, in which files it runs, and how it is shown."""

import json
import os
import pathlib
import resource
import shutil

from testbed.local.node import NodeCase, main, replace, run_program, write
from testbed.local.requester import request
from testbed.wire import until

FILES = """[program]
run = ["python3", "-m", "http.server", "-b", "${HOST}", "${PORT}"]
port = "auto"
check = "/ui/index.html"
linger = "0s"
"""
WRITER = """program.linger = 0
program.run = ["sh", "-c", "mkdir __pycache__; mkfifo pipe; while sleep 0.05; do echo | tee -a dump.rdb a.log >>made.py; done"]
"""


class ProgramCase(NodeCase):
    services = {
        "alone": {"service.toml": 'program = { run = ["sleep", "600"], linger = 0 }'},
        "writer": {"service.toml": WRITER},
        "files": {"service.toml": FILES, "ui/index.html": "one", "main.py": "1/0", "main.cpp": "?", "a.so": "?", "b.so": "?",
                  "node_modules/a.js": "module"},
        "broken": {"service.toml": 'program.run = ["sh", "Main.py"]', "Main.py": "echo no database; exit 3"},
        "mute": {"service.toml": 'command = ["sh", "-c", "sleep 600"]\ntimeouts.start = "200ms"'},
    }

    def cli(self, *words):
        code, out, err = run_program(self.node.folders, *map(str, words), env={"REDIS_URL": ""})
        return code, out + err


class Running(ProgramCase):
    def process(self, name, after=None):
        return self.node.wait_service(name, lambda entry: entry.get("process") not in (None, after))["process"]

    def fetch(self, process, path):
        return request(f"http://{process['address']}/{path}", "GET")["text"]

    def test_service_toml_is_enough_and_the_limits_suit_a_server(self):
        pid = self.process("alone")["pid"]
        self.assertEqual(pathlib.Path(f"/proc/{pid}/comm").read_text(), "sleep\n")
        possible = min(65536, resource.getrlimit(resource.RLIMIT_NOFILE)[1])
        self.assertIn(resource.prlimit(pid, resource.RLIMIT_NOFILE)[0], (possible, 65536))
        shown = {each["name"]: each["value"] for each in self.node.service("alone")["confinement"]["limits"]}
        self.assertEqual(shown["open_files"], resource.prlimit(pid, resource.RLIMIT_NOFILE)[0])
        self.assertEqual(resource.prlimit(pid, resource.RLIMIT_DATA), resource.getrlimit(resource.RLIMIT_DATA))

    def test_what_a_program_writes_does_not_reload_it(self):
        process = self.process("writer")
        until(lambda: os.path.getsize(f"/proc/{process['pid']}/cwd/made.py") > 40, "two seconds of writing")
        self.assertEqual(os.listdir(self.node.folders.services / "writer"), ["service.toml"])
        self.assertEqual(self.node.log().count("starting the process of writer"), 1)

    def test_any_file_makes_a_version_and_the_old_one_keeps_its_files(self):
        old, folder = self.process("files"), self.node.folders.services / "files"
        copy = os.readlink(f"/proc/{old['pid']}/cwd")
        self.assertEqual(self.fetch(old, "node_modules/a.js"), "module")
        replace(folder / "service.toml", FILES.replace("python3", "no-such-program"))
        write(folder / "ui/index.html", "two")
        self.node.wait_service("files", lambda entry: "no-such-program" in str(entry.get("update")))
        self.assertEqual(self.fetch(old, "ui/"), "one")
        replace(folder / "service.toml", FILES)
        self.assertEqual(self.fetch(self.process("files", after=old), "ui/"), "two")
        until(lambda: not os.path.exists(copy), "the old copy is deleted")
        until(lambda: len(list(self.node.folders.state.glob("build/files/work-*"))) == 1, "only one copy is left")

    def test_a_program_that_fails_is_still_shown_as_one_with_its_output(self):
        entry = self.node.wait_service("broken", lambda entry: entry["reason"])
        self.assertNotIn("problem", entry, "Main.py is not a misspelt main.py")
        self.assertEqual(self.node.get("/cluster/services/broken").json["kind"], "program")
        at = f"127.0.0.1:{self.node.port}"
        until(lambda: "| no database\n" in self.cli("services", "broken", "--coord", at)[1], "its last line")

    def test_a_command_without_hello_is_pointed_to_programs(self):
        self.assertIn("[program]", self.node.wait_service("mute", lambda entry: entry["reason"])["reason"]["message"])

    def test_the_template_serves_and_every_interface_shows_its_address(self):
        services, at = self.node.folders.services, ("--coord", f"127.0.0.1:{self.node.port}")
        self.assertIn("p2p_admin services shop", self.cli("new", "service", "shop", "--lang", "program", "--dir", services)[1])
        self.assertEqual(self.cli("lint", services / "shop"), (0, "shop: no errors, no warnings\n"))
        process = self.process("shop")
        self.assertEqual(self.fetch(process, ""), "Hello from shop\n")
        self.assertRegex(self.cli("services", *at)[1], r"(?m)^shop +running .* program$")
        self.assertRegex(self.cli("services", "shop", *at)[1], f"ADDRESS.*\n.* {process['address']}\n")

        def tool(which, **arguments):
            call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": which, "arguments": arguments}}
            return self.node.post("/mcp", call, "viewer").json["result"]["structuredContent"]

        for page in self.node.get("/services").json, tool("list_services"):
            kinds = {row["name"]: row.get("kind") for row in page["services"]}
            self.assertEqual((kinds["shop"], kinds["system"]), ("program", None))
        self.assertEqual(tool("list_service_copies", name="shop")["copies"][0]["process"], process)
        until(lambda: process["port"] in [row["port"] for row in tool("list_endpoints")["endpoints"]], "it is listed")


class Lint(ProgramCase):
    def lint(self, run, more="", files=()):
        folder = self.node.folders.home / "draft"
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(0o755)
        write(folder / "service.toml", f'vars.KEY = "KEY"\n[program]\nrun = {json.dumps(run)}\n{more}')
        for name, text in dict(files).items():
            write(folder / name, text)
            (folder / name).chmod(0o755 if name == "start" else 0o644)
        return self.cli("lint", folder)

    def test_mistakes_are_named(self):
        for status, text, *folder in [
            (1, "not among the files", ["./start"]),
            (1, "not among the files", ["./start"], "", {"start": "#!/bin/sh\n", ".deployignore": "start"}),
            (1, "chmod +x ./plain", ["./plain"], "", {"plain": "#!/bin/sh\n"}),
            (1, "Windows line endings", ["./start"], "", {"start": "#!/bin/sh\r\n"}),
            (1, "byte order mark", ["./start"], "", {"start": "\ufeff#!/bin/sh\n"}),
            (1, "program.check: ./ping", ["true"], 'check = ["./ping"]'),
            (0, "install it on the machines", ["no-such-program"]),
            (0, "&& is passed as an argument", ["true", "&&", "true"]),
            (0, "separate item", ["sleep 5"]),
            (0, 'write "./start"', ["start"], "", {"start": "#!/bin/sh\n"}),
            (0, "KEY becomes an argument", ["true", "--key=${KEY}"]),
            (0, "KEY becomes an argument", ["true", "${URL}"], 'env.URL = "db://${KEY}"'),
            (0, "the two collide", ["true"], "port = 6379\nrelay = 6379"),
            (0, "mentions PORT", ["true"], 'port = "auto"'),
            (0, "write ${PORT}", ["true", "$PORT"], 'port = "auto"'),
            (0, "no warnings", ["true", "${KEY}"], 'secret_files = ["KEY"]'),
            (0, "no warnings", ["sh", "-c", "echo $PORT $KEY"], 'port = "auto"'),
            (0, "no warnings", ["./start"], 'port = "auto"', {"start": "#!/bin/sh\necho $PORT\n"}),
        ]:
            with self.subTest(folder):
                code, said = self.lint(*folder)
                self.assertIn(text, said)
                self.assertEqual(code, status)

    def test_nothing_is_started_even_if_the_settings_are_wrong(self):
        mark = self.node.folders.home / "started"
        for status, more in enumerate(['check = ["python3", "main.py"]', "prot = 80", "port ="]):
            self.assertEqual(self.lint(["python3", "main.py"], more, {"main.py": f"open('{mark}', 'w')"})[0], min(status, 1))
        self.assertFalse(mark.exists())


if __name__ == "__main__":
    main()
