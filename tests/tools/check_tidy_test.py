"""tools/check_tidy.py on a small repository."""

import json
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

TOOL = pathlib.Path(__file__).resolve().parents[2] / "tools/check_tidy.py"
CONFIG = "Checks: '-*,bugprone-infinite-loop'\nWarningsAsErrors: '*'\n"


def endless(name):
    return f"inline void {name}() {{ int i = 0; while (i < 1) {{}} }}\n"


class CheckTidy(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        commands = [{"file": f"{self.root}/src/{name}", "command": f"c++ -std=c++20 -o src.dir/{name}.o -c {name}"}
                    for name in ("a.cpp", "a_test.cpp")]
        self.git("init", "-q")
        self.commit({".clang-tidy": CONFIG, "build/compile_commands.json": json.dumps(commands), "src/a.cpp": endless("old")})

    def git(self, *words):
        author = ["-c", "user.name=t", "-c", "user.email=t@example.com"]
        return subprocess.check_output(["git", *author, *words], cwd=self.root, text=True)

    def commit(self, additions):
        for name, text in additions.items():
            (self.root / name).parent.mkdir(exist_ok=True)
            with open(self.root / name, "a", encoding="utf-8") as file:
                file.write(text)
        self.git("add", ".")
        self.git("commit", "-q", "-m", "Change")

    def check(self):
        done = subprocess.run([sys.executable, TOOL, "build"], cwd=self.root, capture_output=True, text=True, check=False)
        return done.returncode, done.stdout

    def test_old_lines_of_a_changed_file_are_not_reported(self):
        self.commit({"src/a.cpp": "int fine;\n"})
        self.assertEqual(self.check()[0], 0)

    def test_a_fresh_clone_has_all_recent_commits_checked(self):
        self.commit({"src/a_test.cpp": endless("in_test"), "src/a.hpp": endless("in_header")})
        self.commit({"src/a.cpp": "int fine;\n"})
        self.git("update-ref", "refs/remotes/origin/main", "HEAD")
        code, out = self.check()
        self.assertEqual(code, 1, out)
        self.assertRegex(out, r"a_test.cpp:1:\d+: error")
        self.assertRegex(out, r"a.hpp:1:\d+: error")

    def test_files_that_do_not_compile_together_are_checked_apart(self):
        self.commit({"src/a.cpp": "static int same;\n", "src/a_test.cpp": "static int same;\n"})
        self.assertEqual(self.check()[0], 0)

    def test_a_file_that_is_not_compiled_is_named(self):
        self.commit({"src/b.cpp": "int fine;\n"})
        self.assertRegex(self.check()[1], "not checked.*src/b.cpp")


if __name__ == "__main__":
    if shutil.which("clang-tidy-19") is None:
        print("clang-tidy-19 is not installed")
        sys.exit(77)
    unittest.main()
