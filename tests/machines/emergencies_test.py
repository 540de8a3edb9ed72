"""Causes emergencies while a database is under writes, follows their pages in docs/emergencies, and counts the rows.

The loss of coordinators is in emergencies_coordinators_test.py.
"""

import hmac
import re
import unittest

from emergency_case import DATA, DB, IDLE, SHOP, Emergency
from testbed.local import tokens
from testbed.systemd import upgrades
from testbed.systemd.machines import wait_for


class LostWorkerDisk(Emergency):
    page = "lost-worker-disk.md"
    other_sections = ("If you have no new machine",)

    def test_the_data_returns_on_a_new_disk_on_a_new_machine_and_on_another_worker(self):
        self.db, self.web = self.set_up_cluster("db-1", "web-1")
        self.laptop.run("p2p_admin label db-1 team=shop --yes")
        self.deploy("thumbnails", IDLE, "--node db-1")
        self.db.put(DATA.format("thumbnails") + "/cat.png", "")
        self.start_writes("db-1", client="web-1", selectors="--label team=shop")
        for name in "db", "thumbnails":
            listing = f"p2p_admin deploy ls {name}"
            wait_for("the data to be known", lambda: re.search("data_nodes +db-1", self.laptop.run(listing).out))
        for step in self.new_disk, self.new_machine, self.another_worker:
            step(self.back_up_the_database())

    def replace_the_data_disk(self):
        kill = "systemctl kill 'p2p-admin-service-db@*' --signal"
        self.db.run(f"{kill} STOP")
        self.db.small_disk(DATA.format("db"), 256)
        self.db.run(f"{kill} KILL")

    def new_disk(self, backup):
        loss = self.ledger.interrupt(self.replace_the_data_disk)
        self.open("Procedure")
        while "setup worker" not in self.waiting.pop(0)[1]:   # the page says to continue at step 4
            pass
        self.continue_to("accept-loss")
        self.waiting.clear()   # the other service has lost nothing
        self.follow("Check that it worked")
        self.ledger.count("the loss of the data disk", self.db, lost=range(backup, loss), may_fail=True)

    def new_machine(self, backup):
        loss = self.ledger.interrupt(self.db.power_off)
        self.db = self.replace("db-1")
        self.open("Procedure")
        self.continue_to("service restore")
        self.assertFalse(self.db.succeeds("pgrep -x postgres"))
        wait_for("the report", lambda: "data_lost" in self.laptop.run("p2p_admin status").out)
        self.continue_to()
        self.follow("Check that it worked")
        self.ledger.count("the restore on a new machine", self.db, lost=range(backup, loss), may_fail=True)
        self.assertIn("team=shop", self.laptop.run("p2p_admin nodes").out)
        self.assertNotIn("data_lost", self.laptop.run("p2p_admin status").out)

    def another_worker(self, backup):
        loss = self.ledger.interrupt(self.db.power_off)
        self.open("Procedure")
        self.continue_to("p2p_admin nodes")
        self.waiting.clear()
        self.follow("If you have no new machine")
        self.ledger.count("the restore on another worker", self.web, lost=range(backup, loss), may_fail=True)
        self.assertEqual(self.listed("nodes"), ["ctl-1", "web-1"])


