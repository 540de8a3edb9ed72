"""Follows docs/guide/accounts.md with the page's own commands, and compares what is shown with the service's process."""

import json
import re
import unittest

from testbed.systemd.accounts import SHARED
from testbed.systemd.images import ROOT
from testbed.systemd.machines import MachinesTest

PAGES = (ROOT / "docs/guide/accounts.md").read_text() + (ROOT / "docs/reference/service-toml.md").read_text()
BLOCKS = re.findall(r"(?s)```text\n(.*?)```", PAGES)
SHOP = """
import os, pwd, socket
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True)
    async def visit(self) -> list:
        with open(self.data_dir / "visits", "a") as file:
            file.write("x")
            return [pwd.getpwuid(os.getuid()).pw_name, file.tell()]

    @service_method(public=True)
    async def listen(self) -> None:
        socket.create_server(("127.0.0.1", 80)).close()
"""


def block(words):
    found, = (text for text in BLOCKS if words in text)
    return found.replace("sudo ", "")


class Guide(MachinesTest):
    def test_a_service_moves_to_its_account_and_back_with_its_data(self):
        ctl, = self.cluster(workers=0, allow_root=False)

        def deploy(settings, code=0):
            ctl.put("/root/shop/service.toml", settings)
            return ctl.run("p2p_admin deploy /root/shop --healthy-for 0s --yes 2>&1", code=code).out

        def visit():
            return json.loads(ctl.run("p2p_admin call shop.visit -o json").out)

        ctl.run("mkdir /root/shop && systemctl disable --now p2p-admin-launch.socket")
        ctl.put("/root/shop/main.py", SHOP)
        enable = block("sudo systemctl enable").strip()
        self.assertIn(enable, ctl.run("p2p_admin doctor", code=None).out)
        self.assertIn(enable, deploy("", code=7))
        self.assertFalse(ctl.succeeds("p2p_admin call shop.visit"))
        deploy(SHARED)
        self.assertEqual(visit(), ["p2p_admin", 1])

        ctl.run(enable)
        deploy("")
        account, visits = visit()
        self.assertEqual(visits, 2)
        shown = ctl.run("p2p_admin services shop").out
        unit = re.search(rf"account: {account}, in the unit (\S+)", shown)[1]
        self.assertEqual(ctl.run(f"systemctl show -P User {unit}").out.strip(), account)
        has_controller = ctl.succeeds(f"test -e /sys/fs/cgroup/system.slice/{unit}/memory.max")
        self.assertIn(f"enforced by {'the kernel' if has_controller else 'polling'}: memory_mib = 512", shown)
        self.assertEqual("(no memory controller)" in ctl.run("p2p_admin status --check").out, not has_controller)
        self.assertIn("with their own account: shop", ctl.run("p2p_admin doctor").out)

        self.assertFalse(ctl.succeeds("p2p_admin call shop.listen"))
        ctl.run("install -D -m 644 /dev/stdin /etc/systemd/system/p2p-admin-service-shop@.service.d/port.conf",
                block("[Service]"))
        ctl.run("systemctl daemon-reload && p2p_admin service restart shop --yes && p2p_admin call shop.listen")

        deploy(SHARED)
        self.assertEqual(visit(), ["p2p_admin", 3])


if __name__ == "__main__":
    unittest.main()
