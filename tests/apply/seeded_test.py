"""Applies random files to a cluster that random commands have changed, and compares the export with a model.

P2P_SEED=N repeats a run, and P2P_ROUNDS=N makes it longer."""

import collections
import copy
import itertools
import json
import os
import random
import unittest

from testbed.local.deployed_service import SOURCE
from testbed.network.apply_kit import DIFFERS, REMAINS, ApplyCase

SEED, ROUNDS = int(os.environ.get("P2P_SEED", "1")), int(os.environ.get("P2P_ROUNDS", "10"))
MACHINES = ApplyCase.NAMES
TEXTS = "plain", 'a "quote" and a \\', "two\nlines\n", "zwölf ☃", "'''", "# no comment", "$HOME"
RULES = ({"action": "logs", "nodes": ["web1"]}, {"action": "logs", "nodes": ["*"]}, {"action": "reboot", "labels": ["env=prod"]},
         {"action": "run", "nodes": ["web2"], "as": "www"}, {"action": "forward", "nodes": ["hub"], "ports": [80, 443]})
NAMES = {"labels": MACHINES, "settings": MACHINES, "vars": ("COLOUR", "SIZE", "WORD"), "deployments": ("shop", "till"),
         "runbooks": ("disk", "load", "who"), "receivers": ("day", "night"), "users": ("alice", "bob", "eve", "ci@example.com")}
PAGER = {"job": {"command": "cat", "select": {"nodes": ["hub"]}}}  # the receivers' runbook, which always stays


def toml(value):
    if isinstance(value, dict):
        return "{ " + ", ".join(f"{json.dumps(key)} = {toml(member)}" for key, member in value.items()) + " }"
    return "[" + ", ".join(map(toml, value)) + "]" if isinstance(value, list) else json.dumps(value, ensure_ascii=False)


def unordered(value):
    if isinstance(value, dict):
        return {key: unordered(member) for key, member in sorted(value.items())}
    return sorted(map(unordered, value), key=repr) if isinstance(value, list) else value


def given(**members):
    return {key: value for key, value in members.items() if value}


