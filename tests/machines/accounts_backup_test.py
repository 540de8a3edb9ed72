"""`backup` and `restore` of a machine cover the data of services with their own accounts."""

import json
import unittest

from testbed.systemd.accounts import NODE, AccountCase
from testbed.systemd.machines import wait_for

DATA = "/var/lib/p2p_admin-services"
SHOP = f"{DATA}/shop@8001"
LAUNCHER = "p2p-admin-launch.socket"
AS_NODE = "cd /tmp && runuser -u p2p_admin -- p2p_admin"
# It has the files by which `restore` recognises a state directory, and links to the files of root.
FILL = """cd $DATA && echo one >lines && mkdir -p sub/empty && install -m 700 /bin/true sub/tool && ln -s ../lines sub/near &&
    touch cluster.json cluster.key && ln -s /etc/shadow shadow && ln -s /root home && ln -s /root .p2p-restore && mkfifo pipe"""
SAVED = ["cluster.json", "cluster.key", "lines", "sub/", "sub/empty/", "sub/near", "sub/tool"]


class AccountsBackup(AccountCase):
    @classmethod
    def setUpClass(cls):
        cls.ctl, = cls.shared().add("ctl")
        cls.ctl.run("p2p_admin setup coordinator --allow-root")
        cls.write("shop")
        cls.roll_out("shop")

    def setUp(self):
        self.answering("shop")
        self.shell("shop", f"find $DATA -mindepth 1 -delete && {FILL}")

    def saved(self, archive: str) -> list[str]:
        names = self.lines(f"tar -tzf {archive} p2p_admin-services/shop@8001")
        return sorted(name.split("/", 2)[2] for name in names)[1:]

    def test_every_way_of_making_a_backup_saves_the_data_and_follows_no_link(self):
        ctl, archive = self.ctl, "/var/cache/p2p_admin/backup.tar.gz"
        backup = f"p2p_admin backup {archive} --state-dir /var/lib/p2p_admin"
        ctl.run(f"p2p_admin runbook set nightly --node coordinator-8001 -- {backup}")
        for command in (backup, f"p2p_admin backup - >{archive}", f"{AS_NODE} backup {archive} --state-dir /var/lib/p2p_admin",
                        f"p2p_admin run --node coordinator-8001 --as root -- {backup}", "p2p_admin run --runbook nightly --yes"):
            with self.subTest(command):
                ran = ctl.run(f"rm -f {archive} && {command}")
                self.assertIn(f"{SHOP}/shadow: left out", ran.out + ran.err)
                self.assertEqual(self.saved(archive), SAVED)
                self.assertEqual(ctl.run(f"tar -xzOf {archive} p2p_admin-services/shop@8001/lines").out, "one\n")
                self.assertIn(SHOP, json.loads(ctl.run(f"p2p_admin restore --dry-run {archive} -o json").out)["accounts"])

    def test_data_that_cannot_be_read_makes_the_backup_incomplete(self):
        ctl = self.ctl
        backup = f"{AS_NODE} backup /tmp/partial.tar.gz --force --state-dir /var/lib/p2p_admin -o json"
        ctl.put(f"{SHOP}/of_root", "secret", 0o600)
        ran = ctl.run(backup, code=7)
        self.assertIn(f"{SHOP}: not saved completely: of_root: Permission denied", ran.err)
        self.assertEqual(json.loads(ran.out)["account_data"], [SHOP])
        self.assertEqual(self.saved("/tmp/partial.tar.gz"), SAVED)
        self.assertIn("incomplete", ctl.run("p2p_admin restore --dry-run /tmp/partial.tar.gz", code=7).err)
        ctl.run(f"p2p_admin backup /root/whole.tar.gz && rm {SHOP}/of_root && systemctl stop {LAUNCHER}")
        self.addCleanup(ctl.run, f"systemctl start {LAUNCHER}")
        self.assertIn("of_root", self.saved("/root/whole.tar.gz"))
        self.assertIn("the launcher cannot be reached", ctl.run(backup.replace("partial", "none"), code=7).err)

        ctl.run(f"echo later >{SHOP}/lines && systemctl start {LAUNCHER} && systemctl stop {NODE}")
        self.addCleanup(ctl.run, f"systemctl start {NODE}")
        self.assertIn(f"{SHOP}: not restored", ctl.run("p2p_admin restore /tmp/partial.tar.gz").err)
        self.assertEqual(ctl.read(f"{SHOP}/lines"), "later\n")

    def test_a_file_that_is_shortened_meanwhile_does_not_cost_the_keys(self):
        self.shell("shop", "head -c 40M /dev/urandom >$DATA/log")
        slowly = f"{{ head -c 8M; truncate -s 0 {SHOP}/log; cat; }} >/root/short.tar.gz"
        self.assertIn("was shortened", self.ctl.run(f"set -o pipefail; p2p_admin backup - | {slowly}", code=7).err)
        self.assertIn("p2p_admin/tls/ca.key", self.ctl.run("tar -tf /root/short.tar.gz").out)
        self.assertIn("incomplete", self.ctl.run("p2p_admin restore --dry-run /root/short.tar.gz", code=7).err)

    def test_files_that_change_meanwhile_fail_the_backup_unless_the_service_is_stateless(self):
        self.shell("shop", "head -c 10M /dev/urandom >$DATA/large")
        slowly = f"{{ head -c 4M; echo two | tee -a {SHOP}/lines >>{SHOP}/cluster.key; cat; }} >/root/torn.tar.gz"
        backup = f"set -o pipefail; {AS_NODE} backup - --state-dir /var/lib/p2p_admin | {slowly}"
        self.assertIn("--accept data:shop", self.ctl.run(backup, code=7).err)
        self.assertEqual(json.loads(self.ctl.run("p2p_admin restore --dry-run /root/torn.tar.gz -o json", code=7).out)["torn"],
                         ["shop@8001"])

        settings = self.ctl.read("/root/shop/service.toml")
        self.addCleanup(self.roll_out, "shop")
        self.addCleanup(self.ctl.put, "/root/shop/service.toml", settings)
        self.ctl.put("/root/shop/service.toml", "stateful = false\n" + settings)
        self.roll_out("shop")
        self.ctl.run(backup)

    def test_a_rebuilt_machine_gives_the_data_to_a_new_account(self):
        ctl, before = self.ctl, self.call("shop.about")
        ctl.run(f"p2p_admin backup /root/rebuild.tar.gz && systemctl stop {NODE} 'p2p-admin-service-*'")
        ctl.run(f"/usr/libexec/p2p_admin/p2p_launch purge 8001 shop && useradd --uid {before['uid']} spacer && "
                f"rm -r /var/lib/p2p_admin {DATA} /etc/p2p_admin/services/shop")
        self.assertIn(f"restored 5 files to {SHOP}", ctl.run("cat /root/rebuild.tar.gz | p2p_admin restore -").err)
        self.assertEqual(set(self.lines(f"find {SHOP} -printf '%u:%g\\n'")), {"{0}:{0}".format(before["account"])})
        self.assertEqual(self.lines(f"stat -c %a {DATA} {SHOP} {SHOP}/lines"), ["700", "700", "600"])
        ctl.run(f"systemctl start {NODE}")
        self.assertNotEqual(self.answering("shop")["uid"], before["uid"])
        self.assertEqual(self.shell("shop", "cd $DATA && sub/tool && echo two >>lines && cat sub/near"), "one\ntwo\n")

    def test_a_restore_stops_programs_with_data_and_keeps_what_it_replaces(self):
        ctl, units = self.ctl, "systemctl list-units --no-legend --plain 'p2p-admin-service-*' | cut -d @ -f 1"
        ctl.small_disk(f"{DATA}/db@8001", 16)
        for name, first in ("db", "echo start >>$DATA_DIR/starts"), ("idle", "true"):
            self.write(name, 'isolation = "account"\n[program]\nrun = ["sh", "start"]\n',
                       {"main.py": None, "start": first + "; exec sleep 1000"})
            self.addCleanup(ctl.run, f"p2p_admin deploy rm {name} --yes")
            ctl.run(f"p2p_admin deploy /root/{name} --yes --healthy-for 0s")
        ctl.run("p2p_admin backup /tmp/same.tar.gz && chmod 644 /tmp/same.tar.gz")
        self.shell("shop", "cd $DATA && echo later >lines && rm -r sub && ln -s /root sub")
        untouched = self.lines("find /root")

        self.assertIn(f"{SHOP}: not restored", ctl.run("p2p_admin restore /tmp/same.tar.gz --state-dir /tmp/look").err)
        ctl.run(f"systemctl stop {NODE}")
        refused = ctl.run(f"{AS_NODE} restore /tmp/same.tar.gz --state-dir /var/lib/p2p_admin", code=None)
        self.assertIn("only root can restore; nothing was restored", refused.err)
        self.assertEqual(ctl.read(f"{SHOP}/lines"), "later\n")

        restored = json.loads(ctl.run("p2p_admin restore /tmp/same.tar.gz -o json").out)
        self.assertEqual((restored["stopped"], self.lines(units)), (["db"], ["p2p-admin-service-idle"]))
        self.assertIn(f"{SHOP}/.p2p-restore/former", restored["replaced_data"])
        self.assertEqual(self.lines(f"cd {SHOP}; cat sub/near .p2p-restore/former/lines"), ["one", "later"])
        self.assertEqual(self.lines("find /root"), untouched)
        ctl.run(f"systemctl start {NODE}")
        wait_for("the program to start", lambda: ctl.read(f"{DATA}/db@8001/starts") == "start\nstart\n")

    def test_a_backup_of_an_earlier_release_leaves_the_data_alone(self):
        ctl = self.ctl
        ctl.run("cd /root && p2p_admin backup - | gzip -d | tar --delete p2p_admin-services >old.tar")
        ctl.run(f"systemctl stop {NODE}")
        for option in "--dry-run", "":
            restored = ctl.run(f"p2p_admin restore /root/old.tar -o json {option}")
            self.assertIn(f"{SHOP}: not restored", restored.err)
            self.assertIn(SHOP, json.loads(restored.out)["account_data"])
        ctl.run(f"systemctl start {NODE}")
        self.answering("shop")
        self.assertEqual(self.shell("shop", "cat $DATA/lines"), "one\n")


if __name__ == "__main__":
    unittest.main()
