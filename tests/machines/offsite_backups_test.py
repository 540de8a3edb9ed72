"""Follows docs/guide/offsite-backups.md with restic and a repository on another machine, and causes the faults that it names."""

import datetime
import json
import re
import time
import unittest

from testbed.systemd.images import ROOT
from testbed.systemd.machines import Machine, Machines, MachinesTest, Ran, wait_for
from testbed.systemd.program_guide import blocks, steps

PAGE = (ROOT / "docs/guide/offsite-backups.md").read_text()
PREPARE, SCHEDULE, REPEAT, FETCH, RESTORE = blocks("text", PAGE)
[(_, SCHEDULING, _)] = steps(SCHEDULE)
PASSWORD = "correct-horse-battery-staple"
REPOSITORY = "sftp:restic@backup-1:shop"
BACK_UP, CHECK = "p2p_admin run --runbook offsite-backup 2>&1", "p2p_admin run --runbook offsite-check 2>&1"
NEVER = "0 0 29 2 *"
DB = """stateful = true
[program]
run = ["redis-server", "--port", "${PORT}", "--dir", "${DATA_DIR}", "--save", "3600 1"]
port = 7000
"""
DATA = "/var/lib/p2p_admin-services/db@8001"
FILL = """redis-cli -p 7000 eval "for i = 1, 5000 do redis.call('hset', 'rows', i, redis.sha1hex(i)) end" 0"""
ROWS = "redis-cli -p 7000 hgetall rows | paste - - | sort"
# Stands in for a slow uplink: the upload of db.tar takes the repository's lock, and then waits for /run/continue.
SLOW_RESTIC = """#!/bin/bash
[[ $* == backup*db.tar ]] || exec /usr/bin/restic "$@"
{ head -c 1000; until [ -e /run/continue ]; do sleep 0.2; done; cat; } | /usr/bin/restic "$@"
"""


def follow(machine: Machine, block: str) -> None:
    """Enters the page's commands, and the password for those that ask."""
    for _, command, shown in steps(block):
        typed = PASSWORD + "\n" if re.match("sudo (restic|p2p_admin var set RESTIC_PASSWORD) ", command) else ""
        printed = machine.run(f"exec 2>&1; cd /root; {command}", typed, seconds=300).out
        print(f"$ {command}\n{printed}", end="", flush=True)
        assert re.search(".*".join(map(re.escape, shown.strip().split("..."))), printed, re.DOTALL), f"expected {shown}"


class Site:
    """The coordinator ctl-1, Redis with 5,000 rows on db-1, and their first backup on backup-1."""

    def __init__(self, network: Machines) -> None:
        self.network = network
        self.ctl, self.db = network.add("ctl-1", "db-1")
        [self.store] = network.add("backup-1", install=False)
        self.store.run("useradd -m -p '*' restic && systemctl start ssh")
        self.admit(self.ctl)
        self.ctl.run("p2p_admin setup coordinator --node-id ctl-1 --allow-root")
        self.join(self.db)
        self.ctl.put("/root/db/service.toml", DB)
        self.ctl.run("p2p_admin deploy /root/db --node db-1 --healthy-for 0s")
        self.db.run(f"{FILL} && redis-cli -p 7000 save")
        follow(self.ctl, PREPARE + SCHEDULE)

    def admit(self, machine: Machine) -> None:
        key = machine.run(f"echo {self.store.address} backup-1 >>/etc/hosts && ssh-keygen -qN '' -t ed25519 -f ~/.ssh/id_ed25519 "
                          "&& ssh-keyscan -T 60 backup-1 >~/.ssh/known_hosts && cat ~/.ssh/id_ed25519.pub").out
        self.store.put("/home/restic/.ssh/authorized_keys", key)

    def join(self, worker: Machine) -> None:
        token = self.ctl.run("p2p_admin token join -q").out
        worker.run(f"p2p_admin setup worker --coord {self.ctl.address}:8001 --join-token-file -", token)

    def restic(self, arguments: str) -> str:
        return self.ctl.run(f"RESTIC_PASSWORD={PASSWORD} /usr/bin/restic -r {REPOSITORY} {arguments}").out

    def snapshots(self, path: str = "/db.tar") -> list[str]:
        """Their ids, the oldest first."""
        return [each["id"] for each in json.loads(self.restic(f"snapshots --no-lock --json --path {path}"))]

    def add_snapshot(self, days_ago: int, tag: str = "p2p_admin") -> str:
        made = f"{datetime.datetime.now(datetime.UTC) - datetime.timedelta(days=days_ago):%F %T}"
        printed = self.restic(f"backup --tag {tag} --time '{made}' --stdin --stdin-filename db.tar </etc/hostname")
        return re.findall(r"snapshot (\w+) saved", printed)[0]

    def set_cron(self, runbook: str, cron: str, late_ms: int = 60_000) -> None:
        edit = f'/^.{runbook}.schedule/,/^zone/{{s/^cron.*/cron = "{cron}"/; s/^late_ms.*/late_ms = {late_ms}/}}'
        self.ctl.run(f"cd /root; p2p_admin runbook export | sed '{edit}' >runbooks.toml && p2p_admin runbook apply runbooks.toml")

    def run_by_schedule(self, runbook: str) -> None:
        """Makes it due at the next full minute, and waits until it has started."""
        def started() -> set[str]:
            return set(re.findall(r'"job_id": ?"([^"]+)', self.ctl.run(f"p2p_admin runbook ls {runbook} -o json").out))
        before = started()
        self.set_cron(runbook, "* * * * *")
        wait_for(f"a run of {runbook}", lambda: started() - before)
        self.set_cron(runbook, NEVER)

    def wait_for_problem(self, problem: str) -> None:
        wait_for(problem, lambda: problem in self.ctl.run("p2p_admin status --check", code=1).out, 180)

    def wait_until_healthy(self) -> None:
        wait_for("a clean status", lambda: self.ctl.run("p2p_admin status --check"), 180)


