"""Causes each emergency, and follows its procedure with the commands of its page in docs/emergencies."""

import hmac
import re
import textwrap
import unittest

from testbed.local import tokens
from testbed.systemd import upgrades
from testbed.systemd.images import ROOT
from testbed.systemd.machines import MachinesTest, wait_for
from testbed.systemd.program_guide import blocks, steps

PAGES = ROOT / "docs/emergencies"
ADDRESSES = {"ctl-1": "10.0.0.5", "ctl-2": "10.0.0.6", "ctl-3": "10.0.0.7"}
# The only change to the commands: they do not watch a machine or a batch for some seconds.
SHELL = """set -o pipefail; exec 2>&1; cd /root
p2p_admin() { case "$1 $2" in "var set" | "upgrade rollback") set -- "$@" --healthy-for 1s ;; esac; command p2p_admin "$@"; }
"""
# It serves its folder, which has the file `version`, and writes its variable to the data folder.
SHOP = """vars = {{ VALUE = "{}" }}
[program]
run = ["sh", "-c", "echo $VALUE > $DATA_DIR/value; exec python3 -m http.server $PORT"]
port = 8080
"""
DB = """stateful = true
[program]
run = ["redis-server", "--port", "${PORT}", "--dir", "${DATA_DIR}", "--save", "3600 1"]
port = 7000
"""
# It confirms a write when that is on disk, and its release command fails on request.
ORDERS = """stateful = true
[program]
run = ["redis-server", "--port", "${PORT}", "--dir", "${DATA_DIR}", "--protected-mode", "no", "--appendonly", "yes",
       "--appendfsync", "always"]
release = ["test", "!", "-e", "/etc/migration-fails"]
port = 7000
relay = 17000
linger = "0s"
"""
# Adds rows at the address that a proxy would use, and notes the outcome of each attempt.
WRITER = """while [ ! -e /root/stop ]; do
  copy=$(awk '$1 == "server" { print $3 }' /var/lib/p2p_admin-endpoints/haproxy.cfg)
  if [ -z "$copy" ]; then echo unlisted; else redis-cli -u "redis://$copy" rpush rows row 2>&1; fi >>/root/writes
  sleep 0.2
done
"""
IDLE = '[program]\nrun = ["sleep", "infinity"]\n'
DATA = "/var/lib/p2p_admin-services/{}@8001"


def sections(page):
    """The commands under each heading of the second level that has any."""
    parts = (part.split("\n", 1) for part in re.split(r"(?m)^## ", (PAGES / page).read_text())[1:])
    found = {title: [step for block in blocks("text", text) for step in steps(textwrap.dedent(block))] for title, text in parts}
    return {title: commands for title, commands in found.items() if commands}


