"""Virtual environments are removed when nothing needs them, and no sooner. Two nodes share one state directory."""

import shutil
import subprocess
import unittest

from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.local.node import PROGRAM, Node, environment
from testbed.wire import LOOP, until
from testbed.word_wheel import word_wheel

SOURCE = """import word
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True)
    async def ask(self) -> int:
        return word.WORD
"""
REMOVED = "removed the Python environment"


class UnusedEnvironments(ClusterCase):
    def setUp(self):
        super().setUp()
        self.index, self.venv = self.folders.path / "index", self.folders.state / "venv"
        self.index.mkdir()
        self.env = {**QUICK, "PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(self.index)}
        self.c1 = self.node("coordinator", "c1")
        self.w1 = self.node("worker", "w1")
        self.wait_all_see([self.c1, self.w1])

    def node(self, role, name, port=0):
        services = self.folders.path / name
        services.mkdir(exist_ok=True)
        flags = ["--state-dir", self.folders.state, "--services-dir", services, "--node-id", name]
        flags += ["--coord", f"{LOOP}:{self.c1.port}"] if role == "worker" else []
        node = Node(role, folders=self.folders, flags=False, args=flags, port=port, env=self.env)
        self.addCleanup(node.close)
        return node

    def stop(self):
        for node in self.w1, self.c1:
            node.stop()

    def start(self):
        self.c1 = self.node("coordinator", "c1", self.c1.port)
        self.w1 = self.node("worker", "w1", self.w1.port)
        self.wait_all_see([self.c1, self.w1])

    def launch(self, *words):
        return subprocess.Popen([str(PROGRAM), *map(str, words), "--coord", f"{LOOP}:{self.c1.port}"], text=True,
                                env=environment(self.folders, P2P_STATE_DIR=str(self.folders.state)),
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def cli(self, *words):
        process = self.launch(*words)
        output, _ = process.communicate(timeout=300)
        self.assertEqual(process.returncode, 0, output + self.logs())

    def logs(self):
        return "\n".join(node.log()[-3000:] for node in (self.c1, self.w1))

    def write(self, folder, version):
        name, content = word_wheel(version)
        (self.index / name).write_bytes(content)
        folder.mkdir(exist_ok=True)
        (folder / "requirements.txt").write_text(f"word=={version}\n")
        (folder / "main.py").write_text(SOURCE)
        return folder

    def deploy(self, version, *options):
        self.cli("deploy", self.write(self.folders.path / "shop", version), "--yes", "--batch", "100%", "--healthy-for", "0s",
                 *options)

    def versions(self):
        return sorted(int(found.name.split("-")[1].split(".")[0]) for folder in self.venv.iterdir() if not folder.is_symlink()
                      for found in folder.glob("lib/*/site-packages/word-*.dist-info"))

    def wait_versions(self, *wanted):
        def there():
            try:
                return self.versions() == list(wanted)
            except FileNotFoundError:
                return False

        until(there, lambda: f"{wanted}, not {self.versions()}\n{self.logs()}", 180)

    def test_only_what_a_version_a_process_or_a_folder_needs_stays(self):
        by_hand = self.write(self.folders.path / "w1" / "by_hand", 100)
        self.w1.wait_call("by_hand/ask", wanted=100, seconds=180)
        self.cli("service", "disable", "by_hand", "--node", "w1", "--yes")
        self.deploy(1)
        shell = self.launch("shell", "c1", "--in", "shop")
        self.addCleanup(shell.kill)
        print("echo started", file=shell.stdin, flush=True)
        self.assertEqual(shell.stdout.readline(), "started\n")
        for version in range(2, 8):
            self.deploy(version)
        self.deploy(8, "--canary", "--node", "w1")
        self.wait_versions(1, 4, 5, 6, 7, 8, 100)
        self.assertEqual(shell.communicate("python3 -c 'import word; print(word.WORD)'\n", timeout=60)[0], "1\n")
        self.wait_versions(4, 5, 6, 7, 8, 100)
        until(lambda: (self.c1.log() + self.w1.log()).count(REMOVED) == 3, self.logs)

        shutil.rmtree(self.index)
        self.stop()
        interrupted = self.venv / f".removed-{'0' * 32}"
        (interrupted / "lib").mkdir(parents=True)
        self.c1 = self.node("coordinator", "c1", self.c1.port)
        until(lambda: not interrupted.exists(), self.logs, 120)
        self.assertEqual(self.versions(), [4, 5, 6, 7, 8, 100], "a stopped node keeps its needs")
        self.w1 = self.node("worker", "w1", self.w1.port)
        self.wait_all_see([self.c1, self.w1])
        self.w1.wait_call("shop/ask", wanted=8)
        for version in 7, 6, 5, 4:
            shop = self.c1.get("/deployments/shop").json
            self.cli("deploy", "rollback", "shop", "--yes", "--to", shop["package" if shop["canaries"] else "previous"])
            self.w1.wait_call("shop/ask", wanted=version)

        self.cli("deploy", "rm", "shop", "--yes")
        self.wait_versions(100)
        self.cli("service", "enable", "by_hand", "--node", "w1", "--yes")
        self.w1.wait_call("by_hand/ask", wanted=100)
        shutil.rmtree(by_hand)
        until(lambda: all(path.name == "lock" or path.suffix == ".json" for path in self.venv.iterdir()),
              lambda: f"{list(self.venv.iterdir())}\n{self.logs()}", 120)

    def test_that_of_a_failed_release_command_lasts_as_long_as_the_command(self):
        folder, flag = self.write(self.folders.path / "shop", 1), self.folders.path / "started"
        command = f"touch {flag}; while [ -e {flag} ]; do sleep 0.2; done; python3 -c 'import word; exit(40 + word.WORD)'"
        (folder / "service.toml").write_text(f'[program]\nrun = ["sleep", "999"]\nrelease = ["sh", "-c", "{command}"]\n')
        other = self.write(self.folders.path / "c1" / "other", 2)
        deploy = self.launch("deploy", folder, "--yes")
        self.addCleanup(deploy.kill)
        until(flag.exists, self.logs, 180)
        self.c1.wait_call("other/ask", wanted=2, seconds=180)
        shutil.rmtree(other)
        self.wait_versions(1)
        flag.unlink()
        self.assertRegex(deploy.communicate(timeout=60)[0], r"(status|code) 41")
        self.wait_versions()

    def test_environments_of_release_1_4_stay_while_a_version_of_that_time_is_kept(self):
        self.deploy(1)
        self.deploy(2)
        self.stop()
        for path in list(self.venv.iterdir()):  # release 1.4.0 leaves neither links nor records
            if path.is_symlink() or path.suffix == ".json":
                path.unlink()
        shutil.rmtree(self.index)
        self.index.mkdir()
        self.start()
        by_hand = self.write(self.folders.path / "c1" / "by_hand", 100)
        self.c1.wait_call("by_hand/ask", wanted=100, seconds=180)
        (by_hand / "requirements.txt").write_text("missing\n")
        self.c1.wait_log("No matching distribution", 180)
        other = self.write(self.folders.path / "c1" / "other", 101)
        self.c1.wait_call("other/ask", wanted=101, seconds=180)
        shutil.rmtree(other)
        self.wait_versions(1, 2, 100)  # by_hand still runs with the requirements that it had
        self.cli("deploy", "rollback", "shop", "--yes")
        self.w1.wait_call("shop/ask", wanted=1)

        earlier_node = self.folders.state / "nodes" / "1"
        earlier_node.mkdir(0o700)
        self.cli("deploy", "rm", "shop", "--yes")
        for node in self.c1, self.w1:
            node.wait_log(f"the node of {earlier_node} has not recorded", 120)
        self.assertEqual(self.versions(), [1, 2, 100])
        earlier_node.rmdir()
        self.wait_versions(100)


if __name__ == "__main__":
    unittest.main()
