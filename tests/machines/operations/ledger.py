"""Compares what the customers were told with what the cluster has kept, and with the outages that it has announced."""

import collections
import contextlib
import itertools
import json
import math
import time

from company import eventually, say

KEPT_RESULTS = 500   # older ones are forgotten once they have been checked, as the queue's users must do
# The streams that write, and what identifies a write in a response. The id of a note is used again after a restore.
WRITES = {"orders": lambda value: value["order"], "items": lambda value: value, "notes": lambda value: value["text"]}
COLUMNS = "requests sent", "failed", "failed unannounced", "writes confirmed", "lost", "lost unannounced"


class Ledger:
    def __init__(self, company):
        self.company = company
        self.outages = []   # (streams, start, end)
        self.forgotten = set()
        self.reported_lost = {name: set() for name in WRITES}   # by a restore that warns of it
        self.missing = {name: set() for name in WRITES}   # other writes that the latest check has not found

    @contextlib.contextmanager
    def outage_of(self, *streams):
        """Their requests may fail during the block, and until they succeed again, which they must do without help."""
        began = time.time()
        yield
        self.company.await_requests()
        self.outages.append((streams, began, time.time()))

    def is_unexcused(self, name, result):
        return "error" in result and not any(name in names and start <= result["ended"] <= end
                                             for names, start, end in self.outages)

    def unexcused_failures(self):
        return [f"{time.ctime(result['began'])} {name}: {result['error']}" for name, stream in self.company.streams.items()
                for result in stream.results if self.is_unexcused(name, result)]

    def confirmed(self, name, begun_before=math.inf):
        return {WRITES[name](result["value"]) for result in self.company.streams[name].since(0)
                if "value" in result and result["began"] < begun_before}

    def await_writes(self, name, confirmed, find):
        """Waits until the result of `find` has them all."""
        def has_all():
            self.missing[name] = confirmed - self.reported_lost[name] - find()
            return not self.missing[name]

        eventually(lambda: f"the {name} {sorted(self.missing[name])}", has_all)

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
        self.await_writes("orders", set(orders), self.receipts)

    def finished_items(self):
        results, after = {}, ""
        while after is not None:
            page = self.company.ask(f"call work_queue.results 'after:={json.dumps(after)}'")
            results.update(page["results"])
            after = page["next"]
        assert all(each == {"result": 3} for each in results.values()), results
        return set(results)

    def check_items(self):
        confirmed = self.confirmed("items") - self.forgotten - self.reported_lost["items"]
        self.await_writes("items", confirmed, self.finished_items)
        old = sorted(confirmed)[:-KEPT_RESULTS]
        for first in range(0, len(old), 256):
            self.company.ask(f"call work_queue.forget 'names:={json.dumps(old[first:first + 256])}'")
        self.forgotten.update(old)

    def stored_notes(self):
        return set(self.company.query("SELECT text FROM notes_note"))

    def check_notes(self):
        """They must be in PostgreSQL at once, and the worker must then count their words."""
        confirmed = self.confirmed("notes")
        self.missing["notes"] = confirmed - self.reported_lost["notes"] - self.stored_notes()
        assert not self.missing["notes"], f"confirmed notes are missing: {sorted(self.missing['notes'])}"
        uncounted = lambda: confirmed.intersection(self.company.query("SELECT text FROM notes_note WHERE words IS NULL"))
        eventually(lambda: f"the worker to count the words of {sorted(uncounted())}", lambda: not uncounted())

    def check_recovery(self):
        """The cluster is healthy, has said so, and has every confirmed write."""
        self.company.await_requests()
        self.company.await_health()
        if "orders" in self.company.streams:
            self.check_orders()
            self.check_items()
        if "notes" in self.company.streams:
            self.check_notes()
        eventually(lambda: f"the end of {self.open_problems()}", lambda: not self.open_problems())

    def count(self, names, start, end):
        """The COLUMNS for the requests of these streams that began in that time."""
        counts = [0] * len(COLUMNS)
        for name in names:
            for result in self.company.streams[name].since(start):
                if result["began"] >= end:
                    break
                is_write = name in WRITES and "value" in result
                is_missing = is_write and WRITES[name](result["value"]) in self.missing[name]
                is_lost = is_missing or (is_write and WRITES[name](result["value"]) in self.reported_lost[name])
                facts = True, "error" in result, self.is_unexcused(name, result), is_write, is_lost, is_missing
                counts = [count + fact for count, fact in zip(counts, facts, strict=True)]
        return counts

    def print_counts(self, starts, end):
        """`starts` has the title and the start of each step. A lost write counts for the step in which it was confirmed."""
        def print_row(title, names, start, end):
            print_cells(title, [round(end - start), *self.count(names, start, end)])

        def print_cells(title, cells):
            print(f"{title:46}", *(f"{cell:>{len(head)}}" for cell, head in zip(cells, heads)), sep="  ", flush=True)

        heads, streams, began = ("seconds", *COLUMNS), self.company.streams, starts[0][1]
        print_cells("the hour's counts", heads)
        for (title, start), (_, next_start) in itertools.pairwise([*starts, ("", end)]):
            print_row(title, streams, start, next_start)
        for name in streams:
            print_row(f"all {name}", [name], began, end)
        print_row("total", streams, began, end)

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
