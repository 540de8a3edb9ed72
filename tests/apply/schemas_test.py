"""The JSON Schemas for editors, judged by python3-jsonschema and by the program's own readers."""

import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

import tomllib
from testbed.network.apply_kit import ApplyCase

try:
    from jsonschema import Draft7Validator
except ImportError:
    Draft7Validator = None

ROOT = pathlib.Path(__file__).resolve().parents[2]
EXAMPLE = """
#:schema ./cluster.schema.json
format = 1
cluster = "4f92042ef64bfea881e7151e6b4db356"    # optional; any other cluster is refused

[labels]    # exact names; other machines are never touched
web-1 = { env = "prod", team = "shop" }
web-2 = { env = "prod", team = "shop" }

[[settings]]    # two values for one key on one machine are an error
select = { labels = ["team=shop"] }
config = { "log.level" = "debug", "system.services_allow" = ["nginx.service"] }
batch = 1

[[vars.DB_HOST]]
labels = ["env=prod"]
for = ["shop"]
value = "db-1"

[[vars.DB_PASSWORD]]
labels = ["env=prod"]
for = ["shop"]
secret = true    # the value comes from `var set` or `var import`

[deployments.shop]    # deployed in the file's order
folder = "services/shop"    # relative to this file; export writes package = "HASH"
select = { labels = ["team=shop"] }
copies = 2
batch = 1    # rollout options never count as a difference

[runbooks.disk]    # as in `runbook export`
job = { command = "df -h /", select = { labels = ["env=prod"] } }
schedule = { cron = "30 2 * * *", zone = "Europe/Berlin" }

[receivers.ops]    # without `runbook`, the URL comes from `notify set`
on = ["failed", "problem"]
after_ms = 120_000

[users]
alice = { role = "admin" }
ci = { role = "admin" }

[users.eve]
role = "viewer"
rules = [
  { action = "unit:nginx", labels = ["team=shop"] },
  { action = "runbook:disk", labels = ["env=prod"] },
]
"""
needs_validator = unittest.skipIf(Draft7Validator is None, "python3-jsonschema is not installed")


def program(*words):
    return subprocess.run([os.environ["P2P_ADMIN"], *words], capture_output=True, text=True, timeout=60, check=False)


def schema_of(option):
    return json.loads(program("export", option).stdout)


def mistakes(schema, text):
    return [f"{error.json_path}: {error.message}" for error in Draft7Validator(schema).iter_errors(tomllib.loads(text))]


def parts(schema, path=()):
    """Each schema inside, with the keys that lead to it."""
    yield path, schema
    for name, member in schema.get("properties", {}).items():
        yield from parts(member, (*path, name))
    for keyword in ("additionalProperties", "items"):
        if isinstance(schema.get(keyword), dict):
            yield from parts(schema[keyword], (*path, "some"))
    for each in (each for keyword in ("anyOf", "oneOf", "allOf") for each in schema.get(keyword, ())):
        yield from parts(each, path)