class Emergency(MachinesTest):
    """`hosts` has the machine for each prompt of the page, and `values` what stands for the page's addresses, tokens and ids."""

    page = ""
    other_sections: tuple[str, ...] = ()

    def setUp(self):
        self.network, self.hosts, self.values, self.waiting = self.machines(), {}, {}, []
        self.assertEqual(list(sections(self.page)), ["Procedure", "Check that it worked", *self.other_sections])

    def set_up_cluster(self, *workers, coordinators=1):
        names = [*list(ADDRESSES)[:coordinators], *workers, "laptop"]
        self.hosts = dict(zip(names, self.network.add(*names), strict=True))
        self.ctl, self.laptop = self.hosts["ctl-1"], self.hosts["laptop"]
        self.values = {ADDRESSES[name]: self.hosts[name].address for name in names[:coordinators]}
        self.ctl.run("p2p_admin setup coordinator --node-id ctl-1 --allow-root")
        self.laptop.run(self.ctl.run("p2p_admin user add alice --role admin").out)
        for name in names[1:-1]:
            role, option = ("coordinator", "--coordinator") if name in ADDRESSES else ("worker", "")
            token = self.laptop.run(f"p2p_admin token join -q {option}").out
            joining = f"p2p_admin setup {role} --coord {self.ctl.address}:8001 --join-token-file - --allow-root"
            self.hosts[name].run(joining, token)
        return [self.hosts[name] for name in workers]

    def replace(self, name):
        """A new machine with that host name, at another address."""
        [self.hosts[name]] = self.network.add(f"new-{name}")
        self.hosts[name].run(f"hostname {name} && echo 127.0.1.1 {name} >>/etc/hosts")
        return self.hosts[name]

    def deploy(self, name, settings, selectors, version="good"):
        self.laptop.put(f"/root/{name}/service.toml", settings)
        self.laptop.put(f"/root/{name}/version", version)
        self.laptop.run(f"p2p_admin deploy /root/{name} {selectors} --healthy-for 0s")

    def listed(self, what):
        return self.laptop.run(f"p2p_admin {what} -o name").out.split()

    def open(self, title):
        self.assertEqual(self.waiting, [], "commands of the previous section were left out")
        self.waiting = sections(self.page)[title]

    def follow(self, title):
        self.open(title)
        self.continue_to()

    def continue_to(self, text=None):
        """Enters the commands before the next one that contains `text`, or all that remain."""
        while self.waiting and (text is None or text not in self.waiting[0][1]):
            self.enter()
        self.assertTrue(text is None or self.waiting, f"the page has no further command with `{text}`")

    def enter(self, stdin="", code=0):
        """Enters the next command. One that only shows the cluster's state is repeated until it prints what the page shows."""
        host, command, shown = self.waiting.pop(0)
        for example, value in self.values.items():
            command, shown = command.replace(example, value), shown.replace(example, value)
        pattern = ".*".join(r"\s+".join(map(re.escape, part.split())) for part in (shown or "...").split("..."))
        results = []

        def succeeds():
            results.append(ran := self.hosts[host].run(SHELL + command, stdin, code=None, seconds=300))
            return ran.code == code and re.fullmatch(pattern, ran.out.strip(), re.DOTALL)
        try:
            may_lag = re.search(r"p2p_admin (status( --check)?|coordinators)$", command)
            self.assertTrue(wait_for(command, succeeds, 150) if may_lag else succeeds(), f"`{command}` should print:\n{shown}")
        finally:
            print(f"{host}$ {command.strip()}\n{results[-1].out}[{results[-1].code}]" if results else command, flush=True)
        for token in re.findall(r"p2p[jc]1\.[\w.-]+", results[-1].out):
            self.values[token[:6] + "…"] = token
        return results[-1].out


class LostCoordinator(Emergency):
    page = "lost-coordinator.md"
    other_sections = ("If you have no backup",)

    def setUp(self):
        super().setUp()
        [self.web] = self.set_up_cluster("web-1")
        self.laptop.run("p2p_admin var set DB_HOST=db-1 --node web-1 --for shop")
        self.deploy("shop", SHOP.format("DB_HOST"), "--node web-1")

    def lose_the_coordinator(self):
        self.ctl.power_off()
        self.values["10.0.0.8"] = self.replace("ctl-1").address
        return self.hosts["ctl-1"]

    def test_a_backup_is_restored_at_another_address(self):
        self.laptop.run("p2p_admin user add eve && p2p_admin runbook set nightly --node web-1 --cron '0 3 * * *' -- true && "
                        "p2p_admin config set call.timeout=17s --node ctl-1")
        self.ctl.run(f"p2p_admin setup coordinator --advertise {self.ctl.address}")
        [(_, save_settings, _)] = steps(*blocks("text", (ROOT / "docs/guide/backup.md").read_text()))
        saved = self.ctl.run(f"cd /root; p2p_admin backup p2p_admin.tar.gz >&2 && {save_settings} && tar -c *.gz | base64").out
        self.laptop.run("p2p_admin user rm eve --yes && p2p_admin var set DB_HOST=db-2 --node web-1 --healthy-for 0s")
        self.lose_the_coordinator().run("base64 -d | tar -xC /root", saved)

        self.open("Procedure")
        self.continue_to("var set")
        self.assertEqual(self.web.read(DATA.format("shop") + "/value"), "db-2\n")
        self.laptop.run("p2p_admin run --node web-1 --var DB_HOST -- true", code=7)
        self.continue_to()
        self.follow("Check that it worked")

        self.laptop.run("p2p_admin run --node web-1 --as root --var DB_HOST -- 'echo $DB_HOST >/root/value'")
        self.assertEqual(self.web.read("/root/value"), "db-2\n")
        self.assertEqual(self.listed("user ls"), ["alice"])
        self.assertIn("17s", self.laptop.run("p2p_admin config show call.timeout --node ctl-1").out)
        self.deploy("shop", SHOP.format("DB_HOST"), "--same-nodes", "later")
        self.assertEqual(self.web.run("curl -s localhost:8080/version").out, "later")
        self.laptop.run("p2p_admin audit verify")

    def test_without_a_backup_the_worker_keeps_its_data_in_a_new_cluster(self):
        self.web.put(DATA.format("shop") + "/orders", "42")
        self.lose_the_coordinator()
        self.follow("If you have no backup")
        wait_for("the node to look at it", lambda: "DB_HOST" in self.web.run("p2p_admin status", code=None).out)
        self.assertEqual(self.web.run("curl -s localhost:8080/version").out, "good")

        self.laptop.run("p2p_admin var set DB_HOST=db-3 --node web-1 --for shop --healthy-for 0s")
        self.laptop.put("/root/shop/service.toml", '[program]\nrun = ["false"]\nport = 8080\n')
        self.assertFalse(self.laptop.succeeds("p2p_admin deploy /root/shop --node web-1 --healthy-for 0s"))
        wait_for("the inherited version", lambda: self.web.run("curl -s localhost:8080/version", code=None).out == "good")
        self.deploy("shop", SHOP.format("DB_HOST"), "--node web-1")
        self.assertEqual(self.web.run(f"cd {DATA.format('shop')}; cat value orders").out, "db-3\n42")
        self.web.run("test -d /var/lib/p2p_admin/earlier")


