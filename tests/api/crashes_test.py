"""What the processes of a service use, and how they crash: /services/NAME/usage, /services/NAME/crashes and `crashes`."""

import json
import os
import signal
import unittest

from testbed.local.node import Folders, Node, main, run_program, write
from testbed.wire import until

STEADY = "import time\nprint('serving', flush=True)\ntime.sleep(600)\n"
BUSY_CHILD = """
import subprocess, sys
subprocess.run([sys.executable, "-c", "kept = b'x' * 80 * 2**20\\nwhile True: sum(range(10000))"])
"""
GREEDY = "import time\ntime.sleep(2)\nprint('loading', flush=True)\nkept = b'x' * 200 * 2**20\ntime.sleep(600)\n"
HOSTED = """
import os
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True)
    async def quit(self) -> None:
        print("out of paper", flush=True)
        os._exit(9)
"""
TALKATIVE = """
import asyncio, logging, os
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True)
    async def talk(self) -> None:
        log = logging.getLogger("shop")
        for number in range(9000):
            log.warning("line %d", number)
        log.warning("x" * (16 * 1024 - 11) + "\\na-long-secret")
        await asyncio.sleep(3)  # the lines are sent in the background
        os._exit(9)
"""


def program(text: str, top: str = "") -> dict[str, str]:
    return {"service.toml": f'{top}\n[program]\nrun = ["python3", "app.py"]\nlinger = "0s"\n', "app.py": text}


