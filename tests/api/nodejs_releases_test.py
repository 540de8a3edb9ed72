"""Services use real npm packages on the oldest supported Node.js, and on releases whose module loaders differ."""

import pathlib
import shutil
import unittest

from testbed import npm_packages
from testbed.conda import conda_program
from testbed.local import node as harness
from testbed.local.node import PROGRAM, NodeCase, run_program, write

# The last two are the first of their lines for which the SDK uses module.registerHooks.
RELEASES = ("18.19", "22.17", "22.22.2", "24.8", "24.10", "22.22.3", "24.11.1")
CLASS = """class Run extends BaseService {
  static methods = { fetch: { public: true } };
  async fetch() {
    const server = express().get('/', (_, response) => response.json(process.version)).listen(0, '127.0.0.1');
    await new Promise((resolve) => server.on('listening', resolve));
    const { data } = await axios.get(`http://127.0.0.1:${server.address().port}`, { proxy: false });
    server.close();
    return data;
  }
}
"""
IMPORTS = "import express from 'express'; import axios from 'axios'; import { BaseService } from 'p2p-admin-service';"
REQUIRES = "const express = require('express'), axios = require('axios'), { BaseService } = require('p2p-admin-service');"
SOURCES = {"js": f"{REQUIRES} module.exports = {CLASS}",
           "mjs": f"{IMPORTS} export default {CLASS}",
           "ts": f"{IMPORTS} enum NeedsSucrase {{ yes }} export default {CLASS}"}


@unittest.skipUnless(shutil.which("micromamba"), "needs micromamba, to install releases of Node.js from conda-forge")
class Releases(NodeCase):
    def settings(self, release: str) -> str:
        return f'nodejs = "{conda_program(PROGRAM.parent, "nodejs", release, "node")}"'

    def test_axios_calls_express_in_commonjs_es_modules_and_typescript(self) -> None:
        packages = npm_packages.install(pathlib.Path(__file__).with_name("real_packages"))
        shared = self.node.folders.path / "node_modules"
        shared.symlink_to(packages / "node_modules")
        self.addCleanup(shared.unlink)
        for release in RELEASES:
            names = {kind: f"{kind}_{release.replace('.', '_')}" for kind in SOURCES}
            for kind, name in names.items():
                self.node.folders.put(name, {"service.toml": self.settings(release), f"main.{kind}": SOURCES[kind]})
            for name in names.values():
                with self.subTest(name):
                    self.node.wait_service(name, lambda entry: entry["status"] in ("running", "failed"))
                    self.assertIn(f"v{release}.", self.node.call(f"{name}/fetch") + ".")
                shutil.rmtree(self.node.folders.services / name)

    def test_require_loads_typescript_with_sucrase_where_the_hooks_run_in_a_thread(self) -> None:
        packages = npm_packages.install(pathlib.Path(__file__).with_name("real_packages"))
        (packages / "sizes.ts").write_text("export enum Size { large = 7 }")
        main = f"""module.exports = class {{
          static methods = {{ size: {{ public: true }} }};
          size() {{ return require('{packages}/sizes.ts').Size.large; }} }};"""
        self.node.folders.put("sizes", {"service.toml": self.settings("24.10"), "main.js": main})
        self.node.wait_call("sizes/size", wanted=7, seconds=30)

    def test_lint_checks_typescript_without_packages_or_says_that_it_cannot(self) -> None:
        folder = self.node.folders.path / "draft"
        folder.mkdir(0o755)
        write(folder / "main.ts", SOURCES["mjs"])
        write(folder / "later.ts", "interface A {}\nlet x: = 1;")
        for release, text in (("18.19", "later.ts: warning: its syntax was not checked"),
                              ("24.10", "later.ts:2: warning: SyntaxError")):
            write(folder / "service.toml", self.settings(release))
            self.assertIn(text, run_program(self.node.folders, "lint", folder)[1])


if __name__ == "__main__":
    harness.main()
