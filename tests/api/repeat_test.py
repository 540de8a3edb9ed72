"""What clients may repeat: a method that will be there again is 503 and not 404, and a write that was refused has not run."""

import collections
import concurrent.futures
import itertools
import os
import signal
import threading

from testbed.local import node as harness
from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.wire import free_ports, until

# Each run of `write` leaves a line in a file, before anything can interrupt it.
BOOKS = """#include <fcntl.h>
#include <unistd.h>
#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  SERVICE_METHOD(write, (file, line, pause = 5), public = true, role = "viewer");
  Task<std::string> write(std::string file, std::string line, int pause) {
    const int to = ::open(file.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    line += '\\n';
    const bool written = ::write(to, line.data(), line.size()) == static_cast<ssize_t>(line.size());
    ::close(to);
    co_await sleep(Duration{pause * 1'000'000LL});
    co_return written ? "written" : "failed";
  }
};
EXPORT_SERVICE(Run)
"""
# The same in a process of its own.
PAGES = """
import asyncio
import os

from service_framework import BaseService, service_method


class Run(BaseService):
    @service_method(public=True, role="viewer")
    async def write(self, file: str, line: str, pause: int = 5) -> str:
        with open(file, "a", encoding="utf-8") as to:
            to.write(line + "\\n")
        await asyncio.sleep(pause / 1000)
        return "written"

    @service_method(public=True, role="viewer")
    async def pid(self) -> int:
        return os.getpid()
"""


