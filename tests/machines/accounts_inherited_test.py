"""A service that has shared the node's account before the upgrade keeps it until it is deployed again.

The earlier release is this one outside its unit, where services share the node's account.
tests/releases/installed_test.py has the real one.
"""

import unittest

from testbed.systemd.accounts import NODE, PROBE, AccountCase
from testbed.systemd.machines import wait_for

SERVICES, STATE = "/etc/p2p_admin/services", "/var/lib/p2p_admin/nodes/8001"
OUTSIDE = ("systemd-run --unit earlier --uid p2p_admin --service-type notify --working-directory /etc/p2p_admin "
           "-E XDG_STATE_HOME=/var/lib -E HOME=/var/cache/p2p_admin p2p_admin coordinator")
# Both work only under the node's account.
CANNOT_START = PROBE + """
    async def initialize(self):
        open("/var/lib/p2p_admin/cluster.json").close()
"""
UNHEALTHY = PROBE + """
    async def initialize(self):
        await self.append("node" if os.access("/var/lib/p2p_admin", os.R_OK) else "own")

    async def health_check(self):
        return {"status": "healthy" if os.access("/var/lib/p2p_admin", os.R_OK) else "unhealthy"}
"""
DEPLOYED = {"plain": PROBE, "scaled": PROBE, "updated": PROBE, "writer": PROBE,
            "stubborn": CANNOT_START, "sickly": UNHEALTHY}
BY_HAND = {"edited": PROBE, "removed": PROBE, "adopted": CANNOT_START, "asking": CANNOT_START}


