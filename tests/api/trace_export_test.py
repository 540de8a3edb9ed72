"""Traces: a client's trace context goes through all nodes and services, and finished calls to an OpenTelemetry collector."""

import ssl
import subprocess

from collector import Collector
from testbed.local import node as harness
from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.local.hosts import python_service
from testbed.wire import until

TRACE, PARENT = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
STATE = "rojo=00f067aa0ba902b7,congo=t61rcWkgMzE"

# What a service would send along with a request to another program.
SPOT = """#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  static constexpr auto SERVICE_NAME = "NAME";
  struct Place { std::string node, traceparent, tracestate; };
  SERVICE_METHOD(inner, (), public = true, role = "viewer");
  Task<Place> inner() {
    const Context& context = co_await this_call();
    co_return Place{std::string(node_id()), context.traceparent(), context.tracestate()};
  }
  SERVICE_METHOD(ask, (service, target = ""), public = true, role = "viewer");
  Task<Value> ask(std::string service, std::string target) {
    if (target.empty()) co_return co_await proxy[service]["inner"]();
    co_return co_await proxy[service].on(target)["inner"]();
  }
};
EXPORT_SERVICE(Run)
"""
SNAKE = """
    @method()
    async def inner(self) -> dict:
        return {"node": self.node_id, "traceparent": context().traceparent, "tracestate": context().tracestate}
"""


class TraceCase(ClusterCase):
    def collector(self, *answers, tls=None):
        collector = Collector(*answers, tls=tls)
        self.addCleanup(lambda: self.assertEqual(collector.wrong, []))
        self.addCleanup(collector.close)
        return collector

    def exporting(self, collector, **more):
        """The variables of a node that sends its traces at once."""
        return {"OTEL_EXPORTER_OTLP_ENDPOINT": collector.url, "OTEL_BSP_SCHEDULE_DELAY": "20", **more}

    def wait_spans(self, collector, name, count=1):
        found = lambda: [span for span in collector.spans if span["name"] == name]
        return until(lambda: len(found()) >= count and found(), lambda: f"{count} {name}: {collector.spans}", 60)


class Context(TraceCase):
    env = QUICK

    def test_it_goes_through_all_nodes_and_services(self):
        collector = self.collector()
        for name, files in {
            "spot": SPOT.replace("NAME", "spot"),
            "apart": {"main.cpp": SPOT.replace("NAME", "apart"), "service.toml": 'isolation = "process"\n'},
            "snake": python_service(SNAKE),
        }.items():
            self.folders.supply(name, files)
        env = self.exporting(collector)
        first = self.coordinator(env=env)
        other = self.worker(first, env=env)
        for node in (first, other):
            for service in ("spot", "apart", "snake"):
                node.wait_call(f"{service}/inner", seconds=120)
        self.wait_all_see([first, other])
        for flags in ("01", "00", "03", "02"):
            headers = {"traceparent": f"00-{TRACE}-{PARENT}-{flags}", "tracestate": STATE}
            for asked in ("spot", "apart"):
                for service in ("spot", "apart", "snake"):
                    for target in ("", other.id):
                        with self.subTest(asked=asked, service=service, target=target, flags=flags):
                            params = {"service": service, "target": target}
                            said = first.call(f"{asked}/ask", params, headers=headers)
                            self.assertEqual(said["node"], target or first.id)
                            version, trace, span, sampled = said["traceparent"].split("-")
                            self.assertEqual((version, trace, sampled, said["tracestate"]), ("00", TRACE, flags, STATE))
                            self.assertNotIn(span, (PARENT, "0" * 16))
        own = first.call("spot/inner")
        self.assertEqual((own["traceparent"][-3:], own["tracestate"]), ("-01", ""))

        # The calls of a trace that is not sampled are not exported; the others form a tree.
        spans = {span["spanId"]: span for span in self.wait_spans(collector, "spot/ask", 12)}
        self.assertEqual({(span["traceId"], span["parentSpanId"]) for span in spans.values()}, {(TRACE, PARENT)})
        inner = [span for span in self.wait_spans(collector, "snake/inner") if span["traceId"] == TRACE]
        until(lambda: [one for one in collector.spans if one["name"] == "spot/inner" and one["traceId"] == TRACE],
              "the call on the other node")
        for span in inner:
            self.assertEqual(span["resource"]["service.instance.id"], other.id)
            self.assertEqual(span["attributes"]["p2p.from_node"], first.id)
            self.assertEqual(span["traceState"], STATE)
        self.assertEqual(len([span for span in collector.spans if span["name"] == "spot/ask"]), 12)


