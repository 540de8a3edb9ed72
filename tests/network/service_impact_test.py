"""Commands that stop copies of a deployed service say so, and are refused if they take the last one without --accept."""

import json
import signal
import time
import unittest

from testbed.network.dial_out import HubCase, hub_cluster
from testbed.wire import until

SERVICE = """
from service_framework import BaseService, service_method

class Run(BaseService):
    SERVICE_NAME = "till"

    @service_method(description="Names its node", public=True)
    async def where(self) -> str:
        return self.node_id
"""
OUTAGE = "shop: no ready copy remains without edge"
IRREPLACEABLE = "shop: keeps running, but no copy can be added or replaced"


class ServiceImpact(HubCase):
    def test_each_command_gives_the_same_answer(self) -> None:
        self.net = self.enterContext(hub_cluster(edges=("edge",)))
        self.net.dial("edge")
        self.ctl = self.net.ctl
        self.deploy_by_rule()
        self.refuse()
        self.warn_before_asking()
        self.plan_runbooks()
        self.carry_out()
        self.revoke_beside_a_silent_machine()

    def wait_for_service(self) -> None:
        until(lambda: "edge" in self.ctl.ran("call", "till.where").stdout, self.ctl.text)

    def warns(self, text: str, command: str, *statuses: int) -> None:
        ran = self.ctl.ran(*command.split())
        self.assertIn(ran.returncode, statuses, ran)
        self.assertEqual(ran.stderr.count(text), 1, ran)

    def deploy_by_rule(self) -> None:
        ctl = self.ctl
        (ctl.home / "shop").mkdir()
        (ctl.home / "shop/main.py").write_text(SERVICE)
        until(lambda: ctl.run("label", "edge", "env=prod"), ctl.text)
        key = ctl.run("user", "add", "eve", "--api-key", "-q").strip()
        self.rule = ctl.json("allow", "eve", "deploy:shop", "--node", "*")["rule"]["id"]
        ctl.run("deploy", "shop", "--copies", "1", "--label", "env=prod", "--healthy-for", "0s", "--replace-unhealthy", "5m",
                env={"P2P_COORD": ctl.at, "P2P_API_TOKEN": key})
        self.assertEqual(ctl.json("deploy", "ls")["deployments"][0]["copies"]["replace_unhealthy_ms"], 300_000)
        self.wait_for_service()

    def refuse(self) -> None:
        for command in ("drain edge", "label edge env=test", "forget edge --remove", "forget dmz1 --remove --accept cluster:dmz1",
                        "hub rm dmz1 --force"):
            for option in "--yes", "--dry-run", "--keep-available --accept outage:other":
                self.warns(OUTAGE + "; repeat with --accept outage:shop", f"{command} {option}", 1)
        self.warns(OUTAGE + "; nothing was changed", "service disable till --node edge --keep-available", 1)
        self.assertIn(OUTAGE, self.net["edge"].run("service", "disable", "till", "--keep-available", code=1))
        self.warns("repeat with --accept cluster:dmz1,outage:shop", "hub rm dmz1", 1)
        self.assertNotIn("warnings", self.ctl.json("label", "edge", "team=a"))

    def warn_before_asking(self) -> None:
        ctl = self.ctl
        self.assertEqual(ctl.json("forget", "dmz1", "--remove", "--dry-run", "--accept", "cluster,outage")["service_losses"], [
            {"service": "shop", "effect": "stops", "nodes": ["edge"], "remaining": 0, "outage": True, "text": OUTAGE}])
        key = ctl.run("user", "add", "ann", "--role", "admin", "--api-key", "-q")
        status, output = ctl.tool(None, "context", "add", "prod", "--coord", ctl.at, "--token-stdin", "--protected", text=key)
        self.assertEqual(status, 0, output)
        for text, command in ((OUTAGE, "label edge env- --accept outage"), (OUTAGE, "service disable till --node edge"),
                              (IRREPLACEABLE, "user rm eve"), (IRREPLACEABLE, f"allow rm {self.rule}")):
            self.warns(text, command + " --context prod", 2)
        ctl.run("context", "rm", "prod")
        self.assertIn("env=prod", ctl.run("label", "edge"))
        self.assertIn(self.rule, ctl.run("allow", "ls"))
        self.assertIn("edge", ctl.run("call", "till.where"))

    def plan_runbooks(self) -> None:
        self.warns("repeat with --accept outage:shop", "reboot --node edge --dry-run", 1)
        self.ctl.run("runbook", "set", "boot", "--reboot", "--node", "edge", "--accept", "outage:shop")
        self.warns(OUTAGE, "run --runbook boot --dry-run", 0)

    def carry_out(self) -> None:
        disabled = self.ctl.ran("service", "disable", "till", "--node", "edge", "-o", "json")
        self.assertRegex(disabled.stderr, f"{OUTAGE}\nwarning: shop: a disabled copy is not replaced")
        self.assertEqual((disabled.returncode, json.loads(disabled.stdout)["results"][0]["result"]["status"]), (0, "stopped"))
        self.ctl.run("service", "enable", "till", "--node", "edge")
        self.wait_for_service()
        self.warns(OUTAGE, "label edge env=test --accept outage:shop", 0)
        self.assertIn("outage:shop", self.ctl.run("audit", "--action", "node.label", "-o", "json"))
        # The removed copy still responds for a moment, so a call does not show that it has been placed again.
        placed = lambda: "edge" in self.ctl.ran_json("deploy", "ls")["deployments"][0]["select"]["nodes"]
        until(lambda: not placed(), self.ctl.text)
        self.ctl.run("label", "edge", "env=prod")
        until(placed, self.ctl.text)
        self.wait_for_service()

    def revoke_beside_a_silent_machine(self) -> None:
        self.warns(IRREPLACEABLE, f"allow rm {self.rule}", 0)
        self.warns(IRREPLACEABLE, "user rm eve", 0)
        self.net["edge"].node.send_signal(signal.SIGSTOP)
        self.addCleanup(self.net["edge"].stop, signal.SIGKILL)
        began = time.monotonic()
        self.warns("edge: no response", "forget edge --remove --dry-run --accept outage", 0)
        self.assertLess(time.monotonic() - began, 2)
        self.warns(OUTAGE, "forget edge --remove --accept outage", 0, 7)


if __name__ == "__main__":
    unittest.main()
