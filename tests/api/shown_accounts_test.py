"""What the commands say about accounts and limits on nodes that have no launcher."""

import json
import pathlib
import unittest

from testbed.local.node import Folders, Node, main, run_program
from testbed.wire import until

SHOP = """
import os
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True, role="viewer")
    async def pid(self) -> int:
        return os.getpid()
"""


class WithoutLauncher(unittest.TestCase):
    def setUp(self):
        self.folders = Folders()
        self.addCleanup(self.folders.close)

    def start(self, role, name, *more):
        (self.folders.path / name).mkdir()
        args = ["--state-dir", self.folders.state, "--services-dir", self.folders.path / name, "--node-id", name, *more]
        node = Node(role, folders=self.folders, flags=False, args=args)
        self.addCleanup(node.close)
        return node

    def said(self, *words):
        code, out, err = run_program(self.folders, *words, env={"REDIS_URL": ""})
        self.assertEqual(code, 0, out + err)
        return out + err

    def test_a_copy_on_another_node_is_shown_with_what_is_in_force(self):
        ctl = self.start("coordinator", "ctl")
        at = ("--coord", f"127.0.0.1:{ctl.port}")
        web = self.start("worker", "web-1", *at)
        until(lambda: ctl.get("/cluster/status").json["live_nodes"] == 2, "both nodes", 60)
        shop = self.folders.home / "shop"
        shop.mkdir()
        (shop / "main.py").write_text(SHOP)
        deploy = ("deploy", str(shop), "--node", "web-1", "--healthy-for", "0s", *at)
        self.assertNotIn("account", self.said(*deploy))
        (shop / "service.toml").write_text('isolation = "auto"\nlimits = { memory_mib = 300, open_files = 99, tasks = 50 }')
        self.assertRegex(self.said(*deploy), "warning: shop shares the node's account on web-1: .+")

        text = self.said("services", "shop", *at)
        self.assertIn("account and limits on web-1\n  account: shared with the node: ", text)
        self.assertIn("enforced by polling: memory_mib = 300, processes = 64\n", text)
        self.assertIn("enforced by the kernel: open_files = 99\n", text)
        pid = web.rpc("shop/pid").json["result"]
        self.assertRegex(pathlib.Path(f"/proc/{pid}/limits").read_text(), "Max open files +99 ")

        self.assertNotIn("account and limits", self.said("services", "system", *at))
        self.assertNotIn("controller", self.said("status", *at))
        _, report, _ = run_program(self.folders, "doctor", "--coord", f"127.0.0.1:{web.port}", "-o", "json",
                                   env={"REDIS_URL": ""})
        line, = (line for line in json.loads(report)["checks"] if line["check"] == "accounts")
        self.assertEqual((line["level"], line["text"]), ("ok", "sharing the node's account, and able to read its keys: shop"))

    def test_lint_warns_of_settings_that_an_installed_node_refuses(self):
        self.said("new", "service", "shop", "--lang", "python", "--dir", str(self.folders.services))
        settings = self.folders.services / "shop/service.toml"
        for text, is_refused in (("limits.tasks = 50", False), ('role = "admin"', True),
                                 ('role = "admin"\nisolation = "process"', False)):
            settings.write_text(text)
            self.assertEqual("an installed node would refuse" in self.said("lint", str(settings.parent)), is_refused, text)


if __name__ == "__main__":
    main()
