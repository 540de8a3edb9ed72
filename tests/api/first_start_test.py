"""What a new user sees after starting a node in the checkout."""

import pathlib
import shutil
import unittest

from testbed.local.node import Folders, Node, main


class FirstStart(unittest.TestCase):
    def test_it_runs_only_services_that_need_nothing_installed(self) -> None:
        folders = Folders()
        self.addCleanup(folders.close)
        shutil.copytree(pathlib.Path(__file__).parents[2] / "services", folders.services, dirs_exist_ok=True)
        node = Node(folders=folders)
        self.addCleanup(node.close)
        node.wait_call("test_monitoring/health_check")
        services = node.get("/local/services").json["services"]
        states = {name: each["status"] for name, each in services.items()}
        self.assertEqual(states, {"system": "running", "test_monitoring": "running"})


if __name__ == "__main__":
    main()
