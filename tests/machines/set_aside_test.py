"""What a service writes beside its code is set aside and reported, however its working folder ends."""

import unittest

from testbed.systemd.accounts import ACCOUNT, NODE, AccountCase
from testbed.systemd.machines import wait_for

OF_ACCOUNTS = "/var/lib/p2p_admin-set-aside"
NODES_ACCOUNT = 'isolation = "process"\n'
PROGRAM = '[program]\nrun = ["sh", "start"]\n'
START = "cat rows >db.sqlite3; echo changed >>rows; mkdir __pycache__; touch __pycache__/a app.pid; exec sleep 1000\n"


class SetAside(AccountCase):
    @classmethod
    def setUpClass(cls):
        cls.ctl, = cls.shared().add("ctl")
        cls.ctl.run("p2p_admin setup coordinator")

    def warning(self, name: str, having: str) -> str:
        """The line of `status` about that service, once it has that text."""
        def found() -> str:
            lines = self.ctl.run("p2p_admin status", code=None).out.replace("\n  ", " ").splitlines()
            return next((line for line in lines if f"working folder of {name} " in line and having in line), "")
        return wait_for(f"a warning with {having}", found)

    def files(self, folder: str) -> list[str]:
        wait_for(folder, lambda: self.ctl.succeeds(f"test -d {folder}"))
        return sorted(self.lines(f"find {folder}/ ! -type d -printf '%P\\n'"))

    def restart(self, name: str) -> None:
        self.ctl.run(f"p2p_admin service restart {name} --yes")
        self.answering(name)

    def cut_power(self) -> None:
        self.ctl.power_off()
        self.ctl.boot()

    def test_an_account_keeps_its_files_through_every_ending(self):
        place = f"{OF_ACCOUNTS}/shop@8001"
        account = self.deploy("shop", files={"seed.json": "{}", "static/page": "shipped"})["account"]
        self.shell("shop", "mkdir -p __pycache__ empty && touch __pycache__/a.pyc app.pid && chmod +x static/page")
        self.restart("shop")
        endings = {"update": lambda: self.deploy("shop", files={"seed.json": "{}"}, version=2),
                   "restart": lambda: self.restart("shop"),
                   "crash": lambda: self.ctl.run(f"pkill -KILL --uid {account}"),
                   "reboot": self.ctl.reboot,
                   "power cut": self.cut_power,
                   "removal": lambda: self.ctl.run("p2p_admin deploy rm shop --yes")}
        for number, (ending, end) in enumerate(endings.items(), 1):
            self.answering("shop")
            self.shell("shop", f"echo {ending} | tee db.sqlite3 >seed.json && mkdir up && touch -d 2001-01-01 up/old && "
                               "ln -s /var/lib/p2p_admin keys && chmod 0 up")
            end()
            folder = f"{place}/{number}/files"
            self.assertEqual(self.files(folder), ["db.sqlite3", "keys", "seed.json", "up/old"], ending)
            self.assertEqual(self.ctl.run(f"runuser -u {account} cat {folder}/db.sqlite3").out, ending + "\n")
        self.assertRegex(self.warning("shop", folder), r"db\.sqlite3.*seed\.json.*up/old, now in .*data_dir")
        self.assertRegex(self.ctl.run(f"journalctl -u {NODE} -o cat").out, rf"db\.sqlite3.*now in {folder}.*data_dir")
        self.ctl.run("p2p_admin status --check && test -f /var/lib/p2p_admin/cluster.key")
        for user in "p2p_admin", "nobody":
            self.assertIn("Permission denied", self.ctl.run(f"runuser -u {user} cat {folder}/db.sqlite3", code=1).err)
        self.ctl.run(f"runuser -u nobody cat {place}/1/report", code=1)

        self.ctl.run(f"/usr/libexec/p2p_admin/p2p_launch purge 8001 shop && test ! -e {place}")
        wait_for("the warning to end", lambda: "working folder of shop" not in self.ctl.run("p2p_admin status").out)

    def test_the_bound_says_what_it_drops_and_the_service_can_fetch_the_rest(self):
        self.ctl.small_disk(OF_ACCOUNTS, 100)   # so files are also copied instead of renamed
        self.addCleanup(self.ctl.run, f"umount {OF_ACCOUNTS}")
        self.deploy("large")
        self.shell("large", "head -c 11M /dev/zero >huge.bin && head -c 6M /dev/zero >first.db")
        self.restart("large")
        self.assertIn("has deleted huge.bin (too large for 10 MiB)", self.warning("large", "first.db"))
        self.assertEqual(self.files(f"{OF_ACCOUNTS}/large@8001/1/files"), ["first.db"])
        self.shell("large", "head -c 6M /dev/zero >second.db")
        self.restart("large")
        self.assertIn("has deleted the earlier set 1 (first.db)", self.warning("large", "second.db"))
        self.assertEqual(self.lines(f"ls {OF_ACCOUNTS}/large@8001"), ["2"])
        self.ctl.run(f"""p2p_admin run --in large -- 'cp -a {OF_ACCOUNTS}/large@8001/2/files/. "$DATA_DIR"'""")
        self.assertEqual(self.shell("large", "ls $DATA"), "second.db\n")

    def test_programs_keep_their_files_under_both_accounts(self):
        places = {"own": (ACCOUNT, f"{OF_ACCOUNTS}/own@8001"),
                  "shared": (NODES_ACCOUNT, "/var/lib/p2p_admin/set-aside/shared")}
        for version in "one", "two":
            for name, (isolation, _) in places.items():
                self.write(name, isolation + PROGRAM, {"main.py": None, "start": START, "rows": version})
                self.ctl.run(f"p2p_admin deploy /root/{name} --yes --healthy-for 0s")
        for name, (_, place) in places.items():
            self.warning(name, f"{place}/1/files")
        self.cut_power()
        for name, (_, place) in places.items():
            self.warning(name, f"{place}/2/files")
            self.ctl.run(f"p2p_admin deploy rm {name} --yes")
            for number, version in enumerate(("one", "two"), 1):
                self.assertEqual(self.files(f"{place}/{number}/files"), ["db.sqlite3", "rows"])
                self.assertEqual(self.ctl.read(f"{place}/{number}/files/db.sqlite3"), version)

    def test_a_deployed_folder_is_kept_even_for_a_file_that_packages_ignore(self):
        for version in 1, 2:
            self.write("notes", NODES_ACCOUNT, {".deployignore": "*.sqlite3\n"}, version)
            self.roll_out("notes")
            self.shell("notes", f"echo {version} >db.sqlite3")
        kept = "/etc/p2p_admin/services/.deploy/kept/notes"
        self.assertIn(f"db.sqlite3, now in {kept}/", self.warning("notes", "data_dir"))
        self.ctl.run("p2p_admin deploy rm notes --yes")
        wait_for("both folders", lambda: sorted(self.lines(f"cat {kept}/*/db.sqlite3")) == ["1", "2"])


if __name__ == "__main__":
    unittest.main()
