"""Follows docs/emergencies/lost-coordinator.md while a database is under writes, and counts its rows."""

import unittest

from emergency_case import ADDRESSES, DATA, DB, IDLE, NIGHTLY, SHOP, Emergency, sections
from testbed.systemd.images import ROOT
from testbed.systemd.machines import wait_for
from testbed.systemd.program_guide import blocks, steps


class LostCoordinator(Emergency):
    page = "lost-coordinator.md"
    other_sections = ("If a database ran on the coordinator", "If you have no backup")

    def deploy_the_shop(self):
        self.laptop.run("p2p_admin var set DB_HOST=db-1 --node web-1 --for shop")
        self.deploy("shop", SHOP.format("DB_HOST"), "--node web-1")

    def lose_the_coordinators(self):
        for name in ADDRESSES.keys() & self.hosts.keys():
            self.hosts[name].power_off()
        self.values["10.0.0.8"] = self.replace("ctl-1").address

    def back_up_and_lose_the_coordinators(self, options=""):
        """A user and a variable are changed in between."""
        self.laptop.run(f"p2p_admin user add eve && {NIGHTLY} && p2p_admin config set call.timeout=17s --node ctl-1")
        [(_, save_settings, _)] = steps(*blocks("text", (ROOT / "docs/guide/backup.md").read_text()))
        self.ctl.run(f"cd /root; p2p_admin backup p2p_admin.tar.gz {options} && {save_settings}")
        saved = self.ctl.run("cd /root; tar -c *.gz | base64").out
        self.laptop.run("p2p_admin user rm eve --yes && p2p_admin var set DB_HOST=db-2 --node web-1 --healthy-for 0s")
        self.lose_the_coordinators()
        self.hosts["ctl-1"].run("base64 -d | tar -xC /root", saved)

    def test_a_backup_is_restored_at_another_address(self):
        web, db = self.set_up_cluster("web-1", "db-1")
        self.ctl.run(f"p2p_admin setup coordinator --advertise {self.ctl.address}")
        self.deploy_the_shop()
        self.start_writes("db-1", client="web-1")
        self.back_up_and_lose_the_coordinators()

        self.open("Procedure")
        self.continue_to("p2p_admin login")
        self.repeat_on("db-1")
        self.continue_to("var set")
        self.assertEqual(web.read(DATA.format("shop") + "/value"), "db-2\n")
        self.laptop.run("p2p_admin run --node web-1 --var DB_HOST -- true", code=7)
        self.continue_to()
        self.follow("Check that it worked")
        self.ledger.count("the restore of the only coordinator", db)

        self.laptop.run("p2p_admin run --node web-1 --as root --var DB_HOST -- 'echo $DB_HOST >/root/value'")
        self.assertEqual(web.read("/root/value"), "db-2\n")
        self.assertEqual(self.listed("user ls"), ["alice"])
        self.assertIn("17s", self.laptop.run("p2p_admin config show call.timeout --node ctl-1").out)
        self.deploy("shop", SHOP.format("DB_HOST"), "--same-nodes", "later")
        self.assertEqual(web.run("curl -s localhost:8080/version").out, "later")
        self.laptop.run("p2p_admin audit verify")

    def test_one_of_three_is_restored_with_the_database_that_it_ran(self):
        self.set_up_cluster("web-1", coordinators=ADDRESSES)
        self.deploy_the_shop()
        self.start_writes("ctl-1", client="web-1")
        backup = self.back_up_the_database()
        self.assertIn("service backup db", self.ctl.run("p2p_admin backup /tmp/alone.tar.gz", code=7).err)
        self.back_up_and_lose_the_coordinators("--accept data:db")

        self.open("Procedure")
        self.enter(codes=(7,), instead="...incomplete...")
        self.enter()
        self.enter(codes=(7,), instead="...db is disabled now...")
        self.continue_to("setup coordinator")
        self.assertRegex(self.enter(codes=(0, 3), instead="..."), "ctl-1 is running at|does not vote with the others yet")
        self.enter_from_text("ctl-1", "sudo p2p_admin coordinators recover --accept data --yes", codes=(0, 7))
        self.continue_to("p2p_admin status")
        self.assertFalse(self.hosts["ctl-1"].succeeds("pgrep -x postgres"))
        self.waiting[:0] = sections(self.page)["If a database ran on the coordinator"]
        restore = self.ledger.interrupt(lambda: self.continue_to("p2p_admin status"))
        self.continue_to("audit acknowledge")
        self.enter_from_text("laptop", "p2p_admin coordinators dismiss")
        self.continue_to("p2p_admin backup")
        self.assertIn("--accept data:db", self.enter(codes=(7,)))
        self.follow("Check that it worked")
        self.ledger.count("the loss of all coordinators", self.hosts["ctl-1"], lost=range(backup, restore), may_fail=True)
        self.laptop.run("p2p_admin run --node ctl-1 --as root -- true")

    def restart_the_others_while_its_node_is_stopped(self, web, db):
        db.run("systemctl stop p2p-admin@worker")
        web.run("systemctl stop p2p-admin@worker")
        self.ctl.run("systemctl restart p2p-admin@coordinator")
        web.run("systemctl start p2p-admin@worker")
        wait_for("the proxy's node", lambda: self.laptop.succeeds("p2p_admin call system.ping --node web-1"))
        self.ledger.await_writes()
        db.run("systemctl start p2p-admin@worker")

    def test_without_a_backup_the_workers_keep_their_programs_and_data_in_a_new_cluster(self):
        web, db, spare = self.set_up_cluster("web-1", "db-2", "db-1")
        self.deploy_the_shop()
        web.put(DATA.format("shop") + "/orders", "42")
        self.deploy("thumbnails", IDLE, "--node db-1")
        self.start_writes("db-2", client="web-1", settings=DB + 'release = ["test", "!", "-e", "/etc/migration-fails"]\n')
        self.restart_the_others_while_its_node_is_stopped(web, db)
        self.lose_the_coordinators()

        self.follow("If you have no backup")
        self.ledger.await_writes()
        for name in "db-2", "db-1":
            self.repeat_on(name, count=2)
        self.laptop.run("p2p_admin deploy rm thumbnails --yes")
        wait_for("the removal", lambda: not spare.succeeds("pgrep -fx 'sleep infinity'"))
        self.deploy_the_shop_again(web)
        self.ledger.count("the joins to a new cluster", db)
        self.deploy_the_database_again(db, spare)

    def deploy_the_shop_again(self, web):
        wait_for("the node to look at it", lambda: "DB_HOST" in web.run("p2p_admin status", code=None).out)
        self.assertEqual(web.run("curl -s localhost:8080/version").out, "good")
        self.laptop.run("p2p_admin var set DB_HOST=db-3 --node web-1 --for shop --healthy-for 0s")
        self.laptop.put("/root/shop/service.toml", 'stateful = false\n[program]\nrun = ["false"]\nport = 8080\n')
        self.assertFalse(self.laptop.succeeds("p2p_admin deploy /root/shop --node web-1 --healthy-for 0s"))
        wait_for("the inherited version", lambda: web.run("curl -s localhost:8080/version", code=None).out == "good")
        self.deploy("shop", SHOP.format("DB_HOST"), "--node web-1")
        self.assertEqual(web.run(f"cd {DATA.format('shop')}; cat value orders").out, "db-3\n42")
        web.run("test -d /var/lib/p2p_admin/earlier")

    def deploy_the_database_again(self, db, spare):
        self.set_password("--node '*'")
        self.ledger.count("setting the password again", db, may_fail=True)
        deploy = "p2p_admin deploy /root/db --healthy-for 0s "
        self.assertIn("its data on db-2 would stay behind", self.laptop.run(deploy + "--node db-1 --accept removal", code=1).err)
        db.run("touch /etc/migration-fails")
        self.assertFalse(self.laptop.succeeds(deploy + "--copies 1 --node db-1,db-2"))
        wait_for("the rollback", lambda: "rolled_back" in self.laptop.run("p2p_admin deploy ls db -o json").out)
        self.ledger.count("a failed migration in the new cluster", db)

        db.run("rm /etc/migration-fails")
        self.laptop.run(deploy + "--copies 1 --node db-1,db-2")
        self.assertIn("--accept data:db", self.laptop.run("p2p_admin deploy scale db 2", code=1).err)
        self.follow("Check that it worked")
        self.ledger.count("the deployment in the new cluster", db, may_fail=True)
        self.assertFalse(spare.succeeds("pgrep -x postgres"))
        self.laptop.run("p2p_admin deploy scale db 2 --healthy-for 0s --accept data:db")
        self.assertTrue(spare.succeeds("pgrep -x postgres"))


if __name__ == "__main__":
    unittest.main()
