"""One folder as several services: `--name` and `--file` of `deploy` and `lint`, and `file` in cluster.toml."""

import json
import unittest

from testbed.network.apply_kit import ApplyCase
from testbed.wire import until

ON_WEB1 = ("--node", "web1", "--healthy-for", "0s")
SERVICE = '''from service_framework import BaseService, service_method

class Run(BaseService):
    SERVICE_NAME = "stock"

    @service_method(description="Its name", public=True)
    async def who(self) -> str:
        return self.service_name
'''


def settings(role):
    return f'[program]\nrun = ["sh", "-c", "echo {role} >>$DATA_DIR/started; exec sleep 3600"]\n'


class Names(ApplyCase):
    NAMES = "hub", "web1"

    def folder(self, name):
        self.write(f"{name}/worker.toml", settings("worker"))
        return self.write(f"{name}/service.toml", settings("web")).parent

    def started(self, service):
        files = self.net["web1"].state.glob(f"nodes/*/data/{service}/started")
        return [word for file in files for word in file.read_text().split()]

    def wait_for_starts(self, service, *roles):
        until(lambda: self.started(service) == list(roles), lambda: self.started(service))

    def test_each_service_of_a_folder_has_its_own_settings_and_data(self):
        folder = self.folder("api.example.com")
        self.assertIn("choose one with --name", self.printed(self.hub.ran("deploy", folder, *ON_WEB1), 2))
        self.hub.run("deploy", folder, "--name", "api", *ON_WEB1)
        self.hub.run("deploy", folder, "--name", "api_worker", "--file", "worker.toml", *ON_WEB1)
        self.wait_for_starts("api", "web")
        self.wait_for_starts("api_worker", "worker")
        self.assertEqual((folder / "service.toml").read_text(), settings("web"))

    def test_a_forgotten_option_does_not_silently_change_what_a_service_runs(self):
        folder = self.folder("mail")
        self.hub.run("deploy", folder, *ON_WEB1)
        self.assertIn("--accept removal:mail", self.printed(self.hub.ran("deploy", folder, "--file", "worker.toml", *ON_WEB1), 1))
        worker = ("deploy", folder, "--name", "mailer", *ON_WEB1)
        self.hub.run(*worker, "--file", "worker.toml")
        with self.nothing_written():
            refused = self.hub.ran(*worker)
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("mailer was deployed with --file worker.toml", refused.stderr)
        self.hub.run(*worker, "--file", "service.toml", "--accept", "removal")
        self.wait_for_starts("mailer", "worker", "web")
        self.hub.run(*worker, "--dry-run")
        self.hub.run("deploy", "rollback", "mailer", "--yes")
        self.wait_for_starts("mailer", "worker", "web", "worker")
        self.assertIn("--file worker.toml", self.hub.ran(*worker).stderr)

    def test_status_repeats_the_name_and_the_file(self):
        self.hub.run("deploy", self.folder("edited"), "--name", "editor", "--file", "worker.toml", *ON_WEB1)
        (self.net["web1"].home / "services/editor/extra").touch()
        self.addCleanup(self.hub.run, "deploy", "rm", "editor", "--yes")
        until(lambda: "deploy FOLDER --name editor --file worker.toml" in self.hub.ran("status").stdout,
              lambda: self.hub.ran("status").stdout, 60)

    def test_code_that_declares_another_name_is_refused_until_it_leaves_the_name_open(self):
        folder = self.write("stock/main.py", SERVICE).parent
        staging = ("deploy", folder, "--name", "staging", *ON_WEB1)
        with self.nothing_written():
            self.assertIn("would take the calls of stock", self.printed(self.hub.ran(*staging), 2))
        self.assertIn("would take the calls of stock", self.printed(self.hub.ran("lint", folder, "--name", "staging"), 1))
        self.assertIn("would take the calls of stock", self.dry_run('[deployments.staging]\nfolder = "stock"', code=7))
        self.write("stock/main.py", SERVICE.replace("SERVICE_NAME", "# SERVICE_NAME"))
        self.hub.run(*staging)
        self.assertEqual(self.net["web1"].json("call", "staging.who"), "staging")

    def test_apply_packs_the_file_and_export_keeps_it(self):
        self.folder("site")
        entry = '[deployments.{}]\nfolder = "site"\nhealthy_for_ms = 0\nselect = {{ nodes = ["web1"] }}\n'
        text = entry.format("site") + entry.format("site_worker") + 'file = "worker.toml"\n'
        self.apply(text)
        self.wait_for_starts("site", "web")
        self.wait_for_starts("site_worker", "worker")
        self.matches(text)
        self.matches(entry.format("site") + 'file = "service.toml"\n')
        exported = self.exported()["deployments"]
        self.assertEqual([exported[name].get("file") for name in ("site", "site_worker")], [None, "worker.toml"])
        self.matches(self.export().encode())
        self.refused(text.replace("worker.toml", "../worker.toml"), "a path inside the service's folder", at="../worker.toml")
        self.refused(text.replace("worker.toml", "none.toml"), "none.toml cannot be read")
        forgotten = self.write("forgotten.toml", "format = 1\n" + entry.format("site_worker"))
        self.assertIn("its entry has no `file`", self.printed(self.hub.ran("apply", forgotten, "--yes"), 7))
        self.assertEqual(self.started("site_worker"), ["worker"])

    def test_a_file_without_valid_settings_is_refused_before_the_upload(self):
        folder = self.folder("broken")
        for text, error in ("[program]\nrun = [", "bad.toml:2:"), ("", "bad.toml: has no settings"):
            self.write("broken/bad.toml", text)
            self.assertIn(error, self.printed(self.hub.ran("deploy", folder, "--file", "bad.toml", "--dry-run"), 2))

    def test_lint_checks_the_file_and_names_it(self):
        folder = self.folder("www.example.com")
        self.hub.run("lint", folder, "--name", "www", "--file", "worker.toml")
        self.write("www.example.com/worker.toml", settings("worker") + "prot = 1\n")
        self.hub.run("lint", folder, "--name", "www")
        ran = self.hub.ran("lint", folder, "--name", "www", "--file", "worker.toml", "-o", "json")
        self.printed(ran, 1)
        self.assertEqual([(each["file"], each["line"]) for each in json.loads(ran.stdout)["findings"]],
                         [(f"{folder}/worker.toml", 3)])
        self.assertIn("--name", self.printed(self.hub.ran("lint", folder), 1))


if __name__ == "__main__":
    unittest.main()
