"""A large store in pages: for a service on a worker, over HTTP, and on the command line."""

import contextlib
import random
import threading
import unittest

from testbed.network.machines import NetworkCase, cluster
from testbed.network.store_kit import POOL, allow_conversion, ask, deploy, forbid_conversion, is_converted, saved
from testbed.wire import UnixConnection, exchange, until


class Pages(NetworkCase):
    def get(self, path):
        with contextlib.closing(UnixConnection(str(self.hub.state / "nodes/8001/run/api.sock"))) as node:
            return exchange(node, "GET", path, None, self.hub.run("token", "issue", "--role", "admin", "-q").strip())

    def fullness(self):
        row, = self.hub.json("store", "ls")["stores"]
        return row["keys"], row["max_bytes"], row["used_percent"]

    def check_paging_during_writes(self, count):
        """Other keys come and go between the untouched ones, in pairs that a page must show whole."""
        ask(self.web, "fill", "row/", count, 10)
        untouched, chance, stop = [f"row/{n:06}" for n in range(count)], random.Random(1), threading.Event()

        def change(keys, op):
            value = [0] * (op == "put")
            self.assertIsInstance(ask(self.web, "store_write", [(op, key + end, *value) for key in keys for end in "ab"]), list)

        def churn():
            while not stop.is_set():
                change(chance.sample(untouched, 100), chance.choice(("put", "delete")))
        change(untouched[:100], "put")
        writer, seen, after = POOL.submit(churn), [], ""
        try:
            while after is not None:
                entries, after = ask(self.web, "store_scan", "row/", after, 37)
                versions = {key: version for key, _, version in entries}
                for key, _, version in entries[1:-1]:
                    if key[-1] in "ab":
                        self.assertEqual([versions.get(key[:-1] + end) for end in "ab"], [version] * 2)
                seen += [key for key, *_ in entries]
                change([seen[-1].rstrip("ab")], "delete")  # often the key at which the next page begins
        finally:
            stop.set()
            writer.result()
        self.assertEqual(seen, sorted(set(seen)))
        self.assertEqual([key for key in seen if key[-1].isdigit()], untouched)
        self.assertGreater(len(seen), count)
        self.hub.run("store", "rm", "notes", "--yes")

    def check_routes(self, prefix):
        for path in ("/stores/notes", "/stores/notes/values"):
            refused = self.get(path)
            self.assertEqual((refused.status, refused.json["reason"]), (422, "needs_paging"))
            page = self.get(path + "?limit=2").json
            self.assertEqual((len(page["entries"]), page["next"]), (2, prefix + "000001"))
            self.assertEqual(self.get(path + "?after=z").json["entries"], [])
            for query, status in (("limit=0", 400), ("limit=257", 400), ("after=%0A", 422)):
                self.assertEqual(self.get(f"{path}?{query}").status, status)
        self.assertEqual(self.get("/stores/notes/values?key=a&limit=1").status, 422)

    def check_full_store(self):
        prefix = "a&é+%/"
        for start in range(0, 50_000, 5000):  # one call could exceed its deadline under a sanitizer
            self.assertEqual(ask(self.web, "fill", prefix, start + 5000, 620, start), start + 5000)
        self.assertEqual(self.fullness(), (50_000, 32 << 20, 100))
        values = {key: value for key, (_, value) in saved(self.hub).items()}
        self.assertTrue(self.hub.json("store", "get", "notes") == values)
        self.assertTrue(self.hub.run("store", "ls", "notes", "-o", "name").split() == list(values))
        self.assertEqual(len(self.hub.json("store", "ls", "notes", prefix + "04")["entries"]), 10_000)
        self.check_routes(prefix)
        self.assertEqual(self.hub.json("store", "rm", "notes", "--yes")["removed"], 50_000)
        self.assertEqual(saved(self.hub), {})

    def test_pages_hold_every_key_once_in_both_forms_of_a_store(self):
        net = self.enterContext(cluster("hub", "web"))
        self.hub, self.web = net["hub"], net["web"]
        forbid_conversion(self.hub)
        deploy(self.hub, "--node", "web")
        self.check_paging_during_writes(300)
        ask(self.web, "fill", "half", 1, 128 << 10)
        self.assertEqual(self.fullness(), (1, 256 << 10, 50))
        allow_conversion(self.hub)
        until(lambda: is_converted(self.hub), self.hub.text)
        self.check_paging_during_writes(2000)
        self.check_full_store()


if __name__ == "__main__":
    unittest.main()
