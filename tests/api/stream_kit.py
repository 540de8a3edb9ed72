"""Services with streams, a reader for them, and the cases that hold both inside the node and in a process."""

import http.client
import json
import socket

from testbed.local.node import NodeCase
from testbed.wire import LOOP, until

FLOW = r"""
#include <limits>
#include <stdexcept>

#include <p2p/service.hpp>
using namespace p2p;

class Run : public BaseService {
 public:
  static constexpr auto SERVICE_NAME = "flow";
  struct Line { std::int64_t number = 0; std::string text; };

  SERVICE_METHOD(count, (to), stream = true, public = true, role = "viewer", description = "One line for each number");
  Stream<Line> count(std::int64_t to) {
    for (std::int64_t i = 1; i <= to; ++i) co_yield Line{i, "n" + std::to_string(i)};
  }

  SERVICE_METHOD(first_then_wait, (ms = 600000), stream = true, public = true, role = "viewer", timeout = 600);
  Stream<int> first_then_wait(std::int64_t ms) {
    const Watch watch{*this};
    co_yield 1;
    co_await sleep(Duration{ms * 1'000'000});
    co_yield 2;
  }

  SERVICE_METHOD(breaks, (after), stream = true, public = true, role = "viewer");
  Stream<int> breaks(int after) {
    for (int i = 0; i < after; ++i) co_yield i;
    throw std::runtime_error("the pipe broke");
  }

  SERVICE_METHOD(large, (to = 1000000, kib = 64), stream = true, public = true, role = "viewer", timeout = 600);
  Stream<std::string> large(std::int64_t to, std::size_t kib) {
    const Watch watch{*this};
    for (std::int64_t i = 0; i < to; ++i) {
      gauge("made").set(i + 1);
      co_yield std::string(kib << 10, 'x');
    }
  }

  SERVICE_METHOD(endless, (), stream = true, public = true, role = "viewer", timeout = 600);
  Stream<int> endless() {
    const Watch watch{*this};
    for (int i = 0;; ++i) co_yield i;
  }

  SERVICE_METHOD(copy, (steps = 3, ms = 20), public = true, role = "viewer");
  Task<std::string> copy(int steps, std::int64_t ms) {
    const Watch watch{*this};
    for (int i = 1; i <= steps; ++i) {
      co_await progress(static_cast<double>(i) / 4, "step " + std::to_string(i));
      co_await progress(std::numeric_limits<double>::quiet_NaN(), "of nothing");
      co_await sleep(Duration{ms * 1'000'000});
    }
    co_return "copied";
  }

  SERVICE_METHOD(hurry, (), public = true, role = "viewer");
  Task<int> hurry() {
    for (int i = 0; i < 100000; ++i) co_await progress(i / 1e5, std::string(1000, '"'));
    co_await progress(2, "\xff all \"of\" it");
    co_return 7;
  }

  SERVICE_METHOD(both, (), stream = true, public = true, role = "viewer");
  Stream<int> both() {
    co_await progress(0.5, "half");
    co_await sleep(20_ms);
    co_yield 1;
  }

  SERVICE_METHOD(guarded, (), stream = true, public = true, role = "admin");
  Stream<int> guarded() { co_yield 1; }

  SERVICE_METHOD(plain, (), public = true, role = "viewer");
  int plain() { return 5; }

 private:
  struct Watch {
    Run& run;
    explicit Watch(Run& its) : run(its) { run.gauge("running").set(++run.running_); }
    ~Watch() {
      run.gauge("running").set(--run.running_);
      run.counter("left").add();
    }
  };
  int running_ = 0;
};
EXPORT_SERVICE(Run)
"""
READER = r"""
#include <p2p/service.hpp>
using namespace p2p;

struct Line { std::int64_t number = 0; std::string text; };
struct Flow : Contract {
  static constexpr std::string_view SERVICE_NAME = "flow";
  Method<"count(to)", Stream<Line>(std::int64_t)> count{this};
};

class Run : public BaseService {
 public:
  static constexpr auto SERVICE_NAME = "reader";
  Run() { info.dependencies = {"flow"}; }

  SERVICE_METHOD(sum, (to), public = true, role = "viewer");
  Task<Value> sum(std::int64_t to) {
    std::int64_t by_name = 0, typed = 0;
    auto values = proxy["flow"]["count"].stream("to"_a = to);
    while (auto line = co_await values.next()) by_name += (*line)["number"].as_int();
    auto lines = flow_.count(to);
    while (auto line = co_await lines.next()) typed += line->number;
    const Value whole = co_await proxy["flow"]["count"]("to"_a = to);
    co_return Value{{"by_name", by_name}, {"typed", typed}, {"whole", whole.size()}};
  }

  SERVICE_METHOD(relay, (to), stream = true, public = true, role = "viewer");
  Stream<std::string> relay(std::int64_t to) {
    auto lines = flow_.count(to);
    while (auto line = co_await lines.next()) co_yield line->text;
  }

 private:
  Flow flow_ = proxy.contract<Flow>();
};
EXPORT_SERVICE(Run)
"""
LINES, EVENTS = "application/x-ndjson", "text/event-stream"


