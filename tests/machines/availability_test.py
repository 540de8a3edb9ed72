"""Planned work keeps deployed services available, or names the one that it has lost.

Each test also runs alone: tests/run.py tests/machines/availability_test.py -k drain
"""

import collections
import contextlib
import json
import re
import unittest
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from testbed.systemd.machines import Machine, MachinesTest, wait_for
from testbed.systemd.repositories import Package, publish_debs
from testbed.systemd.upgrades import package, version_of

HELLO = """
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True, role="viewer")
    async def greet(self, name: str) -> dict:
        peer = await self.proxy.system.worker.ping()  # calls the service `system` on a worker
        return {"text": f"Hello, {name}", "from": self.node_id, "peer": peer["node_id"]}
"""
SERVICE = """
import asyncio, os
from service_framework import BaseService, service_method

class Run(BaseService):
    async def initialize(self):
        assert not os.path.exists("/etc/broken"), "this machine is broken"
        await asyncio.sleep({seconds})

    async def health_check(self):
        return not os.path.exists("/etc/unhealthy")

    @service_method(public=True, role="viewer")
    async def greet(self, name: str) -> dict:
        return dict(text="Hello, " + name)
"""
# Calls a service through the local node, without retries, and prints a line for each call.
CALLER = """
import http.client, os, ssl, sys, time
node = http.client.HTTPSConnection("127.0.0.1", 8001, timeout=20, context=ssl._create_unverified_context())
headers = {"Authorization": "Bearer " + os.environ["TOKEN"], "Content-Type": "application/json"}
while not os.path.exists("/run/calls/stop"):
    try:
        node.request("POST", f"/rpc/{sys.argv[1]}/greet", '{"params": {"name": "you"}}', headers)
        response = node.getresponse()
        body = response.read()
        print("ok" if response.status == 200 and b"Hello, you" in body else f"{response.status} {body}", flush=True)
    except (OSError, http.client.HTTPException) as error:
        print(repr(error), flush=True)
        node.close()
    time.sleep(0.02)
"""


class AvailabilityCase(MachinesTest):
    ctl: Machine
    webs: list[Machine]

    @classmethod
    def admin(cls, words: str, code: int = 0) -> str:
        said = cls.ctl.run(f"p2p_admin {words} 2>&1", code=code, seconds=400).out
        print(f"\nctl# p2p_admin {words}\n{said}", end="", flush=True)
        return said

    @classmethod
    def deploy(cls, service: str, source: str, where: str) -> None:
        cls.ctl.put(f"/root/{service}/main.py", source)
        cls.ctl.put(f"/root/{service}/service.toml", 'health = { interval = "1s" }\n')
        cls.admin(f"deploy /root/{service} {where} --batch 100% --healthy-for 1s")

    def holders(self, service: str, health: str = "") -> list[str]:
        listed = self.ctl.run(f"p2p_admin services {service}", code=None).out
        return re.findall(rf"(?m)^(web-\d) +running +{health}", listed)

    def states(self) -> list[str]:
        return [node["state"] for node in json.loads(self.ctl.run("p2p_admin nodes --role worker -o json").out)["nodes"]]

    def await_ready_nodes(self) -> None:
        wait_for("all nodes to accept calls", lambda: self.states() == ["ready"] * len(self.webs))

    def await_two_copies(self, *services: str) -> None:
        self.await_ready_nodes()
        for service in services:
            wait_for(f"two healthy copies of {service}", lambda: len(self.holders(service, "healthy")) == 2)

    def boot_ids(self) -> list[str]:
        return [web.boot_id() for web in self.webs]

    def rebooted_since(self, boot_ids: list[str]) -> list[str]:
        return [web.name for web in self.webs if web.boot_id() not in boot_ids]

    @contextlib.contextmanager
    def no_call_fails(self, step: str, *services: str) -> Iterator[None]:
        """Calls the services during the block, and afterwards until each has two copies again."""
        self.await_two_copies(*services)
        self.ctl.run("rm -rf /run/calls")
        self.ctl.put("/run/calls/caller.py", CALLER)
        callers = [self.ctl.start(f"cd /run/calls; TOKEN=$(p2p_admin token issue -q --role viewer) python3 caller.py {service} "
                                  f">{service}") for service in services]
        failures: list[str] = []
        try:
            for service in services:
                wait_for(f"the first call of {service}", lambda: self.ctl.succeeds(f"test -s /run/calls/{service}"))
            yield
            self.await_two_copies(*services)
        finally:
            self.ctl.run("touch /run/calls/stop")
            for service, caller in zip(services, callers):
                self.assertEqual(caller.wait(30), 0)
                calls = self.ctl.read(f"/run/calls/{service}").splitlines()
                failed = [f"{service}: {call}" for call in calls if call != "ok"]
                print(f"{step}: {service}: {len(calls)} calls, {len(failed)} failed", flush=True)
                failures += failed
        kinds = collections.Counter(re.sub(r"[0-9a-f]{16,}", "ID", failure) for failure in failures)
        self.assertEqual(len(failures), 0, "".join(f"\n{count} times {text}" for text, count in kinds.most_common()))


