"""A small repository with the project's ./run and tools, in which nothing is compiled."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
TESTS = {"quick": "api", "lint": "slow", "a": "slow", "a.more": "machines", "b": "slow", "b.more": "slow", "old": "releases"}
AREAS = """
always = "lint"
parts = { tsan = 600 }
sources = { b = "b/*_test.cpp" }
area.a = { paths = "a/*", suites = "a a.*" }
area.b = { paths = "b/*", suites = "b part:tsan b.more" }
area.core = { paths = "core/*", suites = "b.more", wide = true }
area.texts = { paths = "*.md *.sh", suites = "" }
"""
# Replaces the last line of ./run, so that nothing is installed or compiled.
STAND_INS = """
usual_tree() { if [ -d build/release ]; then echo release; else echo quick; fi; }
bootstrap() { :; }; configure() { :; }; build() { :; }
part_web() { echo web >>build/ran; }; part_tidy() { echo tidy >>build/ran; }; part_tsan() { echo tsan >>build/ran; }
ALL_PARTS="web program slow tsan"
SECONDS=$1
main test "${@:2}"
"""


class Repository(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        shutil.copytree(ROOT / "tools", self.root / "tools")
        self.append("run", (ROOT / "run").read_text().removesuffix('main "$@"\n') + STAND_INS)
        self.append(".gitignore", "build\ntools\n")
        self.append("tests/schedule/areas.toml", AREAS)
        self.append("tests/schedule/expected_skips.txt", "no IPv6\n")
        self.append("tests/schedule/inputs.toml", 'unused = [{ paths = "a/*", by = "web slow tsan" }]')
        for name, label in TESTS.items():
            self.add_test(name, label)
        self.git("init", "-q")
        self.commit("a/x", "b/x_test.cpp", "core/x")
        self.base = self.git("rev-parse", "HEAD").strip()

    def append(self, name: str, text: str) -> None:
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        with open(self.root / name, "a", encoding="utf-8") as file:
            file.write(text)

    def add_test(self, name: str, label: str) -> None:
        self.append(f"{name}.sh", f"echo {name} >>../ran; test ! -e ../{name}.fails\n")
        self.append("build/quick/CTestTestfile.cmake", f"add_test({name} /bin/sh {self.root}/{name}.sh)\n"
                    f"set_tests_properties({name} PROPERTIES LABELS {label} SKIP_RETURN_CODE 77 COST 100 PROCESSORS 2)\n")

    def git(self, *words: str) -> str:
        return subprocess.check_output(["git", "-c", "user.name=t", "-c", "user.email=t@example.com", *words],
                                       cwd=self.root, text=True)

    def commit(self, *names: str) -> None:
        for name in names:
            self.append(name, "\n")
        self.git("add", ".")
        self.git("commit", "-q", "-m", "Change")

    def output(self, *command: str, code: int = 0) -> str:
        done = subprocess.run(command, cwd=self.root, capture_output=True, text=True, check=False, timeout=120,
                              env=os.environ | {"P2P_CI_BASE": self.base})
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout

    def ran(self) -> list[str]:
        return (self.root / "build/ran").read_text().split()
