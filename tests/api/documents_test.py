"""A document that no node looks into travels as its text. It shows: numbers keep a spelling that a node would not write."""
import json
import shutil
import unittest

from testbed.local.cluster_kit import ClusterCase
from testbed.local.redis import Redis
from testbed.wire import until

CPP = """#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  SERVICE_METHOD(echo, (document), public = true, role = "operator", failed_if = "error");
  Value echo(Value document) { return document; }
  SERVICE_METHOD(read, (document), public = true, role = "viewer");
  Value read(Value document) { return document["rows"]; }
  SERVICE_METHOD(pass, (service, method, document, as_all = false), public = true, role = "operator");
  Task<Value> pass(std::string service, std::string method, Value document, bool as_all) {
    Value params;
    if (as_all) params = std::move(document); else params.set("document", std::move(document));
    co_return co_await proxy[service][method](std::move(params));
  }
  SERVICE_METHOD(twice, (document), stream = true, public = true, role = "viewer");
  Stream<Value> twice(Value document) {
    co_yield document;
    co_yield document;
  }
};
EXPORT_SERVICE(Run)
"""
PYTHON = """
from service_framework import BaseService, service_method


class Run(BaseService):
    @service_method(public=True, role="viewer")
    async def echo(self, document: dict) -> dict:
        return document

    @service_method(public=True, role="viewer")
    async def zeros(self, count: int) -> list:
        return [0] * count

    @service_method(public=True, role="viewer", cache_ttl=600, cache_scope="cluster")
    async def sizes(self) -> list:
        return [100000.0]
"""
SENT = b'{ "rows" : [1.50,\r\n 100000.0, "\\u00e9 "] }'
PASSED_ON = b'{"rows":[1.50,100000.0,"\\u00e9 "]}'


def body(document=SENT, more=None, **envelope):
    return json.dumps({"params": {"document": "DOCUMENT", **(more or {})}, **envelope}).encode().replace(b'"DOCUMENT"', document)


class Documents(ClusterCase):
    def setUp(self):
        super().setUp()
        self.folders.supply("inside", CPP)
        self.folders.supply("apart", {"main.cpp": CPP, "service.toml": 'isolation = "process"\n'})
        self.folders.supply("snake", {"main.py": PYTHON})

    def start(self):
        self.first = self.coordinator()
        self.other = self.worker(self.first)
        for node in (self.first, self.other):
            for name in ("inside", "apart", "snake"):
                service = node.wait_service(name, lambda service: service["status"] != "starting", 180)
                self.assertEqual(service["status"], "running", service)
                until(lambda: self.post(f"/rpc/{name}/echo", body(target=node.id)).status == 200, f"{name} on {node.id}")

    def post(self, path, sent, **headers):
        return self.first.request("POST", path, sent, self.first.token(), {"Content-Type": "application/json", **headers})

    def test_it_crosses_every_border_as_text_and_is_validated_at_the_first(self):
        self.start()
        for service in ("inside", "apart"):
            for target in (self.first.id, self.other.id):
                with self.subTest(service=service, target=target):
                    self.assertIn(PASSED_ON, self.post(f"/rpc/{service}/echo", body(target=target)).body)
                    onward = body(more={"service": "inside", "method": "echo"}, target=target)
                    self.assertIn(PASSED_ON, self.post(f"/rpc/{service}/pass", onward).body)
                    lines = self.post(f"/rpc/{service}/twice", body(target=target), Accept="application/x-ndjson").body
                    self.assertEqual(lines.splitlines()[:2], [b'{"item":%s}' % PASSED_ON] * 2)
                    self.assertIn('[1.5,1e+05,"é "]'.encode(), self.post(f"/rpc/{service}/read", body(target=target)).body)
                    failed = self.post(f"/rpc/{service}/echo", body(b'{"rows":[1.50],"error":"disk full"}', target=target))
                    self.assertEqual((failed.headers.get("p2p-outcome"), b"[1.50]" in failed.body), ("failed", True))
        whole = body(b'{"document":%s}' % SENT, {"service": "inside", "method": "echo", "as_all": True})
        self.assertIn(PASSED_ON, self.post("/rpc/inside/pass", whole).body)
        self.assertIn(PASSED_ON, self.post("/rpc", body(jsonrpc="2.0", method="inside/echo", id=1)).body)
        self.assertEqual(self.post("/admin/broadcast", body(method="apart/echo", include_self=True)).body.count(PASSED_ON), 2)
        self.assertIn('{"rows":[1.5,100000.0,"é "]}'.encode(), self.post("/rpc/snake/echo", body(target=self.other.id)).body)

        self.assertIn("expected object, got array", self.post("/rpc/snake/echo", body(b"[[1]]")).json["error"]["message"])
        for wrong in (b"[[1,]]", b'[["\\ud800"]]', b'[["\xff"]]', b"[[9223372036854775808]]", b"[" * 70 + b"]" * 70):
            answer = self.post("/rpc/snake/echo", body(wrong, target=self.other.id))
            self.assertEqual((answer.status, answer.code), (400, "parse_error"), wrong)

    def test_a_document_at_the_limits_does_not_end_the_process_of_a_service(self):
        self.start()
        long_number = b'{"a":[0.' + b"3" * 1000 + b"]}"
        self.assertIn(long_number, self.post("/rpc/apart/echo", body(long_number)).body)
        answer = self.post("/rpc/apart/echo", body(b"[" * 62 + b"]" * 62))
        self.assertEqual(answer.code, "too_large")
        self.assertIn("more than 64 levels", answer.json["error"]["message"])
        self.assertEqual(self.post("/rpc/apart/echo", body()).status, 200)
        answer = self.first.rpc("snake/zeros", {"count": 1_100_000})
        self.assertEqual(answer.code, "too_large")
        self.assertRegex(answer.json["error"]["message"], "the method has run, .* more than 1000000 values")
        self.assertEqual(self.first.call("snake/zeros", {"count": 2}), [0, 0])
        self.assertNotRegex(self.first.log(), "(apart|snake) (was )?ended")

    @unittest.skipUnless(shutil.which("redis-server"), "needs redis-server")
    def test_it_stays_text_in_both_caches(self):
        redis = Redis(self.folders.path)
        self.addCleanup(redis.kill)
        self.env = {"REDIS_URL": redis.url}
        self.start()
        self.assertIn(b"[100000.0]", self.first.rpc("snake/sizes").body)
        until(lambda: any(not key.endswith((":since", ":run")) for key in redis.keys("p2p:*:snake/sizes:*")), "it is in Redis")
        for node in (self.first, self.other):
            answer = node.rpc("snake/sizes", target=node.id)
            self.assertEqual((answer.headers["x-p2p-path"], b"[100000.0]" in answer.body), ("cache", True), node.id)


if __name__ == "__main__":
    unittest.main()