class LostCluster(MachinesTest):
    def test_the_coordinator_and_the_database_are_restored_on_new_machines(self) -> None:
        site = Site(self.machines())
        site.db.run("redis-cli -p 7000 hset rows latest 1")
        site.ctl.run("echo '# ours' >>/etc/p2p_admin/config.toml")
        follow(site.ctl, REPEAT)
        rows, settings = site.db.run(ROWS).out, site.ctl.read("/etc/p2p_admin/config.toml")
        self.assertEqual(len(rows.splitlines()), 5001)
        records = "journalctl -o export; p2p_admin audit -o json; p2p_admin jobs -o json; p2p_admin runbook export"
        self.assertNotIn(PASSWORD, site.ctl.run(records).out)
        site.store.run("grep -rqaE 'PRIVATE KEY|dump.rdb' /home/restic/shop", code=1)
        site.ctl.power_off()
        site.db.power_off()

        site.ctl, site.db = site.network.add("new-ctl-1", "db-2")
        site.admit(site.ctl)
        follow(site.ctl, FETCH)
        site.ctl.run("cd /root/restored && p2p_admin restore p2p_admin.tar.gz && tar -xzf p2p_admin-etc.tar.gz -C /etc")
        self.assertEqual(site.ctl.read("/etc/p2p_admin/config.toml"), settings)
        site.ctl.run(f"p2p_admin setup coordinator --advertise {site.ctl.address} --allow-root")
        site.join(site.db)
        follow(site.ctl, RESTORE)
        self.assertEqual(site.db.run(ROWS).out, rows)

        self.assertIn("offsite-backup: paused by a restore", site.ctl.run("p2p_admin status --check", code=1).out)
        follow(site.ctl, REPEAT)
        self.assertEqual(len(site.snapshots()), 3)


