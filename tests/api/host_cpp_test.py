"""C++ services with `isolation = "process"`: callers see no difference, unless the service crashes."""

import json

import stream_kit
from probe import PROBE, small
from testbed.local import node as harness
from testbed.local.hosts import Calling, group, unharmed
from testbed.local.node import SANITIZED, NodeCase
from testbed.wire import LOOP, until

APART = 'isolation = "process"\n'
CRASH = """
  SERVICE_METHOD(crash, (how), public = true, role = "viewer");
  void crash(std::string how) {
    if (how == "null") *static_cast<volatile int*>(nullptr) = 1;
    if (how == "abort") std::abort();
    while (how == "spin") asm volatile("");
  }
  int napping_ = 0;
  SERVICE_METHOD(nap, (ms = 0), public = true, role = "viewer", timeout = 60);
  Task<int> nap(std::int64_t ms) {
    napping_ += ms > 0;
    co_await sleep(Duration{ms * 1'000'000});
    co_return napping_;
  }
  SERVICE_METHOD(pid, (), public = true, role = "viewer");
  int pid() { return ::getpid(); }"""
CRASHING = small("here", members=CRASH).replace("#include", "#include <unistd.h>\n\n#include <cstdlib>\n#include", 1)


def apart(source, toml=""):
    return {"main.cpp": source, "service.toml": APART + toml}


class Difference(NodeCase):
    """The same service twice, once in the node and once apart."""

    services = {"inner": PROBE.replace('"probe"', '"inner"'), "outer": apart(PROBE.replace('"probe"', '"outer"'))}

    def both(self, method, params=None, **more):
        """What the two answer, without what must differ."""
        told = []
        for name in ("inner", "outer"):
            answer = self.node.rpc(f"{name}/{method}", params, **more)
            document = json.loads(answer.body.replace(b"outer", b"inner"))
            if document["error"]:
                document["error"]["data"].pop("trace_id")
            told.append((answer.status, document))
        return told

    def test_callers_see_no_difference(self):
        deep = [[None, True, 1.5, -(2**63), 2**63 - 1, "\0ä€😀", {"": {}}]]
        for method, params in (
            ("echo", {"value": deep}),
            ("echo", {}),
            ("add", {"a": 1}),
            ("add", {"a": 1, "b": "x"}),
            ("add", {"c": 1}),
            ("add", [1, 2]),
            ("fail", {"text": "no luck"}),
            ("throw_odd", {}),
            *(("refuse", {"code": code}) for code in ("conflict", "overloaded", "rate_limited", "unavailable", "x")),
            ("not_a_number", {}),
            ("no_value", {}),
            ("much", {"mib": 15}),
            ("quick", {}),
            ("started", {}),
            ("hidden", {}),
            ("undeclared", {}),
            ("operate", {}),
            ("ask", {"service": "system", "method": "what"}),
            ("ask", {"service": "system", "method": "ping", "target": "nobody"}),
        ):
            with self.subTest(method, params=params):
                role = "admin" if method in ("fail", "throw_odd", "not_a_number") else "viewer"  # gets an exception's text
                inner, outer = self.both(method, params, role=role)
                self.assertEqual(outer, inner)

    def test_caller_and_trace_are_passed_through_the_process(self):
        answer = self.node.rpc("outer/ask", {"service": "inner", "method": "who"}, role="viewer")
        wanted = {"user": "client", "role": "viewer", "node": self.node.id, "trace": answer.headers["x-trace-id"]}
        self.assertEqual(answer.json["result"], wanted)
        self.assertEqual(self.node.call("inner/ask", {"service": "outer", "method": "who"})["user"], "client")
        answer = self.node.rpc("outer/say", {"text": "from afar"})
        line = until(lambda: self.node.get("/logs?q=from+afar").json["logs"], "the line")[-1]
        self.assertEqual((line["logger"], line["trace_id"]), ("Service.outer", answer.headers["x-trace-id"]))

    def test_a_client_that_disconnects_cancels_the_method(self):
        with self.node.connect() as wire:
            wire.send(
                f"POST /rpc/outer/nap HTTP/1.1\r\nHost: {LOOP}:{self.node.port}\r\nContent-Length: 23\r\n"
                f"Content-Type: application/json\r\nAuthorization: Bearer {self.node.token()}\r\n\r\n"
                '{"params":{"ms":20000}}'.encode()
            )
            until(lambda: self.node.metric("p2p_service_value", service="outer", name="napping") == 1, "it naps")
        ended = lambda: self.node.metric("p2p_service_events_total", service="outer", name="ended_early_cancelled")
        until(lambda: ended() == 1, "it ends")


class Streams(stream_kit.StreamCase):
    # A sanitizer keeps freed memory back, and items of 16 MiB are freed here.
    services = {"flow": apart(stream_kit.FLOW, "limits.memory_mib = 4096\n"), "reader": apart(stream_kit.READER)}

    def test_large_items_all_arrive(self):
        with stream_kit.Reading(self.node, "flow/large", {"to": 100, "kib": 512}) as reading:
            lines = reading.lines()
        self.assertEqual((len(lines), lines[-1]["error"]), (101, None))


class Whole(stream_kit.Whole):
    services = Streams.services


class Failures(stream_kit.Failures):
    services = Streams.services


class Progress(stream_kit.Progress):
    services = Streams.services
    each_word = False  # two that come in one turn of the node's loop are the later one


class Crash(NodeCase):
    """One service spins from the start: it takes the node some seconds to be sure of it."""

    services = {
        "apart": apart(CRASHING),
        "spinning": apart(CRASHING, 'limits.hang_timeout = "1s"'),
        "beside": small("well"),
    }

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.pid = cls.node.call("spinning/pid")
        cls.spins = Calling(cls.node, "spinning/crash", {"how": "spin"}, timeout_ms=300)

    def test_a_crash_is_reported_and_the_service_restarts(self):
        node = self.node
        with unharmed(node, "beside/mark"):
            for how, words in (
                ("null", "exited with status" if SANITIZED else "was killed by signal 11 (SIGSEGV)"),
                ("abort", "was killed by signal 6 (SIGABRT)"),
            ):
                with self.subTest(how):
                    node.wait_call("apart/pid")
                    nap = Calling(node, "apart/nap", {"ms": 30000})
                    until(lambda: node.call("apart/nap") == 1, "it naps")
                    for answer in (node.rpc("apart/crash", {"how": how}), nap.answer(10)):
                        self.assertError(answer, 503, "unavailable", -32011)
                        self.assertIn(words, answer.json["error"]["message"])

    def test_an_endless_loop_blocks_only_its_service_and_is_ended(self):
        with unharmed(self.node, "beside/mark"):
            self.assertError(self.spins.answer(), 504, "timeout")
            self.assertLess(self.spins.seconds, 10)
            until(lambda: not group(self.pid), "it is ended")
            self.node.wait_call("spinning/pid")


if __name__ == "__main__":
    harness.main()