class FixedCopies(AvailabilityCase):
    """A service that needs 20 seconds to start, on two named workers of four, which by their order would share a batch."""

    services = ["slow"]

    @classmethod
    def setUpClass(cls) -> None:
        cls.ctl, *cls.webs = cls.shared().cluster(workers=4)
        cls.deploy("slow", SERVICE.format(seconds=20), "--node web-3,web-4")

    def test_no_call_fails_during_a_rolling_reboot(self) -> None:
        before = self.boot_ids()
        with self.no_call_fails("reboot", *self.services):
            self.assertIn("4 of 4 ok", self.admin("reboot --role worker --batch 50% --yes"))
            self.assertEqual(len(self.rebooted_since(before)), 4)

    def test_no_call_fails_during_a_patch_with_reboots(self) -> None:
        for web in self.webs:
            publish_debs(web, "stable", Package("tool", "1"), Package("tool", "2", script="touch /run/reboot-required"))
            web.run("apt-get update && apt-get install -y tool=1")
        before = self.boot_ids()
        with self.no_call_fails("patch --reboot", *self.services):
            self.assertIn("4 of 4 ok", self.admin("patch --reboot --role worker --batch 50% --yes"))
            self.assertEqual(len(self.rebooted_since(before)), 4)
            self.assertEqual([web.run("dpkg-query -W -f '${Version}' tool").out for web in self.webs], ["2"] * 4)

    def test_no_call_fails_during_an_upgrade(self) -> None:
        def invocations() -> set[str]:
            return {web.run("systemctl show -p InvocationID p2p-admin@worker").out for web in self.webs}

        self.ctl.put("/root/new.deb", package("9.1"))
        before = invocations()
        with self.no_call_fails("upgrade", *self.services):
            self.assertIn("4 of 4 ok", self.admin("upgrade /root/new.deb --role worker --batch 50% --healthy-for 2s --yes"))
            self.assertEqual([version_of(web) for web in self.webs], ["9.1"] * 4)
            self.assertEqual(before & invocations(), set())


class MovableCopies(FixedCopies):
    """The same with `--copies 2`, beside a service that calls another node."""

    services = ["hello", "slow"]

    @classmethod
    def setUpClass(cls) -> None:
        cls.ctl, *cls.webs = cls.shared().cluster(workers=4)
        cls.deploy("hello", HELLO, "--copies 2 --role worker")
        cls.deploy("slow", SERVICE.format(seconds=20), "--copies 2 --role worker")

    def test_no_call_fails_during_a_drain(self) -> None:
        with self.no_call_fails("drain", *self.services):
            for service in self.services:
                holder = self.holders(service)[0]
                try:
                    self.admin(f"drain {holder} --wait --timeout 2m --yes")
                    wait_for(f"{service} to leave {holder}", lambda: holder not in self.holders(service))
                finally:
                    self.admin(f"resume {holder}")
                self.await_two_copies(*self.services)


class Obstacles(AvailabilityCase):
    """A service on both of two workers."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.ctl, *cls.webs = cls.shared().cluster(workers=2)
        cls.deploy("shop", SERVICE.format(seconds=3), "--node web-1,web-2")

    def setUp(self) -> None:
        self.repair()
        self.before = self.boot_ids()

    def repair(self) -> None:
        self.webs[0].run("rm -f /etc/unhealthy; if rm /etc/broken; then systemctl restart p2p-admin@worker; fi")
        self.await_two_copies("shop")

    def test_a_service_that_does_not_start_stops_the_job_until_a_retry(self) -> None:
        self.webs[0].run("touch /etc/broken")
        said = self.admin("reboot --role worker --timeout 40s --yes", code=7)
        self.assertRegex(said, r"web-1: .*shop")
        self.assertIn("0 of 2 ok, 1 failed, 1 not started", said)
        self.assertEqual(self.rebooted_since(self.before), ["web-1"])
        self.await_ready_nodes()
        self.assertEqual(self.holders("shop"), ["web-2"])

        self.repair()
        job = json.loads(self.ctl.run("p2p_admin jobs -o json").out)["jobs"][0]["job_id"]
        with self.no_call_fails("jobs retry", "shop"):
            self.assertIn("2 of 2 ok", self.admin(f"jobs retry {job} --yes"))
            self.assertEqual(self.rebooted_since(self.before), ["web-1", "web-2"])

    def test_ignore_services_accepts_a_service_that_does_not_start(self) -> None:
        self.webs[0].run("touch /etc/broken")
        self.admin("reboot --node web-1 --ignore-services --timeout 90s --yes")
        self.assertEqual(self.rebooted_since(self.before), ["web-1"])
        self.await_ready_nodes()
        self.assertEqual(self.holders("shop"), ["web-2"])

    def test_a_copy_that_was_unhealthy_before_does_not_fail_the_reboot(self) -> None:
        self.webs[0].run("touch /etc/unhealthy")
        wait_for("an unhealthy copy", lambda: self.holders("shop", "unhealthy") == ["web-1"])
        self.admin("reboot --node web-1 --timeout 90s --yes")
        self.assertEqual(self.rebooted_since(self.before), ["web-1"])
        self.await_ready_nodes()

    def test_two_jobs_do_not_take_both_copies(self) -> None:
        with self.no_call_fails("two jobs", "shop"), ThreadPoolExecutor() as pool:
            list(pool.map(self.admin, [f"reboot --node {web.name} --yes" for web in self.webs]))
            self.assertEqual(self.rebooted_since(self.before), ["web-1", "web-2"])


if __name__ == "__main__":
    unittest.main()
