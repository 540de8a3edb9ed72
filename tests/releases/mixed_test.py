"""Nodes of release 1.5.0 and of this build work in one cluster, whichever of them is the coordinator.

    P2P_ADMIN=NEW_PROGRAM P2P_OLD_ADMIN=OLD_PROGRAM tests/run.py tests/releases/mixed_test.py [CLASS[.TEST]]

`hub` is the coordinator and `db` a worker of the same release; `web` is a worker of the other release. So requests cross
between the releases from coordinator to worker, from worker to coordinator, and between workers. Each machine uses the
command line of its own release. The tests check effects and JSON, since messages may differ between releases."""

import json
import pathlib
import re
import shutil
import signal
import unittest

from mixed_cluster import (NAMES, OLD, Cluster, check_programs, http_get, in_background, lines, put, result, rows, versioned,
                           wait_result)
from testbed.network.machines import PROGRAM as NEW
from testbed.network.machines import Machine, Machines, NetworkCase
from testbed.wire import until

OWN_NAMES = """#include <p2p/service.hpp>
using namespace p2p;

struct Entry { int value; };
class Run : public BaseService {
 public:
  SERVICE_METHOD(store, (), public = true);
  Task<Entry> store() { co_return Entry{emit + epoch}; }
  int emit = 1, epoch = 2;
};
EXPORT_SERVICE(Run)
"""


def setUpModule():
    check_programs()


