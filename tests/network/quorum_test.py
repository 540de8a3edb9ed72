"""Three and five coordinators: growing and shrinking, what etcd needs, and the recovery from a lost majority."""

import collections
import concurrent.futures
import json
import pathlib
import re
import shutil
import signal
import time
import unittest

from testbed.network.machines import done
from testbed.network.quorum import IS_LONG, QuorumCase, claim_of, etcd_of, greeter_on, join_as, report, table_of, users
from testbed.wire import until


class Membership(QuorumCase):
    def fill(self):
        """Gives the cluster one of everything that has to be kept."""
        self.hub.run("user", "add", "ci", "--api-key")
        self.hub.run("label", "web", "team=shop", "--yes")
        self.hub.run("deploy", greeter_on(self.hub, "hello"), "--label", "team=shop", "--healthy-for", "0s")
        self.open_token = self.hub.run("token", "join", "-q").strip()

    def contents(self, machine):
        tokens = json.loads((machine.state / "enrolment.json").read_text())["tokens"]
        return (table_of(machine)["users"], (machine.state / "deployments.json").read_bytes(),
                [each for each in tokens if each["id"] in self.open_token], machine.run("nodes", "--label", "team=shop", "-o",
                                                                                        "name"))

    def test_a_cluster_grows_to_five_and_shrinks_to_one_with_nothing_lost(self):
        self.start_single("web", spare=("hub4", "hub5", "hub6"))
        web = self.net["web"]
        self.fill()
        before, certificate = self.contents(self.hub), (web.state / "tls/node-web.pem").read_bytes()
        for machine in self.hubs[1:]:
            self.add(machine)
        self.wait_for_all()
        self.assertIn("3 of 3; one may fail", web.ran("coordinators").stdout + web.ran("coordinators").stderr)
        self.assertIn("quorum    3 of 3; one may fail", self.hub2.run("status"))
        self.assertEqual(json.loads((self.hub.state / "cluster.json").read_text())["format"], 3)
        sockets = done("ip", "netns", "exec", self.hub.space, "ss", "-Htuap")
        self.assertTrue(etcd_of(self.hub))
        self.assertNotIn("etcd", sockets)
        for name in ("hub4", "hub5"):
            self.add(self.net[name], through=self.hub3)
            self.hubs.append(self.net[name])
            self.wait_for_all()
        self.assertIn("which is the limit", self.hub.run("token", "join", "--coordinator", code=1))
        for machine in self.hubs:
            until(lambda m=machine: self.contents(m) == before, machine.text)

        for machine in self.hubs[:2]:
            machine.stop(signal.SIGKILL)
        until(lambda: self.hub3.ran("user", "add", "eve").returncode == 0, self.logs)
        self.assertIn("but 3 are needed", self.hub3.run("coordinators", "rm", "hub4", "--yes", code=1))
        for machine in self.hubs[:2]:
            machine.start("coordinator")
        self.wait_for_all()
        self.hub.run("user", "rm", "eve", "--yes")

        while len(self.hubs) > 1:
            writer = self.writer(self.hubs[0])
            leaving = writer if len(self.hubs) > 2 else self.others(writer)[0]
            self.hubs.remove(leaving)
            removed = self.hubs[0].ran("coordinators", "rm", leaving.name, "--yes")
            # 7: done, but a node has not confirmed in time, which happens on a busy machine while the writer changes.
            self.assertIn(removed.returncode, (0, 7) if leaving is writer else (0,), removed)
            self.assert_retires(leaving)
            if len(self.hubs) > 2:
                self.wait_for_all()
        last = self.hubs[0]
        self.assertEqual((self.contents(last), etcd_of(last)), (before, []))
        self.assertEqual(list((last.state / "etcd").iterdir()), [])
        self.laptop.start("worker", "--coord", last.at, "--join-token", self.open_token)
        last.wait_nodes(last.name, "laptop", "web")
        self.assertEqual((web.state / "tls/node-web.pem").read_bytes(), certificate)

    def test_a_crash_at_each_step_of_the_move_leaves_the_same_documents(self):
        self.start_single("web")
        self.fill()
        self.add(self.hub2)
        before = self.contents(self.hub)
        steps = {"listed": lambda table: True,
                 "started": lambda table: any(self.hub3.state.glob("etcd/*/data/member/wal")),
                 "activated": lambda table: table["coordinators"]["group_active"]}
        for step, index in [(step, index) for step in steps for index in (range(3) if IS_LONG else (0,))]:
            self.hub3.forget_state()
            token = self.hubs[0].run("token", "join", "--coordinator", "-q").strip()
            words = "coordinator", "--coord", self.hub.at, "--join-token", token
            self.hub3.beside(*words)
            self.hub3.node = self.hub3.others.pop()
            deadline = time.monotonic() + 60
            while not (token.split(".")[1] in str(table := table_of(self.hub)) and steps[step](table)
                       and (index < 2 or (self.hub3.state / "tls/node-hub3.pem").exists())):
                self.assertLess(time.monotonic(), deadline, self.logs())  # without a pause: the steps are short
            victim = self.hubs[index]
            victim.stop(signal.SIGKILL)
            victim.start(*(words if victim is self.hub3 else words[:1]))
            self.wait_for_all()
            for machine in self.hubs:
                until(lambda m=machine: self.contents(m) == before, f"{step}: {machine.name}")
            self.elect(self.hub)
            self.hub.run("coordinators", "rm", "hub3", "--yes")
            self.assert_retires(self.hub3)
            self.hub.wait_nodes("hub", "hub2", "web")
            self.assertEqual(self.contents(self.hub), before)


