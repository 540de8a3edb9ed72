"""What a new user sees after starting a node in the checkout."""

import pathlib
import shutil
import unittest

from testbed.local.hosts import python_service
from testbed.local.node import Folders, Node, main, run_program, write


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

    def test_only_an_upgraded_installation_is_warned_that_copies_prevent_a_downgrade(self) -> None:
        node = Node()
        self.addCleanup(node.close)
        (node.folders.path / "shop").mkdir()
        write(node.folders.path / "shop/main.py", python_service()["main.py"])

        def plan() -> str:
            code, text, error = run_program(node.folders, "deploy", "shop", "--copies", "1", "--dry-run",
                                            "--coord", f"{node.host}:{node.port}")
            self.assertEqual(code, 0, error)
            return text + error

        self.assertNotIn("downgrade", plan())
        (node.folders.state / "format-4.allowed").unlink()
        self.assertIn("prevents a downgrade", plan())


if __name__ == "__main__":
    main()