class Crashes(unittest.TestCase):
    """`ctl`, which is asked, has no copy of its own."""

    def setUp(self) -> None:
        self.folders = Folders()
        self.addCleanup(self.folders.close)
        self.ctl = Node(folders=self.folders, args=["--node-id", "ctl"])
        self.addCleanup(self.ctl.close)
        self.at = ("--coord", f"127.0.0.1:{self.ctl.port}")
        (services := self.folders.path / "web").mkdir(0o755)
        self.web = Node("worker", folders=self.folders, flags=False,
                        args=["--node-id", "web", "--state-dir", self.folders.state, "--services-dir", services, *self.at])
        self.addCleanup(self.web.close)
        until(lambda: self.ctl.get("/cluster/status").json["live_nodes"] == 2, "both nodes are there", 60)

    def cli(self, *words: str) -> tuple[int, str]:
        code, out, err = run_program(self.folders, *words, *self.at, seconds=120)
        return code, out + err

    def deploy(self, files: dict[str, str], works: bool = True) -> str:
        """Returns the hash of the package."""
        (folder := self.folders.home / "shop").mkdir(exist_ok=True)
        for name, text in files.items():
            write(folder / name, text)
        code, text = self.cli("deploy", str(folder), "--node", "web", "--healthy-for", "0s")
        self.assertEqual(code == 0, works, text)
        deployment = self.ctl.get("/deployments/shop").json
        return deployment["package"] if works else deployment["rollout"]["package"]

    def crashes(self) -> list[dict]:
        return self.ctl.get("/services/shop/crashes", "operator").json["crashes"]

    def assert_crash(self, crash: dict, **expected: object) -> None:
        self.assertEqual({key: crash[key] for key in expected}, expected, crash)

    def test_crashes_name_their_version_and_outlast_a_rollback_and_a_restart_of_the_node(self) -> None:
        good = self.deploy(program(STEADY))
        write(secret := self.folders.home / "key", "a-long-secret")
        with open(secret) as typed:
            code, _, text = run_program(self.folders, "var", "set", "KEY", "--for", "shop", "--node", "web", "--yes", *self.at,
                                        stdin=typed)
        self.assertEqual(code, 0, text)
        self.assertEqual(self.cli("service", "restart", "shop", "--node", "web", "--yes")[0], 0)
        self.assertEqual(self.crashes(), [], "an orderly stop is no crash")

        os.kill(self.web.wait_service("shop", lambda entry: entry.get("process"))["process"]["pid"], signal.SIGSEGV)
        killed, = until(self.crashes, "the crash", 60)
        self.assert_crash(killed, node_id="web", package=good, signal=11, exit_status=None, starting=False,
                          last_lines=["serving"])

        failing = "import os\nprint('no database \\x1b[2J\\x07for', os.environ['KEY'])\nraise SystemExit(3)"
        bad = self.deploy(program(failing, 'vars = { KEY = "KEY" }'), works=False)
        failed = self.crashes()[0]
        self.assert_crash(failed, package=bad, signal=None, exit_status=3, starting=True, out_of_memory=False)
        self.assertRegex(failed["last_lines"][0], r"^no database [ -~]*$")
        self.assertNotEqual(good, bad)

        before = self.crashes()
        file = self.folders.state / f"nodes/{self.web.port}/crashes.json"
        until(lambda: bad in file.read_text(), "it is saved")
        self.assertNotIn("a-long-secret", file.read_text())
        self.assertEqual(self.web.stop(), 0)
        until(lambda: self.cli("crashes", "shop", "--node", "web")[0] == 7, "the node is missed", 60)
        self.assertIn("no data from web", self.cli("crashes", "shop", "--node", "web")[1])
        self.web.args[self.web.args.index("--port") + 1] = self.web.port
        self.web.start()
        self.assertEqual(until(self.crashes, "the node is back", 60), before)
        code, text = self.cli("crashes", "shop")
        self.assertEqual(code, 0, text)
        self.assertRegex(text, rf"on web, version {bad[:7]}: failed to start: python3 exited with status 3\n  \| no database")
        self.assertEqual(self.ctl.get("/services/shop/crashes", "viewer").status, 403)

    def test_a_service_with_methods_has_its_output_and_its_traceback(self) -> None:
        good = self.deploy({"main.py": HOSTED})
        self.web.rpc("shop/quit")
        crash, = until(self.crashes, "the crash", 60)
        self.assert_crash(crash, package=good, exit_status=9, starting=False, reason="it exited with status 9 while it ran quit")
        self.assertEqual(crash["last_lines"][-1], "out of paper")
        self.web.wait_service("shop", lambda entry: entry["status"] == "running")
        failing = HOSTED + "\n    async def initialize(self):\n        raise KeyError('printer')\n"
        bad = self.deploy({"main.py": failing}, works=False)
        self.assert_crash(self.crashes()[0], package=bad, starting=True)
        self.assertEqual(self.crashes()[0]["last_lines"][-1], "KeyError: 'printer'")

    def test_a_program_that_exceeds_its_memory_is_marked(self) -> None:
        self.deploy(program(GREEDY, "limits.memory_mib = 100"))
        crash = until(self.crashes, "the crash", 60)[-1]
        self.assert_crash(crash, out_of_memory=True, signal=9, last_lines=["loading"])

    def test_the_last_lines_of_a_flood_are_kept_and_a_secret_that_was_cut_is_masked(self) -> None:
        write(secret := self.folders.home / "key", "a-long-secret")
        with open(secret) as typed:
            code, _, text = run_program(self.folders, "var", "set", "KEY", "--for", "shop", "--node", "web", "--yes", *self.at,
                                        stdin=typed)
        self.assertEqual(code, 0, text)
        self.deploy({"main.py": TALKATIVE, "service.toml": 'vars = { KEY = "KEY" }'})
        self.web.rpc("shop/talk")
        lines = until(self.crashes, "the crash", 60)[0]["last_lines"]
        self.assertEqual((lines[-3], lines[-1]), ("line 8999", "***"))

    def test_the_text_of_an_application_does_not_make_it_out_of_memory(self) -> None:
        failing = HOSTED + "\n    async def initialize(self):\n        raise OSError('the cache used too much memory')\n"
        self.deploy({"main.py": failing}, works=False)
        self.assertIn("used too much memory", self.crashes()[0]["reason"])
        self.assert_crash(self.crashes()[0], out_of_memory=False)

    def test_a_mistyped_name_is_an_error(self) -> None:
        self.deploy(program(STEADY))
        until(lambda: any(row["name"] == "shop" for row in self.ctl.get("/services").json["services"]), "ctl lists it", 60)
        self.assertEqual(self.cli("crashes", "shop"), (0, "0 crashes of shop\n"))
        code, text = self.cli("crashes", "shopp")
        self.assertNotEqual(code, 0)
        self.assertRegex(text, r"(?s)no service shopp.*did you mean shop")

    def test_every_format_says_how_many_crashes_are_not_listed(self) -> None:
        self.assertEqual(self.web.stop(), 0)
        kept = {"folder": "shop", "number": 31, "at": "2026-01-01T00:00:00Z", "reason": "it exited"}
        write(self.folders.state / f"nodes/{self.web.port}/crashes.json", json.dumps({"crashes": [kept]}))
        (self.folders.state / f"nodes/{self.web.port}/crashes.json").chmod(0o600)
        self.web.args[self.web.args.index("--port") + 1] = self.web.port
        self.web.start()
        until(self.crashes, "the node is back", 60)
        for output in "table", "csv", "ndjson":
            self.assertIn("that are not listed: 30\n", self.cli("crashes", "shop", "-o", output)[1])

    def test_usage_includes_child_processes(self) -> None:
        self.deploy(program(BUSY_CHILD))

        def peak(query: str, series: str) -> float:
            usage = self.ctl.get("/services/shop/usage?" + query, "viewer").json
            self.assertEqual({row["node_id"]: row["outcome"] for row in usage["nodes"]}, {"ctl": "ok", "web": "ok"})
            for copy in usage["copies"]:
                self.assertEqual((copy["node_id"], len(copy[series])), ("web", usage["steps"]))
            return max((value or 0 for copy in usage["copies"] for value in copy[series]), default=0)

        for query in "seconds=60", "seconds=86400":
            until(lambda q=query: peak(q, "memory_bytes") > 80 * 2**20 and 2 < peak(q, "cpu_percent") < 150,
                  "the child's use", 60)
        self.assertEqual(self.ctl.get("/services/system/usage").json["copies"], [], "it has no process of its own")
        self.assertEqual(self.ctl.get("/services/shop/usage?seconds=86401").status, 400)


if __name__ == "__main__":
    main()
