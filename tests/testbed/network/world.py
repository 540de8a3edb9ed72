"""Gossip nodes on a bridge, and what they see while links are cut, lose packets or flap. Everything goes with `close`."""

import os
import pathlib
import shutil
import tempfile
import time

from testbed.gossip.gossip_node import GossipNode
from testbed.local.node import PROGRAM
from testbed.network.bridge import IP, Bridge
from testbed.wire import until

OTHER_DAY = PROGRAM.parent / "p2p_other_day.so"


class World(Bridge):
    """`count` nodes n0, n1, ... that know n0 as their seed; the last one's clock is two days ahead."""

    def __init__(self, count=5, settings=None):
        super().__init__()
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="p2p-world-"))
        self.keys = self.folder / "gossip.keys"
        self.keys.write_bytes(os.urandom(32))
        self.nodes = []
        try:
            self.build()
            for i in range(count):
                self.plug(i)
            for i in range(count):
                self.begin(i, i == count - 1, settings)
        except BaseException:
            self.close()
            raise

    def plug(self, i):
        self.wire(self.space(i), f"v{i}", f"{self.address(i)}/24")

    def begin(self, i, ahead, settings):
        before, env = [IP, "netns", "exec", f"{self.prefix}{i}"], {}
        if ahead:
            env["LD_PRELOAD"] = str(OTHER_DAY)
        seeds = [f"{self.address(0)}:8001"] if i else []
        at = f"{self.address(i)}:8001"
        self.nodes.append(GossipNode(self.folder, f"n{i}", self.keys, at, seeds, settings=settings, before=before, env=env))

    @staticmethod
    def address(i):
        return f"10.77.0.{i + 1}"

    def close(self):
        for node in self.nodes:
            node.close()
        super().close()
        shutil.rmtree(self.folder, ignore_errors=True)

    # ---- the network's weather

    def cut(self, ones, others):
        """Nothing goes from `ones` to `others` (numbers of nodes), nor back."""
        self.rule(*self.drops(ones, others), *self.drops(others, ones))

    def one_way(self, ones, others):
        self.rule(*self.drops(ones, others))

    def lose(self, per_cent):
        self.rule(f"ip protocol {{ tcp, udp }} numgen random mod 100 < {per_cent} drop")

    def drops(self, ones, others):
        return [f"ip saddr {self.address(a)} ip daddr {self.address(b)} drop" for a in ones for b in others]

    # ---- what its nodes see

    def wait(self, watchers, alive, seconds=120):
        """Until each of the watchers (numbers) sees exactly `alive` (numbers) as alive."""
        wanted = {f"n{i}" for i in alive}
        for i in watchers:
            until(
                lambda i=i: self.nodes[i].seeing() == wanted or self.nodes[i].ended(),
                lambda i=i: f"n{i} sees {wanted}: {self.nodes[i].members()}\n{self.nodes[i].log()[-3000:]}",
                seconds,
            )

    def wait_dead(self, watchers, dead, seconds=120):
        """Until each of the watchers takes each of `dead` for dead, not merely for suspected."""
        names = {f"n{i}" for i in dead}
        for i in watchers:
            until(
                lambda i=i: names <= self.nodes[i].seeing("dead") or self.nodes[i].ended(),
                lambda i=i: f"n{i} takes {names} for dead: {self.nodes[i].members()}\n{self.nodes[i].log()[-3000:]}",
                seconds,
            )

    def whole(self, seconds=120):
        every = range(len(self.nodes))
        self.wait(every, every, seconds)

    def count(self, kind, *about):
        """How often a node has said so of one of `about`, or of any."""
        names = {f"n{i}" for i in about}
        return sum(not names or e["node"] in names for node in self.nodes for _, e in node.events(kind))

    @staticmethod
    def now():
        """By the clock that the nodes' lines have, in seconds."""
        return time.monotonic()

    def healing(self, ones, others, since):
        """By the nodes' own lines, in seconds: how long after `since` one of a side saw one of the other side alive, and how
        long after that all of both sides saw the same state of every member, as they still do. None while they do not."""
        every = [*ones, *others]
        beyond = {i: [f"n{j}" for j in (others if i in ones else ones)] for i in every}
        lines = [(line["ms"] / 1000, i, {name: one["status"] for name, one in line["members"].items()})
                 for i in every for line in self.nodes[i].news() if "members" in line]
        lines.sort(key=lambda line: line[0])
        views, contact, equal = {i: view for at, i, view in lines if at <= since}, None, None
        for at, change in [(since, {}), *((at, {i: view}) for at, i, view in lines if at > since)]:
            views.update(change)
            if contact is None and any(view.get(name) == "alive" for i, view in views.items() for name in beyond[i]):
                contact = at
            if contact is None or any(view != views[every[0]] for view in views.values()):
                equal = None
            elif equal is None:
                equal = at
        return None if equal is None else (contact - since, equal - contact)
