"""The rules that all commands follow. The commands come from `capabilities`, so a new one must follow them or be listed here."""

import csv
import io

from session import CliCase, start
from testbed.local.node import main

LOCAL = "acts only on the machine where it is typed"
ONLY_READS = {"ls", "show", "get", "status", "watch", "log", "attach", "export", "verify"}   # verbs
# Commands with subcommands or aliases are nouns, except for these.
VERBS = {"new", "setup", "upgrade", "ansible"}

WITHOUT_LS = {
    "keys": "they are secrets, and there are always the same three",
    "ca sso title": "there is one",
}
WITHOUT_SHOW = {
    "audit logs crashes": "a record has no name; -o json shows all of it",
    "cache": "results expire on each node; `call` shows one",
    "keys": "they are secrets",
}
WITHOUT_RM = {
    "facts methods endpoints": "they follow from the machines and services",
    "audit logs crashes trace jobs": "records expire; `jobs cancel` stops a job",
    "unit": "units belong to the machine's packages; `unit disable` turns one off",
    "keys ca": "they can only be replaced, with `keys rotate`",
}
WITHOUT_DRY_RUN = {
    "call bench client mcp shell forward": "what changes is up to the method, the assistant or the person",
    "coordinator worker": "they run a node",
    "logout": "it changes who you are on this machine",
    "token_issue": "a token is signed, not stored",
    "notify_test": "it only sends a message",
    "test new_service lint stubs ansible_init backup context_add context_use context_rm config_init": LOCAL,
    "whoami can ca doctor context_validate config_check config_path completions capabilities cheat version help": "it only reads",
}
WITHOUT_NODE = {
    "status top methods endpoints ui mcp client whoami login logout": "it is about the cluster, or your connection to it",
    "apply export": "the file describes the whole cluster",
    "deploy_ls deploy_watch deploy_scale deploy_rollback deploy_rm upgrade_watch var_cancel":
        "the rollout has chosen the machines",
    "jobs_show jobs_attach jobs_cancel jobs_retry jobs_log": "the job has chosen the machines",
    "store runbook_apply runbook_export runbook_ls runbook_pause runbook_resume runbook_rm notify_ls notify_set notify_rm "
    "notify_test user sso title allow_ls allow_rm keys ca token cache hub coordinators": "its objects belong to the cluster",
    "coordinator worker test new lint stubs setup ansible backup restore doctor context config_init config_check config_path "
    "completions capabilities cheat version help": LOCAL,
}
WITHOUT_CSV = {
    "config_path": "it prints one path on each line",
    "help": "`capabilities` has its list for programs",
}


def names(exceptions):
    return {name.replace("_", " ") for several in exceptions for name in several.split()}


def options(command):
    return {name for option in command["options"] for name in option["names"]}


