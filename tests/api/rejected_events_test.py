"""Events that a subscriber rejects are logged without their data, counted, and reported as a problem."""

import json
import pathlib
import shutil
import unittest

from testbed.local import node as harness
from testbed.local.cluster_kit import ClusterCase
from testbed.wire import until

SHOP = """
from service_framework import BaseService, cluster, service_method

class Run(BaseService):
    @service_method(public=True)
    async def sell(self, data, times: int = 1) -> dict:
        for _ in range(times):
            sent = await cluster.emit(self, "sold", data)
        return {one.service: one.error and one.error.data["code"] for one in sent}
"""
PYTHON = """
from dataclasses import dataclass, field
from service_framework import BaseService, Errc, RpcError, service_method

@dataclass
class Sale:
    item: str
    counts: dict[str, int] = field(default_factory=dict)

class Run(BaseService):
    @service_method(public=True)
    async def on_sold(self, name: str, data: Sale) -> None:
        if data.item != "tea":
            raise RpcError(Errc.unavailable, "no " + data.item)
"""
NODEJS = """
import { BaseService, takes } from 'p2p-admin-service';
const sale = takes({ item: { type: 'string' } }, 'item');
export default class Run extends BaseService {
  static methods = { on_sold: { public: true, params: takes({ name: { type: 'string' }, data: sale }) } };
  on_sold() {}
}
"""
NODEJS_HOST = pathlib.Path(__file__).resolve().parents[2] / "sdk/node/dist/main.js"
SETTINGS = 'events = { "shop.sold" = "on_sold" }\n'
PRIVATE = "zq7private"


class RejectedEvents(ClusterCase):
    def start(self, billing: dict[str, str] | None = None) -> None:
        self.folders.put("shop", {"main.py": SHOP})
        self.folders.put("billing", billing or {"main.py": PYTHON, "service.toml": SETTINGS})
        self.node = self.coordinator()
        self.node.wait_call("shop/sell", {"data": {"item": "tea"}}, {"billing": None})
        until(lambda: "billing/on_sold" in str(self.node.get("/methods").json), "it is in the catalogue", 30)

    def problems(self) -> list[tuple[str, str]]:
        rows = self.node.get("/cluster/problems").json["summary"]
        return [(row["severity"], row["text"]) for row in rows if row["kind"] == "event"]

    def lines(self) -> list[str]:
        return [line for line in self.node.log().splitlines() if "event shop.sold: billing.on_sold" in line]

    def test_a_renamed_field_is_logged_once_and_is_a_problem_until_an_event_arrives(self) -> None:
        self.start()
        wrong = {"data": {"item": 7}}
        self.assertEqual(self.node.call("shop/sell", {**wrong, "times": 2}), {"billing": "invalid_params"})
        self.assertEqual(self.problems(), [])
        self.node.call("shop/sell", {"data": {"article": "tea"}, "times": 498})
        self.assertEqual(self.problems(), [("problem", "billing keeps rejecting events: shop.sold (invalid_params)")])
        self.assertEqual(self.node.metric("p2p_event_deliveries_total", subscriber="billing", outcome="rejected"), 500)
        self.node.call("shop/sell", {"data": {"item": "tea"}})
        self.assertEqual(self.problems(), [])
        self.node.stop()
        first, rest = self.lines()
        self.assertRegex(first, f"WARN.*failed on {self.node.id}: invalid_params at data.item")
        self.assertIn("499 such events since the last report", rest)

    def test_the_data_stays_out_of_the_report_and_a_removal_ends_the_problem(self) -> None:
        self.start()
        self.node.call("shop/sell", {"data": {"item": "tea", "counts": {PRIVATE: PRIVATE}}})
        self.node.call("shop/sell", {"data": {"item": PRIVATE}, "times": 3})
        self.assertEqual(self.problems(), [("problem", "billing keeps rejecting events: shop.sold (unavailable)")])
        shutil.rmtree(self.folders.services / "billing")
        until(lambda: not self.problems() and len(self.lines()) == 2, self.node.log, 60)
        self.assertEqual(self.node.call("shop/sell", {"data": None}), {})
        self.assertIn("invalid_params at data.counts.*", self.lines()[0])
        self.assertNotIn(PRIVATE, "".join(self.lines()))

    @unittest.skipUnless(shutil.which("node"), "Node.js is not installed")
    def test_a_subscriber_in_nodejs_is_reported_in_the_same_way(self) -> None:
        self.start({"main.mjs": NODEJS, "service.toml": f"command = {json.dumps(['node', str(NODEJS_HOST)])}\n{SETTINGS}"})
        self.node.call("shop/sell", {"data": {"item": 7}, "times": 3})
        self.assertEqual(self.problems(), [("problem", "billing keeps rejecting events: shop.sold (invalid_params)")])
        self.node.wait_log("invalid_params at data.item")


if __name__ == "__main__":
    harness.main()
