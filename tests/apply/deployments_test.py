"""[deployments] in the cluster's file."""

import json
import unittest

from testbed.network.apply_kit import REMAINS, ApplyCase
from testbed.network.recorded_changes import changes_recorded
from testbed.wire import until

PROGRAM = '[program]\nrun = ["sh", "run.sh"]\n'
RUNS = "exec sleep 3600\n"


def entry(name, *members, folder="files/v1"):
    return "\n".join([f"[deployments.{name}]", f'folder = "{folder}"', "healthy_for_ms = 0", 'batch = "100%"', *members, ""])


def labels(web1, web2):
    return f'[labels]\nweb1 = {{ team = "{web1}" }}\nweb2 = {{ team = "{web2}" }}\n'


class Deployments(ApplyCase):
    ACCEPT = "--accept", "outage,removal"  # troubles_test.py has the refusals

    def setUp(self):
        self.folder("files/v1")
        self.addCleanup(self.ran_apply, "[deployments]", "--prune", "--yes")

    def folder(self, name, script=RUNS, settings=PROGRAM):
        self.write(f"{name}/run.sh", script)
        return self.write(f"{name}/service.toml", settings).parent

    def pages(self):
        return {page["service"]: page for page in self.hub.json("deploy", "ls")["deployments"] if page["package"]}

    def copies(self, service):
        """The installed run.sh by machine."""
        found = {name: machine.home / "services" / service / "run.sh" for name, machine in self.net.all.items()}
        return {name: path for name, path in found.items() if path.exists()}

    def wait_for_copies(self, service, *names):
        until(lambda: sorted(self.copies(service)) == sorted(names), self.hub.text, 90)

    def test_a_deployment_follows_the_labels_of_the_same_file(self):
        shop = entry("shop", 'select = { labels = ["team=shop"] }')
        self.differs(labels("shop", "db") + shop)
        self.apply(labels("shop", "db") + shop)
        self.wait_for_copies("shop", "web1")
        self.matches(labels("shop", "db") + shop.replace('"100%"', "1\nmax_failures = 1\nrollback = false"))
        self.assertEqual(self.exported()["deployments"],
                         {"shop": {"package": self.pages()["shop"]["package"], "select": {"labels": ["team=shop"]}}})
        self.assertIn("shop: would lose 1 of its 1 ready copy, on web1", self.differs(labels("db", "shop") + shop))
        self.apply(labels("db", "shop") + shop)
        self.wait_for_copies("shop", "web2")
        self.round_trip()

    def test_the_export_has_the_selector_that_was_asked_for_also_after_a_rollback(self):
        select = {"nodes": ["web[1-2]"], "role": ["worker"], "status": ["alive"], "where": ["cpu.count>0"]}
        text = entry("facts", "select = { " + ", ".join(f"{key} = {json.dumps(value)}" for key, value in select.items()) + " }")
        self.apply(text)
        self.wait_for_copies("facts", "web1", "web2")
        self.matches(text)
        self.apply(entry("facts", 'select = { nodes = "web1" }'))
        self.hub.run("deploy", "rollback", "facts")
        self.assertEqual(self.exported()["deployments"]["facts"]["select"], select)
        self.round_trip()
        self.differs(entry("facts", 'select = { nodes = "web1" }'))

    def test_each_option_is_a_difference_and_an_omitted_one_has_its_default(self):
        self.folder("files/lock", settings="exclusive = true\n" + PROGRAM)
        members = ['select = { role = "worker" }', "copies = 1", "replace = true", "replace_after_ms = 50_000",
                   "replace_unhealthy_ms = 60_000", "failover_ms = 20_000"]
        self.apply(entry("lock", *members, folder="files/lock"))
        self.assertEqual(set(self.exported()["deployments"]["lock"]), {"package", *(each.split()[0] for each in members)})
        self.round_trip()
        for member in members[2:]:
            plan = self.plan(entry("lock", *(each for each in members if each != member), folder="files/lock"))
            self.assertIn(member.split()[0], [change["member"].split(".")[0] for change in plan["changes"]])
        self.apply(entry("lock", *members[:2], folder="files/lock"))
        copies = self.pages()["lock"]["copies"]
        self.assertEqual([copies[key] for key in ("replace_after_ms", "replace_unhealthy_ms", "failover_ms")], [30000, 0, 40000])
        self.apply(entry("lock", members[0]))
        self.assertIsNone(self.pages()["lock"]["copies"])
        self.wait_for_copies("lock", "web1", "web2")

    def test_an_edited_copy_is_a_difference_and_is_repaired(self):
        text = entry("edited", 'select = { nodes = ["web1"] }')
        self.apply(text)
        web1 = self.net["web1"]
        known = len(changes_recorded(web1))
        self.copies("edited")["web1"].write_text("# by hand\n" + RUNS)
        until(lambda: any(each["action"] == "service.load" for each in changes_recorded(web1)[known:]), web1.text, 90)
        until(lambda: self.pages()["edited"]["nodes"][0]["edits"], self.hub.text, 90)
        self.assertIn("edited on web1", self.differs(text))
        self.apply(text)
        self.assertEqual(self.copies("edited")["web1"].read_text(), RUNS)

    def test_missing_copies_and_machines_are_reported_and_stop_nothing(self):
        text = entry("few", 'select = { nodes = ["web1", "web9"] }', "copies = 2")
        self.assertIn("machine web9: it has not joined", self.apply(text, code=REMAINS))
        self.wait_for_copies("few", "web1")
        self.assertIn("1 of 2 copies", self.check(text, code=1))
        with self.nothing_written():
            self.apply(entry("renamed", 'select = { labels = ["team=typo"] }'), "--prune", code=REMAINS)

    def test_a_failed_rollout_stops_the_run_and_removals_come_last_in_reverse(self):
        self.folder("files/broken", settings='[program]\nrun = ["./missing"]\n')
        on_web1 = 'select = { nodes = ["web1"] }'
        self.apply(entry("zebra", on_web1) + entry("ant", on_web1))
        text = entry("broken", on_web1, folder="files/broken") + entry("later", on_web1)
        self.assertEqual(self.plan(text, "--prune")["steps"],
                         ["deploy broken", "deploy later", "deploy rm ant", "deploy rm zebra"])
        self.assertIn("was rolled back", self.apply(text, "--prune", code=REMAINS))
        self.assertEqual(sorted(self.pages()), ["ant", "zebra"])
        self.apply("[deployments]", "--prune")
        self.assertEqual((self.copies("ant"), self.copies("zebra")), ({}, {}))

    def test_a_running_rollout_is_awaited_and_a_service_with_canaries_is_skipped(self):
        text = entry("bird", 'select = { role = "worker" }')
        self.hub.run("deploy", self.folder("bird"), "--role", "worker", "--batch", "2", "--healthy-for", "3s", "--detach")
        self.assertIn("nothing was changed", self.apply(text))
        self.assertEqual(self.pages()["bird"]["rollout"]["status"], "done")
        self.hub.run("deploy", self.folder("bird", "# new\n" + RUNS), "--canary", "--node", "web1", "--healthy-for", "0s")
        self.addCleanup(self.hub.run, "deploy", "rollback", "bird")
        for file in (text, "[deployments]"):
            with self.nothing_written():
                self.assertIn("it has canaries", self.apply(file, "--prune", code=REMAINS))
        self.assertIn("it has canaries", self.export(REMAINS))

    def test_the_export_lists_a_service_after_the_one_by_which_it_selects(self):
        self.apply(entry("db", 'select = { nodes = ["web1"] }'))
        until(lambda: "db" in self.hub.run("services"), self.hub.text, 90)
        self.apply(entry("api", 'select = { service = "db" }'))
        self.assertEqual(list(self.exported()["deployments"]), ["db", "api"])

    def test_the_export_lists_services_in_the_order_in_which_they_have_first_worked(self):
        self.folder("files/failing", "exit 1\n")
        self.assertNotEqual(self.ran_apply(entry("notes", folder="files/failing"), "--yes").returncode, 0)
        self.apply(entry("notes_db") + entry("notes"))
        self.folder("files/v2", RUNS + "# later\n")
        self.apply(entry("notes_db", folder="files/v2"))
        self.assertEqual(list(self.exported()["deployments"]), ["notes_db", "notes"])

    def test_a_bad_entry_is_refused_with_its_line(self):
        self.refused(entry("a", "canary = true"), "unknown member canary", at="canary")
        self.refused(entry("a", "copies = 0"), "expected a number", at="copies")
        self.refused(entry("a", "replace_after_ms = 5000"), "requires a number of copies", at="replace_after")
        self.refused(entry("a", "copies = 1", "failover_ms = 20000"), "exclusive = true", at="failover")
        self.refused(entry("a", "select = { nodes = [] }"), "the list is empty", at="select")
        self.refused(entry("a", 'select = { where = "=" }'), "deployment a", at="select")
        self.refused(entry("Shop"), "a service name", at="Shop")
        self.refused(entry("a", folder="nowhere"), "is not a folder", at="folder")
        self.refused("[deployments.a]", "either folder or package", at="deployments.a")
        self.refused(f'[deployments.a]\npackage = "{"7" * 64}"', "does not have it", at="package")

    def test_clones_have_the_same_hash_or_are_refused_with_the_path(self):
        clone = self.folder("clone")

        def planned(folder):
            return [each["new"] for each in self.plan(entry("a", folder=folder))["changes"] if each["member"] == "package"]
        (clone / "run.sh").chmod(0o664)
        self.assertEqual(planned("clone"), planned("files/v1"))
        (clone / "run.sh").chmod(0o640)
        self.assertIn("umask 022", self.refused(entry("a", folder="clone"), "clone/run.sh", at="folder"))
        (clone / "run.sh").chmod(0o644)
        self.write("clone/old/__pycache__/a.pyc", "")
        self.assertIn(".deployignore", self.refused(entry("a", folder="clone"), "clone/old", at="folder"))


if __name__ == "__main__":
    unittest.main()