class Recovery(QuorumCase):
    def test_after_recover_the_lost_majority_is_refused_and_its_revocations_are_kept(self):
        self.start_three("web")
        self.log_in()
        for name in ("eve", "dan"):
            self.hub.run("user", "add", name)
        spent = self.hub.run("token", "join", "-q").strip()
        self.assertIn("nothing to recover", self.hub3.run("coordinators", "recover", "--yes", code=1))
        for name in ("hub3", "web"):
            self.net.unplug(name)
        until(lambda: join_as("first", spent, self.laptop, self.hub).status == 200, self.logs)
        self.assertEqual(self.hub.ran("user", "rm", "eve", "--yes").returncode, 7)
        for machine in (self.hub, self.hub2):
            machine.stop(signal.SIGKILL)
        for name in ("hub3", "web"):
            self.net.unplug(name, out=False)
        self.hub3.wait_nodes("hub3", "web")

        until(lambda: "reaches no majority" in self.hub3.ran("status").stdout, self.logs)
        self.assertRegex(self.hub3.ran("doctor").stdout, r"quorum +1 of 3; no majority")
        bearer = "Authorization: Bearer " + self.hub3.run("token", "issue", "-q").strip()
        metrics = self.laptop.tool("curl", "-sk", "-H", bearer, f"https://{self.hub3.at}/metrics")[1]
        for line in ("p2p_quorum_members 3", "p2p_quorum_voters 1", "p2p_quorum_has_majority 0"):
            self.assertIn(line, metrics)
        self.assertIn("coordinators recover", self.laptop.run("user", "add", "bob", code=3))
        recovered = self.laptop.run("coordinators", "recover", "--yes", "--accept", "data")
        self.assertRegex(recovered, r"hub3 is the writer, and hub2?, ?hub2? are removed")
        claim = claim_of(self.laptop.run("user", "add", "bob"))
        self.assertEqual(join_as("second", spent, self.laptop, self.hub3).status, 401)
        self.assertEqual(etcd_of(self.hub3), [])

        returning = [(machine, machine.beside("coordinator")) for machine in (self.hub, self.hub2)]
        for machine, node in returning:
            self.assert_retires(machine, node)
        until(lambda: users(self.net["web"]) == ["ann", "dan", "bob"], self.logs)
        self.hub.run("login", self.hub3.at, "--claim", claim)
        for machine in (self.hub, self.hub2):
            self.add(machine, through=self.hub3)
        self.wait_for_all()


