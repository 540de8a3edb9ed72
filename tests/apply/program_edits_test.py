"""`apply` and `deploy` report success only if a program runs the files that were deployed."""

import json
import unittest

from testbed.network.apply_kit import ApplyCase
from testbed.network.recorded_changes import changes_recorded
from testbed.wire import until

FILE = '[deployments.site]\nfolder = "site"\nhealthy_for_ms = 0\nselect = { nodes = ["web1"] }\n'
ON_WEB1 = ("--node", "web1", "--healthy-for", "0s")
LISTS_ITS_FILES = """
{ find . -mindepth 1 -printf '%p %m\\n' | sort; cat .env ui/index.html; } >"$1.new"
mv "$1.new" "$1"
exec sleep 3600
"""


class ProgramEdits(ApplyCase):
    def setUp(self):
        self.web1 = self.net["web1"]
        self.listing, self.copy = self.web1.home / "listing", self.web1.home / "services/site"
        for name, text in {"run.sh": LISTS_ITS_FILES, ".env": "good\n", "ui/index.html": "first\n"}.items():
            self.write(f"site/{name}", text)
        self.folder = self.write("site/service.toml", f'[program]\nrun = ["sh", "run.sh", "{self.listing}"]\n').parent
        self.apply(FILE)
        self.deployed = self.wait_for_start("first")

    def wait_for_start(self, text):
        until(lambda: self.listing.exists() and text in self.listing.read_text(), self.web1.text)
        return self.listing.read_text()

    def pages(self):
        return {page["service"]: page for page in self.hub.json("deploy", "ls")["deployments"]}

    def assert_repaired(self, reported):
        until(lambda: reported in (self.pages()["site"]["nodes"][0]["edits"] or ""), self.pages)
        self.assertIn("site on web1", self.differs(FILE))
        self.apply(FILE)
        self.assertEqual(self.wait_for_start(self.deployed), self.deployed)
        self.matches(FILE)

    def test_an_edit_that_was_loaded_and_then_undone_in_a_hidden_file(self):
        (self.copy / ".env").write_text("edited\n")
        self.web1.run("service", "reload", "site")
        self.wait_for_start("edited")
        (self.copy / ".env").write_text("good\n")
        self.assert_repaired("the program was started with")

    def start_edited_without_a_digest(self):
        mark = json.loads((self.copy / ".deployed").read_text())
        del mark["program_digest"]
        self.write("mark", json.dumps(mark)).replace(self.copy / ".deployed")
        (self.copy / ".env").write_text("edited\n")
        self.web1.run("service", "reload", "site")
        self.wait_for_start("edited")
        until(lambda: self.pages()["site"]["nodes"][0]["edits"] == ".env", self.pages)

    def test_an_undone_edit_is_reported_when_the_mark_has_no_digest(self):
        self.start_edited_without_a_digest()
        (self.copy / ".env").write_text("good\n")
        self.assert_repaired("digest was not recorded")

    def test_an_undone_edit_is_deployed_at_once_when_the_mark_has_no_digest(self):
        self.start_edited_without_a_digest()
        (self.copy / ".env").write_text("good\n")
        self.hub.run("deploy", self.folder, *ON_WEB1)
        self.assertEqual(self.wait_for_start(self.deployed), self.deployed)

    def test_an_added_file_of_any_type_and_a_stricter_mode_but_not_what_is_never_packed(self):
        recorded = changes_recorded(self.web1)
        (self.copy / "debug.log").write_text("kept")
        (self.copy / "__pycache__").mkdir()
        self.copy.chmod(0o700)
        (self.copy / "run.sh").chmod(0o600)
        (self.copy / "x.php").write_text("stray")
        self.wait_for_start("x.php")
        until(lambda: changes_recorded(self.web1) != recorded, "the record of that start, which must not count for the dry run")
        self.assert_repaired(". (mode), run.sh (mode), x.php (added)")
        self.assertTrue((self.copy / "debug.log").exists() and (self.copy / "__pycache__").exists())

    def test_a_version_that_changes_only_the_folder_ui_is_started(self):
        self.write("site/ui/index.html", "second\n")
        self.apply(FILE)
        self.wait_for_start("second")

    def test_a_link_to_a_folder_of_another_name_gets_a_warning(self):
        link = self.folder.with_name("current")
        link.symlink_to("site")
        for path in (link, f"{link}/"):
            self.assertIn("gets the name of its target, site", self.hub.ran("deploy", path, *ON_WEB1, "--dry-run").stderr)
        self.assertNotIn("symbolic link", self.hub.ran("deploy", self.folder, *ON_WEB1, "--dry-run").stderr)

    def test_a_first_deployment_that_was_rolled_back_can_be_removed(self):
        broken = self.write("broken/service.toml", '[program]\nrun = ["./missing"]\n').parent
        self.hub.run("deploy", broken, *ON_WEB1, code=7)
        self.assertIn("broken", self.pages())
        self.hub.run("deploy", "rm", "broken", "--yes")
        until(lambda: "broken" not in self.pages(), self.pages)


if __name__ == "__main__":
    unittest.main()
