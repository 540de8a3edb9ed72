"""Background work that stops is logged and shown by `status`, and a service can wait in a debugger."""

import concurrent.futures
import json
import re
import subprocess
import time
import unittest

import nodejs
from testbed.local.node import Node, run_program
from testbed.wire import LOOP, read_line, until

# Both move their clock on by an hour, so that the test need not wait for the timer.
PYTHON = """
import asyncio, time
from service_framework import BaseService, service_method

class Run(BaseService):
    async def initialize(self):
        self.repaired = asyncio.Event()
        self.every(1, self.scan)
        self.spawn(self.consume())
        await asyncio.sleep(0)
        monotonic = time.monotonic
        time.monotonic = lambda: monotonic() + 3600

    async def scan(self):
        await self.repaired.wait()

    async def consume(self):
        if not self.repaired.is_set():
            raise asyncio.CancelledError()

    @service_method(public=True)
    async def repair(self):
        self.repaired.set()
        await self.spawn(self.consume())
"""
JAVASCRIPT = """
const { BaseService } = require('p2p-admin-service');
module.exports = class Run extends BaseService {
  static methods = { repair: { public: true } };
  repaired = new Promise((resolve) => { this.release = resolve; });
  async initialize() {
    this.every(1, this.scan);
    this.spawn(this.consume);
    await this.sleep(0);
    const { uptime } = process;
    process.uptime = () => uptime() + 3600;
  }
  scan() { return this.repaired; }
  consume() { return this.works || this.proxy.system.missing(); }
  repair() { this.works = true; this.release(); return this.spawn(this.consume).done; }
};
"""
RESTARTED_PYTHON = """
import asyncio
from service_framework import BaseService, service_method

class Run(BaseService):
    async def initialize(self):
        self.spawn(self.consume(None))

    async def consume(self, queue):
        await queue.get()

    @service_method(public=True)
    async def restart(self):
        self.spawn(self.consume(asyncio.Queue()))
"""
RESTARTED_JAVASCRIPT = """
const { BaseService } = require('p2p-admin-service');
module.exports = class Run extends BaseService {
  static methods = { restart: { public: true } };
  initialize() { this.spawn(this.consume); }
  consume() { return this.sleep(this.seconds); }
  restart() { this.seconds = 3600; this.spawn(this.consume); }
};
"""
CPP = """
#include <p2p/service.hpp>
struct Run : p2p::BaseService {
  p2p::Task<> initialize() override {
    spawn("consume", []() -> p2p::Task<> { throw p2p::Error(p2p::Errc::unavailable, "no queue"); co_return; });
    co_return;
  }
};
EXPORT_SERVICE(Run)
"""
BREAKPOINT = """
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True, timeout=TIMEOUT)
    async def price(self):
        amount = 1
        breakpoint()
        return amount
"""


class Case(unittest.TestCase):
    def start(self, files):
        self.node = Node(services={"shop": files})
        self.addCleanup(self.node.close)

    def cli(self, *words):
        return run_program(self.node.folders, *words, "--coord", f"{LOOP}:{self.node.port}")


class StoppedWork(Case):
    def wait_listed(self, problems, warnings):
        def listed():
            status = json.loads(self.cli("status", "-o", "json")[1])
            return [re.findall(r"the \w+ \w+ (?:is overdue|has crashed)", str([row[kind] for row in status[kind + "s"]]))
                    for kind in ("problem", "warning")]

        until(lambda: listed() == [problems, warnings], lambda: f"{problems, warnings}, not {listed()}", 45)

    def check_a_task_that_keeps_running_replaces_the_crashed_one(self):
        self.wait_listed(["the task consume has crashed"], [])
        self.node.call("shop/restart")
        self.wait_listed([], [])

    def check_reported_until_repaired(self):
        self.wait_listed(["the task consume has crashed"], ["the timer scan is overdue"])
        self.node.call("shop/repair")
        self.wait_listed([], [])
        self.assertEqual([self.node.log().count(text) for text in ("scan is overdue", "background task failed")], [1, 1])

    def test_python(self):
        self.start({"main.py": PYTHON})
        self.check_reported_until_repaired()

    @nodejs.needed
    def test_nodejs_which_also_names_the_failed_call(self):
        self.start({"main.js": JAVASCRIPT, "service.toml": 'nodejs = "node"'})
        self.check_reported_until_repaired()
        self.assertRegex(self.node.log(), rf"in the call of system.missing on {self.node.id}.*\n.*main.js:14:")

    def test_cpp_in_its_own_process(self):
        self.start({"main.cpp": CPP, "service.toml": 'isolation = "process"'})
        self.wait_listed(["the task consume has crashed"], [])

    def test_python_starts_its_task_again(self):
        self.start({"main.py": RESTARTED_PYTHON})
        self.check_a_task_that_keeps_running_replaces_the_crashed_one()

    @nodejs.needed
    def test_nodejs_starts_its_task_again(self):
        self.start({"main.js": RESTARTED_JAVASCRIPT, "service.toml": 'nodejs = "node"'})
        self.check_a_task_that_keeps_running_replaces_the_crashed_one()


class Debugger(Case):
    def test_a_breakpoint_without_a_terminal_says_how_to_get_one(self):
        self.start({"main.py": BREAKPOINT.replace("TIMEOUT", "30")})
        self.node.wait_call("shop/health_check")
        self.assertIn('start = "debug"', self.cli("call", "shop.price")[2])

    def test_a_call_waits_in_pdb_beyond_its_timeout(self):
        self.start({"main.py": BREAKPOINT.replace("TIMEOUT", "0.1"), "service.toml": 'start = "debug"'})
        script = until(lambda: re.search(r"run (\S+/shop\.sh)", self.node.log()), "the script")[1]
        for _ in range(2):  # the second start comes before the node expects it
            self.debug_a_call(script)

    def debug_a_call(self, script):
        host = self.enterContext(subprocess.Popen([script], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.addCleanup(host.kill)
        self.node.wait_call("shop/health_check")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            call = pool.submit(self.cli, "call", "shop.price")
            self.assertIn("price()", read_line(host.stdout.fileno(), 30))
            time.sleep(0.5)
            print("!amount = 42\ncontinue", file=host.stdin, flush=True)
        self.assertEqual(call.result()[:2], (0, "42\n"))
        host.kill()
        self.node.wait_service("shop", lambda entry: entry["status"] != "running")


if __name__ == "__main__":
    unittest.main()
