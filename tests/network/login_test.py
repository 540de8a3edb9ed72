"""People log in from their own machine, and administrators decide who may (docs/guide/users.md)."""

import base64
import concurrent.futures
import json
import os
import re
import signal
import stat
import threading
import unittest

from testbed.network.machines import Machines, why_not
from testbed.wire import until

WHY_NOT = why_not()


@unittest.skipIf(WHY_NOT, WHY_NOT)
class LoggingIn(unittest.TestCase):
    """web1 coordinates, web2 is a worker, two people have a laptop each, and a program runs on a machine without a login."""

    @classmethod
    def setUpClass(cls):
        cls.net = Machines("web1", "web2", "laptop", "desk", "runner")
        cls.addClassCleanup(cls.net.close)
        cls.web1, cls.web2, cls.laptop, cls.desk, cls.runner = (
            cls.net[name] for name in ("web1", "web2", "laptop", "desk", "runner"))
        cls.web1.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1")
        token = cls.web1.run("token", "join", "-q").strip()
        cls.web2.start("worker", "--coord", f"{cls.web1.address}:8001", "--join-token", token, "--node-id", "web2")
        cls.coordinator, cls.worker = f"{cls.web1.address}:8001", f"{cls.web2.address}:8001"
        cls.wait_for_both()
        cls.log_in(cls.laptop, "ann", "admin")

    @classmethod
    def wait_for_both(cls):
        until(lambda: len(cls.web1.json("nodes", "--status", "alive")["nodes"]) == 2, "both nodes are alive", 60)

    @classmethod
    def invite(cls, name, role):
        """The command that 'user add' prints for this person, without the program's name."""
        line = cls.web1.run("user", "add", name, "--role", role)
        assert re.fullmatch(rf"p2p_admin login {cls.coordinator} --claim p2pc1\.\S+\n", line), line
        return line.split()[1:]

    @classmethod
    def log_in(cls, machine, name, role):
        machine.run(*cls.invite(name, role))

    def test_a_login_is_used_by_all_commands_and_for_all_nodes(self):
        who = self.laptop.json("whoami")
        self.assertEqual((who["user"], who["role"], who["node"], who["context"]), ("ann", "admin", "web1", "default"))
        self.assertEqual(self.laptop.run("nodes", "-o", "name"), "web1\nweb2\n")
        self.assertEqual(self.laptop.json("whoami", "--coord", self.worker)["node"], "web2")
        self.assertEqual(self.laptop.json("login", self.coordinator)["user"], "ann")
        key = self.laptop.home / ".config/p2p_admin/logins/default.toml"
        self.assertEqual(stat.S_IMODE(key.stat().st_mode), 0o600)
        keys = set(re.findall(r"(?m)^(\w+) =", (key.parents[1] / "contexts.toml").read_text()))
        self.assertEqual(keys, {"current", "coord", "ca"}, "older versions can read it")

    def test_an_existing_login_can_be_protected_and_stays_so_at_the_next_login(self):
        self.log_in(self.desk, "pia", "admin")
        self.desk.run("login", self.coordinator, "--protected")
        self.assertIn("needs confirmation", self.desk.run("title", "set", "unasked", code=2))
        self.log_in(self.desk, "pia2", "admin")
        self.assertIn("needs confirmation", self.desk.run("title", "set", "unasked", code=2))
        self.assertNotIn("unasked", self.web1.run("title", "show"))
        self.assertIn("--protected", self.desk.ran("logout").stderr)

    def test_a_worker_refers_an_administrator_to_the_coordinator(self):
        ran = self.laptop.ran("user", "ls", "-o", "name", "--coord", self.worker)
        self.assertEqual(ran.returncode, 0, ran.stderr)
        self.assertIn("ann\n", ran.stdout)
        ran = self.laptop.ran("user", "add", "tom", "--coord", self.worker)
        self.assertTrue(ran.stdout.startswith(f"p2p_admin login {self.coordinator} --claim "), ran.stdout)
        self.assertIn(f"{self.worker} cannot handle this request; sent to the coordinator at {self.coordinator}\n", ran.stderr)

    def test_commands_for_other_nodes_take_the_way_over_the_coordinator(self):
        for words in (["drain", "web1"], ["resume", "web1"], ["service", "reload", "system", "--node", "web1"]):
            ran = self.laptop.ran(*words, "--coord", self.worker)
            self.assertIn("sent to the coordinator", ran.stderr)
            self.assertNotIn("does not allow", ran.stdout + ran.stderr)
        self.assertIn("web2 accepts calls again", self.laptop.run("resume", "web2", "--coord", self.worker))

    def test_a_claim_token_works_once_and_only_for_its_cluster(self):
        words = self.invite("joe", "viewer")
        claim = words[-1]
        self.assertIn("is incomplete", self.desk.run("login", self.coordinator, "--claim", claim[:-1], code=2))
        other = claim[:-2] + ("AA" if claim[-2:] != "AA" else "BA")
        self.assertIn("belongs to another cluster", self.desk.run("login", self.coordinator, "--claim", other, code=4))
        self.assertIn("does not respond", self.desk.run("login", f"{self.web1.address}:9", "--claim", claim, code=3))
        token = self.web1.run("token", "join", "-q").strip()
        self.assertIn("a join token for a machine", self.desk.run("login", self.coordinator, "--claim", token, code=2))
        self.desk.run("login", self.worker, "--context", "joe", env={"P2P_CLAIM": f" {claim}\n"})
        self.assertEqual(self.desk.json("whoami", "--context", "joe")["user"], "joe", "the worker named the coordinator")
        self.assertIn("already used", self.desk.run(*words, code=4))

    def test_who_is_removed_has_no_access_within_two_seconds(self):
        self.log_in(self.desk, "eve", "viewer")
        self.desk.run("nodes")
        self.desk.run("nodes", "--coord", self.worker)
        self.assertIn("role", self.desk.run("user", "ls", code=4))
        self.assertEqual(self.laptop.run("user", "rm", "eve"), "eve no longer has access; confirmed by 1 other node\n")
        for place in (self.coordinator, self.worker):
            until(lambda place=place: self.desk.ran("nodes", "--coord", place).returncode == 4, f"{place} refuses eve", 2)
        self.assertIn("no user eve", self.laptop.run("user", "rm", "eve", code=5))

    def test_a_node_that_was_out_of_reach_is_named_and_learns_it_later(self):
        self.log_in(self.desk, "sue", "viewer")
        self.desk.run("nodes", "--coord", self.worker)
        self.web2.stop(signal.SIGKILL)
        ran = self.laptop.ran("user", "rm", "sue")
        self.assertEqual((ran.returncode, ran.stdout),
                         (7, "sue no longer has access; unreachable: web2 (it gets the change when it reconnects)\n"))
        self.web2.start("worker")
        until(lambda: self.desk.ran("nodes", "--coord", self.worker).returncode == 4, "web2 refuses sue", 20)
        self.wait_for_both()

    def test_after_a_logout_the_key_is_gone(self):
        self.log_in(self.desk, "kim", "viewer")
        self.desk.run("logout")
        self.assertIn("p2p_admin login", self.desk.run("nodes", code=3))
        self.assertIn("p2p_admin login", self.desk.run("login", code=4))
        self.assertFalse((self.desk.home / ".config/p2p_admin/logins/default.pem").exists())

    def test_a_program_uses_an_api_key(self):
        key = self.laptop.run("user", "add", "ci", "--api-key").strip()
        self.assertRegex(key, r"^p2pk1\.")
        env = {"P2P_API_TOKEN": key, "P2P_COORD": self.coordinator}
        self.assertEqual(self.runner.run("whoami", "-o", "name", env=env), "ci\n", "the key names the cluster's CA")
        self.assertIn("web2 is not the coordinator", self.runner.run("nodes", "--coord", self.worker, env=env, code=4))
        other = env | {"P2P_API_TOKEN": key[:-2] + ("AA" if key[-2:] != "AA" else "BA")}
        self.assertIn("belongs to another cluster", self.runner.run("nodes", env=other, code=4))
        self.laptop.run("user", "rm", "ci")
        self.assertIn("API key", self.runner.run("nodes", env=env, code=4))

    def test_a_program_with_an_access_token_needs_the_ca(self):
        token = self.laptop.run("token", "issue", "-q").strip()
        env = {"P2P_API_TOKEN": token}
        refused = self.runner.run("nodes", "--coord", self.coordinator, env=env, code=2)
        self.assertIn(f"p2p_admin login {self.coordinator}", refused)
        ca = self.runner.home / "ca.pem"
        ca.write_text((self.web1.state / "tls/ca.pem").read_text())
        (self.runner.home / "token").write_text(token)
        (self.runner.home / "token").chmod(0o600)
        os.chown(self.runner.home / "token", self.runner.user, self.runner.user)
        self.runner.run("context", "add", "ci", "--coord", self.coordinator, "--ca", "ca.pem", "--token-file", "token")
        self.assertEqual(self.runner.run("nodes", "-o", "name"), "web1\nweb2\n")
        named = self.runner.run("nodes", "-o", "name", "--coord", self.worker, env=env)
        self.assertEqual(sorted(named.split()), ["web1", "web2"], "a token that was given for this node")
        self.runner.run("context", "rm", "ci")

    def test_one_node_reads_the_logs_of_all(self):
        for machine in self.laptop, self.web1, self.web2:  # who has logged in, and administrators of a node's machine
            log = machine.run("logs", "--node", "web*", "--tail", "500")
            self.assertIn("web1 |", log)
            self.assertIn("web2 |", log)

    def test_a_revoked_token_ends_and_the_user_gets_another(self):
        self.log_in(self.desk, "lea", "operator")
        token = self.desk.run("token", "issue", "-q", "--subject", "lea", "--role", "operator").strip()
        self.desk.run("nodes", "--token", token)
        self.laptop.run("token", "revoke", token)
        self.assertIn("revoked", self.desk.run("nodes", "--token", token, code=4))
        self.laptop.run("token", "revoke", "--user", "lea")
        lines = (self.web1.state / "nodes/8001/audit.jsonl").read_text().splitlines()
        records = [record for record in map(json.loads, lines) if record["action"] == "token.revoke"]
        claims = json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))
        self.assertEqual([record["object"] for record in records][-2:], [claims["jti"][:8], "lea"])
        until(lambda: self.desk.ran("nodes").returncode == 0, "lea gets a new token", 5)

    def test_the_session_of_a_browser_ends_with_its_token(self):
        self.log_in(self.desk, "tom", "viewer")
        token = self.desk.run("token", "issue", "-q", "--subject", "tom", "--role", "viewer").strip()
        jar, url = str(self.desk.home / "jar"), f"https://{self.coordinator}"

        def browse(*words, path="/auth/session"):
            return self.desk.tool("curl", "-sikN", "-m", "30", "-b", jar, *words, url + path)[1]

        json_type = ("-H", "Content-Type: application/json")
        self.assertIn(" 401 ", browse(*json_type, "-d", "{}"), "another machine has no local trust")
        answer = browse("-c", jar, *json_type, "-d", f'{{"token": "{token}"}}')
        self.assertIn('"subject":"tom"', answer)
        self.assertRegex(answer, r"(?i)set-cookie: p2p_session_8001=.*; HttpOnly; SameSite=Strict; .*; Secure")
        self.assertIn(" 200 ", browse())
        with concurrent.futures.ThreadPoolExecutor() as pool:
            stream = pool.submit(browse, path="/events")
            until(lambda: "p2p_event_followers 1" in browse(path="/metrics"), "the stream is open", 20)
            self.laptop.run("token", "revoke", token)
            self.assertIn("token_revoked", stream.result())
        self.assertIn(" 401 ", browse())

    def test_keys_are_replaced_while_people_work(self):
        ended, done = threading.Event(), {}

        def work(*words):
            """Repeats a command until the keys are replaced."""
            runs = done[words] = []
            while not ended.is_set():
                runs.append(self.laptop.ran(*words))

        jobs = [(*words, "--coord", place) for place in (self.coordinator, self.worker)
                for words in (("call", "system.ping"), ("nodes", "-o", "name", "--status", "alive"))]
        with concurrent.futures.ThreadPoolExecutor(len(jobs)) as people:
            running = [people.submit(work, *words) for words in jobs]
            try:
                for key in ("jwt", "gossip"):
                    before = {words: len(runs) for words, runs in done.items()}
                    self.assertIn("confirmed", self.laptop.run("keys", "rotate", key))
                    until(lambda b=before: all(len(done[words]) > b.get(words, 0) + 2 for words in jobs),
                          "all go on working with the new key", 60)
            finally:
                ended.set()
            for job in running:
                job.result()
        for words, runs in done.items():
            self.assertEqual([run.stderr for run in runs if run.returncode], [], words)
            if words[0] == "nodes":
                self.assertEqual({" ".join(sorted(run.stdout.split())) for run in runs}, {"web1 web2"})


if __name__ == "__main__":
    unittest.main(verbosity=2)