class Reading:
    """One answer, read as slowly as wanted."""

    def __init__(self, node, method, params=None, accept=LINES, buffer=None, role="viewer", **members):
        self.connection = http.client.HTTPConnection(LOOP, node.port, timeout=30)
        if buffer is not None:  # before it connects, or the kernel has decided already
            self.connection.sock = socket.socket()
            self.connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, buffer)
            self.connection.sock.settimeout(30)
            self.connection.sock.connect((LOOP, node.port))
        body = {"params": params or {}, "id": "req1", **members}
        headers = {"Authorization": "Bearer " + node.token(role), "Content-Type": "application/json", "Accept": accept}
        self.connection.request("POST", "/rpc/" + method, json.dumps(body), headers)
        self.response = self.connection.getresponse()
        self.status = self.response.status

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.connection.close()
        self.response.close()

    def line(self):
        """The next document."""
        return json.loads(self.response.readline())

    def lines(self):
        return [json.loads(line) for line in self.response.read().decode().splitlines()]

    def events(self):
        """[(name, document)]"""
        blocks = self.response.read().decode().removesuffix("\n\n").split("\n\n")
        found = []
        for block in blocks:
            name, data = block.split("\n")
            found.append((name.removeprefix("event: "), json.loads(data.removeprefix("data: "))))
        return found


class StreamCase(NodeCase):
    services = {"flow": FLOW, "reader": READER}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.node.wait_call("reader/sum", {"to": 1})

    def running_now(self):
        return self.node.metric("p2p_service_value", service="flow", name="running")

    def left(self):
        return self.node.metric("p2p_service_events_total", service="flow", name="left")


class Whole(StreamCase):
    def test_without_accept_the_result_is_an_array(self):
        self.assertEqual([line["number"] for line in self.node.call("flow/count", {"to": 3})], [1, 2, 3])
        self.assertEqual(self.node.call("flow/count", {"to": 0}), [])

    def test_local_call_and_strict_json_rpc_give_an_array(self):
        answer = self.node.post("/local/call/flow/breaks", {"after": 0})
        self.assertError(answer, 500, "method_failed")
        answer = self.node.post("/local/call/flow/count", {"to": 1})
        self.assertEqual(answer.json["result"], [{"number": 1, "text": "n1"}])
        batch = [{"jsonrpc": "2.0", "method": "flow/count", "params": {"to": n}, "id": n} for n in (1, 2)]
        answers = self.node.post("/rpc", batch, headers={"Accept": LINES}).json
        self.assertEqual([len(each["result"]) for each in answers], [1, 2])

    def test_an_array_over_16_mib_is_too_large(self):
        answer = self.node.rpc("flow/large", {"kib": 1024})
        self.assertError(answer, 413, "too_large")
        self.assertIn(LINES, answer.json["error"]["message"])
        until(lambda: self.running_now() == 0, "the method is cancelled")

    def test_one_item_over_16_mib_ends_the_stream(self):
        with Reading(self.node, "flow/large", {"kib": 17 << 10, "to": 3}) as reading:
            lines = reading.lines()
        self.assertEqual(lines[-1]["error"]["data"]["code"], "too_large")

    def test_services_read_streams_by_name_and_by_type(self):
        self.assertEqual(self.node.call("reader/sum", {"to": 200}), {"by_name": 20100, "typed": 20100, "whole": 200})
        with Reading(self.node, "reader/relay", {"to": 200}) as reading:
            self.assertEqual([line["item"] for line in reading.lines()[:-1]], [f"n{i}" for i in range(1, 201)])

    def test_the_list_of_methods_marks_streams(self):
        method = self.node.get("/methods/flow/count").json
        self.assertTrue(method["stream"])
        self.assertEqual(method["result_schema"]["items"]["properties"]["number"], {"type": "integer"})
        self.assertFalse(self.node.get("/methods/flow/plain").json["stream"])


