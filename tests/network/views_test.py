"""Every view of the dashboard fits a phone and a desktop, on a cluster with long names and problems.

tests/browser/views.mjs has the steps, and explains how to save screenshots."""

import os
import shutil
import subprocess
import unittest

from testbed import TESTS, npm_packages
from testbed.network.machines import IP, PATH, Machines, NetworkCase, until

CHROMIUM = shutil.which("chromium") or shutil.which("chromium-browser")
CONTROL, WEB, OFF = "control-01.fra1.example.net", "storefront-prod-02.fra1.example.net", "postgres-replica-03.ams3.example.net"
SERVICE = f"""
from service_framework import BaseService, service_method

class Run(BaseService):
    async def initialize(self):
        if BROKEN and self.node_id == "{WEB}":
            raise RuntimeError("cannot open /var/lib/invoice_renderer/templates/quarterly_statement_with_attachments.html")

    @service_method(description="Lists the payments of `customer` that match no order", public=True, role="viewer")
    async def list_unmatched_payments(self, customer: str = "all") -> list:
        return [dict(customer=customer, reference=str(number) * 64, amount=number) for number in range(3)]
"""
SCRIPT = f"""#!/bin/sh
echo checking /var/backups/postgresql/15/main/base_000000010000000A000000F3.tar.zst
test "$(hostname)" = control || {{ echo 'connection to {OFF} refused' >&2; exit 2; }}
"""


def start_nodes(net):
    programs = shutil.copytree(TESTS / "guide/programs", net.folder / "programs")
    for name in ("control", "web", "off"):
        net[name].env |= {"PATH": f"{programs}:{PATH}", "P2P_SYSTEM_SERVICES_ALLOW": "nginx.service",
                          "P2P_FACTS_DISK_FULL_PERCENT": "1" if name == "web" else "0"}
    for name in ("control", "web"):
        net[name].serve("invoice_renderer", {"main.py": "BROKEN = True" + SERVICE})
    control = net["control"]
    control.run("new", "service", "hello", "--lang", "python")
    control.start("coordinator", "--listen", "0.0.0.0", "--node-id", CONTROL)
    net["web"].joins(control, "--node-id", WEB)
    net["off"].joins(control, "--node-id", OFF)
    control.wait_nodes(CONTROL, WEB, OFF)


def fill(net):
    """Gives every page something to show."""
    control = net["control"]
    both = ("--node", CONTROL, "--node", WEB)
    (control.home / "verify.sh").write_text(SCRIPT)
    (control.home / "payment_reconciliation").mkdir()
    (control.home / "payment_reconciliation/main.py").write_text("BROKEN = False" + SERVICE)
    control.run("title", "set", "production", "--color", "purple")
    control.run("label", WEB, "env=production", "team=checkout-and-payments")
    control.run("var", "set", f"DATABASE_URL=postgresql://{OFF}:5432/payments", "--for", "payment_reconciliation", *both)
    control.run("deploy", "payment_reconciliation", "--healthy-for", "0s", *both)
    control.run("call", "payment_reconciliation.list_unmatched_payments")
    control.run("runbook", "set", "verify-nightly-backups", "--script", "verify.sh", *both, "--param", "table=[a-z_]+",
                "--default", "table=orders", "--cron", "30 2 * * *", "--zone", "Europe/Berlin")
    control.run("user", "add", "helpdesk-night-shift@example.net", "--role", "viewer")
    control.run("allow", "helpdesk-night-shift@example.net", "runbook:verify-nightly-backups", "--label", "env=production")
    code, text = control.tool(control.program, "notify", "set", "operations-on-call", text="http://127.0.0.1:9/closed\n")
    assert code == 0, text
    control.run("run", *both, "--", "echo /var/log/nginx/storefront.example.net.access.log /var/log/nginx/error.log")
    control.run("run", "--runbook", "verify-nightly-backups", code=7)
    net["off"].stop()
    until(lambda: all(word in control.ran("status").stdout for word in (OFF, "invoice_renderer")), "the problems", 60)


def browse(net):
    control = net["control"]
    env = {"P2P_URL": f"https://{control.at}", "CHROMIUM": CHROMIUM, "P2P_NODES": f"{CONTROL} {WEB} {OFF}",
           "P2P_INVITATION": control.run("user", "add", "on-call@example.net", "--role", "admin").strip()}
    return subprocess.run([IP, "netns", "exec", net["phone"].space, "node", "--test", "--test-reporter=spec", "views.mjs"],
                          cwd=npm_packages.install(TESTS / "browser"), env=os.environ | env, timeout=550, check=False)


class Views(NetworkCase):
    @unittest.skipUnless(CHROMIUM, "chromium is not installed")
    def test_in_a_browser(self):
        net = self.enterContext(Machines("control", "web", "off", "phone"))
        start_nodes(net)
        fill(net)
        self.assertEqual(browse(net).returncode, 0)


if __name__ == "__main__":
    unittest.main()
