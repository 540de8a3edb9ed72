"""The git commit that `deploy`, `apply` and the Python client record, and the one name of a deployed version."""

import contextlib
import json
import pathlib
import shutil
import subprocess
import unittest
import warnings

import p2p_client as p2p
from p2p_client.folder_commit import commit_members
from p2p_client.service_folder import ServiceFolder
from testbed.local.deployed_service import BROKEN, SOURCE
from testbed.local.node import PROGRAM, Folders, Node, environment, main
from testbed.wire import LOOP, until

SLEEPER = '[program]\nrun = ["sleep", "9999"]\n'
AT_ONCE = ("--healthy-for", "0s", "--batch", "100%")


def git(folder: pathlib.Path, *words: object) -> str:
    settings = ("-c", "user.name=test", "-c", "user.email=test@localhost", "-c", "protocol.file.allow=always")
    return subprocess.check_output(["git", "-C", folder, *settings, *map(str, words)], text=True, stderr=subprocess.PIPE).strip()


def commit_all(repository: pathlib.Path) -> str:
    git(repository, "add", "-A")
    git(repository, "commit", "-q", "-m", "A change")
    return git(repository, "rev-parse", "HEAD")


class TwoNodes(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.folders = cls.enterClassContext(contextlib.closing(Folders()))

        def start(role: str, name: str, *args: str) -> Node:
            (cls.folders.path / name).mkdir()
            flags = ["--state-dir", cls.folders.state, "--services-dir", cls.folders.path / name, "--node-id", name, *args]
            return cls.enterClassContext(contextlib.closing(Node(role, folders=cls.folders, flags=False, args=flags)))

        cls.ctl = start("coordinator", "ctl")
        cls.web = start("worker", "web", "--coord", f"{LOOP}:{cls.ctl.port}")
        until(lambda: cls.ctl.get("/cluster/status").json["live_nodes"] == 2, "both nodes are there", 60)

    def command(self, *words: object, code: int = 0, **variables: str) -> str:
        ran = subprocess.run([PROGRAM, *map(str, words), "--coord", f"{LOOP}:{self.ctl.port}"], text=True, capture_output=True,
                             env=environment(self.folders, P2P_STATE_DIR=str(self.folders.state)) | variables,
                             stdin=subprocess.DEVNULL, timeout=180, check=False)
        self.assertEqual(ran.returncode, code, ran)
        return ran.stdout + ran.stderr

    def recent(self, name: str) -> list[dict]:
        return self.ctl.get(f"/deployments/{name}").json["recent"]


@unittest.skipUnless(shutil.which("git"), "git is not installed")
class Commits(TwoNodes):
    def checkout(self, name: str) -> tuple[pathlib.Path, pathlib.Path]:
        """A repository, and a program in a subfolder of it."""
        repository = self.folders.path / "work" / name
        (folder := repository / "my apps" / name).mkdir(parents=True)
        (folder / "service.toml").write_text(SLEEPER)
        (folder / "page.txt").write_text("one")
        git(repository, "init", "-q")
        return repository, folder

    def recorded(self, folder: pathlib.Path, **variables: str) -> tuple[str | None, bool]:
        """Deploys the folder. The Python client must read the same."""
        self.command("deploy", folder, "--node", "web", *AT_ONCE, **variables)
        source = ServiceFolder(str(folder))
        found = [(each.get("commit"), each.get("commit_is_dirty", False))
                 for each in (self.recent(folder.name)[0], commit_members(source.root, source.left_out, None))]
        self.assertEqual(found[0], found[1])
        return found[0]

    def test_only_changes_to_files_of_the_package_make_it_dirty(self) -> None:
        repository, folder = self.checkout("shop")
        self.assertEqual(self.recorded(folder), (None, False))
        commit = commit_all(repository)
        (repository / "notes.txt").touch()
        (folder / "today.log").touch()
        self.assertEqual(self.recorded(folder, GIT_DIR="/nonexistent"), (commit, False))
        self.assertEqual(len({entry["package"] for entry in self.recent("shop")}), 1)
        (folder / "new.txt").touch()
        self.assertEqual(self.recorded(folder), (commit, True))
        self.assertRegex(self.command("deploy", "ls", "shop"), rf"deploy +done .* {commit[:10]}-dirty")
        (folder / "new.txt").unlink()
        git(folder, "update-index", "--assume-unchanged", "page.txt")
        (folder / "page.txt").write_text("hidden from git status")
        self.assertEqual(self.recorded(folder), (commit, True))

    def test_an_ignored_folder_has_no_commit(self) -> None:
        repository, folder = self.checkout("built")
        (repository / ".gitignore").write_text("built/\n")
        commit_all(repository)
        self.assertEqual(self.recorded(folder), (None, False))

    def test_a_worktree_has_its_own_commit_and_a_submodule_counts(self) -> None:
        library, _ = self.checkout("library")
        commit_all(library)
        repository, _ = self.checkout("till")
        commit_all(repository)
        git(repository, "worktree", "add", "-q", tree := repository.with_name("tree"))
        git(tree, "submodule", "add", "-q", library, "my apps/till/library")
        commit, folder = commit_all(tree), tree / "my apps/till"
        self.assertEqual(self.recorded(folder), (commit, False))
        (folder / "library/my apps/library/page.txt").write_text("edited")
        self.assertEqual(self.recorded(folder), (commit, True))

    def test_no_command_of_the_repository_runs(self) -> None:
        repository, folder = self.checkout("guest")
        (repository / ".gitattributes").write_text("*.txt filter=own\n")
        commit, mark = commit_all(repository), repository / "ran"
        for key in ("core.fsmonitor", "filter.own.clean"):
            git(repository, "config", key, f"touch '{mark}'; cat")
        git(repository, "config", "filter.own.required", "true")
        (folder / "page.txt").write_text("two")  # of the same size, so git has to read it
        self.assertEqual(self.recorded(folder), (commit, True))
        self.assertFalse(mark.exists())

    def test_without_git_the_deployment_succeeds_and_says_so(self) -> None:
        repository, folder = self.checkout("plain")
        commit_all(repository)
        self.assertIn("plain: its git commit is not recorded: git is not installed",
                      self.command("deploy", folder, "--node", "web", *AT_ONCE, PATH="/nonexistent"))
        self.assertNotIn("commit", self.recent("plain")[0])

    def test_apply_and_the_python_client_record_it(self) -> None:
        repository, folder = self.checkout("books")
        (file := repository / "cluster.toml").write_text(
            'format = 1\n[deployments.books]\nfolder = "my apps/books"\nselect = { nodes = ["web"] }\nhealthy_for_ms = 0\n')
        first = commit_all(repository)
        self.command("apply", file, "--yes")
        (folder / "page.txt").write_text("two")
        second = commit_all(repository)
        self.enterContext(warnings.catch_warnings(action="ignore", category=p2p.ClusterWarning))  # of the gap in each update
        with p2p.Cluster(environ={"HOME": str(self.folders.home), "P2P_COORD": f"{LOOP}:{self.ctl.port}"}) as cluster:
            old = cluster.deploy(folder, same_nodes=True, healthy_for=0).recent[1]
            recent = cluster.roll_back_deployment("books", to=old.version).recent
        self.assertEqual([(entry.kind, entry.outcome, entry.commit, entry.can_roll_back_to) for entry in recent],
                         [("rollback", "done", first, False), ("deploy", "done", second, False),
                          ("deploy", "done", first, False)])


class Names(TwoNodes):
    def deploy(self, text: str, *options: str, code: int = 0) -> str:
        (folder := self.folders.path / "work/shop").mkdir(parents=True, exist_ok=True)
        (folder / "main.py").write_text(text)
        self.command("deploy", folder, *AT_ONCE, *options, code=code)
        return self.recent("shop")[0]["package"]

    def wait_for_copies(self, **packages: str) -> None:
        def copies() -> dict[str, str]:
            return {row["node_id"]: row.get("package") for row in self.ctl.get("/cluster/services/shop").json["copies"]}

        def listed() -> set[str]:
            row, = (row for row in self.ctl.get("/services").json["services"] if row["name"] == "shop")
            return set(row.get("packages", [row.get("package")]))

        until(lambda: copies() == packages and listed() == set(packages.values()), lambda: (copies(), listed()), 60)

    def test_each_copy_is_named_by_the_package_that_it_runs(self) -> None:
        first = self.deploy(SOURCE.format(word="one"))
        self.wait_for_copies(ctl=first, web=first)
        self.assertRegex(self.command("services"), rf"(?m)^shop .* {first[:7]} ")
        self.assertRegex(self.command("services", "-o", "csv"), r"(?m)^shop,running,1\.0\.0,")
        self.assertNotIn("package", json.loads(self.command("services", "system", "-o", "json")))

        second = self.deploy(SOURCE.format(word="two"), "--canary", "--node", "web")
        self.wait_for_copies(ctl=first, web=second)
        shown = self.command("services", "shop")
        self.assertRegex(shown, rf"(?m)^ctl +running .* {first[:7]} .*\nweb +running .* {second[:7]} ")
        self.assertNotIn("PROGRAM", shown)
        problems = self.command("services")
        self.assertIn("service shop has different versions", problems)
        for text in (f"{first[:7]} on ctl", f"{second[:7]} on web"):
            self.assertIn(text, problems)

        # The folders have the broken version, but the previous ones still serve.
        self.deploy(BROKEN, "--no-rollback", code=7)
        self.assertEqual((self.folders.path / "web/shop/main.py").read_text(), BROKEN)
        self.wait_for_copies(ctl=first, web=second)

        (self.folders.path / "work/shop/README").touch()  # another package with the same code
        third = self.deploy(SOURCE.format(word="two"))
        self.wait_for_copies(ctl=third, web=third)


if __name__ == "__main__":
    main()