class LostCoordinatorOfADatabase(Emergency):
    page, other_sections = LostCoordinator.page, LostCoordinator.other_sections

    def writes(self) -> list[str]:
        return self.web.read("/root/writes").split()

    def await_writes(self) -> None:
        known = len(self.writes())
        wait_for("further writes", lambda: len(self.writes()) > known + 10)

    def join(self, name: str) -> None:
        token = self.laptop.run("p2p_admin token join -q").out
        self.hosts[name].run(f"p2p_admin setup worker --coord {self.values['10.0.0.8']}:8001 --join-token-file - --allow-root",
                             token)

    def restart_the_others_while_its_node_is_stopped(self) -> None:
        self.db.run("systemctl stop p2p-admin@worker")
        self.web.run("systemctl stop p2p-admin@worker")
        self.ctl.run("systemctl restart p2p-admin@coordinator")
        self.web.run("systemctl start p2p-admin@worker")
        wait_for("the proxy's node", lambda: self.laptop.succeeds("p2p_admin call system.ping --node web-1"))
        self.await_writes()
        self.db.run("systemctl start p2p-admin@worker")

    def test_without_a_backup_it_stays_listed_and_keeps_every_row(self) -> None:
        self.web, self.db, spare = self.set_up_cluster("web-1", "db-2", "db-1")
        self.laptop.run("p2p_admin config set endpoints.write=true --node web-1 --yes")
        self.deploy("orders", ORDERS, "--node db-2")
        self.deploy("thumbnails", IDLE, "--node db-1")
        wait_for("its address", lambda: self.web.succeeds("grep :7000 /var/lib/p2p_admin-endpoints/haproxy.cfg"))
        self.web.put("/root/writer.sh", WRITER)
        self.web.run("touch /root/writes && systemd-run -u writer sh /root/writer.sh")
        self.restart_the_others_while_its_node_is_stopped()

        self.ctl.power_off()
        self.values["10.0.0.8"] = self.replace("ctl-1").address
        self.follow("If you have no backup")
        self.await_writes()
        for name in "db-2", "db-1":
            self.join(name)
        deploy = "p2p_admin deploy /root/orders --healthy-for 0s "
        self.assertIn("its data on db-2 would stay behind", self.laptop.run(deploy + "--node db-1 --accept removal", code=1).err)
        self.db.run("touch /etc/migration-fails")
        self.assertFalse(self.laptop.succeeds(deploy + "--copies 1 --node db-1,db-2"))
        wait_for("the rollback", lambda: "rolled_back" in self.laptop.run("p2p_admin deploy ls orders -o json").out)
        self.laptop.run("p2p_admin deploy rm thumbnails --yes")
        wait_for("the removal", lambda: not spare.succeeds("pgrep -fx 'sleep infinity'"))
        self.await_writes()
        self.assertEqual([each for each in self.writes() if not each.isdigit()], [])

        self.db.run("rm /etc/migration-fails")
        self.laptop.run(deploy + "--copies 1 --node db-1,db-2")
        self.assertIn("--accept data:orders", self.laptop.run("p2p_admin deploy scale orders 2", code=1).err)
        self.await_writes()
        self.web.run("touch /root/stop; while systemctl -q is-active writer; do sleep 0.1; done")
        confirmed = [int(each) for each in self.writes() if each.isdigit()]
        self.assertEqual(confirmed, list(range(1, int(self.db.run("redis-cli -p 7000 llen rows").out) + 1)))
        self.assertFalse(spare.succeeds("pgrep -x redis-server"))
        self.laptop.run("p2p_admin deploy scale orders 2 --healthy-for 0s --accept data:orders")
        self.assertEqual(spare.run("redis-cli -p 7000 llen rows").out, "0\n")


