"""A backup stops only a copy that can start again, and changes of variables wait for it."""

import unittest

from backup_kit import SCRIPT, SETTINGS, BackupCase
from testbed.wire import until

STARTED = 'check = ["sh", "-c", "tail -n 1 ${DATA_DIR}.log | grep -q start"]\n'
SERVICE = """from service_framework import BaseService

class Run(BaseService):
    SERVICE_NAME = "{name}"

    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        self.info.dependencies = {needs}

    async def initialize(self):
        with open(self.data_dir / "starts", "a") as file:
            print("start", file=file)
"""


class BackupAndVariables(BackupCase):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.ctl.run("var", "set", "MODE=a", "--for", "db", "--node", "db1", "--healthy-for", "0s")
        (cls.ctl.home / "db/service.toml").write_text('vars = { MODE = "MODE" }\n' + SETTINGS + STARTED)
        (cls.ctl.home / "db/db.sh").write_text(SCRIPT.replace("start $(cat rows)", "start $MODE"))
        cls.ctl.run("deploy", "db", "--node", "db1", "--healthy-for", "0s")

    def setUp(self) -> None:
        self.ctl.run("var", "set", "MODE=a", "--for", "db", "--node", "db1", "--healthy-for", "0s")
        self.before = len(super().log())

    def log(self, machine: None = None) -> list[str]:
        return super().log()[self.before:]

    def test_a_copy_that_has_lost_a_variable_is_not_stopped(self) -> None:
        self.ctl.ran("var", "rm", "MODE", "--node", "db1", "--force", "--yes")
        until(lambda: "variable_not_applied" in self.ctl.ran("status", "-o", "json").stdout, lambda: self.ctl.ran("status"), 60)
        ran = self.ctl.ran("service", "backup", "db", "db.tar")
        self.assertRegex(ran.stderr, "could not be started again.*MODE")
        self.assertNotEqual(ran.returncode, 0)
        self.works("backup", "db", "db.tar", "--live")
        self.assertEqual(self.log(), [])

    def test_a_change_waits_until_the_copy_has_returned_with_its_former_value(self) -> None:
        with self.stalled_backup() as client:
            change = self.ctl.beside("var", "set", "MODE=b", "--for", "db", "--node", "db1", "--healthy-for", "0s")
            until(lambda: "waiting for the backup" in self.ctl.text(), self.ctl.text, 45)
            client.communicate(timeout=60)
        self.assertEqual((client.returncode, change.wait(60)), (0, 0), self.ctl.text()[-2000:])
        self.assertEqual(self.log(), ["stop", "start a", "stop", "start b"])

    def test_a_backup_waits_for_a_change_that_is_on_trial(self) -> None:
        change = self.ctl.beside("var", "set", "MODE=c", "--for", "db", "--node", "db1", "--healthy-for", "8s")
        self.await_log("stop", "start c")
        self.works("backup", "db", "db.tar")
        self.assertEqual(change.wait(60), 0, self.ctl.text()[-2000:])
        self.assertEqual(self.log(), ["stop", "start c", "stop", "start c"])

    def python_service(self, name: str, settings: str, *options: str, needs: tuple[str, ...] = ()) -> None:
        (folder := self.ctl.home / name).mkdir()
        (folder / "main.py").write_text(SERVICE.format(name=name, needs=list(needs)))
        (folder / "service.toml").write_text(settings)
        self.ctl.run("deploy", name, "--node", "db2", "--healthy-for", "0s", *options)

    def test_a_copy_whose_dependency_has_stopped_is_not_stopped(self) -> None:
        self.python_service("prices", "")
        self.python_service("shop", "stateful = true\n", needs=("prices",))
        self.works("disable", "prices", "--node", "db2", "--yes")
        self.assertIn("its dependency prices is not running", self.ctl.ran("service", "backup", "shop", "shop.tar").stderr)
        self.assertEqual((self.db2.state / "nodes/8001/data/shop/starts").read_text(), "start\n")

    def test_without_a_coordinator_a_stateful_copy_returns_and_an_exclusive_one_is_not_stopped(self) -> None:
        self.python_service("books", "stateful = true\n")
        self.python_service("mailer", "exclusive = true\n", "--copies", "1")
        self.ctl.stop()
        self.addCleanup(self.ctl.wait_nodes, "ctl", "db1", "db2")
        self.addCleanup(self.ctl.start, "coordinator")
        until(lambda: "ctl" not in self.db2.nodes(), self.db2.text, 30)
        self.assertIn("no writer could give it its lease", self.db2.ran("service", "backup", "mailer", "mailer.tar").stderr)
        self.db2.run("service", "backup", "books", "books.tar")
        self.assertEqual((self.db2.state / "nodes/8001/data/books/starts").read_text(), "start\n" * 2)


if __name__ == "__main__":
    unittest.main()
