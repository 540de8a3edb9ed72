"""A rollout answers for all copies of its version until it ends, and a machine that boots does not run a rejected one."""

import concurrent.futures
import os
import pathlib
import signal
import subprocess
import unittest

from testbed.network.machines import NetworkCase, cluster
from testbed.wire import until

# Each start appends "VERSION PID" to the file HOST.starts. Except for version one, it lasts for as long as HOST.hold exists.
START = """import os, pathlib, socket, time
home = pathlib.Path("{folder}")
with open(home / (socket.gethostname() + ".starts"), "a") as file:
    print("{version}", os.getpid(), file=file)
"""
HOLD = """while "{version}" != "one" and (home / (socket.gethostname() + ".hold")).exists():
    time.sleep(0.1)
"""
SERVICE = """import asyncio
from service_framework import BaseService, service_method

class Run(BaseService):
    async def initialize(self) -> None:
        while "{version}" != "one" and (home / (socket.gethostname() + ".hold")).exists():
            await asyncio.sleep(0.1)
"""
CRASHING_TASK = """        self.spawn(self.consume())

    async def consume(self) -> None:
        raise ValueError("no queue")
"""
MIGRATED_DATA = """        if (home / "migrated").exists():
            asyncio.get_running_loop().call_later(2, os._exit, 1)
"""
BROKEN_ON_WEB2 = """
    @service_method(public=True)
    async def price(self) -> int:
        return 1 // (socket.gethostname() != "web2")
"""
IN_PROCESS = "#include <p2p/service.hpp>\nclass Run : public p2p::BaseService {};\nEXPORT_SERVICE(Run)\n"
PROGRAM = """import http.server
http.server.HTTPServer(("", int(os.environ["PORT"])), http.server.SimpleHTTPRequestHandler).serve_forever()
"""
SETTINGS = 'timeouts.start = "120s"\n'
PROGRAM_SETTINGS = SETTINGS + '[program]\nrun = ["python3", "web.py"]\nport = "auto"\nlinger = "0s"\n'


