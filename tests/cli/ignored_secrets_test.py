"""`deploy`, `apply` and the Python client refuse a .env file or a private key that git ignores."""

import contextlib
import pathlib
import re
import shutil
import subprocess
import unittest
import warnings

import p2p_client as p2p
from testbed.local.node import Folders, Node, main, run_program
from testbed.wire import LOOP

HEADER = "-----BEGIN {}PRIVATE " + "KEY-----"  # in two parts, so that scanners do not take this file for a key
KEY = HEADER.format("") + "\nMIIE\n"


@unittest.skipUnless(shutil.which("git"), "git is not installed")
class IgnoredSecrets(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.folders = cls.enterClassContext(contextlib.closing(Folders()))
        cls.node = cls.enterClassContext(contextlib.closing(Node("coordinator", folders=cls.folders)))
        environ = {"HOME": str(cls.folders.home), "P2P_COORD": f"{LOOP}:{cls.node.port}"}
        cls.cluster = cls.enterClassContext(p2p.Cluster(environ=environ))

    def setUp(self) -> None:
        self.enterContext(warnings.catch_warnings(action="ignore", category=p2p.ClusterWarning))  # of the gap in each update
        self.repository = self.folders.path / "work" / self._testMethodName
        self.folder = self.repository / "shop"
        self.write({"service.toml": '[program]\nrun = ["sleep", "9999"]\n'})
        self.git(self.repository, "init", "-q")

    def git(self, folder: pathlib.Path, *words: str) -> None:
        subprocess.run(["git", "-C", folder, *words], check=True, capture_output=True)

    def write(self, files: dict[str, str]) -> None:
        for path, text in files.items():
            (self.folder / path).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / path).write_text(text)

    def command(self, *words: object, **variables: str) -> tuple[int, str, str]:
        return run_program(self.folders, *words, "--coord", f"{LOOP}:{self.node.port}",
                           env={"P2P_STATE_DIR": str(self.folders.state), **variables})

    def refused(self) -> list[str]:
        """The files that a dry run names. The Python client must name the same."""
        status, _, said = self.command("deploy", self.folder, "--dry-run")
        texts = [said, ""]
        try:
            self.cluster.deploy(self.folder, dry_run=True)
        except p2p.InvalidParams as error:
            texts[1] = str(error)
        found = [re.findall(r"secrets that git ignores: ([^;\n]*)", text) for text in texts]
        self.assertEqual(found[0], found[1], texts)
        self.assertEqual(status != 0, bool(found[0]), said)
        return found[0][0].split(", ") if found[0] else []

    def test_nothing_is_deployed_until_deployignore_decides(self) -> None:
        self.write({"../.gitignore": ".env\n", ".env": "PASSWORD=x\n",
                    "../cluster.toml": 'format = 1\n[deployments.shop]\nfolder = "shop"\n'})
        self.assertEqual(self.refused(), [".env"])
        for words in (("deploy", self.folder, "--yes"), ("apply", self.repository / "cluster.toml", "--yes")):
            status, _, said = self.command(*words)
            self.assertNotEqual(status, 0)
            self.assertIn("add the line /.env to leave the file out, or !/.env to deploy it", said)
        self.assertRaises(p2p.InvalidParams, self.cluster.deploy, self.folder)
        self.assertEqual(self.node.get("/deployments/shop").status, 404)
        for line, is_left_out in (("/.env", True), ("!/.env", False)):
            self.write({".deployignore": line + "\n"})
            self.assertEqual(self.refused(), [])
            self.assertEqual(".env" in self.cluster.deploy(self.folder, dry_run=True).left_out, is_left_out)

    def test_secrets_are_known_by_name_or_content(self) -> None:
        secrets = {".env.local": "A=1", ".env-prod": "A=1", ".flaskenv": "A=1",
                   "a b/prod.env": "A=1", "account.json": '{"key": "%s\\nMIIE"}' % HEADER.format(""),
                   "deploy": HEADER.format("OPENSSH ") + "\r\nb3Bl", "id_rsa": "x", "tls/server.pem": "text\n" + KEY,
                   "tls/store.p12": "x"}
        harmless = {".env.example": "A=", "id_rsa.pub": "x", "tls/ca.pem": "-----BEGIN CERTIFICATE-----\nMIIE\n",
                    "dist/main.js": 'const head = "%s\\n";' % HEADER.format(""), "node_modules/tls/test.pem": KEY}
        self.write({"../.gitignore": "shop/\n", **secrets, **harmless})
        self.assertEqual(self.refused(), sorted(secrets))

    def test_git_decides_what_is_ignored(self) -> None:
        self.write({"../.git/info/exclude": "*.pem\n", ".gitignore": "!taken_back.pem\n", "taken_back.pem": KEY,
                    "tracked.pem": KEY, "own.pem": KEY, ".env": "A=1", "lib/.gitignore": ".env\n", "lib/.env": "A=1"})
        self.git(self.folder, "add", "-f", "tracked.pem")
        self.git(self.folder / "lib", "init", "-q")
        self.assertEqual(self.refused(), ["lib/.env", "own.pem"])
        shutil.rmtree(self.repository / ".git")
        self.assertEqual(self.refused(), ["lib/.env"])

    def test_without_git_only_a_folder_with_such_a_file_is_refused(self) -> None:
        self.assertEqual(self.command("deploy", self.folder, "--dry-run", PATH="/nonexistent")[0], 0)
        self.write({".env": "A=1"})
        status, _, said = self.command("deploy", self.folder, "--dry-run", PATH="/nonexistent")
        self.assertNotEqual(status, 0)
        self.assertIn("git is not installed", said)


if __name__ == "__main__":
    main()
