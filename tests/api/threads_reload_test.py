"""Reloads of a service that is called on all loops of a node."""

import http.client
import pathlib
import threading

from testbed.local import node as harness
from testbed.local.node import PROGRAM, NodeCase, in_background, replace
from testbed.wire import LOOP, exchange, until

UNLOADS = PROGRAM.exists() and b"__tsan_init" not in PROGRAM.read_bytes()  # ThreadSanitizer never unloads a library

CHANGING = r"""
#include <p2p/service.hpp>
using namespace p2p;

class Run : public BaseService {
 public:
  Task<> initialize() override { mark_ = "MARK"; co_return; }
  SERVICE_METHOD(mark, (), public = true, role = "viewer", threadsafe = FLAG);
  std::string mark() { return mark_; }
  SERVICE_METHOD(slow, (), public = true, role = "viewer", threadsafe = true);
  Task<std::string> slow() { co_await sleep(2_ms); co_return mark_; }
  SERVICE_METHOD(through, (), public = true, role = "viewer", threadsafe = true);
  Task<Value> through() { co_return co_await proxy["changing"]["at_home"](); }
  SERVICE_METHOD(at_home, (), public = true, role = "viewer");
  std::string at_home() { ++calls_; return mark_; }
  SERVICE_METHOD(blocking, (), public = true, role = "viewer", threadsafe = true);
  Task<std::string> blocking() { co_return co_await run_blocking([mark = mark_] { return mark; }); }

 private:
  std::string mark_;
  int calls_ = 0;
};
EXPORT_SERVICE(Run)
"""
VERSIONS, RELOADS = 3, 30


class Reload(NodeCase):
    options = {"args": ("--threads", "3")}
    services = {  # `mark` runs on the main loop in every other version
        f"built{i}": CHANGING.replace("MARK", f"v{i}").replace("FLAG", "true" if i % 2 else "false")
        for i in range(VERSIONS)
    }

    def build(self):
        """Compiled libraries for the services folder. The node builds them, with its own sanitizer."""
        for i in range(VERSIONS):
            self.node.wait_service(f"built{i}", lambda entry: entry["status"] == "running", 120)
        return [self.node.shared_object(f"built{i}") for i in range(VERSIONS)]

    def test_reloads_under_load_from_all_loops_lose_no_call(self):
        node, libraries = self.node, self.build()
        node.folders.put("changing", {"ready.so": libraries[0]})
        node.wait_call("changing/mark", wanted="v0")
        stopping, wrong, calls = threading.Event(), [], []
        marks = {f"v{i}" for i in range(VERSIONS)}

        def work(method):
            connection = http.client.HTTPConnection(LOOP, node.port, timeout=30)
            token, count = node.token("viewer"), 0
            while not stopping.is_set():
                answer = exchange(connection, "POST", "/rpc/changing/" + method, {"params": {}}, token)
                count += 1
                if answer.status != 200 or answer.json["result"] not in marks:
                    wrong.append(answer)
            calls.append(count)
            connection.close()

        running = [in_background(self, work, method) for method in ("mark", "slow", "through", "blocking") * 3]
        self.addCleanup(stopping.set)
        for i in range(1, RELOADS + 1):
            replace(node.folders.services / "changing" / "ready.so", libraries[i % VERSIONS])
            node.wait_call("changing/mark", wanted=f"v{i % VERSIONS}")
        stopping.set()
        for thread, answers in running:
            thread.join(30)
            self.assertEqual(answers, [None])
        self.assertEqual(wrong[:3], [], f"{len(wrong)} of {sum(calls)}")
        self.assertGreaterEqual(node.metric("p2p_service_reloads_total"), RELOADS)
        if not UNLOADS:
            return
        self.assertEqual(node.metric("p2p_services_leaked_generations"), 0)
        try:
            maps = lambda: pathlib.Path(f"/proc/{node.pid}/maps").read_text()
            own = str(node.folders.path)
            mapped = lambda: {line.split(maxsplit=5)[5] for line in maps().splitlines() if own in line}
            until(lambda: len(mapped()) <= 1 + VERSIONS, lambda: f"mapped still: {mapped()}")
        except PermissionError:
            pass  # only root may read it; the node's own count is checked above


if __name__ == "__main__":
    harness.main()
