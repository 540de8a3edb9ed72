"""Only the writer loses its path to a node. The leases have their real length, so this mostly sleeps."""

import unittest

from store_faults import as_node, batch_of
from testbed.local.exclusive_kit import Solo
from testbed.network.dial_out import HubCase, hub_cluster
from testbed.network.machines import Machine
from testbed.network.quorum import QuorumCase, report
from testbed.network.store_kit import ask, deploy, saved
from testbed.wire import until


class WriterCut(QuorumCase, HubCase):
    def deploy_solo(self, writer: Machine, holder: Machine) -> Solo:
        """A service with the name of its holder, which could move to the writer."""
        records = self.net.folder / holder.name
        records.mkdir()
        solo = Solo(records, lambda: self.logs() + holder.text()[-3000:])
        folder = solo.write(writer.home).rename(writer.home / holder.name)
        for nodes in (holder.name, f"{holder.name},{writer.name}"):
            writer.run("deploy", folder, "--copies", "1", "--node", nodes, "--healthy-for", "0s", "--replace-after", "10s",
                       "--yes")
        self.assertEqual(solo.next_run().node, holder.name)
        return solo

    def test_exclusive_services_and_stores_continue_on_a_worker_and_behind_a_hub(self) -> None:
        net = self.net = self.enterContext(hub_cluster(edges=("edge",), workers=("web",), spare=("ctl2", "ctl3")))
        self.hub, self.hubs = net.ctl, [net.ctl, net["ctl2"], net["ctl3"]]
        holders = [net["web"], net.dial("edge")]
        self.workers = [*holders, net["dmz1"]]
        for machine in self.hubs[1:]:
            self.add(machine)
        self.wait_for_all()
        writer = self.writer()
        solos = [self.deploy_solo(writer, holder) for holder in holders]
        deploy(writer, "--node", "edge")

        def assert_work(count: int) -> None:
            for holder, solo in zip(holders, solos):
                solo.keeps_running(0)
                self.assertEqual(holder.run("call", f"{holder.name}.count").strip(), str(count))
            self.assertIsInstance(ask(net["edge"], "store_put", "count", count), str)

        lost = f"{{ {net['web'].address}, {net['dmz1'].address} }}"
        with writer.output_rule(f"ip daddr {lost} drop"), net.dropping(writer.space, "input", f"ip saddr {lost}"):
            assert_work(1)
            solos[0].keeps_running(75)
            until(lambda: "edge" in writer.nodes("dead"), self.logs, 60)
            solos[1].keeps_running(20)  # the writer forgets a dead node behind a hub after 10 s
            assert_work(2)
            self.assertNotIn("instead of", writer.text(), "no copy has moved")
            self.assertIs(self.writer(), writer)
            for holder in holders:
                writer.run("deploy", "rm", holder.name, "--yes")
            until(lambda: all(solo.pids("cleanups") for solo in solos), "the nodes learn of the new table", 40)

    def test_a_standby_passes_store_requests_on_and_a_copy_without_any_path_is_reported(self) -> None:
        self.start_single("web")
        web, writer, standby = self.workers[0], self.hub, self.hub2
        self.add(standby)
        until(lambda: len(report(web).get("coordinators", ())) == 2, self.logs)
        deploy(writer, "--copies", "1", "--node", "web")
        refuse = "tcp dport 8001 reject with tcp reset"
        with web.output_rule(f"ip daddr {writer.address} {refuse}"):
            version = ask(web, "store_put", "key", 1)
            self.assertEqual(saved(writer), {"key": [version, 1]})

        epoch = ask(web, "epoch")
        batch = batch_of(web, standby, "notes", epoch) | {"node": standby.name}
        self.assertIn("result", as_node(web, standby, "requests", batch).json["results"][0], "the certificate names the node")
        self.assertEqual([as_node(web, each, "requests", batch).status for each in (standby, writer)], [409, 409])
        self.assertEqual(as_node(web, writer, "relayed", {"node": standby.name}).status, 403)

        with web.output_rule(refuse):
            self.assertEqual(ask(web, "store_keys")["reason"], "no_writer")
            self.assertNotIn("the store is unavailable", web.text(), "an election may take as long")
            until(lambda: "the store is unavailable" in writer.ran("status").stdout, lambda: writer.ran("status"))
        until(lambda: "the store is unavailable" not in writer.ran("status").stdout, web.text)


if __name__ == "__main__":
    unittest.main()
