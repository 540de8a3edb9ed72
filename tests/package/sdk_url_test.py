"""The SDK and the Python client from the URL of the repository: pip and CMake's FetchContent, both from a local clone."""

import os
import re
import shutil
import subprocess
import unittest

from testbed import ROOT, TREE
from testbed.local.installed import CPP_SERVICE, add_and_run_cpp_test, put, run, temporary_folder

PROJECT = """cmake_minimum_required(VERSION 3.25)
project(mine CXX)
include(FetchContent)
FetchContent_Declare(p2p GIT_REPOSITORY {url} GIT_TAG main)
FetchContent_MakeAvailable(p2p)
p2p_add_service(greeter main.cpp)
"""
TYPED = """from service_framework import BaseService
class Run(BaseService):
    async def greet(self) -> int:
        return self.node_id
"""
TYPED_CLIENT = """from p2p_client import AsyncCluster, Cluster
def code() -> str:
    return Cluster().run("true", role="worker")[0].exit_code
async def limit() -> None:
    await AsyncCluster().run("true", timeout="5s")
"""


class FromUrl(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        """A repository with the files as they are now, committed or not."""
        repository = temporary_folder(cls) / "p2p_admin"
        files = subprocess.run([ROOT / "tools/files.sh", "*"], check=True, capture_output=True).stdout.split(b"\0")
        for name in map(os.fsdecode, filter(None, files)):
            path = repository / name
            path.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(ROOT / name, path, follow_symlinks=False)
        git = ("git", "-C", repository, "-c", "user.name=test", "-c", "user.email=test@localhost")
        run("git", "init", "-q", "-b", "main", repository)
        run(*git, "add", "-A")
        run(*git, "commit", "-q", "-m", "all")
        cls.url = f"file://{repository}"

    def test_pip_installs_a_typed_package_without_an_index(self):
        place = temporary_folder(self)
        run("python3", "-m", "venv", place / "venv")
        python = place / "venv/bin/python"
        run(python, "-m", "pip", "install", "--no-index", "--disable-pip-version-check",
            f"git+{self.url}#subdirectory=sdk/python", env={"HOME": str(place)})
        self.assertEqual(run(python, "-c", "import service_framework.testing, service_framework as s; print(s.__version__)"),
                         re.search(r"project\(p2p_admin VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1] + "\n")
        put(place / "main.py", TYPED)
        found = run("mypy", "--strict", "--python-executable", python, place / "main.py", code=1, cwd=place)
        self.assertIn('Incompatible return value type (got "str", expected "int")', found)

    def test_pip_installs_the_typed_client_without_an_index(self):
        place = temporary_folder(self)
        run("/usr/bin/python3", "-m", "venv", "--system-site-packages", place / "venv")   # has Debian's cryptography
        python = place / "venv/bin/python"
        installed = run(python, "-m", "pip", "install", "--no-index", "--disable-pip-version-check",
                        f"git+{self.url}#subdirectory=sdk/client", env={"HOME": str(place)})
        self.assertIn("Requirement already satisfied: cryptography", installed)
        self.assertEqual(run(python, "-c", "import p2p_client as c; print(c.AsyncCluster('db-1'))", cwd=place),
                         "AsyncCluster('db-1:8001')\n")
        put(place / "main.py", TYPED_CLIENT)
        found = run("mypy", "--strict", "--python-executable", python, place / "main.py", code=1, cwd=place)
        self.assertRegex(found, r"main.py:3: error: Incompatible return value.*\n.*main.py:5: error: Argument \"timeout\"")

    def test_cmake_fetches_the_sdk_alone(self):
        project = temporary_folder(self)
        put(project / "main.cpp", CPP_SERVICE)
        put(project / "CMakeLists.txt", PROJECT.format(url=self.url))
        found = run("cmake", "-G", "Ninja", "-S", project, "-B", project / "build", "-DCMAKE_CXX_COMPILER=clang++-19")
        self.assertNotRegex(found, "Boost|OpenSSL|GTest", "libraries of the node")
        run("cmake", "--build", project / "build", seconds=900)
        self.assertIn("greet", run(TREE / "p2p_admin", "lint", project / "build/services/greeter"))
        add_and_run_cpp_test(project)


if __name__ == "__main__":
    unittest.main(verbosity=2)
