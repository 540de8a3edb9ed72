"""Programs on several machines, under continuous requests through nginx. With --long, a stop takes 90 of its 120 seconds.

What must hold for programs, and where it is tested (a file in tests/, and a part of the case's name):

A slowly starting copy is updated: no request fails     api/program_updates_test.py       updates_of_a_slowly_starting_copy
A version always answers 500: it is never listed,       api/program_updates_test.py       a_version_that_answers_500
  and is rolled back                                    network/program_rollouts_test.py  bad_versions
One of two copies turns unhealthy: unlisted in 10 s     network/endpoints_test.py         turn_unhealthy
A secret changes: batch by batch, no request fails      network/program_rollouts_test.py  secret
The only copy is drained: it awaits a healthy one       this file                         the_only_copy_serves
The old version lingers: its port is not given away     api/program_updates_test.py       share_no_port
The node restarts or is upgraded: same pid, until `rm`  machines/adoption_test.py         it_keeps_its_pid
A slow stop finishes in updates, drains and reboots     this file                         finish
A worker has no port: it deploys without a check        this file, the service `job`      an_update_lets
A secret with $, % and newlines arrives unchanged       api/program_process_test.py       a_secret_arrives_unchanged
A script leaves children: they end with it              api/program_process_test.py       nor_leaves_anything
A dependency moves: clients use the same address        this file                         its_dependency_moves
The proxy's machine boots alone: it has the last list   this file                         a_proxy_boots_alone
"""

import json
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

from testbed.local.programs import WEB
from testbed.systemd.machines import NETWORK, MachinesTest, wait_for
from testbed.systemd.proxied import UPSTREAMS, Requests, start_nginx, write_program

NEEDS, ALLOWED = (90, 120) if "--long" in sys.argv else (4, 20)
ONE, BOTH = "--node 'web-*' --copies 1 --replace-after 5s", "--node 'web-*' --batch 2"
SLOW = {"top": f'timeouts.stop = "{ALLOWED}s"', "stop_seconds": NEEDS}
LINGERING = WEB.replace("1s", "2s")
SERVICES = {"single": (ONE, {"program": LINGERING + "relay = 18080", "start_seconds": 2, **SLOW}),
            "pair": (BOTH, {"program": LINGERING}),
            "job": (BOTH + " --accept outage:job", {"program": "", **SLOW})}
REDIS = """[program]
run = ["redis-server", "--bind", "${HOST}", "--port", "${PORT}", "--protected-mode", "no", "--save", ""]
port = 6379
linger = "1s"
relay = 16379
"""
# Keeps one connection, and prints the address of its server for each line of input.
REDIS_CLIENT = """import redis, sys
client = redis.Redis(port=16379, socket_timeout=30)
for _ in sys.stdin:
    print(client.config_get("bind")["bind"], client.client_id(), flush=True)
"""


def side_by_side(function, items):
    with ThreadPoolExecutor() as pool:
        return list(pool.map(function, items))


def events(machine, service):
    """The time of each start and step of a stop, in their order."""
    lines = machine.read(f"/var/lib/p2p_admin-services/{service}@8001/events").splitlines()
    return [(event, float(time)) for event, _, _, time in map(str.split, lines)]


def times(machine, service, event):
    return [time for name, time in events(machine, service) if name == event]


