"""Follows docs/emergencies/bad-version.md while a database is under writes, and counts its rows."""

import unittest

from emergency_case import DB, SHOP, Emergency
from testbed.systemd import upgrades


class BadVersion(Emergency):
    page = "bad-version.md"
    other_sections = ("If the rollback stops", "If the bad version is p2p_admin itself")

    def test_a_service_a_node_and_the_database_return_to_their_previous_versions(self):
        self.web, self.db = self.set_up_cluster("web-1", "web-2")
        self.laptop.run("p2p_admin var set DB_HOST=db-1 --node '*' --for shop")
        self.deploy("shop", SHOP.format("DB_HOST"), "--role worker")
        self.start_writes("web-2", client="web-1")
        for step in self.service, self.stopped_rollback, self.node, self.database:
            step()

    def served(self):
        return [worker.run("curl -s localhost:8080/version").out for worker in (self.web, self.db)]

    def deploy_a_bad_version(self, name, settings):
        newest = lambda: self.laptop.run(f"p2p_admin deploy ls {name} --recent").out.splitlines()[1].split()[0]
        self.values["7f3a91c"] = newest()
        self.deploy(name, settings, "--same-nodes", f"bad-{len(self.entered)}")
        self.values["9c04e1a"] = newest()
        self.open("Procedure")
        self.continue_to("--yes")

    def service(self):
        self.deploy_a_bad_version("shop", SHOP.format("DB_HOST"))
        self.assertNotIn("good", self.served())
        self.continue_to("service restore")
        self.waiting.clear()   # no data is damaged
        self.follow("Check that it worked")
        self.assertEqual(self.served(), ["good", "good"])
        self.ledger.count("the rollback of a service", self.db)

    def stopped_rollback(self):
        self.deploy_a_bad_version("shop", SHOP.format("DB_HOST"))
        self.web.run("touch /etc/good-fails")
        self.enter(codes=(7,), instead="...web-1...")
        self.web.run("rm /etc/good-fails")
        self.waiting.clear()
        self.follow("If the rollback stops")
        self.follow("Check that it worked")
        self.assertEqual(self.served(), ["good", "good"])
        self.ledger.count("a rollback that had stopped", self.db)

    def node(self):
        release = upgrades.version_of(self.db)
        self.laptop.put("/root/new.deb", upgrades.package("9.1"))
        self.laptop.run("p2p_admin upgrade /root/new.deb --node web-2 --yes --healthy-for 1s", seconds=300)
        self.assertEqual(upgrades.version_of(self.db), "9.1")
        self.follow("If the bad version is p2p_admin itself")
        self.assertEqual(upgrades.version_of(self.db), release)
        self.assertEqual(self.served(), ["good", "good"])
        self.ledger.count("the rollback of the database's node", self.db)

    def database(self):
        backup = self.back_up_the_database()
        self.values |= {"shop": "db", "2 of 2 nodes": "1 of 1 node", "2 nodes": "1 node"}
        self.deploy_a_bad_version("db", DB)
        self.continue_to("service restore")
        self.ledger.count("the rollback of the database", self.db, may_fail=True)
        restore = self.ledger.interrupt(self.continue_to)
        self.follow("Check that it worked")
        self.ledger.count("the repair from a backup", self.db, lost=range(backup, restore), may_fail=True)


if __name__ == "__main__":
    unittest.main()
