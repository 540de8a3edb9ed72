"""A worker of release 1.5.0 and a node of this build restore each other's archives of a service's data.

Run it like mixed_test.py."""

import unittest

from mixed_cluster import OLD, check_programs, put
from testbed.local.programs import program_files
from testbed.network.machines import PROGRAM as NEW
from testbed.network.machines import Machines, NetworkCase


def setUpModule() -> None:
    check_programs()


class Archives(NetworkCase):
    def test_either_release_restores_the_archive_of_the_other_once_that_is_accepted(self) -> None:
        net = self.enterContext(Machines("ctl", "web"))
        ctl, web = net.all.values()
        ctl.program, web.program = NEW, OLD
        ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        web.joins(ctl)
        ctl.wait_nodes("ctl", "web")
        folder = put(ctl, "shop", program_files('port = "auto"\nlinger = "0s"\n'))
        ctl.run("deploy", folder, "--node", "ctl,web", "--healthy-for", "0s", "--yes")
        data = {"ctl": ctl.state / "nodes/8001/data/shop", "web": web.state / "nodes/8001/data/shop"}
        for node, path in data.items():
            (path / f"from-{node}").write_text(node)
            (path / f"from-{node}").chmod(0o644)
            ctl.run("service", "backup", "shop", f"{node}.tar", "--node", node, "--live", "--accept", "data")

        for node, other, why in (("web", "ctl", "cannot verify"), ("ctl", "web", "no manifest")):
            restore = ("service", "restore", "shop", f"{other}.tar", "--node", node)
            for options in ((), ("--dry-run",)):
                self.assertIn(why, ctl.ran(*restore, *options).stderr)
            self.assertEqual([path.name for path in data[node].glob("from-*")], [f"from-{node}"])
            self.assertIn("were not verified", ctl.run(*restore, "--accept", "data:shop"))
            self.assertEqual([path.name for path in data[node].glob("from-*")], [f"from-{other}"])
            self.assertFalse((data[node] / ".p2p-restore/manifest.json").exists())
            self.assertEqual((data[node] / f"from-{other}").read_text(), other)


if __name__ == "__main__":
    unittest.main()
