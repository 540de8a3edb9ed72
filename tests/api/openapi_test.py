"""GET /openapi.json: all routes, and the methods of all nodes as they come and go. tests/openapi has it read by others."""

import unittest

from testbed.local import node as harness
from testbed.local.node import Folders, Node
from testbed.wire import LOOP, until

GREETER = """#include <p2p/service.hpp>
class Run : public p2p::BaseService {
 public:
  SERVICE_METHOD(hello, (name), description = "Greets", public = true, role = "viewer", timeout = 7);
  std::string hello(std::string name) { return name; }
  SERVICE_METHOD(secret, ());
  void secret() {}
};
EXPORT_SERVICE(Run)
"""


class OpenApi(unittest.TestCase):
    def setUp(self):
        self.folders = Folders()
        self.addCleanup(self.folders.close)
        self.first = self.node("coordinator")

    def node(self, role, *args):
        """With a services folder of its own."""
        own = Folders()
        self.addCleanup(own.close)
        own.state = self.folders.state
        node = Node(role, folders=own, args=args)
        self.addCleanup(node.close)
        return node

    def paths(self, query=""):
        return self.first.get("/openapi.json" + query).json["paths"]

    def test_a_method_of_another_node_is_in_it_while_a_node_offers_it(self):
        worker = self.node("worker", "--coord", f"{LOOP}:{self.first.port}")
        before = self.first.get("/openapi.json")
        self.assertNotIn("/rpc/greeter/hello", before.json["paths"])
        worker.folders.supply("greeter", GREETER)
        until(lambda: "/rpc/greeter/hello" in self.paths(), 60)
        described = self.paths()["/rpc/greeter/hello"]["post"]
        self.assertEqual((described["operationId"], described["summary"]), ("greeter_hello", "Greets"))
        self.assertEqual(described["description"], f"Required role: viewer, timeout 7 s.\n\nRuns on {worker.id}.")
        self.assertNotIn("/rpc/greeter/secret", self.paths())
        alone = self.paths("?service=greeter")
        self.assertIn("/rpc/greeter/hello", alone)
        self.assertTrue(all(path.startswith("/rpc/greeter/") for path in alone), list(alone))
        after = self.first.get("/openapi.json", headers={"If-None-Match": before.headers["etag"]})
        self.assertEqual(after.status, 200, "the ETag belongs to the methods")
        worker.close()
        until(lambda: "/rpc/greeter/hello" not in self.paths(), 60)

    def test_an_unchanged_document_is_not_sent_again(self):
        until(lambda: "/rpc/system/ping" in self.paths(), 60)
        etags = set()

        def settled():
            etag = self.first.get("/openapi.json").headers["etag"]
            known = etag in etags
            etags.add(etag)
            return known

        until(settled, 60)
        etag = self.first.get("/openapi.json").headers["etag"]
        again = self.first.get("/openapi.json", headers={"If-None-Match": etag})
        self.assertEqual((again.status, again.body), (304, b""))

    def test_the_members_of_a_job_are_described(self):
        """docs/reference/http-api-cluster.md leaves them to these schemas."""
        schemas = self.first.get("/openapi.json").json["components"]["schemas"]
        bare = {name for part in ("Job", "JobPlan", "JobNode") for name, member in schemas[part]["properties"].items()
                if not member.keys() & {"description", "enum", "$ref"}}
        self.assertEqual(bare, {"job_id", "node_id", "started_at", "ended_at"})

    def test_requests_that_are_wrong(self):
        self.assertEqual(self.first.request("GET", "/openapi.json").status, 401)
        self.assertEqual(self.first.get("/openapi.json", role="viewer").status, 200)
        unknown = self.first.get("/openapi.json?service=sytem")
        self.assertEqual((unknown.status, unknown.code), (404, "service_not_found"))
        self.assertEqual(unknown.json["hint"], "did you mean system?")
        self.assertEqual(self.first.get("/openapi.json?servce=system").code, "invalid_request")


if __name__ == "__main__":
    harness.main()
