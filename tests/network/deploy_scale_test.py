"""`deploy scale`, and what plans, questions and refusals tell the person who changes a deployed service."""

import os
import pty
import select
import subprocess
import unittest

from testbed.network.apply_kit import ApplyCase
from testbed.network.quorum import claim_of
from testbed.sso.sso_kit import device_on
from testbed.wire import until

QUICKLY = "--healthy-for", "0s"


class DeployScale(ApplyCase):
    SPARE = ("laptop",)

    def deploy(self, name: str, version: int, *options: str, run: str = "sleep 999", file: str = "service.toml",
               code: int = 0) -> str:
        """Returns the version's name."""
        (folder := self.hub.home / name).mkdir(exist_ok=True)
        (folder / file).write_text(f'# {version}\n[program]\nrun = ["sh", "-c", "exec {run}"]\n')
        self.hub.run("deploy", name, *QUICKLY, *(options or ("--node", "web1,web2", "--copies", "2")), code=code)
        return self.shown(name)["package"][:7]

    def shown(self, name: str) -> dict:
        return self.hub.json("deploy", "ls", name)

    def wait_for_files(self, name: str, *versions: int) -> None:
        def installed() -> list[int]:
            paths = [self.net[node].home / "services" / name / "service.toml" for node in ("web1", "web2")]
            return sorted(int(path.read_text().split()[1]) for path in paths if path.exists())
        until(lambda: installed() == list(versions), installed, 60)

    def test_it_keeps_the_version_after_a_rollback_and_all_options(self) -> None:
        options = ("--node", "web1,web2", "--copies", "2", "--file", "other.toml", "--replace", "--replace-after", "2m",
                   "--replace-unhealthy", "5m")
        for version in 1, 2:
            self.deploy("shop", version, *options, file="other.toml")
        self.assertNotIn("the version stays", self.hub.run("deploy", "rollback", "shop"))
        before = self.shown("shop")["definition"]
        self.assertIn("copies 2 -> 1; the version stays\n", self.hub.run("deploy", "scale", "shop", "1", "--dry-run"))
        self.assertIn("from 1 to 1000", self.hub.run("deploy", "scale", "shop", "0", code=2))
        self.assertIn("did you mean shop", self.hub.ran("deploy", "scale", "shopp", "1").stderr)
        self.assertEqual(self.shown("shop")["definition"], before)

        self.hub.run("deploy", "scale", "shop", "1", *QUICKLY)
        self.wait_for_files("shop", 1)
        self.assertEqual(self.shown("shop")["definition"], before | {"copies": 1})
        records = self.hub.json("audit", "--action", "deploy scale")["audit"]
        self.assertEqual([row["object"] for row in records if row["object"].startswith("shop@")], ["shop@" + before["package"]])
        self.assertRegex(self.hub.run("deploy", "ls", "shop", "--recent"), r"^VERSION .*\n\w{7} +copies +done ")
        self.assertRegex(self.hub.run("deploy", "ls", "shop", "--recent", "-o", "csv"), r"^VERSION,.*\n\w{7},copies,done,")
        self.assertEqual(self.hub.json("deploy", "ls", "shop", "--recent")["recent"][0]["copies"], 1)
        self.hub.run("deploy", "ls", "--recent", code=2)
        self.assertIn("copies 1 -> 2; the version stays\n", self.hub.run("deploy", "rollback", "shop"))
        self.wait_for_files("shop", 1, 1)

    def test_it_does_not_undo_a_deployment_that_overtakes_it(self) -> None:
        self.deploy("cart", 1)
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        screen = bytearray()

        def shows(text: bytes) -> bool:
            if select.select([keyboard], [], [], 0)[0]:
                screen.extend(os.read(keyboard, 65536))
            return text in screen

        with subprocess.Popen(self.hub.words("deploy", "scale", "cart", "1"), env=self.hub.env, stdin=terminal, stdout=terminal,
                              stderr=terminal) as scale:
            try:
                until(lambda: shows(b"removing it from 1 node. Continue?"), screen.decode, 60)
                self.deploy("cart", 2)
                os.write(keyboard, b"y\n")
                self.assertEqual(scale.wait(60), 1)
            finally:
                scale.kill()
        until(lambda: shows(b"was changed after it was read"), screen.decode)
        self.wait_for_files("cart", 2, 2)

    def test_it_names_ended_canaries_and_does_not_spread_a_failed_version(self) -> None:
        self.deploy("blog", 1, "--node", "web1,web2")
        self.deploy("blog", 2, "--canary", "--node", "web1")
        ran = self.hub.ran("deploy", "scale", "blog", "all", *QUICKLY)
        self.assertEqual((ran.returncode, "ends the canary of blog on 1 node: web1" in ran.stderr), (0, True), ran)
        self.wait_for_files("blog", 1, 1)
        self.deploy("blog", 3, "--no-rollback", "--healthy-for", "30s", run="false", code=7)
        self.assertIn("stopped halfway", self.hub.run("deploy", "scale", "blog", "2", code=1))

    def test_a_folder_named_scale_can_be_deployed_scaled_and_removed(self) -> None:
        self.deploy("scale", 1)
        self.assertIn("COPIES is missing", self.hub.run("deploy", "scale", "shop", code=2))
        self.hub.run("deploy", "scale", "scale", "1", *QUICKLY)
        self.wait_for_files("scale", 1)
        self.hub.run("deploy", "rm", "scale")
        self.wait_for_files("scale")
        self.assertIn("no deployment of scale", self.hub.ran("deploy", "scale", "scale", "1").stderr)

    def test_a_rollback_names_the_kept_versions_that_it_discards(self) -> None:
        first, second, third = (self.deploy("wiki", version, "--node", "web1") for version in (1, 2, 3))
        self.assertNotIn("discards", self.hub.ran("deploy", "rollback", "wiki", "--dry-run").stderr)
        ran = self.hub.ran("deploy", "rollback", "wiki", "--to", first)
        self.assertIn(f"wiki: the rollback to {first} discards what was deployed after it: {third}, {second};",
                      ran.stderr)
        self.wait_for_files("wiki", 1)
        self.assertIsNone(self.shown("wiki")["previous"])

    def test_an_owner_without_selectors_is_told_the_owned_machines(self) -> None:
        self.deploy("till", 1)
        eve = {"P2P_API_TOKEN": self.hub.run("user", "add", "eve", "--role", "viewer", "--api-key", "-q").strip(),
               "P2P_COORD": self.hub.at}
        self.hub.run("allow", "eve", "own:till", "--node", "web2", "--yes")

        def wait_for_hint(verb: str, hint: str) -> None:
            until(lambda: hint in self.hub.run("service", verb, "till", code=4, env=eve), hint, 60)

        wait_for_hint("restart", "till is on web2, so add --node web2; your rules allow it with")
        self.hub.run("service", "disable", "till", "--node", "web2", "--yes", env=eve)
        wait_for_hint("enable", "add --node with machines that `p2p_admin deploy ls till` lists")
        self.hub.run("service", "enable", "till", "--node", "web2", "--yes", env=eve)
        self.deploy("till", 2, "--no-rollback", "--batch", "2", "--accept", "outage", "--healthy-for", "30s", run="false", code=7)
        wait_for_hint("restart", "till is on web2, so add --node web2;")
        self.deploy("safe", 1)
        self.assertNotIn("web", self.hub.run("service", "restart", "safe", code=4, env=eve))

    def test_a_protected_context_asks_and_names_what_would_change(self) -> None:
        self.deploy("mail", 1, "--node", "web1")
        laptop = device_on(self.net["laptop"])
        claim = claim_of(self.hub.run("user", "add", "ann", "--role", "admin"))
        laptop.run("login", self.hub.at, "--claim", claim, "--protected")
        for words, question in (
                ("deploy scale mail 1", "deploy scale mail 1"), ("shell --in mail", "shell --in mail on web1"),
                ("var set A=hidden B=hidden --node web1,web2", "var set A, B for the machines with --node web1 --node web2"),
                ("var rm A=hidden --label env=prod", "var rm A for the machines with --label env=prod")):
            said = laptop.run(*words.split(), code=2)
            self.assertIn(f"error: {question} on context ", said)
            self.assertNotIn("hidden", said)
        for words in ("shell", "--in", "mail", "--yes"), ("shell", "web1"):
            self.assertEqual(laptop.tool(None, *words, text="exit 42\n")[0], 42, words)


if __name__ == "__main__":
    unittest.main()
