"""Twenty workers of services/examples/work_queue share its items while the writer dies, and five of them with it."""

import collections
import contextlib
import os
import pathlib
import signal
import time
import unittest

from testbed.network.quorum import IS_LONG, QuorumCase, etcd_of
from testbed.wire import UnixConnection, exchange, expect_status, until

EXAMPLE = pathlib.Path(__file__).parents[2] / "services/examples/work_queue/main.py"
ITEMS, WORKERS = 20_000 if IS_LONG else 2000, 20
# The example with work whose result differs in each run, and a trace of what the store has confirmed.
TRACED = EXAMPLE.read_text().replace("class Run(", "class Example(") + """
class Run(Example):
    def record(self, *words):
        with open(self.data_dir / "trace", "a") as file:
            print(*words, file=file)

    async def work_until_idle(self):
        if (self.data_dir / "begin").exists():
            await super().work_until_idle()

    async def work(self, name, data):
        self.record("ran", name, result := secrets.token_hex(8))
        if (self.data_dir / "hang").exists():
            (self.data_dir / "hang").rename(self.data_dir / "hanging")
            await asyncio.Event().wait()
        return result

    async def write(self, *changes):
        versions = await super().write(*changes)
        if not versions:
            self.record("conflict")
        elif isinstance(changes[0], cluster.Delete):
            self.record("confirmed", changes[1].key.removeprefix("done/"), changes[1].value.get("result"))
        return versions

    @service_method(public=True)
    async def folder(self) -> str:
        self.record("started")
        return str(self.data_dir)
"""


def call(machine, method, **params):
    with contextlib.closing(UnixConnection(str(machine.state / "nodes/8001/run/api.sock"))) as node:
        token = exchange(node, "POST", "/auth/token", {"node_id": "test"}).json["access_token"]
        response = exchange(node, "POST", f"/rpc/work_queue/{method}", {"params": params}, token)
    expect_status(response.status == 200, response.json)
    return response.json["result"]


class WorkQueue(QuorumCase):
    def traced(self, event):
        lines = (line.split() for folder in self.folders.values() for line in (folder / "trace").read_text().splitlines())
        return [tuple(words[1:]) for words in lines if words[0] == event]

    def deploy(self):
        (source := self.hub.home / "work_queue").mkdir()
        (source / "main.py").write_text(TRACED)
        (source / "service.toml").write_text(f"stateful = false\nconfig = {{ workers = {WORKERS // 4}, claim_seconds = 10 }}")
        self.hub.run("deploy", source, "--node", "*", "--yes", "--healthy-for", "0s")
        self.folders = {machine: pathlib.Path(call(machine, "folder")) for machine in self.hubs + self.workers}
        self.assertEqual(len(set(self.folders.values())), 4)

    def results(self, machine):
        found, after = [], ""
        while after is not None:
            page = call(machine, "results", after=after)
            found += [(name, outcome["result"]) for name, outcome in page["results"].items()]
            after = page["next"]
        return found

    def test_each_item_gets_one_result_although_the_writer_dies(self):
        self.start_three("web")
        self.deploy()
        web, names = self.workers[0], [f"{n:05}" for n in range(ITEMS)]
        for first in range(0, ITEMS, 100):
            call(web, "add", items=dict.fromkeys(names[first:first + 100], ""))
        writer = self.writer()
        (self.folders[writer] / "hang").touch()
        (self.folders[writer] / "begin").touch()
        until((self.folders[writer] / "hanging").exists, self.logs)
        for folder in self.folders.values():
            (folder / "begin").touch()
        until(lambda: len(self.traced("confirmed")) > ITEMS // 3, self.logs, 300)

        self.net.unplug(writer.name)  # as in a power cut, no connection is closed
        died_at = time.monotonic()
        os.kill(*etcd_of(writer), signal.SIGKILL)
        writer.stop(signal.SIGKILL)
        self.assertLess(len(self.traced("confirmed")), ITEMS - WORKERS)
        call(web, "add", items={"late": ""})
        away = time.monotonic() - died_at
        survivor = self.others(writer)[0]
        until(lambda: len(self.traced("confirmed")) > ITEMS - 3 * WORKERS or time.sleep(0.5), self.logs, 300)
        until(lambda: survivor.ran_json("store", "ls", "work_queue", "todo/")["entries"] == [], self.logs, 60)

        results, ran, conflicts = self.results(web), self.traced("ran"), len(self.traced("conflict"))
        repeated = [name for name, count in collections.Counter(name for name, _ in ran).items() if count > 1]
        print(f"\n{ITEMS} items, {len(repeated)} repeated, {conflicts} conflicts; the store was away for {away:.1f} s")
        self.assertEqual([name for name, _ in results], [*names, "late"])
        self.assertEqual(set(self.traced("confirmed")) - set(results), set(), "confirmed results are neither lost nor replaced")
        self.assertEqual(set(results) - set(ran), set())
        self.assertTrue(1 <= len(repeated) <= 2 * WORKERS, repeated)
        self.assertLess(conflicts, ITEMS, "most claims succeed")
        if IS_LONG:  # which has the machine to itself
            self.assertLess(away, 8)


if __name__ == "__main__":
    unittest.main()
