"""`cmake --install`: the program runs from any place, without the checkout, for any user, as in a container."""

import os
import unittest

from testbed import ROOT, TREE
from testbed.local.installed import CPP_SERVICE, PYTHON_SERVICE, Started, add_and_run_cpp_test, put, run, temporary_folder

PROJECT = """cmake_minimum_required(VERSION 3.25)
project(mine CXX)
find_package(p2p 1.0 REQUIRED)
p2p_add_service(greeter main.cpp)
"""
# What a container has: a read-only root, a user without a name, no HOME, no machine id. The checkout is not there.
AS_IN_A_CONTAINER = """set -e
root=$1 writable=$2; shift 2
cd /
mount -t tmpfs -o mode=2777 none "$writable"
mount -t tmpfs none "$root"
[ ! -e /etc/machine-id ] || mount --bind /dev/null /etc/machine-id
mount -o remount,bind,ro /
exec setpriv --reuid=54321 --regid=54321 --clear-groups --no-new-privs "$@"
"""


class Installed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = temporary_folder(cls)
        run("cmake", "--install", TREE, "--prefix", cls.folder / "first")
        cls.prefix = cls.folder / "moved"
        (cls.folder / "first").rename(cls.prefix)
        cls.program = cls.prefix / "bin/p2p_admin"

    def start(self, services, *before, env=None, program=None):
        """`services`: a folder with services, or {file: text}."""
        place = temporary_folder(self)
        if isinstance(services, dict):
            for name, text in services.items():
                put(place / "services" / name, text)
            services = place / "services"
        command = [*before, program or self.program, "coordinator", "--services-dir", services]
        return Started(self, self.program, command, {"HOME": str(place)} if env is None else env)

    def test_no_file_names_the_checkout(self):
        for path in self.prefix.rglob("*"):
            if path.is_file():
                self.assertFalse(os.fsencode(ROOT) in path.read_bytes(), path)

    def test_a_service_in_python_runs_without_headers_and_one_in_cpp_names_the_package(self):
        slim = temporary_folder(self) / "slim"
        run("cmake", "--install", TREE, "--prefix", slim, "--component", "p2p-admin")
        node = self.start({"hello/main.py": PYTHON_SERVICE, "native/main.cpp": CPP_SERVICE}, program=slim / "bin/p2p_admin")
        self.assertEqual(node.call("hello.greet", "name=you"), '"hello you"')
        self.assertIn("install the package p2p-admin-dev", node.failure_of("native"))
        report = run(slim / "bin/p2p_admin", "doctor", "--coord", node.coord, code=None)
        self.assertIn("-> install the package p2p-admin-dev", report)

    def test_a_project_of_its_own_builds_a_service_that_the_node_loads(self):
        project = temporary_folder(self)
        put(project / "main.cpp", CPP_SERVICE)
        put(project / "CMakeLists.txt", PROJECT)
        build = project / "build"
        run("cmake", "-G", "Ninja", "-S", project, "-B", build, "-DCMAKE_CXX_COMPILER=clang++-19",
            f"-DCMAKE_PREFIX_PATH={self.prefix}")
        run("cmake", "--build", build)
        self.assertEqual(self.start(build / "services").call("greeter.greet"), '"hello world"')
        add_and_run_cpp_test(project)

    def test_the_tests_of_a_new_service_pass(self):
        place = temporary_folder(self)
        for name in ("cpp", "python"):
            run(self.program, "new", "service", name, "--lang", name, "--dir", place, env={"HOME": str(place)})
            self.assertIn(f"{name}: ok", run(place / name / "test.sh", env={"P2P_ADMIN": str(self.program)}))

    @unittest.skipUnless(os.geteuid() == 0, "needs root, to hide the checkout")
    def test_it_runs_as_in_a_container(self):
        writable, secret = temporary_folder(self), temporary_folder(self) / "jwt"
        put(secret, "0123456789abcdef" * 3, 0o444)   # as Docker and Kubernetes mount secrets
        node = self.start(
            {"hello/main.py": PYTHON_SERVICE}, "unshare", "--mount", "sh", "-c", AS_IN_A_CONTAINER, "sh", ROOT, writable,
            env={"XDG_STATE_HOME": str(writable), "JWT_SECRET_KEY_FILE": str(secret)})
        self.assertEqual(node.call("hello.greet"), '"hello world"')
        self.assertIn("signed with the algorithm HS256", node.log())


if __name__ == "__main__":
    unittest.main(verbosity=2)