class Mixed(Cluster):
    def test_all_nodes_see_the_same_members_with_their_roles_and_tags(self):
        for machine in self.nodes:
            seen = {name: (row["role"], row["address"]) for name, row in rows(machine).items() if name in NAMES}
            self.assertEqual(seen, {"hub": ("coordinator", self.hub.address), "web": ("worker", self.web.address),
                                    "db": ("worker", self.db.address)})
            self.assertEqual(machine.run("nodes", "--tag", "zone=web", "-o", "name"), "web\n")

    def test_calls_carry_parameters_results_and_errors(self):
        def check(here, there):
            text = "привет " * 50_000
            (here.home / "text").write_text(text)
            echoed = result(here, "probe.echo", "text=@text", on=there.name)
            self.assertEqual((echoed["host"], echoed["text"] == text), (there.name, True))
            self.assertEqual(result(here, "probe.relay", f"node={there.name}")["host"], there.name)
            error = json.loads(here.ran("call", "probe.refuse", "--target", there.name, "-o", "json").stdout)["error"]
            self.assertEqual(error["code"], "conflict")
            self.assertIn(f"refused on {there.name}", json.dumps(error))
        self.each_pair(check)

    def test_the_copies_of_a_service_include_those_on_the_earlier_release(self) -> None:
        new, old = (self.hub, self.web) if self.hub.program == NEW else (self.web, self.hub)
        until(lambda: re.search(rf"(?m)^{old.name} +running +healthy ", new.run("services", "probe")),
              lambda: new.run("services", "probe"), strict=True)

    def test_the_earlier_release_calls_an_unhealthy_interchangeable_copy_and_shows_its_problem(self):
        new, old = (self.hub, self.web) if self.hub.program == NEW else (self.web, self.hub)
        code = versioned("one")["main.py"] + "\n    async def health_check(self):\n        return False\n"
        code += "\n    @service_method(public=True)\n    async def take(self, name, data): ...\n"
        settings = 'interchangeable = true\nevents = { "shop.sold" = "take" }\n'
        self.addCleanup(shutil.rmtree, put(new, "services/sick", {"main.py": code, "service.toml": settings}))
        problem = "sick: 1 of 1 copy unhealthy .*its health check returned false"
        until(lambda: re.search(problem, old.run("status")), lambda: old.run("status"), 60)
        until(lambda: rows(old)[new.name]["catalog"] == rows(new)[new.name]["catalog"], "it is announced", 60)
        wait_result(old, "sick.version", "one", on="auto")

    def test_a_stream_arrives_complete_and_in_order(self):
        self.each_pair(lambda here, there: self.assertEqual(
            lines(here.run("call", "probe.count", "to=500", "--target", there.name, "-o", "ndjson")), list(range(500))))

    def test_a_cancelled_call_ends_on_the_other_node(self):
        def check(here, there):
            held = there.home / "held"
            with in_background(here, "call", "probe.hold", f"file={held}", "--target", there.name) as (call, output):
                until(held.exists, output.read_text)
                call.send_signal(signal.SIGINT)
                until(lambda: not held.exists(), "the method ends", 15)
        self.each_pair(check)

    def test_a_broadcast_runs_on_every_node(self):
        for machine in self.nodes:
            found = machine.json("broadcast", "probe.echo", "--include-self", "--batch", "2")["results"]
            self.assertEqual({row["node_id"]: row["result"]["host"] for row in found}, {name: name for name in NAMES})

    def test_a_cached_result_is_invalidated_on_the_other_node(self):
        def check(here, there):
            before = result(there, "probe.cached")
            self.assertEqual(result(there, "probe.cached"), before)
            here.run("cache", "invalidate", "probe.cached", "-y")
            wait_result(there, "probe.cached", before + 1)
        for here, there in ((self.hub, self.web), (self.web, self.hub)):
            check(here, there)

    def test_a_catalogue_follows_a_service_that_comes_changes_and_goes(self):
        for there, others in ((self.web, (self.hub, self.db)), (self.hub, (self.web,))):
            name = f"only_{there.name}"
            for word in ("first", "second"):
                if word == "first":
                    folder = put(there, f"services/{name}", versioned(word))
                else:
                    (folder / "main.py").write_text(versioned(word)["main.py"])
                for here in others:
                    until(lambda h=here, n=name, w=word: f"This is {w}" in h.ran("methods", f"{n}.version").stdout, here.text, 60)
                    self.assertEqual(json.loads(here.run("call", f"{name}.version")), word)
            shutil.rmtree(folder)
            for here in others:
                until(lambda h=here, n=name: n not in h.run("methods"), here.text, 60)

    def test_the_page_of_a_service_is_served_by_the_other_nodes(self):
        token = self.hub.run("token", "issue", "-q").strip()
        for there, others in ((self.web, (self.hub, self.db)), (self.hub, (self.web,))):
            page = f"<!doctype html>the page of {there.name}"
            put(there, f"services/page_{there.name}", versioned("one") | {"ui/index.html": page})
            for here in others:
                path = f"/ui/services/page_{there.name}/index.html"
                until(lambda h=here, p=path, t=page: http_get(h, h, p, token) == (200, t), here.text, 60)

    def test_a_job_runs_on_every_node_and_is_read_by_either_command_line(self):
        self.log_in("joe", "admin")
        job = self.laptop.run("run", "-y", "--node", "*", "--detach", "--", "echo output of $(uname -n)").strip()
        for machine in (self.hub, self.laptop):
            output = machine.run("jobs", "attach", job)
            for name in NAMES:
                self.assertIn(f"output of {name}", output)

    def test_the_coordinator_lists_and_reads_the_job_of_a_worker(self):
        job = self.web.run("run", "-y", "--node", "web", "--detach", "--", "echo output of $(uname -n)").strip()
        self.assertIn("output of web", self.hub.run("jobs", "attach", job))
        self.assertIn(job, self.hub.run("jobs", "ls"))

    def test_a_script_runs_on_the_other_node_and_its_failure_is_reported(self):
        made = self.web.home / "made"
        (self.hub.home / "script").write_text(f'#!/bin/sh\necho "$1" > {made}\nseq 2000\nexit 3\n')
        ran = self.hub.ran("run", "-y", "--node", "web", "--script", "script", "--", "argument")
        self.assert_exit(ran, 7)
        self.assertEqual(made.read_text(), "argument\n")
        self.assertEqual([line.split()[-1] for line in ran.stdout.splitlines()], [str(n) for n in range(1, 2001)])

    def test_a_cancelled_job_ends_its_command_on_the_other_node(self):
        file = self.web.home / "pid"
        job = self.hub.run("run", "-y", "--node", "web", "--detach", "--", f"echo $$ > {file}; exec sleep 100").strip()
        pid = until(lambda: file.exists() and file.read_text().strip(), self.web.text)
        self.hub.run("jobs", "cancel", job, "-y")
        until(lambda: not pathlib.Path("/proc", pid).exists(), "the command ends")

    def test_a_deployment_is_downloaded_reported_rolled_back_and_removed(self):
        for word in ("one", "two"):
            self.assert_exit(self.deploy("shop", word))
            for machine in self.nodes:
                self.assertEqual(result(machine, "shop.version"), word)
                self.assertTrue((machine.home / "services/shop/data").read_bytes() == (self.hub.home / "shop/data").read_bytes())
        for machine in self.nodes:
            self.assertIn("shop", machine.run("deploy", "ls"))
        self.hub.run("deploy", "rollback", "shop", "--yes")
        self.assertEqual([result(machine, "shop.version") for machine in self.nodes], ["one"] * 3)
        self.hub.run("deploy", "rm", "shop", "--yes")
        until(lambda: not any((machine.home / "services/shop").exists() for machine in self.nodes), self.web.text, 60)

    def test_a_version_that_fails_on_the_other_node_is_reported_and_rolled_back(self):
        self.assert_exit(self.deploy("fragile", "one"))
        ran = self.deploy("fragile", "two", fails_on="web")
        self.assert_exit(ran, 7)
        self.assertIn("it does not start here", ran.stdout + ran.stderr)
        for machine in self.nodes:
            wait_result(machine, "fragile.version", "one")

    def test_a_worker_that_was_off_catches_up_with_deployments_and_access(self):
        token = self.log_in("olga", "viewer")
        self.assertEqual(self.statuses(token), [200] * 3)
        self.web.stop()
        try:
            for machine in (self.hub, self.db):
                until(lambda m=machine: rows(m)["web"]["status"] == "left", machine.text)
            self.assertIn(self.hub.ran("user", "rm", "olga", "-y").returncode, (0, 7), "this build tells that web is off")
            self.assertIn(self.deploy("late", "one").returncode, (0, 7), "this build tells that web is off")
        finally:
            self.web.start("worker", "--tag", "zone=web")
        wait_result(self.web, "late.version", "one")
        until(lambda: self.statuses(token) == [401] * 3, self.web.text)

    def test_a_user_has_access_to_every_node_until_removed(self):
        token = self.log_in("ann", "operator")
        self.assertEqual(self.statuses(token), [200] * 3)
        for node in self.nodes:
            self.assertEqual(self.laptop.json("whoami", "--coord", node.at)["user"], "ann")
        self.laptop.run("call", "system.execute_command", "command=true", "--target", "web", code=4)
        self.hub.run("user", "rm", "ann", "-y")
        self.assertEqual(self.statuses(token), [401] * 3)

    def test_a_revoked_token_is_refused_by_every_node(self):
        revoked, kept = (self.hub.run("token", "issue", "-q").strip() for _ in range(2))
        self.assertEqual(self.statuses(revoked), [200] * 3)
        self.hub.run("token", "revoke", revoked, "-y")
        self.assertEqual((self.statuses(revoked), self.statuses(kept)), ([401] * 3, [200] * 3))

    def test_rotated_keys_reach_every_node(self):
        for key in ("jwt", "gossip"):
            self.hub.run("keys", "rotate", key, "-y")
        self.assertEqual(self.statuses(self.hub.run("token", "issue", "-q").strip()), [200] * 3)
        put(self.web, "services/rotated", versioned("one"))  # gossip announces it
        until(lambda: "rotated" in self.hub.run("services"), self.hub.text, 60)

    def test_a_machine_joins_and_has_no_access_once_it_is_removed(self):
        self.addCleanup(self.extra.stop)
        self.extra.joins(self.hub)
        for machine in self.nodes:
            until(lambda m=machine: result(self.extra, "probe.echo", on=m.name), self.extra.text, 60)
        self.hub.run("forget", "extra", "--remove", "-y")
        self.assertEqual([result(self.extra, "probe.echo", on=name) for name in NAMES], [None] * 3)

    def test_a_drained_worker_takes_no_calls_until_it_is_resumed(self):
        put(self.web, "services/drained", versioned("one"))
        until(lambda: self.hub.ran("call", "drained.version").returncode == 0, self.hub.text, 60)
        self.hub.run("drain", "web", "--wait", "-y")
        try:
            for machine in self.nodes:
                until(lambda m=machine: m.run("nodes", "--status", "draining", "--allow-empty", "-o", "name") == "web\n",
                      machine.text)
            self.assertNotEqual(self.hub.ran("call", "drained.version").returncode, 0)
        finally:
            self.hub.run("resume", "web")
        until(lambda: self.hub.ran("call", "drained.version").returncode == 0, self.hub.text)

    def test_service_commands_act_on_the_other_node(self):
        for verb in ("restart", "reload"):
            before = result(self.web, "probe.echo")["pid"]
            self.hub.run("service", verb, "probe", "--node", "web", "-y")
            self.assertNotEqual(result(self.web, "probe.echo")["pid"], before, verb)
        self.hub.run("service", "disable", "probe", "--node", "web", "-y")
        try:
            self.assertIsNone(result(self.web, "probe.echo"))
            self.assertIsNotNone(result(self.hub, "probe.echo"))
        finally:
            self.hub.run("service", "enable", "probe", "--node", "web", "-y")
        self.assertIsNotNone(result(self.web, "probe.echo"))

    def test_a_worker_gives_no_orders_to_other_nodes(self):
        def check(here, there):
            if here is not self.hub:
                touched = there.home / "touched"
                for words in (("drain", there.name, "-y"), ("service", "disable", "probe", "--node", there.name, "-y"),
                              ("call", "system.execute_command", f"command=touch {touched}", "--target", there.name)):
                    self.assertNotIn(here.ran(*words).returncode, (0, 2), words)
                self.assertFalse(touched.exists())
                self.assertIsNotNone(result(here, "probe.echo", on=there.name))
        self.each_pair(check)

    def test_a_trace_has_the_spans_of_both_nodes(self):
        def check(here, there):
            here.run("call", "probe.relay", f"node={there.name}", "--target", "local")
            trace = here.json("trace", "--method", "probe/relay", "--limit", "1")["traces"][0]["trace_id"]
            for reader in (here, there):
                spans = {(span["node_id"], span["method"]) for span in reader.json("trace", trace)["spans"]}
                self.assertLessEqual({(here.name, "probe/relay"), (there.name, "probe/echo")}, spans)
        self.each_pair(check)

    def test_the_log_of_the_other_node_is_read_and_followed(self):
        def check(here, there):
            mark = f"{there.name}-for-{here.name}"
            result(there, "probe.echo", f"text={mark}-before")
            until(lambda: f"{mark}-before" in here.run("logs", "--grep", mark), here.text)
            with in_background(here, "logs", "--follow", "--grep", mark) as (_, output):
                until(lambda: f"{mark}-before" in output.read_text(), output.read_text)
                result(there, "probe.echo", f"text={mark}-after")
                until(lambda: f"{mark}-after" in output.read_text(), output.read_text)
        self.each_pair(check)

    def test_the_audit_log_of_the_other_node_names_the_user_and_is_verified(self):
        self.log_in("bob", "admin")
        self.laptop.run("call", "system.execute_command", "command=echo audited", "--target", "web")
        self.assertIn("echo audited", (self.web.state / "nodes/8001/audit.jsonl").read_text())
        self.assertIn("echo audited", self.hub.run("audit", "--node", "web", "--user", "bob"))
        self.assertIn("bob", self.laptop.run("audit", "--coord", self.web.at, "--node", "web", "--user", "bob"))
        verified = self.hub.run("audit", "verify")
        for name in NAMES:
            self.assertIn(name, verified)

    def test_doctor_finds_that_the_nodes_reach_each_other(self):
        for machine in self.nodes:
            checks = json.loads(machine.ran("doctor", "-o", "json").stdout)["checks"]
            [network] = [check for check in checks if check["check"] == "network"]
            self.assertEqual(network["level"], "ok", network)
            self.assertIn("2 other nodes", network["text"])


