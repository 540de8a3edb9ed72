"""Compares what the customers were told with what the cluster has kept, and with the outages that it has announced."""

import collections
import contextlib
import json
import time

from company import eventually, say

KEPT_RESULTS = 500   # older ones are forgotten once they have been checked, as the queue's users must do


class Ledger:
    def __init__(self, company):
        self.company = company
        self.outages = []   # (streams, start, end)
        self.forgotten, self.reported_lost = set(), set()

    @contextlib.contextmanager
    def outage_of(self, *streams):
        """Their requests may fail during the block, and until they succeed again, which they must do without help."""
        began = time.time()
        yield
        self.company.await_requests()
        self.outages.append((streams, began, time.time()))

    def unexcused_failures(self):
        def is_excused(name, result):
            return any(name in names and start <= result["ended"] <= end for names, start, end in self.outages)

        return [f"{time.ctime(result['began'])} {name}: {result['error']}" for name, stream in self.company.streams.items()
                for result in stream.results if "error" in result and not is_excused(name, result)]

    def open_problems(self):
        latest = {(event["kind"], event.get("code"), event["service"], node): event for event in self.company.chat.values()
                  if event["event"] in ("problem", "resolved") for node in event["nodes"] or [None]}
        return [event["text"] for event in latest.values() if event["event"] == "problem"]

    def receipts(self):
        database = self.company.nodes["db-1"]
        listed = database.run(f"REDISCLI_AUTH=$(cat) redis-cli -e -h {database.address} hkeys receipts",
                              self.company.laptop.read("/root/redis.password"))
        return set(map(int, listed.out.split()))

    def check_orders(self):
        orders = [value["order"] for value in self.company.streams["orders"].values()]
        assert len(orders) == len(set(orders)), "the number of an order was given out twice"
        missing = lambda: sorted(set(orders) - self.receipts())
        eventually(lambda: f"receipts for the orders {missing()}", lambda: not missing())

    def finished_items(self):
        results, after = {}, ""
        while after is not None:
            page = self.company.ask(f"call work_queue.results 'after:={json.dumps(after)}'")
            results.update(page["results"])
            after = page["next"]
        assert all(each == {"result": 3} for each in results.values()), results
        return set(results)

    def check_items(self):
        confirmed = set(self.company.streams["items"].values()) - self.forgotten - self.reported_lost
        missing = lambda: sorted(confirmed - self.finished_items())
        eventually(lambda: f"results for the items {missing()}", lambda: not missing())
        old = sorted(confirmed)[:-KEPT_RESULTS]
        for first in range(0, len(old), 256):
            self.company.ask(f"call work_queue.forget 'names:={json.dumps(old[first:first + 256])}'")
        self.forgotten.update(old)

    def check_recovery(self):
        """The cluster is healthy, has said so, and has every confirmed write."""
        self.company.await_requests()
        self.company.await_health()
        if "orders" in self.company.streams:
            self.check_orders()
            self.check_items()
        eventually(lambda: f"the end of {self.open_problems()}", lambda: not self.open_problems())

    def report(self, title, since):
        say(f"== {title}: {time.time() - since:.0f} s")
        for name, stream in self.company.streams.items():
            results = stream.since(since)
            errors = collections.Counter(result["error"] for result in results if "error" in result)
            longest = max((result["ended"] - result["began"] for result in results), default=0)
            say(f"   {name}: {len(results)} requests, {errors.total()} failed, the longest took {longest:.1f} s")
            for error, count in errors.most_common():
                say(f"     {count} x {error}")
        for event in self.company.chat.values(since):
            say(f"   chat at {event['time'][11:19]}: {event['event']}: {event['text']}")
