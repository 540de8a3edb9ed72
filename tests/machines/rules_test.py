"""Rules under real systemd: a user restarts nginx on the web servers and can do nothing else; others work under one account."""

import json
import re
import subprocess
import unittest

from testbed.systemd.machines import MachinesTest, wait_for

NGINX = "[Service]\nExecStart=/bin/sleep infinity\n"


class Rules(MachinesTest):
    @classmethod
    def setUpClass(cls):
        cls.ctl, cls.web, cls.other = cls.shared().cluster(workers=2)
        for machine in (cls.web, cls.other):
            for unit in ("nginx", "billing"):
                machine.put(f"/etc/systemd/system/{unit}.service", NGINX)
            machine.run("cat >>/etc/p2p_admin/config.toml", '\n[system]\nservices_allow = ["nginx.service", "billing.service"]\n')
            machine.run("systemctl daemon-reload && systemctl start nginx billing && systemctl reload p2p-admin@worker")
        cls.web.run("useradd -m shop && useradd -o -u $(id -u p2p_admin) twin")
        cls.ctl.run("p2p_admin label web-1 team=shop")

    def user(self, name, *rules, role="viewer"):
        """The beginning of a command line of this user, who logs in from the coordinator's machine."""
        self.ctl.run(f"useradd -m {name}")
        self.ctl.run(f"runuser -l {name} -c \"$(p2p_admin user add {name} --role {role} -q)\"")
        for rule in rules:
            self.ctl.run(f"p2p_admin allow {name} {rule}")
        return f"cd /home/{name} && runuser -u {name} -- env HOME=/home/{name} p2p_admin"

    def refusal(self, line):
        done = self.ctl.run(line, code=None)
        self.assertNotEqual(done.code, 0, line)
        return done.out + done.err

    def pids(self):
        return [machine.run(f"systemctl show --value -p MainPID {unit}").out
                for machine in (self.web, self.other) for unit in ("nginx", "billing")]

    def test_one_rule_restarts_nginx_on_the_web_servers_and_allows_nothing_else(self):
        eve = self.user("eve", "unit:nginx --label team=shop")
        self.assertIn("config set system.services_allow", self.ctl.run("p2p_admin can eve unit:nginx --node web-1").err)
        before = self.pids()
        for words in ("unit restart nginx --yes", "unit restart nginx --node web-2", "unit stop billing --node web-1",
                      "run --node web-1 -- id", "run --node web-1 --as shop -- id", "shell web-1 --as root",
                      "cp /etc/hostname web-1:/tmp/x --as shop", "forward web-1 22 --stdio", "reboot --node web-1 --yes",
                      "logs --unit nginx --node web-1", "audit", "drain web-1", "label web-2 team=shop",
                      "allow eve logs --node web-1", "user add mallory", "call system.execute_command command=id --target web-1",
                      "service restart system --node web-1"):
            self.assertRegex(self.refusal(f"{eve} {words}"), "no rule allows|needs role|requires the", words)
        self.assertEqual(self.pids(), before)
        self.ctl.run(f"{eve} unit restart nginx --label team=shop")
        self.assertEqual([now != then for now, then in zip(self.pids(), before)], [True, False, False, False])

    def test_config_set_allows_a_unit_only_where_root_is_allowed(self):
        self.web.put("/etc/systemd/system/cart.service", NGINX)
        self.other.run("systemctl stop p2p-admin-root.socket")
        self.addCleanup(self.other.run, "systemctl start p2p-admin-root.socket")
        written = self.web.run("cat /etc/p2p_admin/config.toml").out
        hint = re.search("p2p_admin config set system.*", self.refusal("p2p_admin unit restart cart --label team=shop"))[0]
        self.assertIn("--allow-root", self.refusal(hint + ",web-2"))
        self.ctl.run("p2p_admin unit restart cart --label team=shop")
        self.web.run("systemctl is-active cart && p2p_admin config show system.services_allow | grep cart")
        self.assertEqual(self.web.run("cat /etc/p2p_admin/config.toml").out, written)
        self.assertRegex(self.ctl.run("p2p_admin config show --role worker").out, r'cart.service"\] +# on web-1\n')
        self.web.run("runuser -u p2p_admin -- test ! -w /etc/p2p_admin -a ! -w /etc/p2p_admin/managed-worker.json")
        self.other.run("test ! -e /etc/p2p_admin/managed-worker.json")

    def test_setting_an_address_that_loses_the_cluster_is_undone_after_the_restart(self):
        done = self.ctl.run(f"p2p_admin config set node.advertise={self.other.address}:9 --node web-2")
        self.assertIn("restart needed", done.out)
        self.other.run("systemctl restart p2p-admin@worker")
        wait_for("the report", lambda: "node.advertise was restored" in self.ctl.run("p2p_admin status", code=None).out, 120)
        self.ctl.run("p2p_admin config unset node.advertise --node web-2")

    def test_an_operator_sees_the_status_of_a_unit_without_its_journal(self):
        line = f"{self.user('olga', role='operator')} unit"
        [row] = json.loads(self.ctl.run(f"{line} status billing --node web-1 -o json").out)["results"]
        self.assertEqual(row["result"]["active_state"], "active")
        self.assertNotIn("Started billing", row["result"]["stdout"])
        self.assertIn("requires the admin role", self.refusal(f"{line} restart billing --node web-1"))

    def test_commands_copies_and_shells_run_under_the_account_of_the_rule(self):
        rules = [f"{action} --node web-1 --as {account}" for action in ("run", "cp", "shell") for account in ("shop", "twin")]
        dan, ida = self.user("dan", *rules), self.user("ida", rules[4])
        self.assertIn("shop:in", self.ctl.run(f"{dan} run --node web-1 --as shop --stdin -- 'echo $(id -un):$(cat)'", "in").out)
        self.ctl.run(f"{dan} cp /etc/hostname web-1:/home/shop/copy --as shop")
        self.assertEqual(self.web.run("stat -c %U /home/shop/copy").out, "shop\n")
        self.assertIn("I am shop", self.ctl.run(f"{dan} shell web-1 --as shop", "echo I am $(id -un)\n").out)
        for words in ("run --node web-1 --as twin -- id", "cp /etc/hostname web-1:/tmp/x --as twin", "shell web-1 --as twin"):
            self.assertIn("the node itself runs under this account", self.refusal(f"{dan} {words}"))
        listed = self.ctl.run("p2p_admin audit --action channel.shell --user dan").out
        replay = re.findall(r"(shell web-1 --replay \w+) \(as shop\)", listed)[0]
        self.assertIn("I am shop", self.ctl.run(f"{dan} {replay}").out)
        self.assertIn("has no shell", self.refusal(f"{ida} {replay}"))

    def test_a_rule_for_another_account_does_not_reattach_to_a_shell(self):
        self.ctl.run("p2p_admin label web-1 shift=night")
        lea = self.user("lea", "shell --label shift=night --as shop", "shell --node web-1 --as nobody")
        shell = self.ctl.start(f"{lea} shell web-1 --as shop", stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                               stderr=subprocess.DEVNULL)
        self.addCleanup(shell.communicate, timeout=30)
        shell.stdin.write(b"touch /home/shop/opened\n")
        shell.stdin.flush()
        wait_for("the shell", lambda: self.web.succeeds("test -e /home/shop/opened"))
        listed = self.ctl.run("p2p_admin audit --action channel.shell --user lea").out
        attach = f"{lea} shell web-1 --attach " + re.findall(r"--replay (\w+)", listed)[0]
        self.ctl.run("p2p_admin label web-1 shift-")
        self.assertIn("no rule allows shell --as shop", self.refusal(attach))
        self.ctl.run("p2p_admin label web-1 shift=night")
        self.assertIn("I am shop", self.ctl.run(attach, "echo I am $(id -un); exit\n").out)

    def test_her_shell_ends_when_its_rule_expires(self):
        rule = "shell --node web-1 --as shop --expires"
        shell = self.ctl.start(f"{self.user('uma', rule + ' 1d')} shell web-1 --as shop", stdin=subprocess.PIPE,
                               stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(shell.communicate, timeout=30)
        shell.stdin.write(b"sleep 1009\n")
        shell.stdin.flush()
        wait_for("the shell", lambda: self.web.succeeds("pgrep -xf 'sleep 1009'"))
        self.ctl.run(f"p2p_admin allow uma {rule} 1s")
        self.assertNotEqual(shell.wait(30), 0)
        wait_for("its end", lambda: not self.web.succeeds("pgrep -xf 'sleep 1009'"))

    def test_a_runbook_lets_her_patch_although_no_other_rule_can(self):
        self.web.run("rm -f /etc/apt/sources.list.d/* && dpkg -s dash | grep -v ^Status >/srv/Packages")
        self.web.put("/etc/apt/sources.list", "deb [trusted=yes] file:/srv ./\n")
        self.ctl.run("p2p_admin runbook set updates --patch --node web-1 --check 'touch /root/patched'")
        self.ctl.run(f"{self.user('pat', 'runbook:updates --node web-1')} run --runbook updates --yes")
        self.web.run("test -e /root/patched")

    def test_removing_a_rule_ends_her_job_and_her_shell(self):
        kim = self.user("kim", "run --node web-1 --as shop", "shell --node web-1 --as shop")
        job = self.ctl.start(f"{kim} run --node web-1 --as shop -- 'echo begun; sleep 1001'", stdout=subprocess.PIPE,
                             stderr=subprocess.PIPE, text=True)
        self.assertIn("begun", job.stdout.readline())
        shell = self.ctl.start(f"{kim} shell web-1 --as shop", stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                               stderr=subprocess.DEVNULL)
        self.addCleanup(shell.communicate, timeout=30)
        shell.stdin.write(b"sleep 1002\n")
        shell.stdin.flush()
        running = [f"grep -qsaP '^sleep\\x00{seconds}' /proc/[0-9]*/cmdline" for seconds in (1001, 1002)]
        wait_for("both commands", lambda: all(map(self.web.succeeds, running)))
        for rule, command in zip(json.loads(self.ctl.run("p2p_admin allow ls kim -o json").out)["rules"], running):
            self.assertTrue(self.web.succeeds(command))
            self.ctl.run(f"p2p_admin allow rm {rule['id']}")
            wait_for(f"the end of {rule['action']}", lambda command=command: not self.web.succeeds(command), 15)
        self.assertIn("removing a rule cancels the jobs", job.communicate(timeout=30)[1])
        self.assertEqual(job.returncode, 4)


if __name__ == "__main__":
    unittest.main()