class OldCoordinator(Mixed, NetworkCase):
    coordinator_program, other_program = OLD, NEW


class NewCoordinator(Mixed, NetworkCase):
    coordinator_program, other_program = NEW, OLD

    def test_settings_that_the_release_refuses_stop_a_deployment_before_it_starts(self):
        folder = put(self.hub, "threaded", {"main.py": "", "service.toml": "limits.threads = 2\n"})
        for option in "--dry-run", "--yes":
            ran = self.hub.ran("deploy", folder, option)
            self.assertNotEqual(ran.returncode, 0)
            self.assertRegex(ran.stderr, "p2p_admin on web is too old for 'limits.threads'")
        self.assertNotIn("threaded", self.hub.run("deploy", "ls"))

    def test_an_old_worker_takes_files_and_input(self):
        mark = self.web.home / "mark"
        self.hub.run("cp", "/etc/passwd", f"web:{self.web.home}/copied")
        self.assertEqual((self.web.home / "copied").read_text(), pathlib.Path("/etc/passwd").read_text())
        self.assertEqual(self.hub.tool(NEW, "run", "--node", "web", "--stdin", "--", f"cat > {mark}", text="input")[0], 0)
        self.assertEqual(mark.read_text(), "input")

    def test_a_service_with_the_names_of_newer_functions_works_rebuilt_or_not(self) -> None:
        def check(machine: Machine, name: str, files: object) -> None:
            self.addCleanup(shutil.rmtree, put(machine, "services/" + name, files))
            until(lambda: result(machine, name + ".store") == {"value": 3}, machine.text, 300)
        check(self.web, "released", {"main.cpp": OWN_NAMES})
        check(self.db, "prebuilt", {"prebuilt.so": next(self.web.state.glob("build/released/*.so")).read_bytes()})
        check(self.db, "rebuilt", {"main.cpp": OWN_NAMES})

    def test_the_inventory_keeps_an_old_worker_that_is_off(self):
        self.web.stop()
        try:
            until(lambda: '"left"' in (self.db.state / "nodes/8001/inventory.json").read_text(), self.db.text)
            self.hub.stop()
            self.hub.start("coordinator")
            for machine in (self.hub, self.db):
                row = rows(machine)["web"]
                self.assertEqual((row["status"], row["address"], row["in_inventory"]), ("left", self.web.address, True))
            self.assert_exit(self.hub.ran("run", "-y", "--", "true"), 7)
        finally:
            self.web.start("worker", "--tag", "zone=web")

    def test_the_release_accepts_a_table_of_deployments_with_labels(self):
        self.hub.run("label", "db", "app=till")
        self.assert_exit(self.deploy("till", "one", "--label", "app=till"))
        until(lambda: "till" in self.web.run("deploy", "ls"), self.web.text)
        self.assertFalse((self.web.home / "services/till").exists())


