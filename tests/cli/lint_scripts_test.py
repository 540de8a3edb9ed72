"""lint and stubs --dir for Python and Node.js, on a machine where no node has run."""

import json
import os
import shutil
import sys
import sysconfig
import unittest

from session import run
from testbed.local.node import Folders, main

PYTHON = """
from service_framework import BaseService, service_method
class Run(BaseService):
    @service_method("Sells", public=True)
    async def sell(self) -> int: ...
"""
JAVASCRIPT = "\nmodule.exports = class Run {};"
OUTSIDE = "is outside the service's folder"


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.folders = Folders()
        self.addCleanup(self.folders.close)
        self.shop = self.folders.services / "shop"

    def write(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            path = (self.shop / name).resolve()
            path.parent.mkdir(0o755, parents=True, exist_ok=True)
            path.write_bytes(text.encode())
            path.chmod(0o644)

    def lint(self, code: int, files: dict[str, str], **env: str) -> str:
        self.write(files)
        done = run(self.folders, "lint", "services/shop", env=env)
        self.assertEqual(done.code, code, done)
        return done.out


class Python(Case):
    def setUp(self) -> None:
        super().setUp()
        self.write({"requirements.txt": "shop_prices\n", "main.py": "import shop_prices" + PYTHON})

    def test_a_syntax_error_is_reported_once(self) -> None:
        self.assertRegex(self.lint(1, {"main.py": "\ndef f(:"}), "main.py:2: error: SyntaxError.*\nshop: 1 error, 0 warnings")

    def test_a_missing_package_does_not_hide_a_syntax_error_in_a_helper(self) -> None:
        said = self.lint(1, {"main.py": "import shop_prices, util.a", "util/a.py": "\ufefffrom . import b\r\n",
                             "util/b.py": "def f():\r\n    await f()\r\n"})
        self.assertIn("util/b.py:2: error: SyntaxError", said)

    def test_a_file_that_the_start_does_not_need_gives_a_warning(self) -> None:
        said = self.lint(0, {"old.py": "print 1", "drafts/new.py": "(", ".deployignore": "drafts/"})
        self.assertIn("old.py:1: warning: SyntaxError", said)
        self.assertNotIn("new.py", said)
        self.assertIn("main.py:1: warning: SyntaxError", self.lint(0, {"main.py": "(", "service.toml": "enabled = false"}))

    def test_the_packages_of_the_current_interpreter_are_used(self) -> None:
        stubs = ("stubs", "--lang", "python", "--dir", "services", "--out", "-")
        refused = run(self.folders, *stubs)
        self.assertEqual(refused.code, 2)
        self.assertRegex(refused.err, "(?s)shop_prices.*pip install")
        self.write({"../../target/shop_prices.py": ""})
        self.assertIn("Sells", self.lint(0, {}, PYTHONPATH="target"))
        self.assertIn("ShopSell", run(self.folders, *stubs, env={"PYTHONPATH": "target"}).out)

    def test_packages_that_pip_has_installed_for_the_user_are_used(self) -> None:
        packages = sysconfig.get_path("purelib", "posix_user", {"userbase": self.folders.home / ".local"})
        python = os.path.realpath(sys.executable)  # outside any virtual environment
        self.assertIn("Sells", self.lint(0, {f"{packages}/shop_prices.py": "", "service.toml": f'python = "{python}"'}))

    def test_only_a_mistake_that_a_node_would_also_find_is_an_error(self) -> None:
        self.assertIn("no class Run", self.lint(1, {"main.py": ""}))
        self.assertIn("main.py:1: error: NameError", self.lint(1, {"main.py": "prnt()"}))
        for source in ("import os; os.environ['DB_URL']", "try: import shop_prices\nexcept ImportError: pass\nshop_prices.x"):
            self.assertIn("the methods were not checked", self.lint(0, {"main.py": source + PYTHON}))

    def test_python3_stands_in_for_an_interpreter_that_is_missing(self) -> None:
        self.assertIn("main.py:1: warning: SyntaxError", self.lint(0, {"main.py": "(", "service.toml": 'python = "python3.99"'}))

    def test_dependencies_outside_the_folder_are_named(self) -> None:
        (self.shop / "linked.py").symlink_to("../common/money.py")
        said = self.lint(0, {"requirements.txt": "\ufeff-e ../absent\r\n-r ../base.txt\rx @ file:../common\r\n./own\r\n",
                             "../base.txt": "", "../common/money.py": "", "own/setup.py": "",
                             "main.py": "import sys; sys.path.append('..'); import common.money" + PYTHON})
        for path in ("../absent", "../base.txt", "../common"):
            self.assertIn(f"requirements.txt: warning: {path} {OUTSIDE}", said)
        self.assertIn("../common/money.py, which the service reaches through sys.path", said)
        self.assertRegex(said, "linked.py.* is a symbolic link to ../common/money.py, outside")
        self.assertNotIn("./own", said)


@unittest.skipUnless(shutil.which("node"), "Node.js is not installed (apt install nodejs)")
class NodeJs(Case):
    def setUp(self) -> None:
        super().setUp()
        self.write({"service.toml": 'nodejs = "node"'})

    def test_syntax_is_checked_without_node_modules(self) -> None:
        said = self.lint(1, {"main.js": "require('shop-prices');", "package.json": '{"dependencies": {"shop-prices": "1"}}',
                             "script.js": "return;\r\nlet = = 1;", "module.js": "import 'x';\n\nlet = = 1;",
                             "fine.js": "\ufeff#!/bin/node\r\nexport default await 1;", "fine.cjs": "#!/bin/node\nreturn;"})
        for text in ("script.js:2: warning: SyntaxError", "module.js:3: warning: SyntaxError", "shop-prices is not installed"):
            self.assertIn(text, said)
        self.assertNotIn("fine.", said)

    def test_dependencies_outside_the_folder_are_named(self) -> None:
        wanted = {"linked": "file:../lib", "absent": "file:../absent", "sibling": "workspace:*", "copied": "file:../lib"}
        self.write({"package.json": json.dumps({"dependencies": wanted}), "../lib/index.js": "", "../money.js": "",
                    "node_modules/copied/package.json": '{"dependencies": {"indirect": "1", "copied": "1"}}',
                    "../../node_modules/@shop/hoisted/index.js": "", "../../node_modules/indirect/index.js": ""})
        (self.shop / "node_modules/linked").symlink_to("../../lib")
        said = self.lint(0, {"main.js": "require('@shop/hoisted');\n() => require('../money');" + JAVASCRIPT})
        for name in ("linked", "absent", "sibling", "indirect", "@shop/hoisted"):
            self.assertRegex(said, f"the package {name} .* {OUTSIDE}")
        self.assertIn(f"main.js:2: warning: ../money {OUTSIDE}", said)
        self.assertNotIn("package copied", said)


if __name__ == "__main__":
    main()