class Seeded(ApplyCase):
    """The model has each object as the export writes it, except that settings are by machine."""

    ACCEPT = "--accept", "outage,removal"

    def some(self, items, least=0):
        return self.random.sample(list(items), self.random.randint(least, len(items)))

    def random_object(self, section, name):
        pick = self.random.choice
        if section == "labels":
            return {key: pick(["prod", "test"]) for key in self.some(["env", "team", "app.tier"])}
        if section == "settings":
            return {"log.level": pick(["debug", "warn"])}
        if section == "vars":
            return [{"nodes": [node], "for": [pick(["mail", "news"])], "value": pick(TEXTS)} for node in self.some(MACHINES, 1)]
        if section == "deployments":
            return {"package": pick(self.packages[name]), "select": {"nodes": [pick(MACHINES)]}}
        if section == "runbooks":
            return given(description=pick(["", "what it's for"]),
                         job={"command": "echo " + pick(TEXTS[:2]), "select": {"nodes": [pick(MACHINES)]}},
                         schedule=pick([None, {"cron": "30 2 29 2 *", "zone": "Europe/Berlin"}]))
        if section == "receivers":
            return given(runbook="pager", on=pick([None, ["failed"]]), after_ms=pick([None, 120_000, 300_000]))
        return given(role=pick(["viewer", "operator", "admin"]), rules=self.some(RULES))

    def commands_for(self, section, name, wanted):
        """What makes an object by hand."""
        exists = name in self.model[section]
        if section == "labels":
            words = [f"{key}={value}" for key, value in wanted.items()]
            words += [f"{key}-" for key in self.model[section][name] if key not in wanted]
            return [["label", name, *words]] if words else []
        if section == "settings":
            return [["config", "set", f"log.level={wanted['log.level']}", "--node", name]]
        if section == "vars":
            return [["var", "rm", name, "--node", *entry["nodes"], "--force"] for entry in self.model[section].get(name, ())] + [
                ["var", "set", f"{name}={entry['value']}", "--node", *entry["nodes"], "--for", *entry["for"], "--force"]
                for entry in wanted]
        if section == "deployments":
            return [["deploy", self.folders[wanted["package"]], "--node", *wanted["select"]["nodes"], "--healthy-for", "0s",
                     "--accept", "removal"]]
        if section == "runbooks":
            options = given(description=wanted.get("description"), **wanted.get("schedule", {}))
            return [["runbook", "set", name, *(f"--{key}={value}" for key, value in options.items()),
                     "--node", *wanted["job"]["select"]["nodes"], "--", wanted["job"]["command"]]]
        if section == "receivers":
            return [["notify", "set", name, "--runbook", "pager", "--on", ",".join(wanted.get("on", ["failed", "problem"])),
                     "--after", f"{wanted.get('after_ms', 60_000)}ms"]]
        flags = {"nodes": "--node", "labels": "--label", "ports": "--port", "as": "--as"}
        self.removed.discard(name)
        return [["user", "rm", name]] * exists + [["user", "add", name, "--role", wanted["role"]]] + [
            ["allow", name, rule["action"], *(f"{flag}={value}" for key, flag in flags.items() if key in rule
                                              for value in ([rule[key]] if key == "as" else rule[key]))]
            for rule in wanted.get("rules", ())]

    def change_by_hand(self):
        for section in self.random.sample(list(NAMES), 3):
            name = self.random.choice(NAMES[section])
            wanted = self.random_object(section, name)
            for words in self.commands_for(section, name, wanted):
                self.hub.run(*words)
            self.model[section][name] = wanted

    def random_file(self):
        file = {}
        for section in self.random.sample(list(NAMES), self.random.randint(4, len(NAMES))):
            file[section] = {name: self.model[section][name] if name in self.model[section] and self.random.random() < 0.3
                             else self.random_object(section, name) for name in self.some(NAMES[section])}
        if "runbooks" in file:
            file["runbooks"]["pager"] = PAGER
        return file

    def text_of(self, file):
        file = copy.deepcopy(file)
        for deployment in file.get("deployments", {}).values():
            deployment["healthy_for_ms"] = 0
            deployment["folder"] = self.folders[deployment.pop("package")]
        for entry in itertools.chain(*file.get("vars", {}).values()):
            entry["healthy_for_ms"] = 0
        if "settings" in file:
            file["settings"] = [{"select": {"nodes": [name]}, "config": config} for name, config in file["settings"].items()]
        return "\n".join(f"{section} = {toml(objects)}" for section, objects in file.items())

    def predict(self, file, prunes):
        """Changes the model. Returns whether a removed user is skipped."""
        skips = False
        for section, current in self.model.items():
            if section not in file:
                self.seen["an absent section is kept despite --prune"] += prunes and bool(current)
                continue
            for name in sorted(current.keys() - file[section].keys()):
                is_pruned = prunes and section != "labels"
                self.seen[f"{section}: {'pruned' if is_pruned else 'kept'}"] += 1
                if is_pruned:
                    del current[name]
                    self.removed |= {name} if section == "users" else set()
            for name, wanted in file[section].items():
                if section == "users" and name in self.removed:
                    self.seen["a removed user is skipped"] += 1
                    skips = True
                    continue
                is_equal = unordered(current.get(name)) == unordered(wanted)
                self.seen[f"{section}: {'equal' if is_equal else 'replaced' if name in current else 'added'}"] += 1
                current[name] = wanted
        return skips

    def state(self):
        exported = self.exported()
        exported["settings"] = {name: entry["config"] for entry in exported["settings"] for name in entry["select"]["nodes"]}
        return unordered({section: exported[section] for section in NAMES})

    def setUp(self):
        self.random, self.seen, self.removed = random.Random(SEED), collections.Counter(), set()
        self.model = {section: {} for section in NAMES}
        self.model |= {"labels": {name: {} for name in MACHINES}, "runbooks": {"pager": PAGER}}
        self.hub.run("runbook", "set", "pager", "--node", "hub", "--", "cat")
        self.folders, self.packages = {}, collections.defaultdict(list)
        for name, word in itertools.product(NAMES["deployments"], ("one", "two")):
            self.write(f"{word}/{name}/main.py", SOURCE.format(word=word + name))
            changes = self.hub.json("deploy", f"{word}/{name}", "--node", "hub", "--dry-run")["changes"]
            package = next(row["new"] for row in changes if row["member"] == "package")
            self.folders[package] = f"{word}/{name}"
            self.packages[name].append(package)

    def test_the_export_is_what_the_model_predicts(self):
        for number in range(ROUNDS):
            self.change_by_hand()
            before = unordered(self.model)
            self.assertEqual(self.state(), before, f"seed {SEED}, before round {number}")
            file, options = self.random_file(), ["--prune"] * (number % 2)
            text, skips = self.text_of(file), self.predict(file, bool(options))
            print(f"seed {SEED}, round {number} {options}:\n{text}\n", flush=True)
            self.check(text, *options, code=DIFFERS if skips or unordered(self.model) != before else 0)
            self.apply(text, *options, code=REMAINS if skips else 0)
            self.assertEqual(self.state(), unordered(self.model))
            with self.nothing_written():
                self.assertIn("nothing was changed", self.apply(text, *options, code=REMAINS if skips else 0))
            self.round_trip()
        situations = {f"{section}: {what}" for section in NAMES for what in ("added", "replaced", "equal", "kept", "pruned")}
        situations |= {"an absent section is kept despite --prune", "a removed user is skipped"}
        print(dict(sorted(self.seen.items())))
        if SEED == 1:  # chosen to reach them all
            self.assertEqual(situations - set(+self.seen), {"labels: added", "labels: pruned"})


if __name__ == "__main__":
    unittest.main()
