"""A cluster of the archive's program on glibc 2.28: directly for amd64, and under qemu-user for arm64."""

import json
import pathlib
import shutil
import sys
import unittest

from testbed import TREE
from testbed.local.installed import CPP_SERVICE, PYTHON_SERVICE, Started, put, run, temporary_folder


class OnOldGlibc:
    def setUp(self):
        tree = TREE.with_name(f"portable-{self.architecture}")
        self.sysroot, = tree.glob("toolchain/gcc/*/sysroot")
        self.folder = temporary_folder(self)
        archive, = tree.glob("packages/*.tar.gz")
        run("tar", "--extract", "--strip-components=1", "--file", archive, "--directory", self.folder)
        self.program = self.runnable(self.folder / "bin/p2p_admin")

    def node(self, role, *words):
        services = self.folder / role
        services.mkdir(exist_ok=True)
        return Started(self, self.program, [self.program, role, "--services-dir", services, "--node-id", role[:4], *words],
                       {"HOME": str(self.folder)})

    def test_two_nodes_call_services_and_run_commands(self):
        put(self.folder / "worker/greeter/main.py", PYTHON_SERVICE)
        put(self.folder / "worker/native/main.cpp", CPP_SERVICE)
        coordinator = self.node("coordinator")
        worker = self.node("worker", "--coord", coordinator.coord)
        self.assertIn("libc-2.28.so", pathlib.Path(f"/proc/{worker.process.pid}/maps").read_text())
        self.assertEqual(json.loads(coordinator.call("greeter.greet", "name=мир")), "hello мир")
        self.assertIn("this is the portable build", worker.failure_of("native"))

        command = f"pwd >>{self.folder}/ran; ls /proc/$$/fd >{self.folder}/$$.fd"
        self.assertIn("2 of 2 ok", coordinator.run("run", "--yes", "--", command))
        self.assertEqual(len((self.folder / "ran").read_text().split()), 2)
        for listing in self.folder.glob("*.fd"):   # the shell keeps descriptors of its own from 10 on
            self.assertEqual([fd for fd in listing.read_text().split() if len(fd) == 1], ["0", "1", "2"])
        self.assertIn("exit code 3", coordinator.run("run", "--node", "work", "--", "exit 3", code=7))


class Amd64(OnOldGlibc, unittest.TestCase):
    architecture = "amd64"

    def runnable(self, program):
        run("patchelf", "--set-interpreter", self.sysroot / "lib64/ld-linux-x86-64.so.2", program)
        run("patchelf", "--force-rpath", "--set-rpath", self.sysroot / "lib64", program)
        return program

    def test_python_loads_the_native_codec(self):
        run(sys.executable, "-c", "import _p2p_codec as c; assert c.decode(c.encode([1.5], 9)) == [1.5]",
            cwd=self.folder / "lib/p2p_admin/python")

    def test_a_file_is_copied(self):
        node = self.node("coordinator")
        node.run("cp", self.program, f"coor:{self.folder}/copy")
        self.assertEqual((self.folder / "copy").read_bytes(), self.program.read_bytes())


class Arm64(OnOldGlibc, unittest.TestCase):
    """Without binfmt_misc the program cannot start itself, which `cp` and `shell` need."""

    architecture = "arm64"

    def runnable(self, program):
        put(self.folder / "emulated", f'#!/bin/sh\nexec {shutil.which("qemu-aarch64")} -L {self.sysroot} {program} "$@"\n', 0o755)
        return self.folder / "emulated"


if __name__ == "__main__":
    unittest.main()
