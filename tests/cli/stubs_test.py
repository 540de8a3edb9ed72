"""stubs: what mypy and tsc make of them, where the methods come from, and how the file is written."""

import os
import pathlib
import shutil
import subprocess
import sys
import unittest

from session import CliCase, environment, run
from testbed.local.node import Folders, Node, main
from testbed.wire import LOOP, until
from type_checkers import PYTHON_PATH, check_python, check_typescript, reveal_errors

SAMPLES = pathlib.Path(__file__).parent / "stubs"
SHOP = (SAMPLES / "shop.py").read_text()
PYTHON = ("stubs", "--lang", "python")
TEMPLATE_CALLER = """from p2p_stubs import BaseService
async def greet(service: BaseService) -> str:
    first, second = await service.proxy.in_python.greet(), await service.proxy.in_node.greet()
    print(first["greting"])  # wrong
    print(second["greting"])  # wrong
    return first["greeting"] + second["node_id"]
"""


def named(name):
    return SHOP.replace("(BaseService):\n", f"(BaseService):\n    SERVICE_NAME = '{name}'\n")


class FromCluster(CliCase):
    """Only the worker runs the shop."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.place = cls.node.folders.path
        legacy = named("kiosk").replace("from service_framework", "from layers.service")
        cls.worker = cls.add_worker(till=named("shop"), old=legacy)
        for name in ("shop", "old"):
            cls.node.wait_call(f"{name}/order", {"lines": [{"item": "tea"}]})

    @classmethod
    def add_worker(cls, **services):
        folders = Folders()
        cls.addClassCleanup(folders.close)
        for name, text in services.items():
            folders.put(name, {"main.py": text})
        worker = Node("worker", folders=cls.node.folders, flags=False, args=[
            "--coord", f"{LOOP}:{cls.node.port}", "--state-dir", cls.node.folders.state, "--services-dir", folders.services])
        cls.addClassCleanup(worker.close)
        worker.services = folders.services
        return worker

    def test_all_nodes_and_the_folders_give_the_same_file(self):
        words = (*PYTHON, "--client", "--out", "same.py", "-o", "json")
        self.assertEqual(self.works(*words, "--dir", self.worker.services).json["services"], ["kiosk", "old", "shop", "system"])
        for node in (self.node, self.worker):
            self.works(*words, "--check", "--coord", f"{LOOP}:{node.port}")

    def test_mypy_finds_the_mistakes_and_the_rest_runs(self):
        self.works(*PYTHON, "shop", "system")
        self.works(*PYTHON, "--client", "shop", "system")
        for name in ("service.py", "client.py"):
            shutil.copy(SAMPLES / name, self.place)
        reveal_errors(self.place / "p2p_client_stubs.py")
        check_python(self, self.place, "service.py", "client.py")
        env = environment(self.node.folders, PYTHONPATH=PYTHON_PATH, P2P_COORD=f"{LOOP}:{self.node.port}",
                          P2P_API_TOKEN=self.node.token())
        subprocess.run([sys.executable, "-B", "client.py"], cwd=self.place, env=env, check=True, timeout=120)
        self.node.folders.put("caller", {"main.py": (SAMPLES / "service.py").read_text(),
                                         "p2p_stubs.py": (self.place / "p2p_stubs.py").read_text()})
        self.node.wait_call("caller/health_check")
        self.assertEqual(self.node.call("caller/right")["lines"], [{"item": "tea", "count": 1, "tags": []}])

    def test_new_services_pass_mypy_and_declare_their_results(self):
        for language in ("python", "node"):
            self.works("new", "service", f"in_{language}", "--lang", language, "--dir", "new")
        folder = self.place / "new/in_python"
        self.works(*PYTHON, "--dir", "new", "--out", folder)
        (folder / "caller.py").write_text(TEMPLATE_CALLER)
        check_python(self, folder, "caller.py", "main.py")

    def test_only_a_deployment_that_should_run_is_expected(self):
        source = self.place / "counter"
        source.mkdir()
        (source / "main.py").write_text(named("desk"))
        self.works("deploy", source, "--node", self.worker.id, "--yes")
        self.node.wait_call("desk/health_check")
        until(lambda: "DeskSellResult" in self.works(*PYTHON, "--out", "-").out, "it has its own name", 60)
        self.works("deploy", "rm", "counter", "--yes")
        until(lambda: "DeskSellResult" not in self.works(*PYTHON, "--out", "-").out, "it is gone", 60)

    def test_tsc_finds_the_mistakes(self):
        self.works("stubs", "--lang", "typescript", "shop", "system")
        shutil.copy(SAMPLES / "service.ts", self.place)
        check_typescript(self, self.place, "service.ts")

    def test_versions_that_differ_and_services_that_are_down_are_reported(self):
        """Runs last, because it leaves a node that is off."""
        words = (*PYTHON, "--out", "down.py")
        other = self.add_worker(shop=SHOP.replace("last: int", "last: str"), lone=SHOP, broken="raise ValueError")
        until(lambda: "broken (failed)" in self.cli(*PYTHON, "--out", "-").err, "the failure is known", 60)
        self.assertEqual(self.cli(*words).code, 3)
        self.assertFalse((self.place / "down.py").exists())
        self.node.wait_call("lone/health_check")
        until(lambda: "shop: differs between nodes" in self.works(*words, "--exclude", "broken").err, "both are known", 60)
        self.assertNotIn("differs", self.works(*words, "--exclude", "broken", "--cluster", "--dir", other.services / "shop").err)
        other.signal()
        other.wait()
        until(lambda: other.id in self.cli(*words, "--exclude", "broken").err, "the node that is off is named", 60)
        self.assertNotEqual(self.cli(*words, "lone").code, 0)


class FromFolders(unittest.TestCase):
    def setUp(self):
        self.folders = Folders()
        self.addCleanup(self.folders.close)
        self.folders.put("shop", {"main.py": SHOP})
        self.file = self.folders.path / "p2p_stubs.py"

    def stubs(self, code, *words):
        done = run(self.folders, *PYTHON, "--dir", "services", *words)
        self.assertEqual(done.code, code, done)
        return done

    def test_check_notices_a_changed_method_and_writes_nothing(self):
        self.assertIn("missing", self.stubs(1, "--check").out)
        self.assertFalse(self.file.exists())
        self.stubs(0)
        before = self.file.read_text()
        (self.folders.services / "shop/main.py").write_text(SHOP.replace("last: int", "last: str"))
        self.assertIn("outdated", self.stubs(1, "--check").out)
        self.assertEqual(self.file.read_text(), before)
        self.stubs(0)
        self.assertIn("last: str", self.file.read_text())

    def test_a_file_from_windows_is_current_and_stays_as_it_is(self):
        text = self.stubs(0, "system", "--out", "-").out.replace("\n", "\r\n")
        for encoding in ("utf-8-sig", "utf-16"):
            self.file.write_bytes(text.encode(encoding))
            self.stubs(0, "system", "--check")
            self.stubs(0, "system")
            self.assertEqual(self.file.read_bytes(), text.encode(encoding))

    def test_only_a_generated_file_is_replaced(self):
        self.file.symlink_to("services/shop/main.py")
        os.mkfifo(self.folders.path / "pipe")
        for path in ("services/shop/main.py", self.file, "pipe"):
            self.assertIn("was not generated", self.stubs(2, "system", "--out", path).err)
        self.assertEqual(self.file.read_text(), SHOP)

    def test_a_link_and_the_mode_are_kept(self):
        self.stubs(0, "system", "--out", "home")
        self.file.symlink_to("home/p2p_stubs.py")
        self.file.chmod(0o640)
        self.stubs(0)
        self.assertIn("ShopSellResult", (self.folders.home / "p2p_stubs.py").read_text())
        self.assertEqual(self.file.stat().st_mode & 0o777, 0o640)

    def test_service_toml_decides_which_methods_exist_and_which_the_client_gets(self):
        settings = "[methods.sell]\nenabled = false\n[methods.order]\npublic = false\n[methods.internal]\npublic = true\n"
        self.folders.put("other", {"main.py": SHOP, "service.toml": settings})
        for words, wanted in (((), ["order", "internal"]), (("--client",), ["internal"])):
            text = self.stubs(0, "other", "--out", "-", *words).out
            self.assertEqual([name for name in ("sell", "order", "internal") if f" {name}: " in text], wanted)

    def test_a_service_that_cannot_be_read_is_an_error(self):
        self.stubs(5, "shpo")
        self.assertIn("contains no service", self.stubs(2, "--dir", "home").err)
        self.folders.put("broken", {"main.py": "raise ValueError('no luck')"})
        self.folders.put("twin", {"main.py": named("shop")})
        self.assertIn("no luck", self.stubs(2).err)
        self.assertIn("twin", self.stubs(2, "--exclude", "broken").err)
        self.assertFalse(self.file.exists())
        self.assertEqual(self.stubs(0, "--exclude", "broken,twin", "-o", "json").json["services"], ["shop", "system"])


if __name__ == "__main__":
    main()
