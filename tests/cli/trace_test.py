"""The command trace, with a server that responds as GET /traces does."""

import unittest
from urllib.parse import parse_qs, urlsplit

from session import StubNode, problem, run
from testbed.local.node import Folders, main

ID = "4bf92f3577b34da6a3ce929d0e0e4736"


def span(number, parent, method, node, outcome="ok"):
    return {"trace_id": ID, "span_id": f"s{number}", "parent_id": parent, "method": method, "node_id": node, "ran_on": node,
            "caller": "user:ann", "outcome": outcome, "duration_ms": 10 - number,
            "started_at": f"2026-11-22T05:52:35.60{number}Z"}


SPANS = [span(1, None, "shop/order", "web-1"), span(2, "s1", "stock/take", "db-1", "timeout")]


def answer(method, path, body):
    place = urlsplit(path).path
    if place == "/traces":
        return 200, {"traces": SPANS[:1], "total": 3, "next_cursor": None}
    if place == "/traces/" + ID:
        return 200, {"trace_id": ID, "spans": SPANS}
    return 404, problem("not_found", 404, "no trace of this id")


class Traces(unittest.TestCase):
    def setUp(self):
        self.folders = Folders()
        self.addCleanup(self.folders.close)
        self.node = self.enterContext(StubNode(answer))

    def cli(self, *words):
        return run(self.folders, "trace", *words, "--coord", self.node.at)

    def test_the_list_is_filtered(self):
        done = self.cli("--slow", "100ms", "--errors", "--method", "shop.order", "--limit", "5")
        self.assertEqual(done.code, 0, done)
        self.assertEqual(parse_qs(urlsplit(self.node.seen[-1][1]).query),
                         {"limit": ["5"], "slow": ["100ms"], "errors": ["1"], "method": ["shop/order"]})
        self.assertRegex(done.lines[1], rf"^{ID}  shop\.order +web-1 +ok +9\.0 ms ")
        self.assertEqual(done.lines[-1], "1 of 3 calls")
        self.assertEqual(self.cli("-o", "name").out, ID + "\n")

    def test_one_call_is_shown_as_a_tree(self):
        done = self.cli(ID)
        self.assertRegex(done.lines[1], r"^shop\.order +web-1 +web-1 +ok +0\.0 ms +9\.0 ms$")
        self.assertRegex(done.lines[2], r"^  stock\.take +db-1 +db-1 +timeout +1\.0 ms +8\.0 ms$")
        self.assertEqual(done.lines[-1], "2 calls on 2 nodes")
        self.assertEqual(self.cli(ID, "-o", "json").json, {"trace_id": ID, "spans": SPANS})

    def test_an_unknown_trace_exits_with_5(self):
        self.assertEqual(self.cli("abc").code, 5)


if __name__ == "__main__":
    main()
