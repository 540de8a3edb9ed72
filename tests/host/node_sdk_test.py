"""The process of the Node.js SDK: how it loads a service, finds the package, and reports errors."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

from fake_node import FakeNode

SDK = pathlib.Path(__file__).resolve().parents[2] / "sdk/node"
NAMES = "{ BaseService, RpcError, cluster, context }"
CLASS = """class Run extends BaseService {
  static methods = { work: {}, forget: {}, crash: {}, large: {} };
  async work() {
    const error = await cluster.epoch(this).catch((error) => error);
    return [error instanceof RpcError, error.constructor === RpcError, context().caller.user, this.node_id,
            process.env.P2P_TOKEN];
  }
  forget() { Promise.reject(new Error('forgotten')); }
  crash() { setTimeout(() => { console.log('last %s', 'words'); throw new Error('uncaught'); }); }
  large() { return 'x'.repeat(8e6); }
}"""
MODULE = f"import {NAMES} from 'p2p-admin-service';\nawait null;\nexport default {CLASS}"
COMMON = f"const {NAMES} = require('p2p-admin-service');\nmodule.exports = {CLASS}"


class Process(unittest.TestCase):
    def folder(self, files):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="a service é")))
        for name, text in files.items():
            (folder / name).write_text(text, encoding="utf-8")
        return folder

    def start(self, folder):
        return self.enterContext(FakeNode(folder, ["node", SDK / "dist/main.js"]))

    def works(self, folder, one_copy):
        node = self.start(folder)
        node.welcome()
        asked = node.invoke("work")
        call = node.heard("call")
        self.assertEqual(call["params"]["parent"], asked)
        node.reply(call, error={"code": -32011, "message": "later"})
        self.assertEqual(node.answer(asked).get("result"), [True, one_copy, "tester", "web-1", None])
        self.assertEqual(node.printed(), "")

    def test_both_kinds_of_module_find_the_package_without_node_modules(self):
        self.works(self.folder({"main.js": "\ufeff" + COMMON.replace("\n", "\r\n")}), one_copy=True)
        self.works(self.folder({"main.js": MODULE, "package.json": '{"type": "module"}'}), one_copy=True)

    @unittest.skipUnless(shutil.which("npm"), "npm is not installed")
    def test_a_copy_from_npm_pack_works_beside_that_of_the_host(self):
        folder = self.folder({"main.mjs": MODULE, "package.json": "{}"})
        npm = ["npm", "--offline", "--silent", "--no-audit", "--no-update-notifier", "--cache", folder / "cache"]
        subprocess.run([*npm, "pack", SDK], cwd=folder, check=True, timeout=60)
        subprocess.run([*npm, "install", *folder.glob("*.tgz")], cwd=folder, check=True, timeout=60)
        self.works(folder, one_copy=False)

    def test_a_load_error_has_its_file_and_line(self):
        for files, place, text in (
            ({"main.cjs": "\nlet = = 1"}, ("main.cjs", 2), "SyntaxError"),
            ({"main.js": "\n\nrequire('absent')"}, ("main.js", 3), "absent"),
            ({"main.mjs": "import './a b.mjs'", "a b.mjs": "\nconst = 1"}, ("a b.mjs", 2), "SyntaxError"),
            ({"main.mjs": "\nimport { Base } from 'p2p-admin-service'"}, ("main.mjs", 2), "Base"),
            ({"main.mjs": "\nnull.x"}, ("main.mjs", 2), "TypeError"),
            ({"main.js": ""}, (None, None), "exports no class"),
            ({"main.js": COMMON, "main.mjs": MODULE}, (None, None), "both main.js and main.mjs"),
        ):
            with self.subTest(files):
                node = self.start(self.folder(files))
                failed = node.heard("failed")["params"]
                self.assertEqual((failed.get("file"), failed.get("line")), place, failed)
                self.assertIn(text, failed["message"])
                self.assertEqual(node.exit_code(), 1)

    def test_an_unhandled_rejection_is_logged_and_an_uncaught_exception_is_a_crash(self):
        node = self.start(self.folder({"main.js": COMMON}))
        node.welcome()
        node.call("forget")
        self.assertRegex(node.heard("log")["params"]["traceback"], r"forgotten\n.*main.js:\d+")
        node.call("crash")
        self.assertEqual(node.heard("log")["params"]["message"], "last words")
        self.assertEqual(node.exit_code(), 1)
        self.assertIn("uncaught", node.printed())

    def test_calls_that_waited_for_the_socket_are_answered(self):
        node = self.start(self.folder({"main.js": COMMON}))
        node.welcome()
        calls = [node.invocation("large") for _ in range(7)]
        node.send(*calls)
        self.assertEqual({len(node.answer(call["id"])["result"]) for call in calls}, {8_000_000})


if __name__ == "__main__":
    unittest.main()
