"""stubs for random schemas with awkward names and texts. Each comes with a value that fits and one that does not, which mypy
and tsc must tell apart. STUBS_SEED chooses other schemas.

A scripted server offers the schemas, because no SDK declares the invalid ones.
"""

import json
import os
import random
import subprocess
import sys
import unittest

from session import StubNode, run
from testbed.local.node import Folders, main
from type_checkers import PYTHON_PATH, check_python, check_typescript, reveal_errors

SEED = int(os.environ.get("STUBS_SEED", "1"))
SERVICES = ["a-b", "a_b", "class", "timeout", "all", "str", "for_call"]
METHODS = ["list", "str", "Any", "Literal", "None", "import", "all", "timeout", "map", "a_b", "aB", "new", "constructor"]
TEXTS = ['"""\nraise SystemExit(9)\n"""', "*/ wrong /*", "\\", "\\N{", "'\"", "\r\x00\x1b[2J", "\u2028wrong\x85", "\u202e",
         "type: int", "\n# mypy: ignore-errors", "@ts-expect-error", "${wrong}{}", "ключ😀", "", "from", "self", "__self", "list",
         "1", "a-b", "a_b", "\ufffd"]
KEYWORDS = ["type", "properties", "required", "items", "prefixItems", "enum", "const", "anyOf", "allOf", "$ref", "description",
            "additionalProperties"]


def record(**properties):
    return {"type": "object", "properties": properties, "required": list(properties)}


def sample(rng, depth):
    """Returns a schema, a value that fits it, and one that does not."""
    if depth == 0:
        texts = rng.sample(TEXTS, 3)
        return rng.choice([({"type": "integer"}, 1, "1"), ({"type": ["string", "null"]}, None, 1), ({"const": -1}, -1, 2),
                           ({"type": "boolean"}, True, "yes"), ({"enum": [*texts[:2], 0.5, None]}, texts[0], texts[2])])
    schema, good, bad = sample(rng, depth - 1)
    key, optional = rng.sample(TEXTS, 2)
    properties = {key: {**schema, "description": rng.choice(TEXTS)}, optional: sample(rng, depth - 1)[0]}
    return rng.choice([({"type": "array", "items": schema}, [good], [bad]),
                       ({"type": "object", "additionalProperties": schema}, {key: good}, {key: bad}),
                       ({"anyOf": [{"allOf": [schema]}, {"type": "null"}]}, good, bad),
                       *[({"type": "object", "properties": properties, "required": [key]}, {key: good}, {key: bad})] * 2])


def nonsense(rng, depth):
    if depth == 0:
        return rng.choice(["object", "array", "#", "#/items", None, True, 1e300, [], {}, rng.choice(TEXTS)])
    members = {key: nonsense(rng, rng.randrange(depth)) for key in rng.sample(KEYWORDS, 3)}
    return rng.choice([members, {**members, "type": ["object", "array"]}, list(members.values())])