class Renewal(NetworkCase):
    def test_a_worker_renews_its_certificate_at_a_coordinator_of_the_other_release(self):
        past = {"LD_PRELOAD": str(NEW.parent / "p2p_other_day.so"), "DAYS_AHEAD": "-40"}  # certificates last 30 days
        for programs in ((OLD, NEW), (NEW, OLD)):
            with self.subTest(coordinator=programs[0]), Machines("hub", "web") as net:
                hub, web = net["hub"], net["web"]
                hub.program, web.program = programs
                hub.start("coordinator", "--listen", "0.0.0.0", "--node-id", "hub", env=past)
                token = hub.run("token", "join", "-q", env=past).strip()
                web.start("worker", "--coord", hub.at, "--join-token", token, env=past)
                web.stop()
                hub.stop()
                is_valid = ("openssl", "x509", "-checkend", "0", "-in", web.state / "tls/node-web.pem")
                self.assertEqual(web.tool(*is_valid), (1, "Certificate will expire\n"))
                hub.start("coordinator")
                web.start("worker")
                until(lambda: result(hub, "system.ping", on="web"), lambda: hub.text() + web.text(), 60)
                self.assertEqual(web.tool(*is_valid)[0], 0)


class Upgrade(Cluster, NetworkCase):
    coordinator_program = other_program = OLD

    def test_a_cluster_is_upgraded_node_by_node_and_keeps_its_users_and_deployments(self):
        revoked = self.hub.run("token", "issue", "-q").strip()
        self.hub.run("token", "revoke", revoked, "-y")
        token = self.log_in("ann", "viewer")
        word = "old"
        self.assert_exit(self.deploy("shop", word))
        for upgraded in self.nodes:
            upgraded.stop()
            upgraded.program = NEW
            upgraded.start("coordinator" if upgraded is self.hub else "worker")
            self.wait_until_whole()
            wait_result(upgraded, "shop.version", word)
            self.assertEqual((self.statuses(token), self.statuses(revoked)), ([200] * 3, [401] * 3))
            word = f"after {upgraded.name}"
            self.assert_exit(self.deploy("shop", word))
            self.assertEqual([result(machine, "shop.version") for machine in self.nodes], [word] * 3)
        self.assertEqual({name: row["in_inventory"] for name, row in rows(self.web).items()}, dict.fromkeys(NAMES, True))


if __name__ == "__main__":
    unittest.main(verbosity=2)