class LostMajority(Emergency):
    page = "lost-majority.md"

    def test_the_survivor_continues_and_the_new_coordinators_can_replace_it(self):
        [web] = self.set_up_cluster("web-1", coordinators=3)
        wait_for("all three to vote", lambda: "3 of 3" in self.laptop.run("p2p_admin coordinators 2>&1", code=None).out)
        self.laptop.run("p2p_admin runbook set nightly --node web-1 --as root --cron '0 3 * * *' -- touch /root/ran")
        wait_for("the survivor's copy", lambda: "nightly" in self.hosts["ctl-3"].run("p2p_admin runbook ls").out)
        for name in "ctl-1", "ctl-2":
            self.hosts[name].power_off()
            self.replace(name)
        wait_for("both to count as dead", lambda: "2 dead" in self.hosts["ctl-3"].run("p2p_admin nodes 2>&1", code=None).out)

        self.open("Procedure")
        self.enter(code=7)
        self.continue_to("runbook resume")
        self.assertIn("paused", self.laptop.run("p2p_admin runbook ls").out)
        self.continue_to()
        self.follow("Check that it worked")

        self.hosts["ctl-3"].power_off()
        wait_for("a change without the survivor", lambda: self.laptop.succeeds("p2p_admin user add ann"))
        self.assertNotIn("paused", self.laptop.run("p2p_admin runbook ls").out)
        self.laptop.run("p2p_admin run --runbook nightly")
        web.run("test -e /root/ran")


class LostWorkerDisk(Emergency):
    page = "lost-worker-disk.md"
    other_sections = ("If you have no new machine",)

    def test_the_data_returns_on_a_new_machine_and_then_on_another_worker(self):
        db, web = self.set_up_cluster("db-1", "web-1")
        self.laptop.run("p2p_admin label db-1 team=shop --yes")
        self.deploy("db", DB, "--node db-1")
        self.deploy("thumbnails", IDLE, "--node db-1")
        db.put(DATA.format("thumbnails") + "/cat.png", "")
        db.run("redis-cli -p 7000 set rows 42 && redis-cli -p 7000 save")
        self.laptop.run("p2p_admin service backup db /root/db.tar")
        for name in "db", "thumbnails":
            listing = f"p2p_admin deploy ls {name}"
            wait_for("the data to be known", lambda: re.search("data_nodes +db-1", self.laptop.run(listing).out))
        db.power_off()
        db = self.replace("db-1")

        self.open("Procedure")
        self.continue_to("service restore")
        self.assertFalse(db.succeeds("pgrep -x redis-server"))
        wait_for("the warning", lambda: "data_lost" in self.laptop.run("p2p_admin status").out)
        self.continue_to()
        self.follow("Check that it worked")
        self.assertEqual(db.run("redis-cli -p 7000 get rows").out, "42\n")
        self.assertIn("team=shop", self.laptop.run("p2p_admin nodes").out)
        self.assertNotIn("data_lost", self.laptop.run("p2p_admin status").out)

        db.power_off()
        wait_for("the second loss", lambda: "node db-1 is dead" in self.laptop.run("p2p_admin status").out)
        self.follow("If you have no new machine")
        self.assertEqual(web.run("redis-cli -p 7000 get rows").out, "42\n")
        self.assertEqual(self.listed("nodes"), ["ctl-1", "web-1"])