class Schemas(unittest.TestCase):
    def setUp(self):
        self.folders = Folders()
        self.addCleanup(self.folders.close)
        self.methods = {}

    def answer(self, verb, target, body):
        path, _, query = target.partition("?")
        if path.startswith("/methods/"):
            return 200, self.methods[path.removeprefix("/methods/")]
        rows = {"/services": [{"name": name} for name in {method.split("/")[0] for method in self.methods}],
                "/methods": [{"method": name} for name in self.methods if f"service={name.split('/')[0]}" in query.split("&")]}
        return 200, {path.rpartition("/")[2]: rows.get(path, [])}

    def generate(self, *more):
        with StubNode(self.answer) as node:
            for words in (["python"], ["python", "--client"], ["typescript"]):
                done = run(self.folders, "stubs", "--coord", node.at, "--lang", *words, *more)
                self.assertEqual(done.code, 0, done)
        subprocess.run([sys.executable, "-B", "-Werror", "-c", "import p2p_stubs, p2p_client_stubs"], cwd=self.folders.path,
                       env={"PYTHONPATH": PYTHON_PATH}, check=True, timeout=120)
        return done.err

    def test_the_checkers_accept_exactly_the_values_that_fit(self):
        rng = random.Random(SEED)
        python = ["import p2p_stubs, p2p_client_stubs",
                  "async def f(a: p2p_stubs.Proxy, b: p2p_client_stubs.AsyncProxy) -> None:"]
        script = ["import type { BaseService } from 'p2p-admin-service';", "declare const a: BaseService['proxy'];"]
        for service, name in ((service, name) for service in SERVICES for name in rng.sample(METHODS, 4)):
            schema, good, bad = sample(rng, rng.randrange(4))
            params = {"properties": {"x": {"$ref": "#/$defs/x"}, rng.choice(TEXTS): {}}, "$defs": {"x": schema}}
            self.methods[f"{service}/{name}"] = {"params_schema": params, "result_schema": schema,
                                                 "description": rng.choice(TEXTS)}
            path = f"['{service}']['{name}']"
            for method in ("a" + path, "b" + path):
                python += [f"    await {method}(x={good!a})", f"    await {method}(x=await {method}())",
                           f"    await {method}(x={bad!a})  # wrong", f"    (await {method}()).nothing  # wrong"]
            script += [f"a{path}({{x: {json.dumps(good)}}}).then((x) => a{path}({{x}}));",
                       f"a{path}({{x: {json.dumps(bad)}}}); // wrong"]
        for name, more in {"preset": {"default": None}, "marked": {"nullable": True}}.items():
            schema = record(x={"type": "string", **more})
            self.methods[f"for_call/{name}"] = {"params_schema": schema, "result_schema": schema}
            method = f"a['for_call'].{name}"
            python += [f"    ((await a.for_call()['for_call'].{name}(x=''))['x'] or '').upper()",
                       f"    (await {method}(x=''))['x'].upper()  # wrong", f"    await {method}(x=None)  # wrong"]
            script += [f"{method}({{x: ''}}).then((r) => r.x?.length);",
                       f"{method}({{x: ''}}).then((r) => r.x.length); // wrong", f"{method}({{x: null}}); // wrong"]
        for number, text in enumerate(TEXTS):
            self.methods[f"odd/m{number}"] = {"params_schema": nonsense(rng, 4), "result_schema": nonsense(rng, 4),
                                              "description": text, "stream": number % 2 == 0}
        self.generate()
        self.methods = json.loads(json.dumps(self.methods, sort_keys=True))
        self.generate("--check")
        (self.folders.path / "calls.py").write_text("\n".join(python))
        (self.folders.path / "calls.ts").write_text("\n".join(script))
        reveal_errors(self.folders.path / "p2p_stubs.py")
        check_python(self, self.folders.path, "calls.py")
        check_typescript(self, self.folders.path, "calls.ts")

    def test_endless_schemas_are_cut_with_a_warning(self):
        deep = {}
        for _ in range(50):
            deep = {"type": ["array", "null"], "items": deep}
        levels = {f"d{n}": record(**dict.fromkeys("abcdefgh", {"$ref": f"#/d{n + 1}"})) for n in range(10)}
        schemas = {"nested too deeply": deep, "contains itself": record(next={"$ref": "#"}), "resolved": {"$ref": "#/nothing"},
                   "256 KiB": {"$ref": "#/d0", "d10": {}, **levels}}
        self.methods = {f"odd/m{n}": {"result_schema": schema} for n, schema in enumerate(schemas.values())}
        warnings = self.generate()
        for number, reason in enumerate(schemas):
            self.assertRegex(warnings, f"odd.m{number}: is only partly typed, because .*{reason}")
        self.assertLess((self.folders.path / "p2p_stubs.py").stat().st_size, 1_000_000)


if __name__ == "__main__":
    main()
