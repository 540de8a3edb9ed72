"""A program under its own account keeps running without its node. The next node adopts, replaces or stops it."""

import json
import unittest

from program_case import AUTO, FIXED, ProgramCase
from testbed.systemd.machines import wait_for

SERVICES, LAUNCHER = "/etc/p2p_admin/services", "p2p-admin-launch.socket"
# Plays a runner: sends COUNT messages, and prints the types of those that it gets until the node hangs up.
PLAYED_RUNNER = """
import contextlib, socket, sys, time
name, count = sys.argv[1:]
node = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
while node.connect_ex("\\0" + name):
    time.sleep(0.05)
with contextlib.suppress(ConnectionError):
    for _ in range(int(count)):
        node.send(b"usage\\0")
    while message := node.recv(200_000):
        print(message.split(b"\\0")[0].decode())
"""


class Adoption(ProgramCase):
    def test_it_keeps_its_pid_through_a_restart_and_a_kill_until_it_is_removed(self):
        self.ctl.run("p2p_admin var set KEY --node '*' --for shop --yes", "correct-horse")
        shop = self.deploy("shop", top='vars = { KEY = "KEY" }')
        files = min(65536, int(self.ctl.run("prlimit --pid 1 --nofile --noheadings -o HARD").out))
        self.assertRegex(self.ctl.read(f"/proc/{shop['pid']}/limits"), f"open files +{files} ")
        self.systemctl("restart")
        self.assertEqual(self.serving("shop"), shop)
        self.kill_node()
        self.assertEqual(self.get("{host}:{port}".format(**shop)), shop)
        self.ctl.run(f"echo meanwhile: correct-horse >/proc/{shop['pid']}/fd/1")
        self.systemctl("start")
        self.assertEqual(self.serving("shop"), shop)
        log = wait_for("the buffered line", lambda: self.ctl.run(f"journalctl -u {self.node} | grep 'meanwhile:'").out)
        self.assertNotIn("correct-horse", log)
        self.ctl.run("p2p_admin deploy rm shop --yes")
        self.await_units("shop", 0)
        self.assertEqual(self.events(shop), ["started 1", "stopping 1", "stopped 1"])
        self.ctl.run(f"journalctl -u {self.node} | grep 'shop.*stopped 1'")

    def test_without_data_it_keeps_its_pid_and_port_through_a_restore_of_its_machine(self):
        kept = self.deploy("kept", flags="--copies 1")

        def epoch():
            return json.loads(self.ctl.run("p2p_admin deploy ls kept -o json").out)["nodes"][0]["epoch"]
        before = epoch()
        # A restore stops a program whose data it replaces, so this one must have none.
        self.ctl.run(f"rm {kept['env']['DATA_DIR']}/events && p2p_admin backup /root/backup.tar.gz")
        self.systemctl("stop")
        self.ctl.run("p2p_admin restore /root/backup.tar.gz")
        self.systemctl("start")
        wait_for("a new epoch", lambda: epoch() > before)
        self.assertEqual(self.serving("kept"), kept)
        self.ctl.run("p2p_admin deploy rm kept --yes")
        self.await_units("kept", 0)
        self.assertEqual(self.events(kept), ["stopping 1", "stopped 1"])

    def test_the_next_node_acts_on_what_has_changed_meanwhile(self):
        settings = {"edited": AUTO, "database": FIXED, "broken": AUTO, "removed": AUTO, "sick": AUTO, "unrecorded": AUTO}
        for name, program in settings.items():
            self.write(f"{SERVICES}/{name}", program, stop_seconds=0.5)
        old = {name: self.serving(name) for name in settings}
        self.systemctl("stop")
        for name in "edited", "database":
            self.write(f"{SERVICES}/{name}", settings[name], version=2)
        self.ctl.put(f"{SERVICES}/broken/service.toml", "[program")
        self.ctl.run(f"rm -r {SERVICES}/removed /var/lib/p2p_admin/nodes/8001/run/unrecorded.program")
        self.get("{host}:{port}".format(**old["sick"]), "/sick")
        self.systemctl("start")
        for name in "edited", "database", "unrecorded":
            self.serving(name, other_than=old[name])
            self.await_units(name, 1)
        self.await_units("removed", 0)
        ended = ["stopping 1", "stopped 1"]
        self.assertEqual({name: self.events(old[name])[1:] for name in old},
                         {"edited": ["started 2", *ended], "database": [*ended, "started 2"], "broken": [], "removed": ended,
                          "sick": [], "unrecorded": [*ended, "started 1"]})
        for name in "broken", "sick":
            self.assertEqual(self.serving(name), old[name])
        self.ctl.run(f"cd {SERVICES} && rm -rf {' '.join(settings)}")

    def test_a_kill_during_updates_leaves_one_version_of_each(self):
        self.write(f"{SERVICES}/lingers", AUTO.replace("200ms", "60s"))
        self.write(f"{SERVICES}/starts")
        lingering, serving = self.serving("lingers"), self.serving("starts")
        self.write(f"{SERVICES}/lingers", version=2)
        self.write(f"{SERVICES}/starts", version=2, status=500)
        new = self.serving("lingers", other_than=lingering)
        wait_for("the bad version", lambda: "started 2" in self.events(serving))
        self.kill_node()
        self.write(f"{SERVICES}/starts")
        self.systemctl("start")
        for name, kept, ended in ("lingers", new, 1), ("starts", serving, 2):
            self.await_units(name, 1)
            self.assertEqual(self.serving(name), kept)
            self.assertEqual(self.events(kept), ["started 1", "started 2", f"stopping {ended}", f"stopped {ended}"])
        self.ctl.run(f"rm -r {SERVICES}/lingers {SERVICES}/starts")

    def test_without_the_launcher_it_is_adopted_but_neither_restarted_nor_moved(self):
        old = self.deploy("store", FIXED.replace("7000", "7001"))
        self.addCleanup(self.ctl.run, f"systemctl start {LAUNCHER}")
        self.ctl.run(f"systemctl stop {LAUNCHER}")
        self.assertIn("the launcher is not running", self.ctl.run("! p2p_admin service restart store 2>&1").out)
        self.assertRegex(self.ctl.run("p2p_admin doctor", code=None).out, r"warn\w* +launcher")
        self.systemctl("restart")
        self.assertEqual(self.serving("store"), old)
        self.ctl.run(f"kill -9 {old['pid']}")
        wait_for("a refused start", lambda: "launcher" in str(self.status("store").get("reason")))
        self.ctl.run(f"systemctl start {LAUNCHER}")
        self.assertEqual(self.serving("store", other_than=old)["uid"], old["uid"])
        self.assertEqual(self.events(old), ["started 1", "started 1"])

    def test_an_adopted_version_returns_when_its_successor_fails(self):
        settings = FIXED.replace("7000", "7002")
        self.write(f"{SERVICES}/ledger", settings)
        old = self.serving("ledger")
        self.systemctl("restart")
        self.deploy("bystander")   # meanwhile, the node has examined the folder
        self.write(f"{SERVICES}/ledger", settings, unknown_option=1)
        self.assertEqual(self.serving("ledger", other_than=old)["version"], "1")
        self.ctl.run(f"rm -r {SERVICES}/ledger")

    def test_only_the_recorded_runner_is_adopted(self):
        old = self.deploy("guarded")
        runner = int(self.ctl.run(f"systemctl show -P MainPID {self.units('guarded')[0]}").out)
        name = self.ctl.read(f"/proc/{runner}/cmdline").split("\0")[1]
        self.systemctl("stop")
        self.ctl.run(f"kill -STOP {runner}")
        self.systemctl("start --no-block")
        for uid in 65534, old["uid"]:
            self.assertEqual(self.ctl.run(f"setpriv --reuid {uid} python3 - {name} 0", PLAYED_RUNNER, seconds=25).out, "")
        self.ctl.run(f"kill -CONT {runner}")
        self.assertEqual(self.serving("guarded"), old)

    def test_a_runner_that_floods_the_node_is_ended(self):
        self.ctl.put("/opt/played.py", PLAYED_RUNNER)
        self.ctl.put("/opt/played", '#!/bin/sh\nexec python3 /opt/played.py "$1" 1000000\n', 0o755)
        self.ctl.put("/etc/systemd/system/p2p-admin-service-loud@.service.d/played.conf",
                     "[Service]\nBindReadOnlyPaths=/opt/played:/usr/libexec/p2p_admin/p2p_runner\n")
        self.ctl.run("systemctl daemon-reload")
        self.write("/root/loud")
        self.assertIn("too many messages", self.ctl.run("! p2p_admin deploy /root/loud --yes 2>&1").out)
        self.await_units("loud", 0)


if __name__ == "__main__":
    unittest.main()
