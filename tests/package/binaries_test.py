"""The programs and libraries, in the build tree and installed: where they look for libraries, and their hardening."""

import re
import unittest

from testbed import TREE
from testbed.local.installed import put, run, temporary_folder

RUNPATHS = {"p2p_admin": ["$ORIGIN/../lib/p2p_admin"], "p2p_as_root": [], "p2p_launch": [],
            "p2p_service_host": ["$ORIGIN/../../lib/p2p_admin"], "p2p_runner": ["$ORIGIN/../../lib/p2p_admin"],
            "libp2psdk.so": [], "libp2ptesting.so": [], "_p2p_codec.abi3.so": []}


def is_binary(path):
    """Whether it is an ELF file of the type ET_EXEC or ET_DYN."""
    try:
        with path.open("rb") as file:
            head = file.read(18)
    except FileNotFoundError:  # a target that was not built
        return False
    return head.startswith(b"\x7fELF") and head[16:] in (b"\2\0", b"\3\0")


def binaries_in(folder):
    return [path for path in folder.rglob("*") if path.is_file() and not path.is_symlink() and is_binary(path)]


def runpath_of(path):
    lists = re.findall(r"\((?:RUNPATH|RPATH)\).*?\[(.*)\]", run("readelf", "--dynamic", path))
    return [entry for entries in lists for entry in entries.split(":")]


class Binaries(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.prefix = temporary_folder(cls)
        for _ in range(2):  # the second time over an earlier installation
            run("cmake", "--install", TREE, "--prefix", cls.prefix)
        cls.installed = binaries_in(cls.prefix)

    def test_no_runpath_in_the_build_tree_depends_on_the_current_folder(self):
        # The tree also holds files that are not ours to check, such as builds of earlier releases.
        targets = re.findall(r"(?m)^(.+): \w+_LINKER__", run("ninja", "-C", TREE, "-t", "targets", "all"))
        built = [TREE / name for name in targets if is_binary(TREE / name)]
        self.assertLessEqual(set(RUNPATHS), {path.name for path in built})
        for path in built:
            for entry in runpath_of(path):
                self.assertRegex(entry, r"^(/|\$ORIGIN(/|$))", path)

    def test_installed_files_look_only_in_the_private_folder(self):
        self.assertEqual({path.name: runpath_of(path) for path in self.installed}, RUNPATHS)

    def test_the_program_ignores_libraries_in_the_current_folder(self):
        folder = temporary_folder(self)
        put(folder / "libstdc++.so.6", "not a library")
        for program in TREE / "p2p_admin", self.prefix / "bin/p2p_admin":
            run(program, "--version", cwd=folder)

    def test_the_program_starts_without_sqlite_libarchive_libcurl_and_libcjose_and_what_they_need(self):
        self.assertNotRegex(run("ldd", self.prefix / "bin/p2p_admin"),
                            "libsqlite|libarchive|libcurl|libcjose|libjansson|libxml2|libicu")

    def test_no_function_is_empty(self):
        """The linker may keep its unwind entry instead of the next function's, in which an exception then ends the node."""
        for path in self.installed:
            self.assertEqual(re.findall(r"FDE .*pc=(\w+)\.\.\1\b", run("readelf", "--debug-dump=frames", path)), [], path)

    def test_installed_files_are_hardened(self):
        marks = {"PIE": r"Type: +DYN", "RELRO": "GNU_RELRO", "BIND_NOW": r"\(FLAGS\).*BIND_NOW",
                 "no executable stack": r"GNU_STACK.* RW ", "stack protector": "__stack_chk_fail"}
        for path in self.installed:
            with self.subTest(path.name):
                text = run("readelf", "--wide", "--file-header", "--segments", "--dynamic", "--dyn-syms", path)
                self.assertEqual([name for name, mark in marks.items() if not re.search(mark, text)], [])

    def test_installed_files_are_fortified(self):
        self.assertIn("__memcpy_chk", run("readelf", "--wide", "--dyn-syms", self.prefix / "bin/p2p_admin"))
        # A small program may have no call that needs a check at run time, so only its flags can tell.
        commands = re.findall(r"(?m)^.* -c .*$", run("ninja", "-C", TREE, "-t", "commands", "p2p_package"))
        self.assertTrue(commands)
        self.assertEqual([command for command in commands if "-D_FORTIFY_SOURCE=2" not in command], [])


if __name__ == "__main__":
    unittest.main()