class StolenSecret(Emergency):
    page = "stolen-secret.md"

    def accepts(self, token):
        return self.web.succeeds(f"curl -fsk https://{self.ctl.address}:8001/cluster/nodes -H 'Authorization: Bearer {token}'")

    def test_each_credential_works_before_its_step_and_fails_after_it(self):
        self.web, self.stolen = self.set_up_cluster("web-1", "web-2")
        [self.elsewhere] = self.network.add("elsewhere")
        self.laptop.run("p2p_admin label web-1,web-2 app=shop --yes")
        self.start_writes("web-1", client="ctl-1", selectors="--label app=shop")
        self.deploy("shop", SHOP.format("DB_PASSWORD"), "--label app=shop")
        self.open("Procedure")
        for step in self.user, self.join_token, self.machine, self.service, self.signing_secret, self.ca:
            step()
        self.ledger.count("steps 1 to 7 for a stolen secret", self.web)
        self.variable()
        self.continue_to()
        self.follow("Check that it worked")
        self.ledger.count("the change of the password", self.web, may_fail=True)

    def user(self):
        self.elsewhere.run(self.laptop.run("p2p_admin user add eve --role operator").out)
        key = self.laptop.run("p2p_admin user add eve --api-key -q").out.strip()
        token = self.elsewhere.run("p2p_admin token issue -q").out.strip()
        with_key = f"P2P_COORD={self.ctl.address}:8001 P2P_API_TOKEN={key} p2p_admin nodes"

        def working():
            return [self.elsewhere.succeeds("p2p_admin nodes"), self.elsewhere.succeeds(with_key), self.accepts(token)]
        self.assertEqual(working(), [True] * 3)
        self.continue_to("token ls")
        self.assertEqual(working(), [False] * 3)
        self.elsewhere.run("p2p_admin logout")

    def join_token(self):
        token = self.laptop.run("p2p_admin token join -q").out.strip()
        self.values["9f2c61d04b7e"] = token.split(".")[1]
        self.assertIn(self.values["9f2c61d04b7e"], self.enter())
        self.continue_to("forget")
        refused = self.elsewhere.run(f"p2p_admin setup worker --coord {self.ctl.address}:8001 --join-token {token}", code=None)
        self.assertIn("join token: unknown", refused.err)

    def machine(self):
        call = "p2p_admin call system.ping --node web-1"
        self.stolen.run(call)
        self.assertIn("DB_PASSWORD", self.enter())
        self.assertFalse(self.stolen.succeeds(call))

    def service(self):
        self.deploy("blog", IDLE, "--node web-1")
        self.web.run(f"grep blog /etc/passwd && test -d {DATA.format('blog')}")
        self.continue_to("purge")
        wait_for("the removal", lambda: "blog" not in self.listed("deploy ls"))
        self.continue_to("openssl")
        self.web.run(f"! grep blog /etc/passwd && test ! -e {DATA.format('blog')}")

    def signing_secret(self):
        self.ctl.put("/etc/credstore/p2p_admin.jwt_secret", tokens.SECRET, 0o600)
        self.ctl.run("systemctl restart p2p-admin@coordinator")
        claims = tokens.decode(self.laptop.run("p2p_admin token issue -q").out.split(".")[1])

        def signed_with(secret):
            key_id = tokens.encode(hmac.digest(secret.encode(), b"kid", "sha256"))[:16]
            return tokens.hs256({"alg": "HS256", "typ": "JWT", "kid": key_id}, claims, secret.encode())
        self.assertTrue(self.accepts(signed_with(tokens.SECRET)))
        self.continue_to("keys rotate")
        self.assertFalse(self.accepts(signed_with(tokens.SECRET)))
        self.assertTrue(self.accepts(signed_with(self.ctl.read("/etc/credstore/p2p_admin.jwt_secret").strip())))

    def ca(self):
        with_key = f"P2P_COORD={self.ctl.address}:8001 P2P_API_TOKEN={{}} p2p_admin nodes"
        old_key = self.laptop.run("p2p_admin user add ci --api-key -q").out.strip()
        self.elsewhere.run(with_key.format(old_key))
        self.laptop.run("p2p_admin ca >/root/old-ca.pem")
        self.continue_to("--api-key")
        [new_key] = re.findall(r"p2pk1\.[\w.-]+", self.enter())
        self.continue_to("var ls")
        self.assertFalse(self.elsewhere.succeeds(with_key.format(old_key)))
        self.elsewhere.run(with_key.format(new_key))
        health = f"curl -s https://{self.web.address}:8001/health --cacert"
        self.laptop.run(f"{health} /root/ca.pem")
        wait_for("the old CA to be of no use", lambda: not self.laptop.succeeds(f"{health} /root/old-ca.pem"))

    def variable(self):
        self.laptop.run("echo http://127.0.0.1:8001/first-hook | p2p_admin notify set ops")
        self.continue_to("var set")
        self.enter("second-password\n")
        self.assertIn("authentication failed", self.ledger.query(self.web, "SELECT 1", code=2).err)
        self.ledger.use_password("second-password")
        self.assertEqual(self.web.read(DATA.format("shop") + "/value"), "second-password\n")
        self.assertFalse(self.stolen.succeeds("grep -rq second-password /var/lib/p2p_admin*"))
        self.enter("http://127.0.0.1:8001/second-hook\n")
        self.ctl.run("cd /var/lib/p2p_admin; grep -q second-hook notify.json && ! grep -q first-hook notify.json")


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


class FullDisk(Emergency):
    page = "full-disk.md"

    def shrink_the_disk(self, machine, role):
        """/var/log becomes a small disk, which also has the node's state and the data of its services."""
        machine.run(f"systemctl stop p2p-admin@{role} && rm /etc/systemd/system/p2p-admin@.service.d/disk.conf")
        machine.small_disk("/var/log", 192)
        machine.run("for each in /var/lib/p2p_admin /var/lib/p2p_admin-services; do mkdir -p $each && "
                    "cp -a --parents $each /var/log && mount --bind /var/log$each $each || exit; done")
        machine.run(f"systemctl daemon-reload && systemctl start p2p-admin@{role}")
        wait_for("the reserve", lambda: machine.succeeds("test $(stat -c %b /var/lib/p2p_admin/nodes/*/jobs/.spare-*-95) -gt 0"))

    def fill(self, machine):
        fill = "cat /dev/zero >>/var/log/importer.log 2>/dev/null"
        machine.run(f"{fill}; systemd-run -u importer sh -c 'while sleep 0.2; do {fill}; done'")

    def free(self, machine):
        self.open("Procedure")
        self.continue_to("du -xah")
        self.assertIn("/var/log/importer.log", self.enter())
        self.continue_to()
        self.follow("Check that it worked")
        machine.run("test ! -s /var/log/importer.log && grep -q truncate /var/lib/p2p_admin/nodes/*/audit*.jsonl")

    def test_a_program_keeps_the_disk_of_the_database_full_and_then_that_of_the_coordinator(self):
        [web] = self.set_up_cluster("web-1")
        self.shrink_the_disk(web, "worker")
        self.shrink_the_disk(self.ctl, "coordinator")
        wait_for("both nodes", lambda: self.laptop.succeeds("p2p_admin run --yes -- true"))
        self.start_writes("web-1", client="ctl-1")

        self.ledger.interrupt(lambda: self.fill(web))
        self.assertIn("could not be started again", self.laptop.run("! p2p_admin service backup db /root/db.tar").err)
        self.free(web)
        self.ledger.count("the database's full disk", web, may_fail=True)

        self.fill(self.ctl)
        self.assertIn("disk full", self.laptop.run("! p2p_admin label web-1 team=shop --yes").err)
        self.values["web-1"] = "ctl-1"
        self.free(self.ctl)
        self.deploy("thumbnails", IDLE, "--node web-1")
        web.run("pgrep -fx 'sleep infinity'")
        self.ledger.count("the coordinator's full disk", web)


if __name__ == "__main__":
    unittest.main()
