"""The rule `own:` under real systemd: a viewer runs one application, and reaches nothing else."""

import re
import subprocess
import unittest

from testbed.systemd.machines import MachinesTest, wait_for

PROGRAM = """{top}
vars = {{ {variables} }}
[program]
run = ["sh", "-c", "echo {name} says {version}; echo {version} $(id -un) $MODE >$DATA_DIR/state; exec sleep 600"]
linger = 0
"""
PYTHON = "from service_framework import BaseService\nclass Run(BaseService): pass\n"
SERVICES = "/etc/p2p_admin/services"
QUICKLY = "--healthy-for 0s --yes"


class Owners(MachinesTest):
    @classmethod
    def setUpClass(cls):
        cls.ctl, cls.web, cls.other = cls.shared().cluster(workers=2)
        cls.ctl.run("p2p_admin label web-1 team=shop")
        cls.ctl.run("useradd -m eve && runuser -l eve -c \"$(p2p_admin user add eve --role viewer -q)\"")
        cls.folder("billing", "v1")
        cls.ctl.run(f"p2p_admin deploy /home/eve/billing --node web-1 {QUICKLY}")

    @classmethod
    def folder(cls, name, version, variables="", top=""):
        cls.ctl.put(f"/home/eve/{name}/service.toml", PROGRAM.format(name=name, version=version, variables=variables, top=top))

    def own(self, name, where="--label team=shop"):
        return self.ctl.run(f"p2p_admin allow eve own:{name} {where}")

    @staticmethod
    def line(words):
        return f"cd /home/eve && runuser -u eve -- env HOME=/home/eve p2p_admin {words}"

    def eve(self, words, **options):
        return self.ctl.run(self.line(words), **options)

    def refused(self, words, reason="no rule|requires the|needs role|do not own|an owner", **options):
        done = self.eve(words, code=None, **options)
        self.assertNotEqual(done.code, 0, words)
        self.assertRegex(done.out + done.err, reason, words)

    def state(self, name, machine=None):
        """The version, the account and MODE."""
        return (machine or self.web).run(f"cat /var/lib/p2p_admin-services/{name}@8001/state", code=None).out.split()

    def wait_for_version(self, name, version):
        wait_for(f"{name} {version}", lambda: self.state(name)[:1] == [version])

    def pid(self, name):
        return self.web.run(f"systemctl show --value -p MainPID 'p2p-admin-service-{name}@*'").out

    def test_an_owner_deploys_reads_configures_restarts_and_backs_up_one_service(self):
        self.assertNotIn("root", self.own("shop").err)
        self.folder("shop", "v1", 'MODE = "MODE"')
        self.eve(f"var set MODE=first --for shop --label team=shop {QUICKLY}")
        self.eve(f"deploy shop --label team=shop {QUICKLY}")
        self.wait_for_version("shop", "v1")
        self.assertRegex(self.state("shop")[1], "^p2ps-")
        self.folder("shop", "v2", 'MODE = "MODE"')
        self.eve(f"deploy shop --same-nodes {QUICKLY}")
        self.wait_for_version("shop", "v2")
        self.eve("deploy rollback shop --yes")
        self.wait_for_version("shop", "v1")

        self.eve(f"var set MODE=second --label team=shop {QUICKLY}")
        wait_for("the new value", lambda: self.state("shop")[2:] == ["second"])
        self.assertIn("shop says v2", self.eve("logs --service shop").out)
        self.assertNotIn("billing", self.eve("logs --service shop").out)
        self.assertEqual(self.eve("run --in shop --raw -- 'echo $(id -un) $MODE'").out.split(), self.state("shop")[1:])
        self.assertEqual(self.eve("run --in shop --stdin --raw -- cat", stdin="typed").out, "typed")
        shell = self.ctl.run(f"TERM=xterm script -qec '{self.line('shell --in shop')}' /dev/null",
                             stdin="echo $((6 * 7))$MODE; exit\n")
        self.assertIn("42second", shell.out)

        self.eve("service backup shop shop.tar")
        self.eve("run --in shop -- 'touch $DATA_DIR/later'")
        self.eve("service restore shop shop.tar --yes")
        self.assertFalse(self.web.succeeds("test -e /var/lib/p2p_admin-services/shop@8001/later"))
        self.eve("service disable shop --node web-1 --yes")
        wait_for("its end", lambda: not self.pid("shop").strip("0\n"))
        self.web.run("rm /var/lib/p2p_admin-services/shop@8001/state")
        self.eve("service enable shop --node web-1 --yes")
        self.wait_for_version("shop", "v1")
        self.eve("service restart shop --node web-1 --yes")
        self.assertIn("rule", self.ctl.run("p2p_admin audit --node web-1 --action service.restart -o json").out)

    def test_an_owner_reaches_no_other_service_machine_or_account(self):
        self.own("cart")
        self.folder("cart", "v1")
        self.ctl.run(f"p2p_admin deploy /home/eve/cart --node web-1,web-2 {QUICKLY}")
        self.ctl.run("p2p_admin var set LIMIT=private-limit --for billing --node web-1 --force")
        before = self.pid("billing")
        for words in ("logs", "logs --service billing", "logs --service '*'", "logs --service cart --service billing",
                      "crashes billing", "crashes cart --node web-2",
                      "logs --service cart --node web-2", "logs --journal --node web-1", "call system.read_log --target web-1",
                      "service restart billing --node web-1", "service restart cart --node web-2",
                      "service disable system --node web-1 --yes", "run --in billing -- id", "run --in cart --node web-2 -- id",
                      "run --node web-1 -- id", "run --node web-1 --as root -- id", "run --in cart --var LIMIT -- id",
                      "service backup billing b.tar", "service backup cart b.tar --node web-2",
                      f"deploy billing --node web-1 {QUICKLY}", f"deploy cart --node web-1 {QUICKLY}", "deploy rm cart --yes",
                      "var set LIMIT=1 --node web-1", "var set LIMIT=1 --node web-1 --for cart --force",
                      "var rm LIMIT --node web-1",
                      "var set X=1 --node web-1", "var set X=1 --node web-1 --for cart,billing",
                      "var set X=1 --node '*' --for cart", "var set X=1 --node 'web-1*' --for cart",
                      "var move LIMIT --label team=shop --for cart", "export", "audit"):
            self.refused(words)
        self.assertEqual(self.pid("billing"), before)
        self.assertRegex(self.eve("crashes cart", code=7).err, "web-2.*your rules do not cover")
        self.assertNotIn("LIMIT", self.eve("var ls -o json").out)
        self.assertIn("web-1 |", self.eve("run --in cart -- id").out)

    def test_only_a_version_that_stays_in_its_own_account_is_accepted(self):
        self.own("blog")
        self.folder("blog", "v1", top='env = ["http_proxy"]')
        self.ctl.run(f"p2p_admin deploy /home/eve/blog --node web-1 {QUICKLY}")
        self.refused("run --in blog -- env", "top-level `env`")
        self.folder("blog", "v2", top='env = ["http_proxy"]')
        for options in ("--same-nodes --dry-run", f"--same-nodes {QUICKLY}", f"--canary --node web-1 {QUICKLY}"):
            self.refused(f"deploy blog {options}", "top-level `env`")
        self.folder("blog", "v3")
        self.eve(f"deploy blog --same-nodes {QUICKLY}")
        self.refused("deploy rollback blog --yes", "top-level `env`")
        self.wait_for_version("blog", "v3")

        self.own("api")
        self.ctl.put("/home/eve/api/main.py", PYTHON)
        for settings, reason in (("", 'role = "viewer"'), ('isolation = "process"', "node's account"),
                                 ('isolation = "auto"', 'role = "viewer"')):
            self.ctl.put("/home/eve/api/service.toml", settings + "\n")
            self.refused(f"deploy api --node web-1 {QUICKLY}", reason)
        self.assertFalse(self.web.succeeds(f"test -e {SERVICES}/api"))
        self.ctl.put("/home/eve/api/service.toml", 'role = "viewer"\n')
        self.eve(f"deploy api --node web-1 {QUICKLY}")
        self.assertRegex(self.eve("run --in api --raw -- id -un").out, "^p2ps-")

    def test_a_service_under_the_nodes_account_takes_no_command_data_or_value_from_its_owner(self):
        self.own("legacy")
        self.ctl.put("/root/legacy/main.py", PYTHON)
        self.ctl.put("/root/legacy/service.toml", 'isolation = "process"\nvars = { tool = "TOOL" }\n')
        self.ctl.run("p2p_admin var set TOOL=safe --for legacy --node web-1 --force")
        self.ctl.run(f"p2p_admin deploy /root/legacy --node web-1 {QUICKLY}")
        self.refused("run --in legacy -- id", "own account")
        self.refused("service backup legacy legacy.tar", "own account")
        self.refused(f"var set TOOL=hostile --node web-1 {QUICKLY}", "set by an owner")
        self.assertIn("safe", self.ctl.run("p2p_admin run --in legacy -- 'echo $tool'").out)

    def test_a_shared_secret_stays_out_of_reach_and_an_owners_variable_out_of_jobs(self):
        self.ctl.run("p2p_admin var set SHARED --for wiki,billing --node web-1 --force", stdin="correct-horse\n")
        self.assertIn("SHARED is shared with billing", self.own("wiki").err)
        self.folder("wiki", "v1", 'MODE = "SHARED"')
        self.refused(f"deploy wiki --node web-1 {QUICKLY}", "shared with billing")
        self.ctl.run(f"p2p_admin deploy /home/eve/wiki --node web-1 {QUICKLY}")
        self.refused("run --in wiki -- 'echo $MODE | base64'", "shared with billing")
        self.refused("var set SHARED --node web-1", stdin="my-own-choice\n")
        self.assertNotIn("correct-horse", self.eve("var ls -o json").out)
        self.refused("service backup wiki wiki.tar", "shared with billing")
        self.folder("wiki", "v2", 'MODE = "SHARED", HOST_NAME = "TARGET"')
        self.ctl.run("p2p_admin var set TARGET=trusted --for wiki --node web-1 --force")
        self.ctl.run(f"p2p_admin deploy /home/eve/wiki --node web-1 {QUICKLY}")
        self.refused(f"var set TARGET=hostile --node web-1 {QUICKLY}", "shared with a service of someone else")

        self.ctl.run("p2p_admin var set HIDDEN --for wiki,billing --label team=shop --force", stdin="battery-staple\n")
        self.eve("var set HIDDEN --for wiki --node web-1 --force", stdin="only-for-now\n")
        self.folder("wiki", "v3", 'MODE = "HIDDEN"')
        self.refused(f"deploy wiki --node web-1 {QUICKLY}", "shared with billing")
        taken = self.ctl.run("p2p_admin var set HIDDEN --node web-1 --force", stdin="meant-for-jobs\n", code=None)
        self.assertIn("add --for to confirm", taken.err)

        self.ctl.run("p2p_admin var set PROXY=trusted --node '*'")
        self.eve("var set PROXY=hostile --node web-1 --for wiki --force")
        self.eve("var set ONLY=hostile --node web-1 --for wiki --force")
        self.assertIn("trusted", self.ctl.run("p2p_admin run --node web-1 --var PROXY -- 'echo $PROXY'").out)
        self.ctl.run("p2p_admin var move ONLY --label team=shop --force")
        job = self.ctl.run("p2p_admin run --node web-1 --var ONLY -- 'echo $ONLY'", code=None)
        self.assertIn("no job gets it", job.out + job.err)
        self.assertNotIn("hostile", job.out)

    def test_masking_confirms_no_guess_of_another_services_secret(self):
        self.ctl.run("p2p_admin var set VAULT_KEY --for vault --node web-1 --force", stdin="guessable\n")
        self.folder("vault", "v1", 'MODE = "VAULT_KEY"')
        self.ctl.run(f"p2p_admin deploy /home/eve/vault --node web-1 {QUICKLY}")
        self.own("probe")
        self.eve("var set PROBE_KEY --for probe --node web-1 --force", stdin="her-own-secret\n")
        self.ctl.put("/home/eve/probe/service.toml", 'vars = { KEY = "PROBE_KEY" }\n[program]\nport = "auto"\n'
                                                     'run = ["sh", "-c", "echo is-it-guessable-or-$KEY >&2; exit 3"]\n')
        failed = self.eve(f"deploy probe --node web-1 --no-rollback {QUICKLY}", code=7)
        shown = [failed.out + failed.err] + [self.eve(f"{words} -o json", code=None).out
                                             for words in ("logs --service probe", "crashes probe", "services probe", "status")]
        for text in shown[:3]:
            self.assertIn("is-it-guessable-or-***", text)
        for text in shown:
            self.assertNotRegex(text, r"is-it-\*|her-own-secret")
        self.eve("deploy rm probe --yes")

    def test_requirements_cannot_read_the_nodes_environment(self):
        self.own("report")
        self.folder("report", "v1")
        self.ctl.put("/home/eve/report/requirements.txt", "./${INVOCATION_ID}\n")
        self.refused(f"deploy report --node web-1 {QUICKLY}", "would give the node's environment")

    def test_without_the_launcher_an_owners_version_never_runs_under_the_nodes_account(self):
        self.own("feed", "--node web-2")
        self.folder("feed", "v1", 'MODE = "FEED_MODE"')
        failed = self.eve(f"deploy feed --node web-2 --no-rollback {QUICKLY}", code=None)  # it lacks its variable
        self.assertTrue(self.other.succeeds(f"test -e {SERVICES}/feed/service.toml"), failed)
        self.other.run("systemctl disable --now p2p-admin-launch.socket")
        self.addCleanup(self.other.run, "systemctl enable --now p2p-admin-launch.socket")
        self.other.run("systemctl restart p2p-admin@worker")
        self.ctl.run("p2p_admin var set FEED_MODE=on --for feed --node web-2 --force", code=None)
        wait_for("the refusal", lambda: "an owner has deployed" in self.ctl.run("p2p_admin services feed", code=None).out)
        self.assertFalse(self.other.succeeds("test -e /var/lib/p2p_admin/nodes/8001/data/feed/state"))
        self.folder("feed", "v2")
        self.refused(f"deploy feed --node web-2 {QUICKLY}", "share the node's account on web-2")

    def test_removing_the_rule_ends_a_followed_log_and_a_running_command(self):
        rule = re.search(r"rule (\w+):", self.own("news", "--node web-1").out)[1]
        self.folder("news", "v1")
        self.eve(f"deploy news --node web-1 {QUICKLY}")
        command, pid = "echo $$ >$DATA_DIR/pid; exec sleep 777", "/var/lib/p2p_admin-services/news@8001/pid"
        work = [self.ctl.start(self.line(words) + f" >/tmp/{name} 2>&1", stdin=subprocess.DEVNULL)
                for name, words in (("log", "logs --service news --follow"), ("job", f"run --in news -- '{command}'"))]
        for process in work:
            self.addCleanup(process.wait)
            self.addCleanup(process.kill)
        wait_for("the command", lambda: self.web.succeeds(f"test -s {pid}"))
        wait_for("the log", lambda: self.ctl.succeeds("grep -q 'says v1' /tmp/log"))
        self.ctl.run(f"p2p_admin allow rm {rule} --yes")
        wait_for("their end", lambda: all(process.poll() is not None for process in work))
        wait_for("the command's end", lambda: not self.web.succeeds(f"test -e /proc/$(cat {pid})"))


if __name__ == "__main__":
    unittest.main()
