"""The Python client makes the same package from a folder as `p2p_admin deploy`, and refuses the same folders."""

import contextlib
import ctypes
import json
import os
import pathlib
import random
import socket
import subprocess
import tempfile
import unittest
from unittest import mock

import p2p_client as p2p
from p2p_client.ignore_rules import glob_pattern
from testbed.local.node import PROGRAM, Folders, Node, main
from testbed.wire import LOOP

NAMES = ["a", "b", "a.b", "a-b", "A", "-", "ä", "\udcff", "x1", "a ", "#a", "!a", "[a]", "a\nb", "a.log", ".env", ".deployed"]
GLOBS = ["a", "b", "*", "**", "**", "?", "??", "a*", "*.log", "[a-b]", "[!a]*", "x[[:digit:]]", "ä", r"a\ ", r"\#a", r"\[a]"]


class Packages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folders = cls.enterClassContext(contextlib.closing(Folders()))
        node = cls.enterClassContext(contextlib.closing(Node("coordinator", folders=folders)))
        cls.environ = {"HOME": str(folders.home), "P2P_COORD": f"{LOOP}:{node.port}"}
        cls.cluster = cls.enterClassContext(p2p.Cluster(environ=cls.environ))

    def folder(self, *files):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "shop"
        for name in ("main.py", *files):
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(os.fsencode(name))
        return folder

    def command(self, folder, **options):
        words = [f"--{name}={value}" for name, value in options.items()]
        return subprocess.run([PROGRAM, "deploy", folder, *words, "--dry-run", "-o", "json"], env=self.environ,
                              capture_output=True, text=True, errors="replace", timeout=120)

    def assert_same(self, folder, **options):
        done, ours = self.command(folder, **options), self.cluster.deploy(folder, dry_run=True, **options)
        self.assertEqual(done.returncode, 0, done)
        theirs = json.loads(done.stdout)
        self.assertEqual([os.fsencode(path).decode(errors="replace") for path in ours.left_out], theirs["left_out"])
        self.assertEqual(ours.version, theirs["rollout"]["package"])
        return ours

    def assert_both_refuse(self, folder, why, **options):
        done = self.command(folder, **options)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(why, done.stdout + done.stderr)
        self.assertRaisesRegex((p2p.InvalidParams, p2p.TooLarge), why, self.cluster.deploy, folder, **options)

    def test_another_file_takes_the_place_of_service_toml(self):
        folder = self.folder("z", "conf/worker.toml")
        (folder / "conf/worker.toml").write_text("interchangeable = true\n")
        (folder / "link.toml").symlink_to("conf/worker.toml")
        added = self.assert_same(folder, name="worker", file="conf/worker.toml")
        self.assertEqual(added.service, "worker")
        (folder / "service.toml").write_text("")
        self.assertEqual(self.assert_same(folder, file="link.toml").version, added.version)
        self.assertEqual(self.assert_same(folder, file="service.toml").version, self.assert_same(folder).version)
        (folder / "service.toml").write_text("interchangeable = true\n")
        self.assertEqual(self.assert_same(folder).version, added.version)
        (folder / ".deployignore").write_text("*.toml\n")
        (folder / "conf/worker.toml").chmod(0o600)
        self.assert_same(folder, file="conf/worker.toml")
        for file in ("", "../shop/link.toml", "/etc/hostname", "a b", "-a", "conf/"):
            self.assert_both_refuse(folder, "a path inside the service's folder", file=file)
        self.assert_both_refuse(folder, "cannot be read", file="none.toml")
        self.assert_both_refuse(folder, "is not a file", file="conf")

    def test_a_name_must_be_valid_and_agree_with_the_code(self):
        self.assert_both_refuse(self.folder(), "invalid service name", name="api.example.com")
        for main_file, line in [("main.py", '\tSERVICE_NAME: str = "shop"  # a = b'),
                                ("main.ts", "  static SERVICE_NAME='shop';"),
                                ("main.cpp", '  static constexpr auto SERVICE_NAME = "shop";')]:
            folder = self.folder()
            (folder / main_file).write_text(f"\n{line}\n")
            self.assert_both_refuse(folder, "would take the calls of shop", name="staging")
            self.assert_same(folder.rename(folder.with_name("v2")), name="shop")
        folder = self.folder()
        (folder / "main.py").write_text('  # SERVICE_NAME = "a"\n  OTEL_SERVICE_NAME = "a"\n  SERVICE_NAMES = "a"\n')
        self.assert_same(folder, name="staging")

    def test_long_names_links_and_large_files(self):
        long = ["n" * 99 + "/a", "d" * 100 + "/a", "f" * 100, "f" * 101, "/".join(["e" * 255] * 2), "a/" * 63 + "a"]
        folder = self.folder(*long)
        for number, target in enumerate([*long, ".", "a/a/.."]):
            (folder / f"{number:0{97 + number}}").symlink_to(target)
        os.link(folder / "main.py", folder / "hard")
        for size in (0, 512, 17_000_001):
            (folder / f"size-{size}").write_bytes(b"x" * size)
        (folder.parent / "alias").symlink_to("shop")
        self.assertEqual(self.assert_same(f"{folder.parent}/alias/").service, "shop")

    def test_what_is_left_out_by_default(self):
        junk = (".git .hg/a .svn/a __pycache__/a a.pyc a.pyo .mypy_cache/a .pytest_cache/a .ruff_cache/a .idea/a .vscode/a a~ "
                ".a.swp .#a #a# .DS_Store a.log a.pid env/pyvenv.cfg conda/conda-meta/a").split()
        folder = self.folder(*junk)
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(str(folder / "socket"))
        self.assertEqual(len(self.assert_same(folder).left_out), len(junk) + 1)

    def test_random_folders_with_random_rules(self):
        def fill(folder, depth):
            for name in draw.sample(NAMES, 6):
                if depth and draw.random() < 0.4:
                    (folder / name).mkdir()
                    fill(folder / name, depth - 1)
                else:
                    (folder / name).write_bytes(draw.randbytes(draw.randrange(1100)))
                    (folder / name).chmod(0o400 | draw.randrange(0o10000))
            folder.chmod(0o700 | draw.randrange(0o100))

        for seed in range(30):
            with self.subTest(seed=seed):
                draw, folder = random.Random(seed), self.folder()
                fill(folder, 2)
                lines = [draw.choice(["", "", "!", "/", "./", "#"]) + "/".join(draw.choices(GLOBS, k=draw.randint(1, 3)))
                         + draw.choice(["", "", "/", " \t"]) for _ in range(6)]
                text = draw.choice(["\n", "\r\n", "\r"]).join([*lines, "!main.py", ""])
                (folder / ".deployignore").write_bytes(text.encode(draw.choice(["utf-8", "utf-8-sig", "utf-16"])))
                self.assert_same(folder)

    def test_random_patterns_match_as_in_the_c_library(self):
        fnmatch, draw, matches = ctypes.CDLL(None).fnmatch, random.Random(1), 0
        pieces = rb"a b c - * ? [ [ ] ] ! ^ \] \- \\ [:alpha:] [:punct:] [a-c] [c-a]".split()
        for _ in range(3000):
            glob = b"".join(draw.choices(pieces, k=draw.randint(1, 6)))
            with contextlib.suppress(ValueError):
                pattern = glob_pattern(glob)
                for name in (bytes(draw.choices(b"abc-[]!^\\", k=draw.randint(1, 3))) for _ in range(30)):
                    matches += (is_match := fnmatch(glob, name, 0) == 0)
                    self.assertEqual(bool(pattern.fullmatch(name)), is_match, (glob, name))
        self.assertGreater(matches, 1000)
        self.assertIsNone(glob_pattern(b"*a" * 50 + b"b").fullmatch(b"a" * 255))

    def test_rules_that_would_publish_a_secret_are_refused(self):
        folder = self.folder("config/.env")
        for content, why in ((".env\n".encode("utf-16-le"), "NUL bytes"), ("a\n".encode("utf-16") + b"key\n", "a mix of UTF-16"),
                             (b"a\nschl\xfcssel", "line 2 is not UTF-8"), (rb"config\key", "escapes nothing"),
                             (rb"config\.env", "Windows path"), (b"#" * 1_100_000, "1 MiB"), (b"*", "is empty")):
            (folder / ".deployignore").write_bytes(content)
            self.assert_both_refuse(folder, why)

    def test_what_cannot_be_packed_is_refused(self):
        for target, why in (("..", "outside"), ("{}/main.py", "outside"), ("nothing", "cannot be followed"),
                            ("link", "cannot be followed"), ("a.log", "not part of the package")):
            folder = self.folder("a.log")
            (folder / "link").symlink_to(target.format(folder))
            self.assert_both_refuse(folder, why)
        self.assert_both_refuse(self.folder("a/" * 64 + "a"), "64 folders deep")
        self.assert_both_refuse(self.folder("/".join(["a" * 250] * 9)), "2048 bytes")
        folder = self.folder("big")
        self.assert_both_refuse(folder / "main.py", "no such folder")
        with mock.patch("p2p_client.service_folder._MAX_ENTRIES", 1):
            self.assertRaises(p2p.TooLarge, self.cluster.deploy, folder)
        os.truncate(folder / "big", 1 << 30)
        self.assert_both_refuse(folder, "1 GiB")
        os.mkfifo(folder / "pipe")
        self.assert_both_refuse(folder, "neither a file nor a folder")
        self.assertEqual(self.cluster.deployments(), [])


if __name__ == "__main__":
    main()