class Failures(StreamCase):
    def test_an_error_before_the_first_item_is_an_ordinary_error_response(self):
        for path, params, status, code in (
            ("flow/breaks", {"after": 0}, 500, "method_failed"),
            ("flow/count", {"to": "x"}, 422, "invalid_params"),
            ("flow/nope", {}, 404, "method_not_found"),
            ("flow/guarded", {}, 403, "forbidden"),
        ):
            for accept in (LINES, EVENTS):
                answer = self.node.rpc(path, params, role="viewer", headers={"Accept": accept})
                self.assertError(answer, status, code)

    def test_an_error_after_an_item_is_the_last_line(self):
        with Reading(self.node, "flow/breaks", {"after": 2}, role="admin") as reading:
            lines = reading.lines()
        self.assertEqual((reading.status, lines[:2]), (200, [{"item": 0}, {"item": 1}]))
        self.assertIsNone(lines[2]["result"])
        self.assertEqual((lines[2]["error"]["code"], lines[2]["error"]["message"]), (-32000, "the pipe broke"))
        self.assertEqual(lines[2]["error"]["data"]["code"], "method_failed")
        self.assertEqual(lines[2]["id"], "req1")

    def test_a_timeout_after_an_item_is_the_last_line(self):
        with Reading(self.node, "flow/first_then_wait", timeout_ms=2000) as reading:
            lines = reading.lines()
        self.assertEqual([lines[0], lines[1]["error"]["data"]["code"]], [{"item": 1}, "timeout"])
        until(lambda: self.running_now() == 0, "the method has ended")

    def test_a_client_that_disconnects_cancels_the_method(self):
        for method, params in (("first_then_wait", {}), ("endless", {}), ("large", {})):
            before = self.left()
            with Reading(self.node, "flow/" + method, params) as reading:
                reading.line()
                self.assertEqual(self.left(), before, method)
            until(lambda: self.left() > before, method + " ends", 10)
        until(lambda: self.running_now() == 0, "nothing runs on")


class Progress(StreamCase):
    each_word = True  # every report is sent, even if the next one follows soon

    def test_it_arrives_before_the_result(self):
        for accept in (LINES, EVENTS):
            with Reading(self.node, "flow/copy", accept=accept) as reading:
                self.assertEqual((reading.status, reading.response.headers["Content-Type"]), (200, accept))
                pieces = reading.lines() if accept == LINES else reading.events()
            if accept == EVENTS:
                self.assertEqual([name for name, _ in pieces], ["progress"] * (len(pieces) - 1) + ["result"])
                pieces = [document for _, document in pieces]
            words = [{"progress": {"value": i / 4, "text": f"step {i}"}} for i in (1, 2, 3)]
            self.assertEqual(pieces[:-1], words if self.each_word else [word for word in words if word in pieces])
            self.assertEqual(pieces[-2], words[-1])
            self.assertEqual(pieces[-1], {"result": "copied", "error": None, "id": "req1"})

    def test_it_is_sent_while_the_method_runs(self):
        with Reading(self.node, "flow/copy", {"ms": 600000}) as reading:
            self.assertEqual(reading.line(), {"progress": {"value": 0.25, "text": "step 1"}})

    def test_only_the_latest_is_sent_and_invalid_values_are_corrected(self):
        with Reading(self.node, "flow/hurry") as reading:
            self.assertEqual(
                reading.lines(),
                [
                    {"progress": {"value": 1.0, "text": '\ufffd all "of" it'}},
                    {"result": 7, "error": None, "id": "req1"},
                ],
            )

    def test_it_is_not_sent_unless_requested(self):
        self.assertEqual(self.node.call("flow/copy"), "copied")
        self.assertEqual(self.node.call("flow/hurry"), 7)

    def test_it_can_arrive_between_items(self):
        with Reading(self.node, "flow/both") as reading:
            lines = reading.lines()
        self.assertEqual(lines[:2], [{"progress": {"value": 0.5, "text": "half"}}, {"item": 1}])

    def test_a_method_without_progress_is_one_line(self):
        with Reading(self.node, "flow/plain") as reading:
            self.assertEqual(reading.response.headers["Content-Type"], LINES)
            self.assertEqual(reading.lines(), [{"result": 5, "error": None, "id": "req1"}])

    def test_the_weights_in_accept_choose_the_format(self):
        answer = self.node.rpc("flow/plain", headers={"Accept": LINES + ";q=0.1, application/json"})
        self.assertEqual((answer.headers["content-type"], answer.json["result"]), ("application/json", 5))
