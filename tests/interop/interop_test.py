"""Our nodes and Debian's serf agents in one cluster: each kind sees what the other does, and logs no errors.

    interop_test.py [--long] [TEST...]      --long: 10 nodes and 10 agents, longer stops (minutes)

Times that are printed are measured; those asserted are the cluster's promises and do not depend on the machine."""

import base64
import contextlib
import os
import re
import signal
import sys
import threading
import time
import unittest

from testbed.gossip.agent import SERF, Agent
from testbed.gossip.gossip_node import GOSSIP_NODE, GossipNode
from testbed.local.node import PROGRAM, Folders, Node
from testbed.wire import LOOP, free_ports, until

LONG = "--long" in sys.argv
EACH = 10 if LONG else 3
DEAD_WITHIN = 60  # seconds, whatever the machine does
CALM = 60 if LONG else 8
AGENT_COMPLAINS = re.compile(r"^.*\[(?:WARN|ERR)\].*$", re.M)
# What an agent says of one that is stopped or killed: that it cannot be reached.
OF_THE_ILL = re.compile(
    r"Was able to connect to|Refuting a (?:suspect|dead) message|[Ff]ailed fallback ping|Failed to send|Push/Pull with|"
    r"Failed to ping|i/o timeout|connection refused|connection reset|broken pipe|EOF|Got ack for unknown|attempting to join|"
    r"Serf shutdown detected"
)
# What an agent logs when its suspicion timeout ends.
GIVEN_UP = re.compile(r"Marking (\S+) as failed, suspect timeout reached")

AGENTS_WORD = {"dead": "failed", "suspected": "alive"}


class Ours(Node):
    """A node that says what it sees in the agents' way."""

    def __init__(self, role, folders, seeds=(), **more):
        self.begun = time.monotonic()
        self.config = folders.path / f"{role}-{time.monotonic_ns()}.toml"
        self.config.write_text("")
        args = ["--config", self.config] + [word for seed in seeds for word in ("--coord", seed)]
        super().__init__(role, folders=folders, args=args, port=free_ports(1)[0], wait=False, **more)

    @property
    def at(self):
        return f"{LOOP}:{self.port}"

    def rows(self):
        return {row["node_id"]: row for row in self.get("/cluster/nodes").json["nodes"]}

    def sees(self, name):
        return self.rows().get(name, {}).get("status")

    def seeing(self, status="alive"):
        return {name for name, row in self.rows().items() if row["status"] == status}

    def set_tag(self, key, value):
        self.config.write_text(f'[node.tags]\n{key} = "{value}"\n')
        self.signal(signal.SIGHUP)

    def kill(self):
        self.process.kill()
        self.process.wait(30)


def failures(node, name):
    """How often it has said that `name` failed."""
    if isinstance(node, GossipNode):
        return len(node.events("failed", name))
    return len(re.findall(rf"EventMemberFailed: {name} |{name} \([^)]*\) is dead", node.log()))