class RolloutCrashes(NetworkCase):
    def setUp(self) -> None:
        self.net = self.enterContext(cluster("ctl", "web1", "web2"))
        self.ctl, self.first = self.net["ctl"], self.net["web1"]
        for name in ("web1", "web2"):
            self.file(name, "starts").touch()
            self.file(name, "starts").chmod(0o666)

    def file(self, machine: str, kind: str) -> pathlib.Path:
        return self.net.folder / f"{machine}.{kind}"

    def starts(self, machine: str) -> list[tuple[str, int]]:
        return [(line.split()[0], int(line.split()[1])) for line in self.file(machine, "starts").read_text().splitlines()]

    def logs(self) -> str:
        return "\n\n".join(each.text()[-3000:] for each in self.net.all.values())

    def deploy_words(self, version: str, is_program: bool = False) -> tuple[object, ...]:
        (folder := self.ctl.home / "shop").mkdir(exist_ok=True)
        source = START + (HOLD + PROGRAM if is_program else SERVICE)
        (folder / ("web.py" if is_program else "main.py")).write_text(source.format(folder=self.net.folder, version=version))
        (folder / "service.toml").write_text(PROGRAM_SETTINGS if is_program else SETTINGS)
        return "deploy", folder, "--node", "web1,web2", "--batch", "1", "--healthy-for", "0s"

    def begin_second_batch(self, is_program: bool = False) -> "subprocess.Popen[bytes]":
        """Version two has passed on web1, and is starting on web2."""
        self.ctl.run(*self.deploy_words("one", is_program))
        self.file("web2", "hold").touch()
        command = self.ctl.beside(*self.deploy_words("two", is_program))
        until(lambda: self.starts("web2")[-1][0] == "two", self.logs, 60)
        return command

    def crash_first_copy(self) -> None:
        crashed = self.starts("web1")[-1]
        os.kill(crashed[1], signal.SIGKILL)
        until(lambda: self.starts("web1")[-1] != crashed, self.logs, 60)

    def rollout(self) -> dict:
        return self.ctl.json("deploy", "ls", "shop")["rollout"]

    def end_rollout(self) -> dict:
        self.file("web2", "hold").unlink()
        until(lambda: self.rollout()["status"] != "running", self.logs, 90)
        return self.rollout()

    def assert_rolled_back(self, rollout: dict) -> None:
        self.assertEqual(rollout["status"], "rolled_back", self.logs())
        self.assertIn("web1: ", rollout["error"])
        self.assertEqual(self.starts("web1")[-1][0], "one")

    def test_a_crashed_task_fails_the_rollout_at_the_first_machine(self) -> None:
        self.ctl.run(*self.deploy_words("one"))
        words = self.deploy_words("two")[:-1]
        main = self.ctl.home / "shop/main.py"
        main.write_text(main.read_text() + CRASHING_TASK)
        self.assertIn("its task consume has crashed", self.ctl.ran(*words, "5s").stdout)
        self.assert_rolled_back(self.rollout())
        self.assertEqual([version for version, _ in self.starts("web2")], ["one"])

    def test_the_command_names_the_machine_of_an_earlier_batch(self) -> None:
        self.ctl.run(*self.deploy_words("one"))
        self.file("web2", "hold").touch()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            command = pool.submit(self.ctl.ran, *self.deploy_words("two"))
            until(lambda: self.starts("web2")[-1][0] == "two", self.logs, 60)
            self.crash_first_copy()
            self.assert_rolled_back(self.end_rollout())
            self.assertIn("step 1  web1 failed: ", command.result().stdout)

    def test_a_service_does_not_move_to_a_drained_machine_unasked(self) -> None:
        folder = self.deploy_words("one")[1]
        self.ctl.run("deploy", folder, "--node", "web2", "--healthy-for", "0s")
        self.ctl.run("drain", "web1")
        move = "deploy", folder, "--node", "web1", "--healthy-for", "0s", "--accept", "removal:shop"
        self.assertIn("--accept outage:shop", self.ctl.run(*move, code=1))
        self.assertEqual(self.starts("web1"), [])
        self.assertIn("only on drained machines", self.ctl.run(*move, "--accept", "outage:shop", code=7))

    def test_a_program_that_crashes_in_an_earlier_batch_fails_the_rollout(self) -> None:
        command = self.begin_second_batch(is_program=True)
        self.crash_first_copy()
        self.assert_rolled_back(self.end_rollout())
        self.assertEqual(command.wait(30), 7)

    def test_a_service_that_crashes_while_there_is_no_writer_fails_the_rollout(self) -> None:
        self.begin_second_batch()
        self.ctl.stop(signal.SIGKILL)
        self.crash_first_copy()
        self.file("web2", "hold").unlink()
        self.ctl.start("coordinator")
        self.file("web2", "hold").touch()
        self.assert_rolled_back(self.end_rollout())

    def test_a_restart_of_a_node_in_an_earlier_batch_is_no_crash(self) -> None:
        self.begin_second_batch()
        for how in (signal.SIGTERM, signal.SIGKILL):
            self.first.stop(how)
            self.assertEqual(self.boot(), "two")
        self.assertEqual(self.end_rollout()["status"], "done", self.logs())
        self.assertEqual([version for version, _ in self.starts("web1")], ["one", "two", "two", "two"])

    def test_a_crash_of_a_node_with_the_version_in_its_process_fails_the_rollout(self) -> None:
        (folder := self.ctl.home / "shop").mkdir()
        (folder / "main.cpp").write_text(IN_PROCESS)
        self.ctl.run("deploy", folder, "--node", "web1,web2", "--batch", "1", "--healthy-for", "12s", "--detach")
        until(lambda: self.rollout()["step"] == 2, self.logs, 300)
        self.first.stop(signal.SIGKILL)
        self.first.start("worker")
        until(lambda: self.rollout()["status"] != "running", self.logs, 300)
        self.assertIn("web1: the node went down", self.rollout()["error"])

    def test_a_rollback_after_a_refused_deploy_is_refused_once(self) -> None:
        for version in ("one", "two"):
            self.ctl.run(*self.deploy_words(version))
        words = self.deploy_words("three")
        (self.ctl.home / "shop/service.toml").write_text("limits.memory_mb = 5\n")
        for refused in words, ("deploy", "missing/shop"), ("deploy", "shopp"), ("deploy", "shop", "--node", ""):
            self.ctl.run(*refused, code=2)
            self.assertIn("reported no change", self.ctl.run("deploy", "rollback", "shop", "--yes", code=1))
        self.assertEqual(self.starts("web1")[-1][0], "two")
        self.ctl.run("deploy", "rollback", "shop", "--yes")
        self.assertEqual(self.starts("web1")[-1][0], "one")

    def test_an_account_without_a_cache_folder_gets_the_same_refusal(self) -> None:
        for version in ("one", "two"):
            self.ctl.run(*self.deploy_words(version))
        homeless = {"XDG_CACHE_HOME": "/nonexistent"}
        self.ctl.run("deploy", "shop", "--node", "", code=2, env=homeless)
        self.assertIn("reported no change", self.ctl.run("deploy", "rollback", "shop", "--yes", code=1, env=homeless))

    def test_a_rollback_after_a_pending_deploy_of_unchanged_files_is_refused(self) -> None:
        for version in ("one", "two"):
            self.ctl.run(*self.deploy_words(version))
        self.switch_off()
        self.ctl.run(*self.deploy_words("two"), code=7)
        self.ctl.run("deploy", "rollback", "shop", "--yes", code=1)
        self.assertEqual(self.starts("web2")[-1][0], "two")

    def test_a_rollback_fails_if_its_version_crashes_soon_after_the_start(self) -> None:
        words = self.deploy_words("one")[:-1]
        main = self.ctl.home / "shop/main.py"
        main.write_text(main.read_text() + MIGRATED_DATA)
        self.ctl.run(*words, "0s")
        self.ctl.run(*self.deploy_words("two")[:-1], "6s")
        (self.net.folder / "migrated").touch()
        self.ctl.run("deploy", "rollback", "shop", "--yes", code=7)

    def test_a_rollback_to_a_drained_machine_is_refused(self) -> None:
        folder = self.deploy_words("one")[1]
        self.ctl.run("deploy", folder, "--node", "web1", "--healthy-for", "0s")
        self.ctl.run("deploy", folder, "--node", "web2", "--healthy-for", "0s", "--accept", "removal:shop")
        self.ctl.run("drain", "web1")
        self.assertIn("p2p_admin resume web1", self.ctl.run("deploy", "rollback", "shop", "--yes", code=1))
        self.assertTrue((self.net["web2"].home / "services/shop").exists())

    def test_a_copy_whose_method_always_fails_is_no_substitute(self) -> None:
        words = self.deploy_words("one")
        main = self.ctl.home / "shop/main.py"
        main.write_text(main.read_text() + BROKEN_ON_WEB2)
        self.ctl.run(*words)
        self.ctl.run("drain", "web1", "--dry-run")

        def is_refused() -> bool:
            for _ in range(10):
                self.ctl.ran("call", "shop.price", "--node", "web2")
            return "--accept outage:shop" in self.ctl.ran("drain", "web1", "--dry-run").stderr

        until(is_refused, self.logs, 60)
        self.ctl.run("drain", "web2")

    def test_the_first_rollout_of_a_slow_service_is_no_problem(self) -> None:
        self.file("web1", "hold").touch()
        self.ctl.run(*self.deploy_words("two"), "--detach")
        until(lambda: self.starts("web1"), self.logs, 60)
        for machine in self.ctl, self.first:
            machine.run("status", "--check")

    def switch_off(self) -> None:
        self.first.stop()
        until(lambda: "web1" not in self.ctl.nodes(), self.logs)

    def boot(self) -> str:
        """Starts the node of web1, and returns the first version that it starts."""
        before = len(self.starts("web1"))
        self.first.start("worker")
        return until(lambda: self.starts("web1")[before:], self.logs, 30)[0][0]

    def test_a_booting_machine_starts_the_current_version_or_without_an_answer_its_own(self) -> None:
        for version in ("one", "two"):
            self.ctl.run(*self.deploy_words(version))
        self.switch_off()
        rollback = self.ctl.ran("deploy", "rollback", "shop")
        self.assertEqual(self.starts("web2")[-1][0], "one", rollback)
        self.assertEqual(self.boot(), "one", self.logs())

        self.switch_off()
        self.ctl.ran("deploy", "rm", "shop", "--yes")
        self.net.unplug("web1")
        self.assertEqual(self.boot(), "one")

        self.first.stop()
        self.net.unplug("web1", out=False)
        self.first.start("worker")
        until(lambda: not (self.first.home / "services/shop").exists(), self.logs, 60)
        self.assertEqual([version for version, _ in self.starts("web1")], ["one", "two", "one", "one"], self.logs())


if __name__ == "__main__":
    unittest.main()
