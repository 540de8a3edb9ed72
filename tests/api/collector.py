"""An OpenTelemetry collector for tests: takes OTLP/HTTP with JSON, and is as strict as the specification allows.

    collector = Collector();  Node(env={"OTEL_EXPORTER_OTLP_ENDPOINT": collector.url});  collector.spans

Where the package opentelemetry-proto is installed, it also decodes each document with the official classes.

`answers` are given first, one for each request: (status, headers, document). Whatever is wrong with a request is in `wrong`.
"""

import base64
import http.server
import json
import re
import threading

from testbed.wire import LOOP

try:
    from google.protobuf import json_format
    from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
except ImportError:
    ExportTraceServiceRequest = None

HEX = {"traceId": 32, "spanId": 16, "parentSpanId": 16}
REQUIRED = {"traceId", "spanId", "name", "kind", "startTimeUnixNano", "endTimeUnixNano"}
OPTIONAL = {"parentSpanId", "traceState", "flags", "attributes", "status"}
VALUES = {"stringValue": str, "intValue": str, "boolValue": bool}


def only(document, required, optional=frozenset()):
    """The members of an object are those of the message."""
    assert isinstance(document, dict), document
    assert required <= set(document) <= set(required) | set(optional), (sorted(document), required)
    return document


def attributes(entries):
    found = {}
    for entry in entries:
        only(entry, {"key", "value"})
        ((kind, value),) = entry["value"].items()
        assert isinstance(value, VALUES[kind]), entry
        assert kind != "intValue" or re.fullmatch(r"-?\d+", value), entry
        assert entry["key"] and entry["key"] not in found, entry
        found[entry["key"]] = value
    return found


def checked_span(span):
    only(span, REQUIRED, OPTIONAL)
    for name, digits in HEX.items():
        if name in span:
            assert re.fullmatch(r"[0-9a-f]{%d}" % digits, span[name]) and span[name].strip("0"), span
    assert span["name"] and span["kind"] == 2, span
    times = [span["startTimeUnixNano"], span["endTimeUnixNano"]]
    assert all(isinstance(time, str) and time.isdigit() for time in times), span
    assert 10**18 < int(times[0]) <= int(times[1]), span
    only(span.get("status", {}), set(), {"code", "message"})
    assert span.get("status", {}).get("code", 0) in (0, 2), span
    return {**span, "attributes": attributes(span.get("attributes", []))}


def spans_in(document):
    """Those of an ExportTraceServiceRequest, each with the attributes of its resource."""
    only(document, {"resourceSpans"})
    spans = []
    for group in document["resourceSpans"]:
        only(group, {"resource", "scopeSpans"})
        resource = attributes(only(group["resource"], {"attributes"})["attributes"])
        assert resource["service.name"], resource
        for scope in group["scopeSpans"]:
            only(scope, {"scope", "spans"})
            only(scope["scope"], {"name", "version"})
            assert scope["spans"], "an empty envelope"
            spans += [{**checked_span(span), "resource": resource} for span in scope["spans"]]
    return spans


def decode_officially(document):
    """Fails for what the definitions do not have. Protobuf's JSON writes bytes in base64, but OTLP's writes ids in hex."""

    def with_ids_in_base64(value):
        if isinstance(value, list):
            return [with_ids_in_base64(item) for item in value]
        if not isinstance(value, dict):
            return value
        return {
            key: base64.b64encode(bytes.fromhex(item)).decode() if key in HEX else with_ids_in_base64(item)
            for key, item in value.items()
        }

    return json_format.ParseDict(with_ids_in_base64(document), ExportTraceServiceRequest(), ignore_unknown_fields=False)


class Collector:
    def __init__(self, *answers, tls=None):
        self.answers, self.spans, self.requests, self.wrong = list(answers), [], [], []
        collector = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                status, headers, answer = collector.take(self.path, dict(self.headers), body)
                data = json.dumps(answer).encode()
                self.send_response(status)
                for name, value in {"Content-Type": "application/json", "Content-Length": len(data), **headers}.items():
                    self.send_header(name, str(value))
                self.end_headers()
                self.wfile.write(data)

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer((LOOP, 0), Handler)
        self.server.daemon_threads = True
        if tls is not None:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        self.url = f"http{'s' if tls else ''}://{LOOP}:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def take(self, path, headers, body):
        self.requests.append((path, headers, body))
        if self.answers:
            status, more, answer = self.answers.pop(0)
            if status != 200:
                return status, more, answer
        else:
            more, answer = {}, {}
        try:
            assert headers["Content-Type"] == "application/json", headers
            document = json.loads(body)
            if ExportTraceServiceRequest is not None:
                decode_officially(document)
            self.spans += spans_in(document)
        except Exception as error:
            self.wrong.append(repr(error))
            return 400, {}, {"message": repr(error)}
        return 200, more, answer

    def close(self):
        self.server.shutdown()
        self.server.server_close()