@unittest.skipUnless(SERF, "there is no serf (Debian: apt install serf)")
class Mixed(unittest.TestCase):
    """One cluster for all tests; each leaves it whole. The first node and the first agent are never harmed."""

    @classmethod
    def setUpClass(cls):
        with contextlib.ExitStack() as stack:
            cls.start_all(stack)
            cls.addClassCleanup(stack.pop_all().close)

    @classmethod
    def start_all(cls, stack):
        begin = time.monotonic()
        folders = Folders()
        stack.callback(folders.close)
        place = folders.path / "agents"
        place.mkdir()
        stack.callback(cls.tell_of_failure, place)

        def kept(one):
            stack.callback(one.close)
            return one

        cls.nodes = [kept(Ours("coordinator", folders))]
        keys = folders.state / "gossip.keys"
        cls.key = keys.read_bytes()[:32]
        cls.nodes += [kept(Ours("worker", folders, [cls.nodes[0].at])) for _ in range(EACH - 1)]
        cls.agents = [kept(Agent(place, f"agent{i}", cls.key, [cls.nodes[0].at], wait=False)) for i in range(EACH)]
        cls.herald = kept(GossipNode(place, "herald", keys, seeds=[cls.agents[0].at]))
        cls.all = [*cls.nodes, *cls.agents, cls.herald]
        cls.strangers = [
            kept(Agent(place, "wrongkey", os.urandom(32), [cls.nodes[0].at], wait=False)),
            kept(Agent(place, "nokey", None, [cls.nodes[0].at], wait=False)),
        ]
        cls.whole()
        print(f"{len(cls.all)} members see one another {time.monotonic() - begin:.1f} s after the first was started")

    @classmethod
    def tell_of_failure(cls, place):
        if os.environ.get("P2P_KEEP"):
            os.system(f"cp -r {place} {os.environ['P2P_KEEP']}")

    def setUp(self):
        self.whole()
        self.answered, self.not_answered, self.over = 0, [], threading.Event()
        asking = threading.Thread(target=self.ask_http)
        asking.start()
        self.addCleanup(asking.join)
        self.addCleanup(self.over.set)

    def ask_http(self):
        while True:
            try:
                good = self.nodes[0].request("GET", "/health").status == 200
            except OSError as error:
                good = self.not_answered.append(error)
            self.answered += bool(good)
            if self.over.wait(0.1):
                return

    def tearDown(self):
        until(lambda: self.answered or self.not_answered, "HTTP is asked", 60)
        self.assertFalse(self.not_answered, "HTTP on the gossip port was answered all the while")

    @classmethod
    def whole(cls):
        for one in cls.all:
            until(lambda one=one: len(one.seeing()) == len(cls.all) or one.ended(),
                  lambda one=one: f"{one.id} sees all {len(cls.all)}: {one.seeing()}\n{one.log()[-3000:]}", 2 * DEAD_WITHIN)

    def others(self, *without):
        return [one for one in self.all if one not in without]

    def wait_both(self, harmed, status, seconds, what):
        """Until all others see both of `harmed` so; how long the first and the last of them took."""
        begin, took = time.monotonic(), {}

        def all_do():
            for name in (one.id for one in harmed):
                for watcher in self.others(*harmed):
                    found = watcher.sees(name) if (name, watcher.id) not in took else None
                    if found and AGENTS_WORD.get(found, found) == status:
                        took[name, watcher.id] = time.monotonic() - begin
            return len(took) == len(harmed) * (len(self.all) - len(harmed))

        until(all_do, lambda: f"{[one.id for one in harmed]} are {status} for all but {sorted(took)}", seconds)
        for one in harmed:
            times = [seconds for (name, _), seconds in took.items() if name == one.id]
            print(f"{what}: {one.id} is {status}: first {min(times):.1f} s, last {max(times):.1f} s")

    # ---- the tests, calm first

    def test_a_stable_cluster_logs_no_errors_on_agents(self):
        complaints = []

        def calm():  # one check is enough: a node that cannot decode messages logs an error at each probe
            before = {agent: len(agent.log()) for agent in self.agents}
            end = time.monotonic() + CALM
            until(lambda: time.monotonic() > end, "", CALM + 60)
            complaints[:] = [line for agent in self.agents for line in AGENT_COMPLAINS.findall(agent.log()[before[agent]:])]
            return not complaints

        until(calm, lambda: complaints, 5 * CALM)
        self.whole()

    def test_an_event_of_an_agent_reaches_all_once(self):
        payload = "x" * 440  # with what encoding adds no more than the 512 bytes that an agent sends
        code, said = self.agents[0].ask("event", "-coalesce=false", "of-agent", payload)
        self.assertEqual(code, 0, said)
        self.delivered_once("of-agent", payload)

    def test_an_event_of_a_node_reaches_all_once(self):
        payload = "y" * (512 - len("of-ours"))
        self.herald.tell(f"event of-ours {payload}")
        self.delivered_once("of-ours", payload)

    def delivered_once(self, name, payload):
        for node in self.nodes:
            node.wait_log(f"| Gossip | event {name}", DEAD_WITHIN)
        for agent in self.agents:
            until(lambda agent=agent: agent.events(name), lambda agent=agent: f"{agent.id} heard {name}", DEAD_WITHIN)
        until(lambda: self.herald.events("user_event", name), "the herald heard it", DEAD_WITHIN)
        # The next word that goes around has come after every copy of this one that was on its way.
        self.herald.tell(f"event after-{name} -")
        for agent in self.agents:
            until(lambda agent=agent: agent.events(f"after-{name}"), "the next event", DEAD_WITHIN)
        for node in self.nodes:
            node.wait_log(f"| Gossip | event after-{name}", DEAD_WITHIN)
            self.assertEqual(len(re.findall(rf"\| Gossip \| event {name}$", node.log(), re.M)), 1, node.id)
        for agent in self.agents:
            self.assertEqual(agent.events(name), [payload], agent.id)
        self.assertEqual([event["payload"] for _, event in self.herald.events("user_event", name)], [payload])

    def test_changed_tags_are_seen_by_nodes_and_agents(self):
        node, agent = self.nodes[-1], self.agents[-1]
        begin = time.monotonic()
        node.set_tag("zone", "ours")
        for one in self.agents:
            until(lambda one=one: one.members()[node.id]["tags"].get("zone") == "ours", "agents see our tag", DEAD_WITHIN)
        print(f"a tag of ours at the last agent after {time.monotonic() - begin:.1f} s")
        begin = time.monotonic()
        self.assertEqual(agent.ask("tags", "-set", "zone=theirs")[0], 0)
        for one in self.nodes:
            until(lambda one=one: one.rows()[agent.id]["tags"].get("zone") == "theirs", "we see their tag", DEAD_WITHIN)
        print(f"a tag of an agent at our last node after {time.monotonic() - begin:.1f} s")

    def test_killed_members_fail_for_all_and_return(self):
        harmed = self.nodes[-1], self.agents[-1]
        for one in harmed:
            one.kill()
        self.wait_both(harmed, "failed", DEAD_WITHIN, "killed")
        for one in harmed:
            one.start()
        self.whole()

    def test_members_that_leave_have_left_and_never_failed(self):
        node, agent = harmed = self.nodes[-1], self.agents[-1]
        told = {one: len(one.log()) for one in self.others(*harmed)}
        self.assertEqual(node.stop(60), 0)
        self.assertEqual(agent.ask("leave")[0], 0)
        self.wait_both(harmed, "left", DEAD_WITHIN, "gone of their own will")
        for one, length in told.items():
            for gone in harmed:
                self.assertNotRegex(one.log()[length:], rf"EventMemberFailed: {gone.id} |{gone.id} \([^)]*\) is dead", one.id)
        agent.process.wait(60)
        for one in harmed:
            one.start()
        self.whole()

    def test_a_short_pause_is_suspected_and_refuted_without_a_failure(self):
        harmed = self.nodes[-1], self.agents[-1]
        failed = {(one, other): failures(one, other.id) for one in self.others(*harmed) for other in harmed}
        before = {one.id: self.herald.members()[one.id]["incarnation"] for one in harmed}
        suspected = {one.id: len(self.herald.events("suspected", one.id)) for one in harmed}
        told = {agent: len(agent.log()) for agent in self.agents}
        stopped = time.monotonic()
        for one in harmed:
            one.signal(signal.SIGSTOP)

        still = set(harmed)

        def go_on():
            for one in list(still):
                if len(self.herald.events("suspected", one.id)) > suspected[one.id]:
                    one.signal(signal.SIGCONT)
                    still.discard(one)
            return not still

        try:  # three seconds, and longer if no member has probed it in that time
            until(lambda: time.monotonic() > stopped + 3, "", 60)
            until(go_on, lambda: f"{[one.id for one in still]} are suspected", DEAD_WITHIN)
        finally:
            for one in harmed:
                one.signal(signal.SIGCONT)
        for one in harmed:
            until(lambda one=one: self.herald.members()[one.id]["incarnation"] > before[one.id],
                  f"{one.id} has refuted", DEAD_WITHIN)
        print(f"stopped for 3 s: both were suspected, and have refuted {time.monotonic() - stopped:.1f} s after its begin")
        self.whole()
        # An agent may declare a node dead that has refuted, when the refutation did not reach it; ours send one more ping.
        # The agent's dead message then reaches all.
        given_up = {name for agent in self.agents for name in GIVEN_UP.findall(agent.log()[told[agent]:])}
        if given_up:
            print(f"agents gave up {sorted(given_up)} by their own rule")
        for (one, other), times in failed.items():
            if other.id not in given_up:
                self.assertEqual(failures(one, other.id), times, f"{one.id} of {other.id}")

    def test_a_long_pause_is_a_failure_until_it_ends(self):
        harmed = self.nodes[-1], self.agents[-1]
        stopped = time.monotonic()
        for one in harmed:
            one.signal(signal.SIGSTOP)
        try:
            self.wait_both(harmed, "failed", DEAD_WITHIN, "stopped")
            if LONG:
                until(lambda: time.monotonic() > stopped + 60, "", 120)
        finally:
            for one in harmed:
                one.signal(signal.SIGCONT)
        self.wait_both(harmed, "alive", DEAD_WITHIN, "going on")
        self.whole()

    def test_agents_with_another_key_or_none_do_not_join(self):
        tries = {one: lambda one=one: one.log().count("Attempting re-join") + one.log().count("Join failed")
                 for one in self.strangers}
        for one, count in tries.items():
            until(lambda count=count: count() >= 5, lambda one=one: f"{one.id} tries\n{one.log()[-2000:]}", 60)
        names = {one.id for one in self.strangers}
        for one in self.all:
            self.assertFalse(names & one.seeing(), one.id)
        for one in self.strangers:
            self.assertEqual(one.seeing(), {one.id})
        warned = re.findall(r"^.*\| WARN +\| Gossip +\|.*not encrypted with a key.*$", self.nodes[0].log(), re.M)
        minutes = (time.monotonic() - self.nodes[0].begun) / 60
        self.assertGreaterEqual(len(warned), 1, self.nodes[0].log()[-3000:])
        self.assertLessEqual(len(warned), 1 + minutes, "one for a source and a minute")

    def test_z_a_key_rotated_by_an_agent_keeps_all_members(self):
        first, second = (base64.b64encode(key).decode() for key in (self.key, os.urandom(32)))
        for old, new in ((first, second), (second, first)):  # back again: nodes that start read the first one
            for verb, key in (("-install", new), ("-use", new), ("-remove", old)):
                # A query may miss a node, as any gossip may; then the command fails and is repeated.
                until(lambda verb=verb, key=key: self.agents[0].ask("keys", f"{verb}={key}")[0] == 0, verb, DEAD_WITHIN)
            self.whole()
        until(lambda: self.keys() == {first: len(self.all)}, lambda: f"one key: {self.keys()}", DEAD_WITHIN)

    def keys(self):
        """{key: number of members that have it}, as an agent lists them."""
        return {key: int(count) for key, count in re.findall(r"(\S{44}) +\[(\d+)/", self.agents[0].ask("keys", "-list")[1])}

    def test_zz_agents_have_logged_errors_only_about_unreachable_members(self):
        for agent in self.agents:
            lines = [line for line in AGENT_COMPLAINS.findall(agent.logs()) if not OF_THE_ILL.search(line)]
            self.assertEqual(lines, [], agent.id)


if __name__ == "__main__":
    sys.argv = [word for word in sys.argv if word != "--long"]
    for program in (PROGRAM, GOSSIP_NODE):
        if not os.access(program, os.X_OK):
            sys.exit(f"{program} is missing: build it")
    unittest.main(verbosity=2)
