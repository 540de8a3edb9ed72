"""A node starts, reloads, lints and deploys services for the Node.js SDK, in JavaScript and TypeScript."""

import json
import pathlib
import shutil
import subprocess

import nodejs
from testbed import npm_packages
from testbed.local import node as harness
from testbed.local.node import PROGRAM, NodeCase, environment, replace, run_program, write
from testbed.wire import until

SDK_TOML = 'nodejs = "node"\n'
RELEASED_HOST = (nodejs.SDK.parents[1] / "services/examples/node_clock/host.js").read_text()
PLAIN = """module.exports = class Run {
  static methods = { greet: { public: true }, later: { public: true }, saved: { public: true }, grow: { public: true } };
  greet() { return process.pid; }
  later() { setTimeout(() => this.proxy._node.store_put({ key: 'done', value: 1 }, { as_service: true }), 50); }
  async saved() { return (await this.proxy._node.store_get({ key: 'done' })).value; }
  // It blocks, because a garbage collection above the limit could abort Node.js before the node acts.
  grow() { Atomics.wait(new Int32Array(new SharedArrayBuffer(300 << 20)).fill(1), 0, 1, 60000); }
  health_check() { return { status: 'unhealthy', reason: 'no database' }; }
};
"""
MODULE = """import { BaseService, cluster } from 'p2p-admin-service';
import { word } from './word.mjs';
export default class Run extends BaseService {
  static methods = { heard: { public: true }, on_tick: { public: true } };
  initialize() { this.every(0.1, () => cluster.emit(this, 'tick', `${word} ${this.config.who}`)); }
  on_tick({ data }) { this.last = data; }
  heard() { return this.last; }
}
"""