class Inherited(AccountCase):
    @classmethod
    def setUpClass(cls):
        cls.ctl, = cls.shared().add("ctl")
        cls.ctl.run(f"p2p_admin setup coordinator && systemctl stop {NODE} && {OUTSIDE}")
        for name, code in (DEPLOYED | BY_HAND).items():
            cls.write(name, "", {"main.py": code})
            if name in BY_HAND:
                cls.ctl.run(f"cp -a /root/{name} {SERVICES} && chown -R p2p_admin: {SERVICES}/{name}")
            else:
                cls.roll_out(name)
            wait_for(name, lambda: cls.call(f"{name}.append", text="before"))
        cls.ctl.run(f"systemctl stop earlier && rm {STATE}/inherited-accounts && systemctl start {NODE}")

    def deploy_again(self, name, code=0, folder="/root"):
        return self.ctl.run(f"p2p_admin deploy {folder}/{name} --yes --healthy-for 1s 2>&1", code=code, seconds=300).out

    def assert_shares(self, name):
        self.assertEqual(self.answering(name)["account"], "p2p_admin")
        self.assertIn("before", self.shell(name, "cat $DATA/lines"))
        self.assertIn(f"{name} shares the node's account", self.ctl.run("p2p_admin status", code=None).out)

    def assert_has_own(self, name):
        self.assertRegex(self.answering(name)["account"], "^p2ps-")
        self.assertIn("before", self.shell(name, "cat $DATA/lines"))
        self.assertNotIn(f"{name} shares the node's account", self.ctl.run("p2p_admin status", code=None).out)

    def test_unchanged_files_move_once_and_for_good(self):
        self.assert_shares("plain")
        self.assertIn("under its own account", self.deploy_again("plain"))
        self.assert_has_own("plain")
        pid = self.call("plain.about")["pid"]
        self.assertNotIn("account", self.deploy_again("plain"))
        self.assertEqual(self.call("plain.about")["pid"], pid)
        self.ctl.run(f"systemctl restart {NODE}")
        self.assert_has_own("plain")

    def test_status_says_that_the_launcher_is_off(self):
        self.write("stranded", "")
        self.roll_out("stranded")
        self.assertNotIn("the launcher is off", self.ctl.run("p2p_admin status", code=None).out)
        self.ctl.run("systemctl stop p2p-admin-launch.socket")
        self.addCleanup(self.ctl.run, "systemctl start p2p-admin-launch.socket")
        self.assertIn("the launcher is off", self.ctl.run("p2p_admin status", code=None).out)

    def test_scaling_and_restarts_keep_the_account(self):
        pid = self.answering("scaled")["pid"]
        self.ctl.run("p2p_admin deploy scale scaled 1 --yes --healthy-for 0s")
        self.assertEqual(self.call("scaled.about")["pid"], pid)
        self.ctl.run("p2p_admin service restart scaled --yes")
        self.assert_shares("scaled")

    def test_a_new_version_moves_and_its_rollback_returns_with_all_data(self):
        self.write("updated", "", version=2)
        self.deploy_again("updated")
        self.assert_has_own("updated")
        self.call("updated.append", text="after")
        self.assertIn("shares the node's account again", self.ctl.run("p2p_admin deploy rollback updated --yes 2>&1").out)
        self.assert_shares("updated")
        self.assertEqual(self.shell("updated", "cat $DATA/lines").split(), ["before", "after"])

    def test_unchanged_files_are_refused_while_the_service_keeps_data_beside_its_code(self):
        self.answering("writer")
        self.shell("writer", "echo one >db.sqlite3")
        self.assertIn("db.sqlite3", self.deploy_again("writer", code=7))
        self.assert_shares("writer")
        self.shell("writer", "mv db.sqlite3 $DATA")
        self.deploy_again("writer")
        self.assert_has_own("writer")

    def test_a_version_that_cannot_start_under_its_account_runs_as_before(self):
        self.assertIn("Permission denied", self.deploy_again("stubborn", code=7))
        self.assert_shares("stubborn")
        self.write("stubborn", "", {"main.py": CANNOT_START + "# changed\n"})
        self.deploy_again("stubborn", code=7)
        self.assert_shares("stubborn")

    def test_a_version_that_is_unhealthy_under_its_account_returns_with_what_it_has_written(self):
        self.deploy_again("sickly", code=7)
        self.assertEqual(self.call("sickly.about")["account"], "p2p_admin")
        self.assertEqual(self.shell("sickly", "tail -n 2 $DATA/lines").split(), ["own", "node"])
        self.assert_shares("sickly")

    def test_a_folder_keeps_the_account_through_edits_until_it_asks_for_its_own(self):
        self.ctl.run(f"sed -i 's/^VERSION = 1/VERSION = 2/' {SERVICES}/edited/main.py")
        wait_for("the edit", lambda: self.call("edited.about")["version"] == 2)
        self.assert_shares("edited")
        self.ctl.put(f"{SERVICES}/edited/service.toml", 'isolation = "auto"\n')
        wait_for("its account", lambda: self.call("edited.about")["account"] != "p2p_admin")
        self.ctl.run(f"rm {SERVICES}/edited/service.toml && p2p_admin service reload edited")
        self.assert_has_own("edited")

    def test_a_new_folder_inherits_nothing_from_one_that_was_removed(self):
        self.assert_shares("removed")
        self.ctl.run(f"rm -r {SERVICES}/removed")
        wait_for("the removal", lambda: not self.ctl.succeeds("p2p_admin services removed"))
        self.ctl.run(f"cp -a /root/removed {SERVICES}")
        self.assert_has_own("removed")

    def test_a_state_from_before_the_upgrade_gives_no_later_service_the_nodes_account(self):
        self.write("later", "")
        self.roll_out("later")
        self.call("later.append", text="before")
        self.ctl.run(f"systemctl stop {NODE} && cd {STATE} && mv inherited-accounts /root && rm -r accounts/later data/later")
        self.addCleanup(self.ctl.run, f"systemctl stop {NODE} && mv /root/inherited-accounts {STATE} && systemctl start {NODE}")
        self.ctl.run(f"systemctl start {NODE}")
        self.assert_has_own("later")

    def test_a_folder_stays_if_its_first_deployment_fails(self):
        self.deploy_again("adopted", code=7)
        self.assert_shares("adopted")
        self.ctl.run(f"test -e {SERVICES}/adopted/main.py")

    def test_a_folder_that_asks_for_an_account_and_cannot_start_there_keeps_running(self):
        self.ctl.put(f"{SERVICES}/asking/service.toml", 'isolation = "auto"\n')
        wait_for("the failure", lambda: "Permission denied" in self.ctl.run("p2p_admin services asking", code=None).out)
        self.assert_shares("asking")


if __name__ == "__main__":
    unittest.main()