class Resources(QuorumCase):
    def test_a_missing_etcd_is_named_with_its_package(self):
        self.start_single()
        without = {"PATH": str(self.net.folder / "bin")}
        (self.net.folder / "bin").mkdir()
        for program in ("unshare", "sh"):
            (self.net.folder / "bin" / program).symlink_to(shutil.which(program))
        self.hub2.start("coordinator", "--coord", self.hub.at, "--join-token",
                        self.hub.run("token", "join", "--coordinator", "-q").strip(), env=without)
        words = "coordinator", "--coord", self.hub.at, "--join-token", self.hub.run("token", "join", "--coordinator",
                                                                                    "-q").strip()
        self.assertIn("apt install etcd-server", self.hub3.run(*words, code=1, env=without))
        self.hub3.start(*words)
        for machine in (self.hub, self.hub2):
            until(lambda m=machine: "apt install etcd-server" in m.ran("doctor").stdout, self.logs)
        self.hub.run("user", "add", "eve")
        (self.net.folder / "bin/etcd").symlink_to(shutil.which("etcd"))
        self.wait_for_all()
        self.assertEqual(users(self.hub2), ["eve"])

    def test_a_coordinator_with_a_full_disk_serves_on_and_votes_again_when_there_is_room(self):
        self.start_single("web")
        self.hub3.state.mkdir(parents=True)
        done("mount", "-t", "tmpfs", "-o", f"size=300m,uid={self.hub3.user},mode=700", "tmpfs", self.hub3.state)
        self.addCleanup(done, "umount", "--lazy", self.hub3.state)
        done("chown", "-R", self.hub3.user, self.hub3.home)
        for machine in self.hubs[1:]:
            self.add(machine)
        self.wait_for_all()
        self.elect(self.hub3)
        filler = self.hub3.state / "filler"
        with self.assertRaises(OSError):
            filler.write_bytes(bytes(300 << 20))
        until(lambda: self.hub.ran("user", "add", "eve").returncode == 0, self.logs)
        until(lambda: "eve" in users(self.hub3), self.logs)
        until(lambda: re.search("hub3: (etcd cannot start|a change that).*(is|disk) full", self.hub3.ran("doctor").stdout),
              self.logs)
        self.hub3.run("call", "system.ping", "--target", "web")
        filler.unlink()
        until(lambda: [user["name"] for user in table_of(self.hub3)["users"]] == ["eve"], self.logs)
        self.wait_for_all()

    def test_a_coordinator_without_its_etcd_data_and_its_saved_options_returns(self):
        self.start_three()
        self.hub2.stop()
        (self.hub2.state / "network.json").unlink()
        shutil.rmtree(self.hub2.state / "etcd")
        token = self.hub.run("token", "join", "-q").strip()
        self.hub2.start("coordinator")
        self.wait_for_all()
        self.hub.stop(signal.SIGKILL)
        self.assertEqual(join_as("new", token, self.laptop, self.hub2).status, 200)

    def test_the_store_stays_bounded_by_many_joins(self):
        count = 10_000 if IS_LONG else 150
        self.start_three()
        token = self.hub.run("token", "join", "--uses", count, "--ttl", "24h", "-q").strip()
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            statuses = pool.map(lambda n: self.join_status(f"web-{n}", token, self.hubs[n % 3]), range(count))
            self.assertEqual(collections.Counter(statuses), {200: count})
        self.assertEqual(report(self.hub)["quorum"]["voters"], 3)
        database = next(self.hub.state.glob("etcd/*/data/member/snap/db")).stat().st_size
        status = pathlib.Path(f"/proc/{etcd_of(self.hub)[0]}/status").read_text()
        memory = int(status.split("VmHWM:")[1].split()[0]) << 10
        print(f"\nafter {count} joins: etcd's database has {database >> 20} MiB, and its memory has peaked at {memory >> 20} MiB")
        self.assertLess(database, 64 << 20)
        self.assertLess(memory, 768 << 20)


if __name__ == "__main__":
    unittest.main()