class StolenSecret(Emergency):
    page = "stolen-secret.md"

    def accepts(self, token):
        return self.web.succeeds(f"curl -fsk https://{self.ctl.address}:8001/cluster/nodes -H 'Authorization: Bearer {token}'")

    def test_each_credential_works_before_its_step_and_fails_after_it(self):
        self.web, self.stolen = self.set_up_cluster("web-1", "web-2")
        [self.elsewhere] = self.network.add("elsewhere")
        self.laptop.run("p2p_admin label web-1,web-2 app=shop --yes && "
                        "echo first-password | p2p_admin var set DB_PASSWORD --label app=shop --for shop")
        self.deploy("shop", SHOP.format("DB_PASSWORD"), "--label app=shop")
        self.open("Procedure")
        for step in self.user, self.join_token, self.machine, self.service, self.signing_secret, self.ca, self.variable:
            step()
        self.continue_to()
        self.follow("Check that it worked")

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
        self.assertEqual(self.web.read(DATA.format("shop") + "/value"), "second-password\n")
        self.assertFalse(self.stolen.succeeds("grep -rq second-password /var/lib/p2p_admin*"))
        self.enter("http://127.0.0.1:8001/second-hook\n")
        self.ctl.run("cd /var/lib/p2p_admin; grep -q second-hook notify.json && ! grep -q first-hook notify.json")


class BadVersion(Emergency):
    page = "bad-version.md"
    other_sections = ("If the bad version is p2p_admin itself",)

    def test_a_service_and_then_a_node_return_to_their_previous_versions(self):
        workers = self.set_up_cluster("web-1", "web-2")
        self.laptop.run("p2p_admin var set DB_HOST=db-1 --node '*' --for shop")
        for example, version in ("7f3a91c", "good"), ("9c04e1a", "bad"):
            self.deploy("shop", SHOP.format("DB_HOST"), "--role worker", version)
            self.values[example] = self.laptop.run("p2p_admin deploy ls shop --recent").out.splitlines()[1].split()[0]

        def served():
            return [worker.run("curl -s localhost:8080/version").out for worker in workers]
        self.open("Procedure")
        self.continue_to("--yes")
        self.assertEqual(served(), ["bad", "bad"])
        self.continue_to()
        self.follow("Check that it worked")
        self.assertEqual(served(), ["good", "good"])

        release = upgrades.version_of(workers[0])
        self.laptop.put("/root/new.deb", upgrades.package("9.1"))
        self.laptop.run("p2p_admin upgrade /root/new.deb --node web-1 --yes --healthy-for 1s", seconds=300)
        self.assertEqual(upgrades.version_of(workers[0]), "9.1")
        self.follow("If the bad version is p2p_admin itself")
        self.assertEqual(upgrades.version_of(workers[0]), release)
        self.assertEqual(served(), ["good", "good"])


class FullDisk(Emergency):
    page = "full-disk.md"

    def test_a_worker_whose_disk_a_program_keeps_full_accepts_a_deployment_again(self):
        [web] = self.set_up_cluster("web-1")
        web.run("systemctl stop p2p-admin@worker && rm /etc/systemd/system/p2p-admin@.service.d/disk.conf")
        web.small_disk("/var/log", 64)
        web.run("cp -a /var/lib/p2p_admin /var/log/state && mount --bind /var/log/state /var/lib/p2p_admin && "
                "systemctl daemon-reload && systemctl start p2p-admin@worker")
        wait_for("the reserve", lambda: web.succeeds("test $(stat -c %b /var/log/state/nodes/*/jobs/.spare-*-95) -gt 0"))
        web.run("systemd-run -u importer sh -c 'while sleep 0.2; do cat /dev/zero >>/var/log/importer.log 2>/dev/null; done'")

        self.open("Procedure")
        self.continue_to("du -xah")
        self.assertIn("/var/log/importer.log", self.enter())
        self.continue_to()
        self.follow("Check that it worked")

        web.run("test ! -s /var/log/importer.log && grep -q truncate /var/lib/p2p_admin/nodes/*/audit*.jsonl")
        self.deploy("db", DB, "--node web-1")
        self.assertEqual(web.run("redis-cli -p 7000 ping").out, "PONG\n")


if __name__ == "__main__":
    unittest.main()