class Programs(MachinesTest):
    @classmethod
    def setUpClass(cls):
        site = cls.shared()
        cls.ctl, *cls.webs = site.cluster(workers=2)
        cls.edge, = site.add("edge")
        cls.edge.run(f"p2p_admin setup worker --coord {cls.ctl.address}:8001 --join-token-file - --allow-root",
                     cls.admin("token join -q"))
        for proxy in cls.edge, cls.ctl:
            start_nginx(cls.ctl, proxy, "single", "pair")
        cls.admin("deploy /usr/share/p2p_admin/services/relay --node edge --healthy-for 0s")
        side_by_side(cls.deploy, SERVICES)

    @classmethod
    def admin(cls, words):
        return cls.ctl.run(f"p2p_admin {words}", seconds=600).out

    @classmethod
    def deploy(cls, name, version=1):
        where, options = SERVICES[name]
        write_program(cls.ctl, f"/root/{name}", version=version, **options)
        cls.admin(f"deploy /root/{name} {where} --healthy-for 0s --yes")

    def setUp(self):
        wait_for("all copies", lambda: (len(self.listed("single")), len(self.listed("pair"))) == (1, 2), 90 + NEEDS)
        wait_for("no other processes", lambda: sum(map(self.count_programs, self.webs)) == 5, 90 + NEEDS)
        self.holder, = self.listed("single")
        self.spare, = set(self.webs) - {self.holder}
        for name, count in ("single", 1), ("pair", 2):
            with self.requests(name) as requests:
                wait_for(f"nginx to use {name}", lambda: len(requests.seen("host")) == count)

    def count_programs(self, machine):
        return int(machine.run("pgrep -cf '^[^ ]*python3 web.py'", code=None).out)

    def listed(self, service):
        rows = json.loads(self.admin(f"endpoints {service} -o json"))["endpoints"]
        return [web for web in self.webs if any(row["listed"] and row["node"] == web.name for row in rows)]

    def requests(self, service, proxy=None):
        return Requests(proxy or self.edge, f"http://127.0.0.1/{service}/")

    def drain(self, machine):
        self.addCleanup(self.admin, f"resume {machine.name}")
        self.admin(f"drain {machine.name} --wait --timeout 5m --yes")

    def assert_finished(self, machine, service, requests):
        """Since the requests began, it was asked to stop once, and has had all the time that it needs."""
        stop = [each for each in events(machine, service) if each[0] != "started" and each[1] > requests.responses[0]["time"]]
        self.assertEqual([event for event, _ in stop], ["stopping", "stopped"])
        self.assertGreaterEqual(stop[1][1] - stop[0][1], NEEDS)

    def test_an_update_lets_slow_programs_finish(self):
        with self.requests("single") as single:
            side_by_side(lambda name: self.deploy(name, version=2), ["single", "job"])
            self.assert_finished(self.holder, "single", single)
            single.next()
        self.assertEqual((single.failures, single.seen("version")), ([], ["1", "2"]))
        for web in self.webs:
            self.assert_finished(web, "job", single)
            self.assertGreater(times(web, "job", "started")[-1], times(web, "job", "stopped")[-1])

    def test_the_only_copy_serves_until_its_replacement_is_healthy_and_then_finishes(self):
        with self.requests("single") as single, Requests(self.edge, "http://127.0.0.1:18080/") as relayed:
            self.drain(self.holder)
            self.assert_finished(self.holder, "single", single)
            single.next()
        for requests in single, relayed:
            self.assertEqual((requests.failures, requests.seen("host")), ([], [self.holder.address, self.spare.address]))
        self.assertGreater(times(self.holder, "single", "stopping")[-1], times(self.spare, "single", "started")[-1] + 2)

    def test_a_reboot_job_loses_no_request_and_lets_slow_programs_finish(self):
        boot = self.holder.boot_id()
        with self.requests("single") as single, self.requests("pair") as pair:
            self.admin(f"reboot --node {self.holder.name} --keep-available --yes")
            self.assertEqual(self.count_programs(self.holder), 2)
            wait_for("the copy to return", lambda: self.holder.address in {each["host"] for each in pair.next()})
        self.assertNotEqual(self.holder.boot_id(), boot)
        self.assertEqual(single.failures + pair.failures, [])
        for service in "single", "job":
            self.assert_finished(self.holder, service, single)

    def test_a_reboot_by_hand_loses_no_request_and_lets_slow_programs_finish(self):
        boot = self.spare.boot_id()
        with self.requests("pair") as pair:
            self.spare.run("systemctl reboot", code=None)
            wait_for("the next boot", lambda: self.spare.succeeds(f"grep -v {boot} /run/boot_id"), 90 + NEEDS)
            wait_for("the copy to return", lambda: self.spare.address in {each["host"] for each in pair.next()})
        self.assertEqual(pair.failures, [])
        self.assert_finished(self.spare, "job", pair)

    def test_after_a_power_cut_the_other_copy_serves_and_the_only_copy_is_replaced(self):
        self.addCleanup(self.holder.boot)
        self.addCleanup(self.holder.network.ip, "link set eth0 up", f"route add default via {NETWORK}.254")
        self.holder.network.ip("link set eth0 down")   # or the kernel would still refuse connections
        self.holder.power_off()
        # No proxy can save a POST that was on its way, so the requests begin now, while nginx still has the old list.
        self.assertIn(self.holder.address, self.edge.read(UPSTREAMS))
        with self.requests("single") as single, self.requests("pair") as pair:
            wait_for("its copies to be unlisted", lambda: self.holder.address not in self.edge.read(UPSTREAMS))
            single.next()
        self.assertEqual(pair.failures, [])
        self.assertEqual(single.seen("host") + pair.seen("host"), [self.spare.address] * 2)

    def test_a_client_reconnects_to_the_same_address_when_its_dependency_moves(self):
        def ask():
            print(file=client.stdin, flush=True)
            return client.stdout.readline().split()

        self.ctl.put("/root/cache/service.toml", REDIS)
        self.admin(f"deploy /root/cache {ONE} --healthy-for 0s --yes")
        self.addCleanup(self.admin, "deploy rm cache --yes")
        wait_for("the relay", lambda: self.edge.run("redis-cli -e -p 16379 ping"))
        old, = self.listed("cache")
        new, = set(self.webs) - {old}
        relay = self.edge.run("pgrep -f 'relay[.]py'").out
        with self.edge.start(f"python3 -c '{REDIS_CLIENT}'", stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:
            self.assertEqual(ask()[0], old.address)
            self.drain(old)
            self.assertFalse(old.succeeds("pgrep redis-server"))
            connection = ask()
            self.assertEqual(connection[0], new.address)
            # Other changes of the list leave the connection open.
            haproxy = self.edge.run("pgrep -nx haproxy").out
            self.admin(f"service reload single --node {new.name} --yes --timeout 5m")
            wait_for("the relay to reload", lambda: self.edge.run("pgrep -nx haproxy").out != haproxy)
            self.assertEqual(ask(), connection)
        self.assertEqual(self.edge.run("pgrep -f 'relay[.]py'").out, relay)

    def test_when_a_proxy_boots_alone_nginx_starts_with_the_last_list(self):
        """On a worker and on the coordinator. They reach the programs, but no node."""
        proxies = [self.edge, self.ctl]
        wait_for("equal lists", lambda: self.edge.read(UPSTREAMS) == self.ctl.read(UPSTREAMS))
        last = self.edge.read(UPSTREAMS)
        side_by_side(lambda proxy: proxy.run("systemctl start p2p-admin-nginx"), proxies)   # a reload may be pending
        side_by_side(lambda proxy: proxy.power_off(), proxies)
        for proxy in proxies:
            drop = "iif eth0 th dport 8001 drop; iif eth0 th sport 8001 drop;"
            subprocess.run([*proxy.network.enter, "nft", "-f", "-"], text=True, check=True,
                           input=f"table ip alone {{ chain input {{ type filter hook input priority 0; {drop} }}; }}")
            self.addCleanup(proxy.run, "nft delete table ip alone")

        def boot_alone(proxy):
            proxy.boot()
            with self.requests("pair", proxy) as pair:
                wait_for("its node", lambda: proxy.run("pgrep -x p2p_admin"))
                for _ in range(max(8, NEEDS)):
                    pair.next(30)
            self.assertEqual((pair.failures, len(pair.seen("host")), proxy.read(UPSTREAMS)), ([], 2, last), proxy.name)
        side_by_side(boot_alone, proxies)


if __name__ == "__main__":
    unittest.main(argv=[word for word in sys.argv if word != "--long"])