class Export(TraceCase):
    def test_a_call_is_a_span_with_what_the_variables_say(self):
        collector = self.collector()
        node = self.coordinator(
            env=self.exporting(
                collector,
                OTEL_EXPORTER_OTLP_HEADERS="Authorization=Basic%20YTpi",
                OTEL_SERVICE_NAME="fleet",
                OTEL_RESOURCE_ATTRIBUTES="deployment.environment.name=prod",
            )
        )
        node.call("system/ping")
        self.assertEqual(node.rpc("system/ping", {"x": 1}).code, "invalid_params")
        good, bad = self.wait_spans(collector, "system/ping", 2)[:2]
        path, headers, _ = collector.requests[0]
        self.assertEqual((path, headers["Authorization"]), ("/v1/traces", "Basic YTpi"))
        self.assertEqual(headers["Host"], collector.url.removeprefix("http://"))
        for name, value in {
            "service.name": "fleet",
            "service.instance.id": node.id,
            "deployment.environment.name": "prod",
        }.items():
            self.assertEqual(good["resource"][name], value)
        attributes = {
            "rpc.system.name": "p2p_admin",
            "rpc.method": "system/ping",
            "http.request.method": "POST",
            "http.route": "/rpc/{service}/{method}",
        }
        self.assertEqual(good["attributes"], attributes)
        self.assertEqual(bad["attributes"], {**attributes, "rpc.status_code": "invalid_params"})
        self.assertNotIn("parentSpanId", good)
        until(lambda: node.metric("p2p_trace_spans_total", outcome="exported") >= 2, "they are counted")

    def test_a_busy_collector_gets_the_same_batch_again_and_trouble_is_logged_once(self):
        busy = (503, {"Retry-After": "0"}, {"message": "come back later"})
        collector = self.collector(busy, busy, (429, {"Retry-After": "0"}, {}))
        node = self.coordinator(env=self.exporting(collector))
        node.call("system/ping")
        self.wait_spans(collector, "system/ping")
        bodies = [body for _, _, body in collector.requests[:4]]
        self.assertEqual(bodies, bodies[:1] * 4)
        node.wait_log(f"traces are exported to {collector.url}/v1/traces again")
        self.assertEqual(node.log().count("the collector responded 503: come back later; trying again"), 1)
        self.assertEqual(node.metric("p2p_trace_export_failures_total"), 3)

    def test_what_the_collector_rejects_is_not_sent_again(self):
        partly = {"partialSuccess": {"rejectedSpans": "1", "errorMessage": "too old"}}
        collector = self.collector((400, {}, {"message": "no such tenant"}), (200, {}, partly))
        node = self.coordinator(env=self.exporting(collector))
        for said in ("the collector responded 400: no such tenant; these traces are lost", "1 of 1 spans: too old"):
            node.call("system/ping")
            node.wait_log(said)
        self.assertEqual(len(collector.requests), 2)
        self.assertEqual(node.metric("p2p_trace_spans_total", outcome="rejected"), 2)

    def test_without_a_collector_calls_go_on_and_what_has_no_room_is_dropped(self):
        collector = Collector()
        collector.close()  # nobody listens there
        node = self.coordinator(env=self.exporting(collector, OTEL_BSP_MAX_QUEUE_SIZE="2"))
        node.call("system/ping")
        node.wait_log("connection refused; trying again")
        for _ in range(5):
            node.call("system/ping")
        self.assertGreaterEqual(node.metric("p2p_trace_spans_total", outcome="dropped"), 1)
        self.assertEqual(node.stop(), 0)

    def test_a_node_that_ends_sends_what_waits(self):
        collector = self.collector()
        node = self.coordinator(env=self.exporting(collector, OTEL_BSP_SCHEDULE_DELAY="3600000"))
        node.call("system/ping")
        self.assertEqual(collector.requests, [])
        self.assertEqual(node.stop(), 0)
        self.assertEqual([span["name"] for span in collector.spans], ["system/ping"])

    def test_https_needs_a_certificate_that_is_trusted(self):
        certificate, key = self.folders.path / "ca.pem", self.folders.path / "key.pem"
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
             "-subj", "/CN=collector", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate],
            check=True, capture_output=True, timeout=60,
        )  # fmt: skip
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate, key)
        collector = self.collector(tls=tls)
        env = self.exporting(collector)
        stranger = self.coordinator(env=env)
        stranger.call("system/ping")
        stranger.wait_log("certificate")
        self.assertEqual(collector.requests, [])
        self.assertEqual(stranger.stop(), 0)
        node = self.coordinator(env={**env, "OTEL_EXPORTER_OTLP_CERTIFICATE": str(certificate)})
        node.call("system/ping")
        self.wait_spans(collector, "system/ping")

    def test_settings_without_an_effect_are_named_in_the_log(self):
        node = self.coordinator(env={"OTEL_EXPORTER_OTLP_ENDPOINT": "collector:4318"})
        node.wait_log("OTEL_EXPORTER_OTLP_ENDPOINT: traces are not exported: expected a URL such as http://collector:4318")
        self.assertNotIn("p2p_trace", node.request("GET", "/metrics").body.decode())


if __name__ == "__main__":
    harness.main()