class Faults(MachinesTest):
    site: Site

    @classmethod
    def setUpClass(cls) -> None:
        cls.site = Site(cls.shared())

    def setUp(self) -> None:
        self.ctl, self.db = self.site.ctl, self.site.db
        for runbook in ("offsite-backup", "offsite-check"):
            self.site.set_cron(runbook, NEVER)
            self.ctl.run(f"p2p_admin runbook resume {runbook}")

    def set_variable(self, name: str, value: str) -> None:
        self.ctl.run(f"p2p_admin var set '{name}={value}' --node ctl-1")

    def schedule(self, arguments: str, code: int = 0) -> Ran:
        """The page's command, with these arguments in place of its service. The page's runbooks return after the test."""
        self.ctl.run("p2p_admin runbook export >/root/original.toml")
        self.addCleanup(self.ctl.run, "p2p_admin runbook apply /root/original.toml")
        return self.ctl.run(f"{SCHEDULING.removesuffix(' db')} {arguments} 2>&1", code=code, seconds=300)

    def database_process(self) -> str:
        return self.db.run("redis-cli -p 7000 info server | grep run_id").out

    def test_a_backup_that_fails_halfway_is_a_problem_and_leaves_no_snapshot(self) -> None:
        self.db.run(f"cd {DATA}; head -c 5M /dev/urandom >large; chmod 644 large; install -m 600 /dev/null unreadable")
        self.addCleanup(self.db.run, f"cd {DATA}; rm -f large unreadable")
        before, states = self.site.snapshots(), self.site.snapshots("/p2p_admin.tar.gz")
        self.site.wait_until_healthy()
        self.site.run_by_schedule("offsite-backup")
        self.site.wait_for_problem("the last run of offsite-backup: failed")
        self.assertEqual(self.site.snapshots(), before)
        self.assertGreater(len(self.site.snapshots("/p2p_admin.tar.gz")), len(states))

        self.db.run(f"cd {DATA}; rm large unreadable")
        follow(self.ctl, REPEAT)
        self.site.wait_until_healthy()

    def test_a_paused_backup_becomes_a_problem_when_it_is_overdue(self) -> None:
        self.ctl.run(f"p2p_admin runbook pause offsite-backup && {CHECK}")
        self.site.restic("forget " + " ".join(self.site.snapshots()))
        self.site.add_snapshot(days_ago=2)
        others = [self.site.add_snapshot(days_ago=-400), self.site.add_snapshot(days_ago=0, tag="other")]
        self.site.wait_until_healthy()
        self.site.run_by_schedule("offsite-check")
        self.site.wait_for_problem("the last run of offsite-check: failed")
        self.assertEqual(set(re.findall(r"(\S+): no backup in the last 26 hours", self.ctl.run(CHECK, code=7).out)), {"db.tar"})
        self.set_variable("BACKUP_MAX_HOURS", "50")
        self.ctl.run("p2p_admin run --node ctl-1 --as root --var RESTIC_REPOSITORY --var RESTIC_PASSWORD --var BACKUP_MAX_HOURS "
                     "--script /usr/share/p2p_admin/runbooks/restic.sh -- check db")

        self.site.restic("forget " + " ".join(others))
        follow(self.ctl, REPEAT)
        self.ctl.run(CHECK)

    def test_a_backup_that_was_due_while_the_coordinator_was_off_is_a_problem(self) -> None:
        self.site.wait_until_healthy()
        due = (time.time() + 15) // 60 * 60 + 60
        self.site.set_cron("offsite-backup", f"{time.gmtime(due).tm_min} * * * *", late_ms=10_000)
        self.ctl.power_off()
        wait_for("the due time to pass", lambda: time.time() > due + 11, 120)
        self.ctl.boot()
        self.site.wait_for_problem("the last run of offsite-backup: missed")

    def test_a_backup_fails_while_the_machine_of_the_database_is_off(self) -> None:
        before = self.site.snapshots()
        self.db.power_off()
        self.addCleanup(self.site.wait_until_healthy)
        self.addCleanup(self.db.boot)
        self.assertIn("not saved: db.tar", self.ctl.run(BACK_UP, code=7).out)
        self.assertEqual(self.site.snapshots(), before)

    def test_a_mounted_disk_can_hold_the_repository(self) -> None:
        self.addCleanup(self.set_variable, "RESTIC_REPOSITORY", REPOSITORY)
        self.ctl.small_disk("/mnt/mounted", 50)
        self.ctl.run(f"RESTIC_PASSWORD={PASSWORD} restic init -r /mnt/mounted/shop")
        self.set_variable("RESTIC_REPOSITORY", "/mnt/mounted/shop")
        self.ctl.run(f"{BACK_UP} && {CHECK}")
        self.assertEqual(len(self.ctl.run("ls /mnt/mounted/shop/snapshots").out.split()), 3)

    def test_a_missing_or_local_repository_fails_before_the_database_is_stopped(self) -> None:
        self.addCleanup(self.set_variable, "RESTIC_REPOSITORY", REPOSITORY)
        self.ctl.run(f"mkdir /mnt/disk && RESTIC_PASSWORD={PASSWORD} restic init -r /mnt/local")
        process = self.database_process()
        for repository, error in ((REPOSITORY + "p", "unable to open config"), ("/mnt/disk/shop", "unable to open config"),
                                  ("/mnt/local", "same file system")):
            self.set_variable("RESTIC_REPOSITORY", repository)
            self.assertIn(error, self.ctl.run(BACK_UP, code=7).out)
        self.assertEqual(self.site.store.run("ls /home/restic").out + self.ctl.run("ls /mnt/disk").out, "shop\n")
        self.assertEqual(self.database_process(), process)

    def test_the_database_runs_during_the_upload_and_a_power_cut_leaves_no_obstacle(self) -> None:
        before, files = self.site.snapshots(), self.ctl.run("find /var/tmp -type f").out
        self.ctl.put("/usr/local/bin/restic", SLOW_RESTIC, 0o755)
        self.ctl.run(f"systemd-run {BACK_UP}")
        wait_for("the upload", lambda: self.ctl.succeeds("pgrep -f '^/usr/bin/restic.*db.tar'")
                 and self.site.store.run("ls /home/restic/shop/locks").out)
        self.assertEqual(self.db.run("redis-cli -p 7000 hlen rows").out, "5000\n")
        self.ctl.run("grep -qa 'correct-hors[e]' /proc/[0-9]*/cmdline && exit 1; rm /usr/local/bin/restic")
        self.ctl.power_off()
        self.ctl.boot()
        self.assertEqual(self.site.snapshots(), before)
        self.assertEqual(self.ctl.run("find /var/tmp -type f").out, files)
        self.assertTrue(self.site.store.run("ls /home/restic/shop/locks").out)

        self.site.wait_until_healthy()
        follow(self.ctl, REPEAT)
        self.assertEqual(self.site.store.run("ls /home/restic/shop/locks").out, "")

    def test_only_our_old_snapshots_are_deleted(self) -> None:
        old, foreign = self.site.add_snapshot(days_ago=30), self.site.add_snapshot(days_ago=30, tag="other")
        before = self.site.snapshots()
        self.ctl.run(BACK_UP)
        self.assertLess(set(before), set(self.site.snapshots()))

        self.set_variable("BACKUP_KEEP", "--keep-last 1")
        self.schedule("--var BACKUP_KEEP db")
        kept = [each[:8] for each in self.site.snapshots()]
        self.assertEqual((len(kept), foreign in kept, old in kept), (2, True, False))
        self.site.restic(f"forget {foreign}")

    def test_a_live_backup_of_one_copy_is_saved_although_another_service_is_unknown(self) -> None:
        process = self.database_process()
        self.assertIn("not saved: typo.tar", self.schedule("typo db@db-1:live", code=7).out)
        self.assertEqual(len(self.site.snapshots("/db@db-1.tar")), 1)
        self.assertEqual(self.database_process(), process)

    def test_a_busy_service_on_the_coordinator_fails_the_run_until_it_is_named_but_the_keys_are_saved(self) -> None:
        self.ctl.put("/root/busy/service.toml", '[program]\nrun = ["sh", "write.sh"]\n')
        self.ctl.put("/root/busy/write.sh", "cd $DATA_DIR; head -c 10M /dev/urandom >rows\n"
                                            "while :; do date | tee index >log; sleep 0.02; done\n")
        self.addCleanup(wait_for, "its end", lambda: not self.ctl.succeeds("pgrep -f 'write[.]sh'"))
        self.addCleanup(self.ctl.run, "p2p_admin deploy rm busy --yes")
        self.ctl.run("p2p_admin deploy /root/busy --node ctl-1 --healthy-for 0s")
        states = self.site.snapshots("/p2p_admin.tar.gz")
        self.assertIn("busy: its files changed", self.ctl.run(BACK_UP, code=7).out)
        self.assertGreater(len(self.site.snapshots("/p2p_admin.tar.gz")), len(states))
        self.assertIn("busy.tar: saved", self.schedule("db busy").out)

    def test_an_archive_cannot_fill_the_disk(self) -> None:
        self.ctl.small_disk("/mnt/spool", 20)
        self.set_variable("TMPDIR", "/mnt/spool")
        self.db.run(f"head -c 19M /dev/urandom >{DATA}/large")
        self.addCleanup(self.db.run, f"rm {DATA}/large")
        before = self.site.snapshots()
        self.assertIn("db.tar: larger than the 18 MiB", self.schedule("--var TMPDIR db", code=7).out)
        self.assertEqual(self.site.snapshots(), before)
        wait_for("the database", lambda: self.db.succeeds("redis-cli -p 7000 ping"))

    def test_a_worker_is_not_backed_up_in_place_of_the_coordinator(self) -> None:
        before = self.ctl.run("p2p_admin runbook export").out
        self.assertIn("need a coordinator", self.schedule("--node db-1", code=2).out)
        self.assertEqual(self.ctl.run("p2p_admin runbook export").out, before)


if __name__ == "__main__":
    unittest.main()
