"""Each problem of a deployment or of its machines is caused, and ends when the command that `status` prints is run."""

import contextlib
import re
import shutil
import signal
import unittest

from advice_kit import GIVES_UP, AdviceCase
from testbed.files import find
from testbed.local.programs import program_files
from testbed.wire import until

# Earlier cases leave services with one copy.
OTHERS_MAY_STOP = ("--accept", "outage")


@contextlib.contextmanager
def read_only(folder):
    mode = folder.stat().st_mode
    folder.chmod(0o500)
    try:
        yield
    finally:
        folder.chmod(mode)


class Deployments(AdviceCase):
    @contextlib.contextmanager
    def switched_off(self, machine):
        machine.stop(signal.SIGKILL)
        try:
            until(lambda: self.ctl.nodes("dead") == [machine.name], self.status, 60)
            yield
        finally:
            machine.start("worker")
            self.ctl.wait_nodes("ctl", "web1", "web2")

    def remedy(self, code):
        return re.search(rf"\n{code}: .*\n  (.*)", self.ctl.run("status", "--explain"))[1]

    def test_node_draining_ends_when_the_node_is_resumed(self):
        self.deploy("served", 1, "--node", "web1,web2")
        self.ctl.run("drain", "web1", *OTHERS_MAY_STOP)
        self.follow(self.see("node_draining", "web1"), "resume")
        self.assert_ended("draining")
        self.assert_answers("served", 1, self.web1)

    def test_deployed_files_edited_ends_with_a_deployment_that_reaches_no_other_machine(self):
        folder = self.deploy("edited", 1, "--node", "web1")
        (self.web1.home / "services/edited/main.py").write_text(self.files("edited", 9)["main.py"])
        self.assert_answers("edited", 9, self.web1)
        self.follow(self.see("deployed_files_edited", "edited"), "deploy", FOLDER=folder)
        self.assert_fixed("edited", 1, self.web1)
        self.assertFalse((self.web2.home / "services/edited").exists())

    def test_deployed_files_edited_on_a_canary_ends_without_spreading_it(self):
        self.deploy("bird", 1, "--node", "web1,web2")
        folder = self.deploy("bird", 2, "--canary", "--node", "web1")
        (self.web1.home / "services/bird/extra.py").touch()
        self.follow(self.see("deployed_files_edited", "bird"), "deploy", FOLDER=folder)
        until(lambda: [row.code for row in self.listed("bird")] == ["service_versions_differ"], self.status)
        self.assert_answers("bird", 2, self.web1)
        self.assert_answers("bird", 1, self.web2)

    def test_deployed_version_missing_ends_when_the_package_is_sent_again(self):
        self.deploy("unsent", 1, "--node", "web1,web2")
        packages = {path for machine in (self.ctl, self.web2) for path in find(machine.state, "packages/*.tar")}
        with self.switched_off(self.web1):
            folder = self.deploy("unsent", 2, "--node", "web1,web2", code=7)
            for path in {path for machine in (self.ctl, self.web2) for path in find(machine.state, "packages/*.tar")} - packages:
                path.unlink()
        advice = self.see("deployed_version_missing", "unsent")
        self.assert_answers("unsent", 1, self.web1)
        self.follow(advice, "deploy", FOLDER=folder)
        self.assert_fixed("unsent", 2, self.web1, self.web2)

    def test_package_lost_ends_when_the_package_is_sent_again(self):
        folder = self.deploy("lost", 1, "--node", "web1")
        package = self.ctl.json("deploy", "ls", "lost")["package"]
        for machine in self.web1, self.ctl:
            (machine.state / f"packages/{package}.tar").unlink()
        self.follow(self.see("package_lost", "lost"), "deploy", FOLDER=folder)
        self.assert_fixed("lost", 1, self.web1)
        self.assertTrue((self.ctl.state / f"packages/{package}.tar").exists())

    def test_service_versions_differ_during_a_canary_ends_with_a_rollback_or_deployment(self):
        self.deploy("trial", 1, "--node", "web1,web2")
        for words, version in ("deploy rollback", 1), ("deploy FOLDER", 2):
            folder = self.deploy("trial", 2, "--canary", "--node", "web1")
            self.follow(self.see("service_versions_differ", "trial", shows="web2"), words, FOLDER=folder)
            self.assert_fixed("trial", version, self.web1, self.web2)
        self.assertFalse((self.ctl.home / "services/trial").exists())

    def test_service_versions_differ_because_of_a_manual_copy_ends_when_that_is_replaced(self):
        folder = self.deploy("mixed", 1, "--node", "web1")
        self.web2.serve("mixed", self.files("mixed", 2))
        advice = self.see("service_versions_differ", "mixed", shows="web2")
        self.assertNotIn("rollback", str(advice.fixes))
        self.follow(advice, "deploy", FOLDER=folder)
        self.assert_fixed("mixed", 1, self.web1, self.web2)

    def test_a_disabled_copy_has_no_other_version_and_plans_and_fixes_enable_it_first(self):
        self.deploy("paused", 1, "--node", "web1,web2")
        self.ctl.run("service", "disable", "paused", "--node", "web2", "--yes")
        folder = self.folder("paused", 2)
        (file := folder.with_name("paused.toml")).write_text(
            'format = 1\n[deployments.paused]\nfolder = "paused"\nselect = { nodes = ["web1", "web2"] }\nhealthy_for_ms = 1\n')
        applied = self.ctl.ran("apply", file, "--yes")
        self.assertNotIn("will fail", applied.stdout + applied.stderr)
        self.assert_answers("paused", 2, self.web1)
        self.see("service_not_running", "paused", "service enable")
        self.assertEqual([row.code for row in self.listed("paused")], ["service_not_running"])

        again = self.ctl.ran("deploy", folder, "--same-nodes", "--healthy-for", "0s", "--batch", "1")
        self.assertEqual(again.returncode, 7, again)
        self.assertIn("error: paused on web2: not ready: it is disabled", again.stderr)
        self.assertNotRegex(again.stdout, "rolled back on 0|not rolled back")

        (self.web1.home / "services/paused/extra.py").touch()
        self.follow(self.see("deployed_files_edited", "paused"), "deploy", FOLDER=folder)
        self.assert_fixed("paused", 2, self.web1, self.web2)

    def test_undoing_a_rollback_that_has_stopped_shows_only_the_undo(self):
        for version in 1, 2:
            self.deploy("undone", version, "--node", "web1,web2", settings=GIVES_UP)
        later = self.ctl.json("deploy", "ls", "undone")["package"][:7]
        self.cause("start", "undone")
        self.assertIn("rollout stopped", self.ctl.ran("deploy", "rollback", "undone", "--batch", "1").stdout)
        undo = self.ctl.run("deploy", "rollback", "undone", "--to", later)
        self.assertRegex(undo, r"\Aundo undone .*\nrolled back on 1 node: .*\n\Z")
        self.assert_fixed("undone", 2, self.web1, self.web2)

    def test_a_service_whose_machine_has_lost_a_label_gets_no_fix_and_starts_with_the_label(self):
        self.ctl.run("label", "web1", "tier=front")
        self.ctl.run("var", "set", "WORD=1", "--label", "tier=front", "--for", "needy", "--healthy-for", "0s")
        self.deploy("needy", 1, "--node", "web1", settings='vars = { word = "WORD" }\n')
        self.ctl.run("label", "web1", "tier-")
        self.assertEqual(self.see("variable_not_applied", "needy", shows="WORD").fixes, [])
        self.web1.stop()
        self.web1.start("worker")
        self.assertRegex(self.see("service_not_running", "needy", "has no value").text, "`var ls`.*`label`.*`var move`")
        self.assertEqual([fix for row in self.listed("needy") for fix in row.fixes], [])
        self.ctl.run("label", "web1", "tier=front")
        self.assert_fixed("needy", 1, self.web1)

    def test_services_folder_invalid_ends_when_the_file_is_moved(self):
        self.web1.serve("Tidy", self.files("tidy"))
        self.shell(self.see("services_folder_invalid", "Tidy", "on web1").text.partition("run: ")[2], self.web1)
        self.assert_ended("Tidy")
        self.assert_answers("tidy", 1, self.web1)

        (self.web1.home / "services/main.py").write_text(self.files("stray")["main.py"])
        advice = self.see("services_folder_invalid", "main.py", "on web1")
        file, services = re.search(r"(\S+) is ignored: each service needs a folder of its own in (\S+)", advice.text).groups()
        self.shell(f"mkdir {services}/stray && mv {file} {services}/stray", self.web1)
        self.assert_ended("main.py")
        self.assert_answers("stray", 1, self.web1)

    def test_service_runs_nowhere_ends_when_its_copy_is_enabled_or_reloaded(self):
        self.deploy("only", 1, "--node", "web1", settings=GIVES_UP)
        self.ctl.run("service", "disable", "only", "--node", "web1", "--yes")
        self.follow(self.see("service_runs_nowhere", "only", "enable"), "service enable")
        self.assert_fixed("only", 1, self.web1)

        flag = self.cause("start", "only")
        self.kill("only", self.web1)
        self.see("service_not_running", "only", ": failed")
        advice = self.see("service_runs_nowhere", "only")
        flag.unlink()
        self.follow(advice, "service reload")
        self.assert_fixed("only", 1, self.web1)

    def test_service_runs_nowhere_without_its_machine_ends_when_it_is_moved_or_removed_or_that_returns(self):
        folders = {name: self.deploy(name, 1, "--node", "web2") for name in ("moved", "dropped", "patient")}
        with self.switched_off(self.web2):
            self.follow(self.see("service_runs_nowhere", "moved"), "deploy FOLDER", 7, FOLDER=folders["moved"], NODES="web1")
            self.assert_fixed("moved", 1, self.web1)
            self.follow(self.see("service_runs_nowhere", "dropped"), "deploy rm", 7)
            self.assert_ended("dropped")
            self.see("service_runs_nowhere", "patient")
            self.assertIn("Start one of its machines", self.remedy("service_runs_nowhere"))
        self.assert_fixed("patient", 1, self.web2)
        until(lambda: not (self.web2.home / "services/dropped").exists(), self.web2.text)

    def test_copies_missing_without_a_machine_ends_with_fewer_copies_or_other_machines_or_when_that_returns(self):
        folders = {name: self.deploy(name, 1, "--node", "web*", "--copies", "2") for name in ("fewer", "wider", "waits")}
        with self.switched_off(self.web2):
            self.follow(self.see("copies_missing", "fewer"), "--copies", FOLDER=folders["fewer"], N=1)
            self.assert_fixed("fewer", 1, self.web1)
            self.follow(self.see("copies_missing", "wider"), "--node", FOLDER=folders["wider"], NODES="ctl,web1")
            self.assert_fixed("wider", 1, self.ctl, self.web1)
            self.see("copies_missing", "waits")
            self.assertIn("Start or add machines", self.remedy("copies_missing"))
        self.assert_fixed("waits", 1, self.web1, self.web2)
        for name in folders:
            self.ctl.run("deploy", "rm", name, "--yes")

    def test_copies_missing_ends_when_a_copy_is_enabled_or_its_node_is_resumed(self):
        self.deploy("pair", 1, "--node", "web*", "--copies", "2")
        self.addCleanup(self.ctl.run, "deploy", "rm", "pair", "--yes")
        self.ctl.run("service", "disable", "pair", "--node", "web1")
        self.follow(self.see("copies_missing", "pair", "enable"), "service enable")
        self.assert_fixed("pair", 1, self.web1, self.web2)

        self.ctl.ran("drain", "web1", *OTHERS_MAY_STOP)  # it reports that the copy has nowhere to move
        self.follow(self.see("copies_missing", "pair", "resume"), "resume")
        self.assert_fixed("pair", 1, self.web1, self.web2)

    def deploy_with_data(self, name):
        """Returns the service's folder, and its data folder on web1."""
        folder = self.deploy(name, 1, "--node", "web1", more={"service.toml": '[program]\nrun = ["sleep", "9999"]\n'})
        self.addCleanup(self.ctl.run, "deploy", "rm", name, "--yes")
        (data := self.web1.state / "nodes/8001/data" / name).joinpath("orders").touch()
        until(lambda: re.search(rf'{name}(?:(?!"service).)*data_nodes', (self.web1.state / "deployments.json").read_text()),
              self.web1.text, 60)
        return folder, data

    def test_data_left_behind_ends_when_the_copy_returns_or_the_loss_is_accepted(self):
        folder, data = self.deploy_with_data("roamer")
        for node in "web2", "web1", "web2":
            self.ctl.run("deploy", folder, "--node", node, "--accept", "removal,data", "--healthy-for", "0s")
            if node == "web1":
                self.assert_ended("roamer")
            else:
                advice = self.see("data_left_behind", "roamer", "left on web1")
        self.follow(advice, "accept-loss")
        self.assert_ended("roamer")
        self.assertTrue((data / "orders").exists())

    def test_data_lost_ends_when_the_loss_is_accepted_even_after_new_files_were_written(self):
        _, data = self.deploy_with_data("wiped")
        with self.switched_off(self.web1):
            shutil.rmtree(data)
        advice = self.see("data_lost", "wiped", "on web1 was empty")
        data.mkdir(exist_ok=True)
        (data / "new").touch()
        self.follow(advice, "accept-loss")
        self.assert_ended("wiped")
        self.assertTrue((data / "new").exists())

    def test_placement_forbidden_ends_when_another_user_deploys_it(self):
        key = self.ctl.run("user", "add", "cleo", "--role", "viewer", "--api-key", "-q").strip()
        rule = self.ctl.json("allow", "cleo", "deploy:hers", "--node", "web*")["rule"]["id"]
        folder = self.folder("hers")
        self.ctl.run("deploy", folder, "--node", "web*", "--copies", "1", "--healthy-for", "0s", env={"P2P_API_TOKEN": key})
        self.addCleanup(self.ctl.run, "deploy", "rm", "hers", "--yes")
        self.ctl.run("allow", "rm", rule)
        self.follow(self.see("placement_forbidden", "hers"), "deploy", FOLDER=folder)
        self.assert_ended("hers")
        holder, other = sorted((self.web1, self.web2), key=lambda machine: not (machine.home / "services/hers").exists())
        self.addCleanup(self.ctl.run, "resume", holder.name)
        self.ctl.run("drain", holder.name, *OTHERS_MAY_STOP)
        self.assert_answers("hers", 1, other)

    def test_deployments_not_saved_ends_when_the_node_can_write_again(self):
        self.deploy("saved", 1, "--node", "web1")
        with read_only(self.web1.state):
            self.deploy("elsewhere", 1, "--node", "web2")
            self.see("deployments_not_saved", "web1", "Permission denied", shows="saved")
            self.assertIn("Check the node's disk", self.remedy("deployments_not_saved"))
        self.assert_ended("unchanged")
        self.assertIn("elsewhere", (self.web1.state / "deployments.json").read_text())
        self.deploy("saved", 2, "--node", "web1")
        self.assert_fixed("saved", 2, self.web1)

    def test_endpoints_not_saved_ends_when_the_files_can_be_written_or_the_mark_is_deleted(self):
        files = self.ctl.state.with_name("p2p_admin-endpoints")
        self.ctl.run("config", "set", "endpoints.write=true", "--node", "ctl")
        until((files / "nginx.conf").exists, self.ctl.text)
        with read_only(files):
            self.deploy("site", 1, "--node", "web1", code=7, more=program_files())
            self.see("endpoints_not_saved", "proxies", "Permission denied", shows="Permission denied")
        self.assert_ended("proxies")
        address = re.search(rf"{self.web1.address}:\d+", (files / "nginx.conf").read_text())[0]
        self.assertIn('"version": "1"', self.shell(f"curl -sf http://{address}/"))

        (files / ".nginx-failed").touch()  # as packaging/reload-nginx leaves it
        self.see("endpoints_not_saved", "proxies", "nginx", shows="nginx")
        (files / re.search(r"delete `(\S+)`", self.remedy("endpoints_not_saved"))[1]).unlink()
        self.assert_ended("proxies")


if __name__ == "__main__":
    unittest.main()
