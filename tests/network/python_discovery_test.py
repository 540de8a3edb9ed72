"""Python clients outlive the only coordinator that existed at their start. This process joins the network of "laptop"."""

import asyncio
import signal
import unittest
import warnings

import p2p_client as p2p
from standby_kit import StandbyCase
from testbed.local.deployed_service import SOURCE
from testbed.network.machines import network_of
from testbed.wire import until


class Discovery(StandbyCase):
    def environ(self, home):
        return {"HOME": str(self.laptop.home / home), "P2P_COORD": self.hub.at, "P2P_API_TOKEN": self.key}

    def knows_standby(self, home):
        return any(self.hub2.at in file.read_text() for file in (self.laptop.home / home).glob(".cache/*/*-coordinators"))

    async def add_standby_during_a_job(self, client):
        began, mark = asyncio.Event(), self.hub.home / "mark"
        job = asyncio.create_task(client.run(f"echo; until [ -e {mark} ]; do sleep 0.1; done", node="hub", timeout=200,
                                             on_output=lambda *_: began.set()))
        await asyncio.wait_for(began.wait(), 60)
        self.add_standby(self.hub2, self.hub)
        await asyncio.to_thread(until, lambda: self.knows_standby("waiting"), "the waiting client knows hub2", 60)
        mark.touch()
        (await job).check()

    def test_clients_turn_to_a_coordinator_that_was_added_later(self):
        self.start_cluster()
        self.enterContext(network_of(self.laptop))
        self.enterContext(warnings.catch_warnings(action="ignore", category=p2p.ClusterWarning))
        self.key = self.hub.run("user", "add", "ci", "--role", "admin", "--api-key", "-q").strip()
        busy, idle = (self.enterContext(p2p.Cluster(environ=self.environ("shared"), retries=0)) for _ in range(2))
        waiting = p2p.AsyncCluster(environ=self.environ("waiting"), retries=0)
        self.addCleanup(waiting.close)
        for client in (busy, idle):
            client.call("system.ping")
        asyncio.run(self.add_standby_during_a_job(waiting))
        until(lambda: busy.call("system.ping") and self.knows_standby("shared"), "the busy client knows hub2", 60)

        self.hub.stop(signal.SIGKILL)
        for client in (busy, idle):
            self.assertEqual(client.call("system.ping", target="local")["node_id"], "hub2")
        self.assertEqual(asyncio.run(waiting.call("system.ping", target="local"))["node_id"], "hub2")

        self.wait_until_writer_is_off()
        self.hub2.run("coordinators", "recover", "--yes", "--accept", "data")
        folder = self.laptop.home / "greeter"
        folder.mkdir()
        (folder / "main.py").write_text(SOURCE.format(word="hello"))
        busy.deploy(folder, node="hub2", healthy_for=0, timeout=120)
        self.assertEqual(busy.call("greeter.version"), "hello")


if __name__ == "__main__":
    unittest.main()
