"""The example in Node.js, without a node: what its README says, and what conformance.py does not check."""

import pathlib
import shutil
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
from fake_node import FakeNode

EXAMPLE = pathlib.Path(__file__).parents[2] / "services/examples/node_clock"
HOST = ["node", EXAMPLE / "host.js"]
KEEPS = """
module.exports = class Run {
  static methods = { look: {} };
  take_over(state) { this.state = state; }
  initialize() { if (this.config.broken) throw new Error('no such thing'); }
  config_changed({ interval }) { if (interval < 0) throw new Error('interval: is negative'); }
  look() { return [this.state, this.config, this.node.node]; }
  cleanup() { console.warn('cleans up'); }
  hand_over() { return { number: 8 }; }
};
"""
NAMES = """
module.exports = class Run {
  static methods = { node: {}, look: {} };
  config = { a: 1 };
  look = 'data';
  get proxy() { return 'its own'; }
  node() { return 'mine'; }
  look() { return [this.proxy, this.config]; }
};
"""


@unittest.skipIf(shutil.which("node") is None, "there is no Node.js")
class Host(unittest.TestCase):
    def start(self, folder=EXAMPLE):
        node = FakeNode(folder, HOST)
        self.addCleanup(node.close)
        return node

    def keeping(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        pathlib.Path(folder.name, "main.js").write_text(KEEPS, encoding="utf-8")
        return folder.name


class Clock(Host):
    def test_it_returns_the_time_in_a_time_zone(self):
        node = self.start()
        node.welcome()
        self.assertRegex(node.call("get_time")["time"], r"^20\d\d-\d\d-\d\d \d\d:\d\d:\d\d$")
        self.assertEqual(node.call("get_time", {"zone": "Asia/Tokyo"})["zone"], "Asia/Tokyo")
        error = node.answer(node.invoke("get_time", {"zone": "Mars"}))["error"]
        self.assertEqual(error["code"], -32602)
        self.assertEqual(error["message"], "zone: unknown time zone Mars; use a name such as Europe/Berlin")

    def test_the_countdown_ends_when_its_reader_leaves(self):
        node = self.start()
        node.welcome()
        asked = node.invoke("countdown", {"from": 500})
        self.assertEqual(node.items(asked, 2), [500, 499])
        node.tell("$/cancel", id=asked, reason="caller")
        self.assertEqual(node.answer(asked)["error"]["code"], -32010)

    def test_it_calls_the_coordinator_for_its_caller_and_its_output_is_logged(self):
        node = self.start()
        node.welcome()
        asked = node.invoke("compare")
        line = node.heard("log")["params"]
        self.assertEqual(line, {"level": "info", "message": "tester asked for the time", "parent": asked})
        call = node.heard("call")
        wanted = {"service": "system", "method": "ping", "target": "coordinator", "args": {}, "parent": asked}
        self.assertEqual(call["params"], wanted)
        node.reply(call, result={"pong": True, "node_id": "web-1", "timestamp": "2025-01-31T12:00:01.250Z"})
        answer = node.answer(asked)["result"]
        self.assertEqual((answer["asked_by"], answer["coordinator"]), ("tester", "web-1"))
        self.assertGreater(answer["ahead_ms"], 0)


class Life(Host):
    def test_state_and_settings_are_handed_over(self):
        node = self.start(self.keeping())
        node.welcome(state={"number": 7}, config={"interval": 1})
        self.assertEqual(node.call("look"), [{"number": 7}, {"interval": 1}, "web-1"])
        refused = node.answer(node.ask("config", {"config": {"interval": -1}}))
        self.assertEqual(refused["error"]["message"], "interval: is negative")
        self.assertEqual(node.call("look")[1], {"interval": 1})
        node.answer(node.ask("config", {"config": {"interval": 2}}))
        self.assertEqual(node.call("look")[1], {"interval": 2})
        self.assertEqual(node.answer(node.ask("shutdown", {"grace_ms": 1000}))["result"], {"state": {"number": 8}})
        self.assertEqual(node.heard("log")["params"]["level"], "warn")
        self.assertEqual(node.exit_code(), 0)

    def test_a_service_may_use_the_names_of_the_host(self):
        folder = self.keeping()
        pathlib.Path(folder, "main.js").write_text(NAMES, encoding="utf-8")
        node = self.start(folder)
        node.welcome(config={})
        self.assertEqual([node.call("node"), node.call("look")], ["mine", ["its own", {"a": 1}]])

    def test_a_service_that_cannot_start_reports_the_reason(self):
        node = self.start(self.keeping())
        with self.assertRaisesRegex(AssertionError, "no such thing"):
            node.welcome(config={"broken": True})
        node.ended()
        self.assertEqual(node.exit_code(), 1)


if __name__ == "__main__":
    unittest.main()