@nodejs.needed
class Services(NodeCase):
    def cli(self, *words, status=0):
        code, out, err = run_program(self.node.folders, *words, env={
            "P2P_COORD": f"127.0.0.1:{self.node.port}", "P2P_STATE_DIR": str(self.node.folders.state)}, seconds=120)
        self.assertTrue(status in (None, code), out + err)
        return out + err

    def run_in(self, folder, *command, succeeds=True):
        done = subprocess.run(command, cwd=folder, env=environment(self.node.folders, P2P_ADMIN=str(PROGRAM)), text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=200, check=False, umask=0o022)
        self.assertEqual(done.returncode == 0, succeeds, done.stdout)
        return done.stdout

    def put(self, name, files):
        self.node.folders.put(name, {"service.toml": SDK_TOML} | files)
        self.addCleanup(shutil.rmtree, self.node.folders.services / name)
        return self.node.folders.services / name

    def generate(self, name, language):
        self.cli("new", "service", name, "--lang", language, "--dir", "work")
        return self.node.folders.path / "work" / name

    def wait_greeting(self, name, word):
        self.node.wait_call(f"{name}/greet", wanted={"greeting": f"{word}, world", "node_id": self.node.id})

    def assert_refused(self, folder, text):
        self.assertIn(text, self.cli("lint", folder, status=1))
        self.node.wait_service(folder.name, lambda entry: text in (entry.get("reason") or {}).get("message", ""))

    def test_an_es_module_has_settings_timers_and_events_and_is_reloaded(self):
        settings = SDK_TOML + 'events = { "modern.tick" = "on_tick" }\nconfig.who = "you"'
        folder = self.put("modern", {"main.mjs": MODULE, "word.mjs": "export const word = 'hi';", "service.toml": settings})
        self.node.wait_call("modern/heard", wanted="hi you")
        replace(folder / "word.mjs", "export const word = 'bye';")
        self.node.wait_call("modern/heard", wanted="bye you")

    def test_a_folder_with_the_released_host_works_and_moves_to_the_sdk_with_one_line(self):
        folder = self.put("old", {"main.js": PLAIN, "host.js": RELEASED_HOST, "service.toml": 'command = ["node", "host.js"]'})
        self.node.wait_call("old/greet")
        self.assertIn("host.js never calls health_check()", self.cli("lint", folder))
        replace(folder / "service.toml", SDK_TOML + 'health.interval = "1s"')
        until(lambda: "no database" in self.cli("status", status=None), "the reason in status", 60)
        self.assertNotIn("never calls", self.cli("lint", folder))
        self.node.call("old/later")
        self.node.wait_call("old/saved", wanted=1)

    def test_it_is_restarted_for_new_packages_and_beyond_its_memory_limit(self):
        def restarted(pid):
            return until(lambda: (now := self.node.wait_call("small/greet")) != pid and now, "a new process", 60)
        files = {f"node_modules/{n}.js": "" for n in range(1100)}
        folder = self.put("small", files | {"main.js": PLAIN, "service.toml": SDK_TOML + "limits.memory_mib = 200"})
        pid = self.node.wait_call("small/greet")
        replace(folder / "package-lock.json", "{}")
        pid = restarted(pid)
        self.node.rpc("small/grow")
        restarted(pid)
        self.assertRegex(self.node.log(), "small.*memory_mib")

    def test_mistakes_are_explained(self):
        old = self.node.folders.path / "old-node"
        write(old.with_suffix(".js"), "Object.defineProperty(process.versions, 'node', { value: '16.20.2' });")
        write(old, f'#!/bin/sh\nexec node --require {old}.js "$@"')
        old.chmod(0o755)
        mistakes = {"install Node.js 18.19 or later": {"service.toml": 'nodejs = "absent-node"'},
                    "Node.js 16.20.2 is too old": {"service.toml": f'nodejs = "{old}"'},
                    'add `nodejs = "node"`': {"service.toml": "enabled = true"},
                    "cannot be combined with `nodejs`": {"service.toml": SDK_TOML + 'command = ["node"]'},
                    "both main.js and main.ts": {"main.ts": ""}}
        for number, (text, files) in enumerate(mistakes.items()):
            with self.subTest(text):
                self.assert_refused(self.put(f"wrong{number}", {"main.js": PLAIN} | files), text)

    def test_a_method_can_raise_not_found_although_it_has_no_number(self):
        for language, file in (("node", "main.js"), ("python", "main.py")):
            folder = self.generate(f"absent_{language}", language)
            write(folder / file, (folder / file).read_text().replace("Errc.invalid_params", "Errc.not_found"))
            self.addCleanup(shutil.rmtree, folder.rename(self.node.folders.services / folder.name))
            self.wait_greeting(folder.name, "hello")
            refused = self.node.rpc(f"{folder.name}/set_greeting", {"greeting": ""})
            self.assertEqual((refused.status, refused.code), (404, "not_found"))

    def test_the_sdk_installs_from_npm_pack(self):
        folder = self.generate("packed", "node")
        archive = folder.parent / self.run_in(folder.parent, "npm", "pack", "--silent", "--offline", nodejs.SDK).strip()
        self.run_in(folder, "npm", "install", "--offline", "--no-audit", archive)
        self.assertRegex(self.run_in(folder, "node", "--test"), "pass 2")
        self.cli("deploy", folder, "--yes")
        self.wait_greeting("packed", "hello")
        self.assertEqual(self.node.rpc("packed/set_greeting", {"greeting": ""}).code, "invalid_params")

    def generate_typescript(self, name):
        packages = npm_packages.install(pathlib.Path(__file__).with_name("typescript_packages"))
        folder = self.generate(name, "typescript")
        locked, wanted = (json.loads((each / "package.json").read_text()) for each in (packages, folder))
        self.assertEqual(wanted, wanted | locked)
        if self.run_in(folder, "node", "--print", "!process.features.typescript") == "true\n":
            self.assertIn("npm install sucrase", self.cli("lint", folder, status=1))
        shutil.copytree(packages / "node_modules", folder / "node_modules", symlinks=True)
        return folder

    def test_the_typescript_template_is_checked_tested_and_deployed_without_its_compiler(self):
        folder = self.generate_typescript("typed")
        self.assertRegex(self.run_in(folder, "./test.sh"), "(?s)pass 2.*typed: ok")
        self.cli("deploy", folder, "--yes")
        self.wait_greeting("typed", "hello")
        deployed = {path.name for path in (self.node.folders.services / "typed/node_modules").iterdir()}
        self.assertEqual(deployed & {"sucrase", "typescript", "@typescript"}, {"sucrase"})
        source = (folder / "main.ts").read_text()
        for right, wrong, text in (("${name}", "${name.toFixed()}", "error TS"), ("'hello'", "'bye'", "bye, world")):
            write(folder / "main.ts", source.replace(right, wrong))
            self.assertIn(text, self.run_in(folder, "./test.sh", succeeds=False))

    def test_typescript_runs_from_its_source_and_errors_have_its_lines(self):
        folder = self.generate_typescript("fresh")
        source = (folder / "main.ts").read_text().replace("'hello'", "word")
        write(folder / "main.ts", "import { word } from './word.js';" + source)
        write(folder / "word.js", "export const word = 'stale';")
        for mistake in ("let x: = 1;", "throw new Error('no');"):
            write(folder / "word.ts", "interface A {\n}\nexport const word = '';\n" + mistake)
            self.assertIn("word.ts:4: error", self.cli("lint", folder, status=1))
        folder = folder.rename(self.node.folders.services / "fresh")
        for word in ("one", "two"):
            replace(folder / "word.ts", f"export const word: string = '{word}';")
            self.wait_greeting("fresh", word)


if __name__ == "__main__":
    harness.main()
