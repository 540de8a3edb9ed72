"""What a service on the Node.js SDK asks of a real node: calls, their identity, the store, events and problems."""

import json
import pathlib
import shutil
import unittest

from testbed.local.node import NodeCase
from testbed.wire import until

HOST = pathlib.Path(__file__).resolve().parents[2] / "sdk/node/dist/main.js"
SOURCE = """
import { BaseService, cluster } from 'p2p-admin-service';
const open = { public: true, role: 'viewer' };
export default class Run extends BaseService {
  static methods = { run: open, echo: open, who: open, held: open, take: open, count: { ...open, stream: true },
                     cached: { ...open, cache_ttl: 600 } };
  runs = 0;
  run({ code }) { return eval(`(async () => { const me = this.proxy.js; ${code} })()`); }
  echo({ value }) { return value; }
  who(_, { caller }) { return caller.user; }
  held(_, { caller }) { return new Promise((resolve) => { this.release = () => resolve(caller.user); }); }
  take(event) { this.event = event; }
  cached() { return ++this.runs; }
  *count() { for (let i = 0; i < 300; i++) yield i; }
}
"""


@unittest.skipUnless(shutil.which("node"), "Node.js is not installed")
class Calls(NodeCase):
    settings = f'command = {json.dumps(["node", str(HOST)])}\nevents = {{ "js.sold" = "take" }}\n'
    services = {"js": {"main.mjs": SOURCE, "service.toml": settings}}

    def setUp(self):
        self.user = self.node.wait_call("js/who")

    def js(self, code):
        return self.node.call("js/run", {"code": code})

    def test_a_call_in_flight_outlives_its_method_and_the_next_keeps_the_caller(self):
        self.js("this.release = null; this.work = (async () => [await me.held(), await me.who()])();")
        until(lambda: self.js("return !!this.release"), "the held call")
        first, second = self.js("this.release(); return this.work")
        self.assertEqual((first, second), (self.user, self.user))

    def test_a_call_that_outlives_its_method_keeps_the_deadline(self):
        self.js("await me.run({ code: 'this.work = me.held().catch((error) => error.data.code);' }, { timeout_ms: 2000 })")
        self.assertEqual(self.js("return this.work"), "timeout")

    def test_a_cancelled_method_loses_its_calls_and_cannot_make_more(self):
        inner = "this.work = me.held().catch(() => me.who()).catch((error) => error.data.code); await this.work"
        self.js(f"this.release = null; this.stop = new AbortController(); "
                f"me.run({{ code: '{inner}' }}, {{ signal: this.stop.signal }}).catch(() => null)")
        until(lambda: self.js("return !!this.release"), "the held call")
        self.assertEqual(self.js("this.stop.abort(); return this.work"), "cancelled")

    def test_numbers_keep_their_value(self):
        value = [2**63 - 1, -(2**53) - 1, 1e18, 0.1]
        self.assertEqual(self.node.call("js/echo", {"value": value}), value)
        self.assertIn("result.ratio: NaN", self.node.rpc("js/run", {"code": "return { ratio: 0 / 0 }"}).body.decode())

    def test_streams_and_broadcasts(self):
        read = "const all = []; for await (const i of me.count({}, { stream: true })) all.push(i); return [all, await me.count()]"
        self.assertEqual(self.js(read), [list(range(300))] * 2)
        (answer,) = self.js("return me.echo({ value: 1 }, { all: true, timeout_ms: 20000 })")
        self.assertEqual((answer["success"], answer["result"], answer["error"]), (True, 1, None))
        self.assertIn("quorom", self.js("return me.echo({}, { all: { quorom: 1 } }).catch((error) => error.message)"))

    def test_the_store(self):
        version = self.js("return cluster.store_put(this, 'a', [1], '')")
        self.assertEqual(self.js("return cluster.store_get(this, 'a')"), {"value": [1], "version": version})
        self.assertEqual(self.js("return cluster.store_delete(this, 'a', '').catch((error) => error.code)"), -32008)
        gone, made = self.js("return cluster.store_write(this, [{ op: 'delete', key: 'a' }, { op: 'put', key: 'b', value: 2 }])")
        page = {"entries": [{"key": "b", "value": 2, "version": made}], "next": None}
        found = self.js("return Promise.all([cluster.store_scan(this), cluster.store_keys(this), cluster.epoch(this)])")
        self.assertEqual([gone, *found], ["", page, ["b"], 0])

    def test_events_metrics_and_the_cache(self):
        sent = self.js("await cluster.emit(this, 'sold', 3, { require: ['js'] }); return this.event")
        self.assertEqual(sent, {"name": "js.sold", "data": 3})
        self.assertEqual(self.js("await me.cached(); return me.cached()"), 1)
        self.assertEqual(self.js("this.counter('pears').add(2); this.cache.invalidate('js/cached'); return me.cached()"), 2)
        until(lambda: b"pears" in self.node.get("/metrics").body, "the counter")

    def test_machines_problems_and_runbooks(self):
        self.assertEqual([row["status"] for row in self.js("return cluster.nodes(this)")], ["alive"])
        self.js("await cluster.raise_problem(this, 'disk', 'full')")
        self.assertEqual([self.js("return cluster.clear_problem(this, 'disk')") for _ in range(2)], [True, False])
        for call, code in ("start_runbook(this, 'fix', { key: 'k' })", "forbidden"), ("job(this, 'x', { wait: 1 })", "not_found"):
            self.assertEqual(self.js(f"return cluster.{call}.catch((error) => error.data.code)"), code)


if __name__ == "__main__":
    unittest.main()
