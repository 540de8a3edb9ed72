"""Simultaneous commands do not each count on the other's copy of a service, and every client shows a job's warnings."""

import concurrent.futures
import shutil
import signal
import unittest

import p2p_client as p2p
from testbed.files import find
from testbed.network.machines import NetworkCase, cluster, network_of
from testbed.wire import until

SERVICE = """
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True)
    async def where(self) -> str:
        return self.node_id
"""
OUTAGE = "shop: no ready copy remains without web1"
DISABLE = ("service", "disable", "shop", "--node")


class SimultaneousChanges(NetworkCase):
    def setUp(self):
        net = self.enterContext(cluster("ctl", "web1", "web2", spare=("slow",)))
        self.ctl, self.web1, self.web2, self.slow = net["ctl"], net["web1"], net["web2"], net["slow"]
        (self.ctl.home / "shop").mkdir()
        (self.ctl.home / "shop/main.py").write_text(SERVICE)
        for name in ("web1", "web2"):
            until(lambda name=name: self.ctl.run("label", name, "env=prod"), self.ctl.text)
        self.ctl.run("deploy", "shop", "--copies", "2", "--label", "env=prod", "--healthy-for", "0s")
        self.enable_both()

    def serving(self):
        return [name for name in ("web1", "web2") if self.ctl.ran("call", "shop.where", "--node", name).returncode == 0]

    def enable_both(self):
        self.ctl.ran("service", "enable", "shop", "--role", "worker")
        until(lambda: len(self.serving()) == 2, self.ctl.text)
        for name in ("web1", "web2"):
            until(lambda name=name: self.ctl.run("forget", name, "--remove", "--dry-run"), self.ctl.text)

    def delay_surveys(self):
        """Commands then see both copies ready at once, and wait seconds for the holder of another service before they act."""
        self.slow.joins(self.ctl)
        self.ctl.wait_nodes("ctl", "web1", "web2", "slow")
        shutil.copytree(self.ctl.home / "shop", self.ctl.home / "mail")
        self.ctl.run("deploy", "mail", "--node", "slow", "--healthy-for", "1s")
        self.slow.node.send_signal(signal.SIGSTOP)
        self.addCleanup(self.slow.stop, signal.SIGKILL)

    def at_once(self, *commands):
        with concurrent.futures.ThreadPoolExecutor(len(commands)) as pool:
            return list(pool.map(lambda command: command[0].ran(*command[1:]), commands))

    def only_one_succeeds(self, on_web1, on_web2):
        results = self.at_once((*on_web1, "--keep-available"), (*on_web2, "--keep-available"))
        self.assertEqual(sorted(ran.returncode for ran in results), [0, 1], results)
        refused = [ran.returncode for ran in results].index(1)
        self.assertRegex(results[refused].stderr, "shop: no ready copy remains.*(nothing was changed|--accept outage:shop)")
        self.assertIn(("web1", "web2")[refused], self.serving())

    def test_of_two_commands_that_each_stop_one_of_two_copies_the_second_refuses_or_warns(self):
        self.delay_surveys()
        self.only_one_succeeds((self.web1, *DISABLE, "web1"), (self.web2, *DISABLE, "web2"))
        self.enable_both()
        results = self.at_once((self.web1, *DISABLE, "web1"), (self.ctl, *DISABLE, "web2"))
        self.assertEqual([ran.returncode for ran in results], [0, 0], results)
        self.assertIn("shop: no ready copy remains", results[0].stderr + results[1].stderr)
        self.assertEqual(self.serving(), [])
        self.enable_both()
        self.only_one_succeeds((self.ctl, "label", "web1", "env=test"), (self.web2, *DISABLE, "web2"))

    def test_mcp_and_the_python_client_show_the_warnings_of_plans_and_jobs(self):
        self.web2.run(*DISABLE, "web2")
        self.enterContext(network_of(self.ctl))
        key = self.ctl.run("user", "add", "ci", "--role", "admin", "--api-key", "-q").strip()
        client = self.enterContext(p2p.Cluster(environ={"P2P_COORD": self.ctl.at, "P2P_API_TOKEN": key}))

        def summary(tool, **arguments):
            result = client.request("POST", "/mcp", {"jsonrpc": "2.0", "id": 1, "method": "tools/call",
                                                     "params": {"name": tool, "arguments": arguments}})["result"]
            self.assertFalse(result.get("isError"), result)
            return result["content"][0]["text"]

        self.assertRegex(summary("plan_job", reboot={}, select={"nodes": ["web1"]}, accept=["outage:shop"]), '"notes":."shop')
        self.assertRaisesRegex(p2p.RiskNotAccepted, "outage:shop", client.plan, p2p.Reboot(), node="web1")

        job = client.run("true", node="web1")[0].job_id
        self.ctl.stop()
        record, = find(self.ctl.state, f"{job}.json")  # these machines cannot reboot, so the record gets the warning by hand
        record.write_text(record.read_text().replace('"return_code":', f'"warnings":["{OUTAGE}"],"return_code":'))
        self.ctl.start("coordinator")
        self.ctl.wait_nodes("ctl", "web1", "web2")
        self.assertEqual(client.job(job).warning_count, 1)
        with self.assertWarnsRegex(Warning, OUTAGE):
            self.assertTrue(client.attach(job).ok)
        self.assertIn(f"Warning: {OUTAGE}", summary("follow_job", id=job))
        self.assertIn("have warnings", summary("list_jobs"))


if __name__ == "__main__":
    unittest.main()