class Repeat(ClusterCase):
    env = QUICK

    def setUp(self):
        super().setUp()
        self.folders.supply("books", BOOKS)
        self.folders.put("pages", {"main.py": PAGES, "ui/index.html": "<h1>Pages</h1>"})
        self.file = str(self.folders.path / "written")
        self.numbers = itertools.count()

    def first_node(self):
        """It has no service of its own but `system`."""
        (self.folders.path / "none").mkdir(exist_ok=True)
        folders = ["--state-dir", self.folders.state, "--services-dir", self.folders.path / "none"]
        return self.coordinator("--port", free_ports(1)[0], *folders, flags=False, port=None)

    def write(self, node, service="books", **more):
        return node.rpc(f"{service}/write", {"file": self.file, "line": str(next(self.numbers)), **more})

    def wait_written(self, node, service="books"):
        until(lambda: self.write(node, service).status == 200, lambda: f"{self.write(node, service)}", 90)

    def assertComesBack(self, answer):
        self.assertEqual((answer.status, answer.code), (503, "unavailable"), answer)
        self.assertIn("retry-after", answer.headers)

    def test_a_method_whose_only_node_restarts_is_unavailable_and_not_unknown(self):
        first = self.first_node()
        other = self.worker(first, port=free_ports(1)[0])
        self.wait_written(first)
        self.wait_written(first, "pages")
        self.assertEqual(first.get("/ui/services/pages/").status, 200)
        other.stop()
        self.wait_status(first, other, "left")
        refused = self.write(first)
        self.assertComesBack(refused)
        self.assertIn(f"{other.id} offered it until", refused.json["error"]["message"])
        self.assertIs(refused.json["error"]["data"]["sent"], False)
        self.assertComesBack(first.get("/methods/books/write"))
        self.assertComesBack(first.get("/ui/services/pages/"))
        batch = [{"jsonrpc": "2.0", "method": name, "id": 1} for name in ("books.write", "books.nope")]
        codes = [one["error"]["data"]["code"] for one in first.post("/rpc", batch).json]
        self.assertEqual(codes, ["unavailable", "service_not_found"])
        self.assertEqual(first.get("/ui/services/nope/").status, 404)
        other.start()
        self.wait_written(first)

    def test_a_node_that_has_just_started_does_not_call_the_methods_of_others_unknown(self):
        first = self.first_node()
        other = self.worker(first)
        self.wait_written(first)
        self.wait_remembers(first, other)
        first.stop()
        first.start()
        answers = []
        until(lambda: answers.append(self.write(first)) or answers[-1].status == 200, lambda: f"{answers[-1]}", 60)
        for answer in answers[:-1]:
            self.assertComesBack(answer)
        self.assertEqual(first.rpc("books/nope").status, 404)

    def test_a_coordinator_that_is_back_before_its_worker_awaits_its_methods(self):
        first = self.first_node()
        other = self.worker(first)
        self.wait_written(first)
        self.wait_remembers(first, other)
        later = self.worker(first)
        self.wait_remembers(first, later)
        later.stop()
        other.stop()
        first.stop()
        first.start()
        for _ in range(2):  # each waits a second, by when the worker's address has been tried
            self.assertComesBack(self.write(first))

    def test_an_overloaded_node_is_not_unreachable(self):
        first = self.first_node()
        self.worker(first, env={"P2P_CALL_MAX_IN_FLIGHT": "8"})
        self.wait_written(first)
        with concurrent.futures.ThreadPoolExecutor(60) as clients:
            answers = list(clients.map(lambda _: self.write(first, pause=500), range(240)))
        kinds = collections.Counter((answer.status, answer.code) for answer in answers)
        self.assertEqual(set(kinds), {(200, None), (503, "overloaded")}, kinds)
        for answer in answers:
            if answer.status == 503:
                self.assertIn("retry-after", answer.headers)
                self.assertIs(answer.json["error"]["data"]["sent"], False)

    def test_a_refused_write_has_not_run_and_one_that_succeeded_ran_once(self):
        first = self.first_node()
        few = {"P2P_CALL_MAX_IN_FLIGHT": "16"}
        others = [self.worker(first, port=port, env=few) for port in free_ports(2)]
        for service in ("books", "pages"):
            self.wait_written(first, service)
        self.file += "-in-turmoil"
        ended = threading.Event()
        answers = {}

        def client(service):
            while not ended.is_set():
                line = str(next(self.numbers))
                params = {"file": self.file, "line": line, "pause": 20}
                answers[line] = first.rpc(f"{service}/write", params, timeout=60)

        with concurrent.futures.ThreadPoolExecutor(48) as clients:
            running = [clients.submit(client, service) for service in ("books", "pages") * 24]
            try:
                for other in others:
                    self.disturb(first, other, lambda: len(answers))
            finally:
                ended.set()
            for one in running:
                one.result(90)
        with open(self.file, encoding="utf-8") as file:
            runs = collections.Counter(file.read().split())
        kinds = collections.Counter()
        for line, answer in answers.items():
            data = {} if answer.status == 200 else answer.json["error"]["data"]
            kinds[answer.status, data.get("code"), data.get("sent")] += 1
            if answer.status == 200:
                self.assertEqual(runs[line], 1, answer)
            elif data["sent"]:
                self.assertLessEqual(runs[line], 1, answer)
            else:
                self.assertEqual(runs[line], 0, answer)
        self.assertGreater(len(answers), 1000, kinds)
        self.assertGreater(sum(count for kind, count in kinds.items() if kind[0] == 503), 100, kinds)
        self.assertFalse([kind for kind in kinds if kind[0] == 404], kinds)

    def disturb(self, first, other, answered):
        """A drain, reloads, a process that dies, a stop and a crash. Between them calls run for a while."""

        def some_calls():
            before = answered()
            until(lambda: answered() > before + 100, "calls are answered", 60)

        some_calls()
        self.assertEqual(other.post(f"/admin/nodes/{other.id}/drain").status, 200)
        some_calls()
        self.assertEqual(other.post(f"/admin/nodes/{other.id}/resume").status, 200)
        for service in ("books", "pages"):
            other.post(f"/admin/services/{service}/reload", role="operator")
            some_calls()
        pid = until(lambda: other.rpc("pages/pid", target="local").json["result"], "the process is known", 60)
        os.kill(pid, signal.SIGKILL)
        some_calls()
        other.stop()
        some_calls()
        other.start()
        other.wait_ready()
        some_calls()
        self.kill(other)
        some_calls()
        other.start()
        other.wait_ready()


if __name__ == "__main__":
    harness.main()