class Grammar(CliCase):
    def setUp(self):
        document = self.works("capabilities").json
        self.commands = {command["name"]: command for command in document["commands"]}
        self.aliases = {alias["name"]: alias for alias in document["aliases"]}
        self.spellings = {**self.commands, **{name: self.commands[alias["command"]] for name, alias in self.aliases.items()}}

    def test_every_noun_takes_ls_show_and_rm(self):
        nouns = {name.split()[0] for name in self.spellings if " " in name} - VERBS
        nouns |= {name for name in self.commands if name.endswith("s") and " " not in name}
        nouns -= {"status", "events", "completions", "capabilities"}   # no objects: a page, a stream, and texts
        nouns -= {"stubs"}   # a verb
        for verb, exceptions in ("ls", WITHOUT_LS), ("show", WITHOUT_SHOW), ("rm", WITHOUT_RM):
            self.assertEqual({noun for noun in nouns if f"{noun} {verb}" not in self.spellings}, names(exceptions), verb)

    def test_every_change_has_a_dry_run(self):
        def only_reads(name, command):
            is_look = command["group"] == "look" and " " not in name
            return is_look or name.split()[-1] in ONLY_READS or f"{name} ls" in self.commands and not command["arguments"]

        lacking = {name for name, command in self.commands.items()
                   if "--dry-run" not in options(command) and not only_reads(name, command)}
        self.assertEqual(lacking, names(WITHOUT_DRY_RUN))

    def test_every_command_that_acts_on_a_machine_takes_node(self):
        excused = names(WITHOUT_NODE)
        lacking = {name: command for name, command in self.commands.items() if "--node" not in options(command)}
        self.assertEqual([name for name in lacking if name not in excused and name.split()[0] not in excused], [])
        self.assertEqual(excused - lacking.keys() - {name.split()[0] for name in lacking}, set(), "no longer needed")
        self.assertEqual([name for name, command in lacking.items() if "NODE" in command["usage"].split()], [])

    def test_every_list_has_csv(self):
        lists = [name for name, command in self.spellings.items()
                 if name.endswith(" ls") or command["purpose"].startswith("list ")]
        self.assertEqual({name for name in lists if not self.spellings[name]["csv"]}, names(WITHOUT_CSV))
        needs_more = {"user ls", "allow ls", "token ls", "hub ls", "coordinators ls", "unit ls"}   # network mode, or systemd
        others = {"status", "doctor", "audit verify"}
        for name in sorted({name for name in lists if name.endswith(" ls")} - needs_more | others):
            done = self.cli(*name.split(), *(["system"] if name == "crashes ls" else []), "-o", "csv")
            self.assertIn(done.code, (0, 1) if name == "doctor" else (0,), (name, done))
            heading, *rows = csv.reader(io.StringIO(done.out), strict=True)
            self.assertGreater(len(heading), 1, (name, done))
            self.assertEqual({len(row) for row in rows} - {len(heading)}, set(), (name, done))

    def test_events_are_csv_too(self):
        words = ("events", "--since", "1h", "-o", "csv", "--coord", f"127.0.0.1:{self.node.port}")
        with start(self.node.folders, *words) as process:
            rows = list(csv.DictReader(process.stdout.readline() for _ in range(2)))
            process.kill()
        self.assertEqual(rows[0]["NODE"], self.node.id)

    def test_nodes_sorts_by_every_column(self):
        for column in self.works("capabilities").json["lists"]["nodes"]:
            self.assertEqual(self.works("nodes", "--sort", column["title"].lower(), "-o", "name").lines, [self.node.id])

    def test_an_alias_prints_what_its_command_prints(self):
        for alias, command in (("nodes ls", "nodes"), (f"node show {self.node.id}", f"nodes {self.node.id}"),
                               ("service ls", "services"), ("methods show system.ping", "methods system.ping")):
            self.assertEqual(self.works(*alias.split(), "-o", "name").out, self.works(*command.split(), "-o", "name").out)
        self.assertLess(set(self.works("cache", "ls", "-o", "name").lines), set(self.works("methods", "-o", "name").lines))
        self.assertEqual(self.works("help", "nodes", "rm").out, self.works("forget", "--help").out)
        self.block(self.cli("deploy", "show", "shop"), 5, "no deployment shop", "p2p_admin deploy ls")

    def test_an_alias_reads_a_piped_token_once(self):
        token = self.works("token", "issue", "-q").out
        self.assertEqual(self.works("nodes", "ls", "--token-file", "-", "-o", "name", stdin=token).lines, [self.node.id])

    def test_node_names_the_machine_of_health_bench_and_trace(self):
        node = ("--node", self.node.id)
        self.assertEqual(self.works("bench", "system.ping", "-n", "3", *node, "-o", "json").json["calls"], 3)
        self.assertIn("system.ping", self.works("trace", *node).out)
        self.works("health", "--ready", *node)
        self.works("drain", *node)
        self.addCleanup(self.works, "resume", *node)
        self.assertEqual(self.cli("health", "--ready", *node).code, 3)
        self.works("health", *node)


class NamedLikeVerbs(CliCase):
    options = {"args": ["--node-id", "ls"]}

    def test_an_existing_node_wins(self):
        self.assertEqual(self.works("nodes", "ls", "-o", "json").json["node_id"], "ls")
        self.assertEqual(self.works("node", "ls", "-o", "json").json["total"], 1)
        self.block(self.cli("nodes", "show"), 2, "nodes show: NODE is missing", "list them: p2p_admin nodes ls")

    def test_an_existing_service_wins(self):
        self.assertIn("system", self.works("services", "ls", "-o", "name").lines)
        self.node.folders.supply("ls", {"main.py": "from service_framework import BaseService\nclass Run(BaseService): pass\n"})
        self.runs("ls")
        self.assertEqual(self.works("services", "ls", "-o", "name").lines, ["ls"])


if __name__ == "__main__":
    main()
