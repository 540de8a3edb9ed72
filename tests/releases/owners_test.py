"""The rules `own:` and `review` beside release 1.4.0, and through a rollback to it."""

import unittest

from mixed_cluster import NEW, OLD, check_programs
from testbed.network.machines import Machines, NetworkCase


class Owners(NetworkCase):
    def test_the_earlier_release_allows_an_owner_nothing_and_keeps_the_rules(self):
        check_programs()
        ctl, old = self.enterContext(Machines("ctl", "old")).all.values()
        ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        old.program = OLD
        old.joins(ctl)
        ctl.wait_nodes("ctl", "old")
        eve = {"P2P_COORD": ctl.at, "P2P_API_TOKEN": ctl.run("user", "add", "eve", "--role", "viewer", "--api-key", "-q").strip()}
        self.assertIn("no effect on old", ctl.ran("allow", "eve", "own:shop", "--node", "old").stderr)
        ctl.run("allow", "eve", "review")
        (ctl.home / "shop").mkdir()
        (ctl.home / "shop/service.toml").write_text('[program]\nrun = ["sleep", "600"]\n')
        changes = (("deploy", "shop", "--node", "old", "--yes"), ("var", "set", "MODE=1", "--for", "shop", "--node", "old"),
                   ("service", "restart", "shop", "--node", "old"))
        for words in changes:
            self.assertIn("earlier release", ctl.run(*words, env=eve, code=4), words)
        self.assertIn("own:shop", ctl.run("export", env=eve))

        for program in OLD, NEW:
            ctl.stop()
            ctl.program = program
            ctl.start("coordinator")
            ctl.wait_nodes("ctl", "old")
            for words in changes:
                ctl.run(*words, env=eve, code=4)
            ctl.run("user", "add", "old" if program == OLD else "new", "-q")
        self.assertEqual(sorted(rule["action"] for rule in ctl.json("allow", "ls")["rules"]), ["own:shop", "review"])
        self.assertFalse((old.home / "services/shop").exists())


if __name__ == "__main__":
    unittest.main(verbosity=2)
