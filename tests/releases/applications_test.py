"""A cluster with release 1.4.0 refuses what applications need, before anything changes, and exchanges large packages.

Run it like mixed_test.py."""

import random
import tarfile
import unittest

from mixed_cluster import OLD, check_programs, put
from testbed.local.programs import program_files
from testbed.network.machines import PROGRAM as NEW
from testbed.network.machines import Machines, NetworkCase
from testbed.wire import until

PROGRAM = 'port = "auto"\nlinger = "0s"\n'
UPGRADE = r"(?i)upgrade|earlier release|older"


def setUpModule():
    check_programs()


class Applications(NetworkCase):
    def start(self, coordinator_program, worker_program):
        net = self.enterContext(Machines("ctl", "web"))
        self.ctl, self.web = net.all.values()
        for machine in net.all.values():
            machine.env |= {"P2P_GOSSIP_PROBE_INTERVAL": "500ms", "P2P_GOSSIP_PROBE_TIMEOUT": "300ms"}
        self.ctl.program, self.web.program = coordinator_program, worker_program
        self.ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        self.web.joins(self.ctl)
        self.ctl.wait_nodes("ctl", "web")
        self.ctl.program = NEW  # from now on, only its command line
        self.mark = self.web.home / "ran"
        deployed = self.deploy(program_files(PROGRAM, is_stateless=False))
        self.assertEqual(deployed.returncode, 0, deployed)
        self.installed = self.settings()

    def deploy(self, files, *options):
        return self.ctl.ran("deploy", put(self.ctl, "shop", files), "--node", "web", "--healthy-for", "0s", "--yes", *options)

    def settings(self):
        return (self.web.home / "services/shop/service.toml").read_text()

    def package(self):
        return self.ctl.json("deploy", "ls", "shop")["package"]

    def assert_refused(self, ran):
        self.assertNotEqual(ran.returncode, 0, ran)
        self.assertRegex(ran.stderr, UPGRADE)

    def assert_new_keys_are_refused(self):
        package = self.package()
        for files in (program_files(PROGRAM, top="stateful = true"),
                      program_files(PROGRAM + f'release = ["touch", "{self.mark}"]', is_stateless=False)):
            with self.subTest(settings=files["service.toml"]):
                self.assert_refused(self.deploy(files))
                self.assertEqual((self.package(), self.settings()), (package, self.installed))
        self.assertFalse(self.mark.exists())

    def assert_commands_are_refused(self):
        self.assert_refused(self.ctl.ran("run", "--in", "shop", "--", "touch", self.mark))
        self.assertFalse(self.mark.exists())

    def assert_backups_are_refused(self):
        archive = self.ctl.home / "shop.tar"
        self.assert_refused(self.ctl.ran("service", "backup", "shop", archive, "--yes"))
        self.assertFalse(archive.exists())
        with tarfile.open(archive, "w") as tar:
            tar.addfile(tarfile.TarInfo("rows"))
        self.assert_refused(self.ctl.ran("service", "restore", "shop", archive, "--yes"))

    def deploy_worker(self):
        files = program_files(PROGRAM, is_stateless=False) | {"worker.toml": self.installed + "# the worker\n"}
        return self.deploy(files, "--name", "worker", "--file", "worker.toml")

    def test_an_old_worker_gets_nothing_that_it_would_ignore(self):
        self.start(NEW, OLD)
        self.assert_new_keys_are_refused()
        self.assert_commands_are_refused()
        self.assert_backups_are_refused()
        deployed = self.deploy_worker()  # only the writer has to know --file
        self.assertEqual(deployed.returncode, 0, deployed)
        self.assertIn("# the worker", (self.web.home / "services/worker/service.toml").read_text())

    def test_an_old_coordinator_gets_nothing_that_it_would_ignore(self):
        self.start(OLD, NEW)
        self.assert_new_keys_are_refused()
        self.assert_commands_are_refused()
        self.assert_refused(self.ctl.ran("runbook", "set", "nightly", "--in", "shop", "--", "touch", self.mark))
        self.assertEqual(self.ctl.json("runbook", "ls")["runbooks"], [])
        self.assert_refused(self.deploy_worker())
        self.assertFalse((self.web.home / "services/worker").exists())

    def test_an_old_writer_gets_no_commit_and_its_deployment_is_listed_later(self):
        self.start(NEW, NEW)
        first = self.package()
        for words in ("init -q", "add shop", "-c user.name=test -c user.email=test@localhost commit -q -m first"):
            self.assertEqual(self.ctl.tool("git", "-C", self.ctl.home, *words.split())[0], 0)
        for program in (OLD, NEW):
            self.ctl.stop()
            self.ctl.program = program
            self.ctl.start("coordinator")
            self.ctl.wait_nodes("ctl", "web")
            self.ctl.program = NEW
            if program == OLD:
                deployed = self.deploy(program_files(PROGRAM, is_stateless=False, version=2))
                self.assertEqual(deployed.returncode, 0, deployed)
        self.assertEqual([(row["package"], row["outcome"]) for row in self.ctl.json("deploy", "ls", "shop")["recent"]],
                         [(self.package(), "done"), (first, "done")])

    def test_release_1_4_0_opens_a_table_that_knows_of_data(self):
        self.start(NEW, NEW)
        self.ctl.run("run", "--in", "shop", "--", 'touch "$DATA_DIR/rows"')
        until(lambda: self.ctl.json("deploy", "ls", "shop").get("data_nodes") == ["web"], self.ctl.text, 90)
        package = self.package()
        self.ctl.stop()
        self.ctl.program = OLD
        self.ctl.start("coordinator")
        self.ctl.wait_nodes("ctl", "web")
        self.assertEqual(self.package(), package)
        deployed = self.deploy(program_files(PROGRAM, is_stateless=False, version=2))
        self.assertEqual(deployed.returncode, 0, deployed)

    def deploy_large(self, version):
        """Returns what the command has printed, once the worker has exactly these bytes."""
        data = random.Random(1).randbytes(3_000_000).hex() + version
        ran = self.deploy(program_files(PROGRAM, is_stateless=False) | {"data": data})
        self.assertEqual(ran.returncode, 0, ran)
        self.assertTrue((self.web.home / "services/shop/data").read_text() == data)
        return ran.stderr

    def test_an_old_worker_gets_the_whole_of_a_package_that_came_in_chunks(self):
        self.start(NEW, OLD)
        self.deploy_large("1")
        self.assertIn("upload: reused 5.", self.deploy_large("2"))

    def test_an_old_coordinator_gets_and_passes_on_whole_packages(self):
        self.start(OLD, NEW)
        self.assertIn("the whole package is sent", self.deploy_large("1"))

    def test_the_packages_of_an_old_client_stay_readable_after_a_downgrade(self):
        self.start(NEW, NEW)
        self.ctl.program = OLD
        for version in "12":
            self.deploy_large(version)
        for machine in self.ctl, self.web:
            machine.stop()
            machine.program = OLD
        self.ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        self.web.start("worker", "--coord", self.ctl.at)
        self.ctl.wait_nodes("ctl", "web")
        self.ctl.run("deploy", "rollback", "shop", "--yes")
        self.assertEqual((self.web.home / "services/shop/data").read_text()[-1], "1")


if __name__ == "__main__":
    unittest.main()
