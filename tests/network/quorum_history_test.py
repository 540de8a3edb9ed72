"""Concurrent changes at three coordinators that are killed, frozen and cut off. Afterwards the history is checked: no
acknowledged change is lost, none is applied twice, a refused one has no effect, and a single-use token admits one machine."""

import collections
import concurrent.futures
import itertools
import json
import os
import random
import re
import signal
import threading
import time
import unittest

from testbed.network.quorum import IS_LONG, QuorumCase, frozen, join_as, table_of
from testbed.wire import until

SEED = int(os.environ.get("P2P_TEST_SEED", "1"))


def outcome_of(ran):
    if ran.returncode in (0, 7):  # 7: done, but a node has not confirmed it yet
        return "acknowledged"
    is_refusal = re.search("the change was refused|connection refused|cannot connect", ran.stderr)
    return "refused" if is_refusal and "was added" not in ran.stderr else "unknown"


class History(QuorumCase):
    def change_users(self, machine):
        """Adds users with one API key each, and removes every third."""
        for number in itertools.count():
            if self.is_over.is_set():
                return
            name = f"{machine.name}-{number}"
            self.added[name] = outcome_of(machine.ran("user", "add", name, "--api-key"))
            if self.added[name] == "acknowledged" and number % 3 == 0:
                self.removed[name] = outcome_of(machine.ran("user", "rm", name, "--yes"))
            self.is_over.wait(0.02 if self.added[name] == "acknowledged" else 0.3)

    def race_for_tokens(self):
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            for number in itertools.count():
                if self.is_over.wait(0.2):
                    return
                issued = self.hubs[number % 3].ran("token", "join", "-q")
                if issued.returncode == 0:
                    token = issued.stdout.strip()
                    attempts = [pool.submit(join_as, f"m{number}-{hub.name}", token, self.laptop, hub) for hub in self.hubs]
                    self.admitted[token.split(".")[1]] = [f"m{number}-{hub.name}" for hub, attempt in zip(self.hubs, attempts)
                                                          if attempt.result() and attempt.result().status == 200]

    def watch_tables(self):
        while not self.is_over.wait(0.02):
            for machine in self.hubs + self.workers:
                text = json.loads((machine.state / "access.json").read_text())["table"]
                self.versions[json.loads(text)["version"]].add(hash(text))

    def cause_faults(self, count):
        chance = random.Random(SEED)
        for fault in itertools.islice(itertools.cycle(("kill", "freeze", "partition")), count):
            time.sleep(chance.uniform(1, 2))
            victim = self.writer() if chance.random() < 0.8 else chance.choice(self.hubs)
            seconds = chance.uniform(0.5, 4)
            if fault == "kill":
                victim.stop(signal.SIGKILL)
                time.sleep(seconds)
                victim.start("coordinator")
            elif fault == "freeze":
                with frozen(victim):
                    time.sleep(seconds)
            else:
                self.net.unplug(victim.name)
                time.sleep(seconds)
                self.net.unplug(victim.name, out=False)

    def test_the_history_of_changes_under_faults_is_consistent(self):
        self.start_three("web")
        self.is_over, self.added, self.removed, self.admitted = threading.Event(), {}, {}, {}
        self.versions, faults = collections.defaultdict(set), 30 if IS_LONG else 6
        with concurrent.futures.ThreadPoolExecutor(5) as pool:
            clients = [*(pool.submit(self.change_users, hub) for hub in self.hubs), pool.submit(self.race_for_tokens),
                       pool.submit(self.watch_tables)]
            try:
                self.cause_faults(faults)
            finally:
                self.is_over.set()
            for client in clients:
                client.result()
        self.wait_for_all()
        self.hub.run("user", "add", "last")
        until(lambda: all(table_of(machine) == table_of(self.hub) for machine in self.hubs + self.workers), self.logs)

        table = table_of(self.hub)
        keys = {user["name"]: len(user["api_keys"]) for user in table["users"]}
        for name, outcome in self.added.items():
            allowed = {"acknowledged": {1}, "refused": {None}, "unknown": {None, 0, 1}}[outcome]
            allowed = {"acknowledged": {None}, "unknown": {None, 1}}.get(self.removed.get(name), allowed)
            self.assertIn(keys.get(name), allowed, f"{name}: added: {outcome}, removed: {self.removed.get(name)}, seed {SEED}")
        for token, machines in self.admitted.items():
            recorded = [use["node_id"] for use in table["spent_tokens"] if use["id"] == token]
            self.assertLessEqual(len(recorded), 1, token)
            self.assertIn(machines, ([], recorded), token)
        self.assertEqual([version for version, texts in self.versions.items() if len(texts) > 1], [])
        self.assertNotIn("had diverged", "".join(machine.text() for machine in self.hubs))
        outcomes = collections.Counter([*self.added.values(), *self.removed.values()])
        used = sum(map(len, self.admitted.values()))
        print(f"\n{faults} faults; changes: {dict(outcomes)}; {len(self.admitted)} single-use tokens, each sent to all three "
              f"coordinators, admitted {used} machines; {len(self.versions)} versions of the table seen, each with one content")
        self.assertGreater(min(outcomes["acknowledged"], used), 0)


if __name__ == "__main__":
    unittest.main()