@needs_validator
class Schemas(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster, cls.service = schema_of("--schema"), schema_of("--service-schema")

    def test_both_are_plain_draft_7_without_references_or_null(self):
        known = set(Draft7Validator.META_SCHEMA["properties"]) - {"$ref", "readOnly", "writeOnly"}
        for schema in (self.cluster, self.service):
            Draft7Validator.check_schema(schema)
            self.assertIn("draft-07", schema["$schema"])
            self.assertNotRegex(json.dumps(schema), r'"null"|[ \[]null[,\]}]|\$ref')
            for path, part in parts(schema):
                self.assertLessEqual(set(part), known, path)

    def test_examples_of_the_cluster_file_pass(self):
        self.assertEqual(mistakes(self.cluster, EXAMPLE), [])
        self.assertEqual(mistakes(self.cluster, """format = 1
            [[settings]]
            config = { log.level = "WARNING", node.tags = { a = "b" }, call.timeout = 5 }
            [[settings]]
            config.cache.redis_url = { secret = true }"""), [])

    def test_typical_mistakes_in_the_cluster_file_fail(self):
        for right, wrong in (("format = 1", ""), ("format = 1", "format = 2"), ("[labels]", "[lables]"),
                             ('env = "prod",', "env = 1,"), ('value = "db-1"', 'valeu = "db-1"'),
                             ("[[settings]]", "[settings]"), ("log.level", "log.levle"), ('"debug"', '"loud"'),
                             ('["nginx.service"]', '"nginx.service"'), ("select = { labels", "select = { label"),
                             ('"log.level" = "debug"', '"cache.redis_url" = "redis://cache"'),
                             ("copies = 2", "copeis = 2"), ("command =", "comand ="), ("cron =", "corn ="),
                             ("120_000", '"2m"'), ('"viewer"', '"reader"'), ("{ action =", "{ acton =")):
            with self.subTest(wrong):
                self.assertIn(right, EXAMPLE)
                self.assertNotEqual(mistakes(self.cluster, EXAMPLE.replace(right, wrong, 1)), [])

    def test_every_service_of_the_repository_passes(self):
        files = list((ROOT / "services").rglob("service.toml"))
        self.assertGreater(len(files), 10)
        for file in files:
            self.assertEqual(mistakes(self.service, file.read_text()), [], file)

    def test_typical_mistakes_in_a_service_fail(self):
        for text in ("enabeld = true", 'enabled = "yes"', 'reload = "stop_first"', 'timeouts.start = "30 s"',
                     'program.run = "./server"', "program.port = 80", 'program = { run = ["x"], port = "80" }',
                     "methods.put.stream = true", 'vars.a = { name = "A" }', "events.a = 1", "limits.processes = -1"):
            self.assertNotEqual(mistakes(self.service, text), [], text)

    def test_the_manual_has_a_row_for_each_key_of_a_service_and_no_other(self):
        page = (ROOT / "docs/reference/service-toml.md").read_text()
        rows = set(re.findall(r"^\| `([a-z_.]+)` \| .* \| .* \| .* \|$", page, re.M))
        keys = {".".join(path).removeprefix("methods.some.").partition(".some")[0]
                for path, part in parts(self.service) if "properties" not in part}
        self.assertEqual(rows - {"stream", "threadsafe"}, keys - {"methods"})

    def test_the_manual_names_each_member_of_an_entry_of_the_cluster_file(self):
        for section, schema in self.cluster["properties"].items():
            page = ROOT / "docs/reference" / ("runbooks.md" if section == "runbooks" else "cluster-file.md")
            paths = ([key for key in path if key != "some"] for path, _ in parts(schema))
            members = {path[0] for path in paths if path}
            self.assertEqual(members - set(re.findall(r"`(\w+)", page.read_text())), set(), section)

    def lint(self, path, value):
        """What the reader says about that key."""
        with tempfile.TemporaryDirectory() as top:
            folder = pathlib.Path(top, "shop")
            folder.mkdir()
            (folder / "service.toml").write_text(f"{'.'.join(path)} = {value}\n")
            ran = program("lint", folder)
        return ran.stdout + ran.stderr

    def test_the_service_schema_has_the_keys_words_and_ranges_of_the_reader(self):
        only_in_code = {("methods", "some"): {"stream", "threadsafe"}}
        for path, part in parts(self.service):
            with self.subTest(path):
                if "properties" in part:
                    known = re.search(r"; known: (.*)", self.lint((*path, "z" * 20), 1))[1].split(", ")
                    self.assertEqual(set(part["properties"]), set(known) - only_in_code.get(path, set()))
                elif "enum" in part and path != ("program", "port"):
                    words = re.search(r"expected one of (.*), got", self.lint(path, 1))[1]
                    self.assertEqual(part["enum"], json.loads(f"[{words}]"))
                elif part.get("type") == "integer":
                    self.assertIn(f"from {part['minimum']} to {part['maximum']},", self.lint(path, -1))
                elif part.get("type") == "boolean":
                    self.assertIn("expected true or false", self.lint(path, 1))
                elif part.get("type") == ["string", "number"]:
                    self.assertIn("expected a time", self.lint(path, "true"))


@needs_validator
class Export(ApplyCase):
    NAMES = ("hub",)

    def test_an_export_passes(self):
        schema = schema_of("--schema")
        self.assertEqual(mistakes(schema, self.export()), [])
        self.write("services/shop/service.toml", '[program]\nrun = ["sleep", "1000"]\n')
        self.write("services/shop/README.md", "It sleeps.\n")
        left_out = r"cluster = .*\n|web-2 = .*\n|\[\[vars.DB_PASSWORD]][^$]*?\n\n|copies = 2\n"
        text = re.sub(left_out, "", EXAMPLE).replace("web-1", "hub")
        self.apply(text.replace("[receivers.ops]", '[receivers.ops]\nrunbook = "disk"').encode())
        text = self.export()
        self.assertEqual([name for name, section in tomllib.loads(text).items() if not section], [])
        self.assertEqual(mistakes(schema, text), [])


if __name__ == "__main__":
    unittest.main()
