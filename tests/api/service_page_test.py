"""The pages that services bring, served by the node that has the service and by the others."""

import shutil

from scripted_host import host
from testbed.local import node as harness
from testbed.local.cluster_kit import ClusterCase
from testbed.local.node import Folders, Node, replace
from testbed.wire import LOOP, until

SERVICE = """
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True, role="viewer")
    async def greet(self) -> str:
        return "hello"
"""
LOGO = bytes(range(256))
PAGE = {
    "main.py": SERVICE,
    "ui/index.html": '<!doctype html><script src="../../p2p.js"></script><script src="page.js"></script>',
    "ui/page.js": "first",
    "ui/logo.png": LOGO,
}
SANDBOX = "sandbox allow-scripts allow-forms allow-downloads"


class ServicePages(ClusterCase):
    def row(self, node, name="hello"):
        return {row["name"]: row for row in node.get("/services").json["services"]}.get(name, {})

    def start(self):
        node = self.coordinator()
        self.folders.put("hello", PAGE)
        node.wait_call("hello/greet")
        return node

    def test_a_service_brings_its_page(self):
        node = self.start()
        self.assertIs(self.row(node)["ui"], True)
        self.assertNotIn("ui", self.row(node, "system"))
        index = node.request("GET", "/ui/services/hello/")
        self.assertEqual((index.status, index.body), (200, PAGE["ui/index.html"].encode()))
        for name, media_type in {
            "index.html": "text/html; charset=utf-8",
            "page.js": "text/javascript; charset=utf-8",
            "logo.png": "image/png",
        }.items():
            answer = node.request("GET", f"/ui/services/hello/{name}")
            self.assertEqual((answer.status, answer.headers["content-type"]), (200, media_type))
            # The page has an origin of its own: its files are of another one, and it may send no request.
            self.assertEqual(answer.headers["cross-origin-resource-policy"], "cross-origin")
            for rule in (SANDBOX, "frame-ancestors 'self'", "default-src 'self'", "connect-src 'none'"):
                self.assertIn(rule, answer.headers["content-security-policy"])
            again = node.request("GET", f"/ui/services/hello/{name}", headers={"If-None-Match": answer.headers["etag"]})
            self.assertEqual(again.status, 304)
        self.assertEqual(node.request("GET", "/ui/services/hello/logo.png").body, LOGO)
        folder = node.request("GET", "/ui/services/hello")
        self.assertEqual((folder.status, folder.headers["location"]), (302, "hello/"))

    def test_a_file_is_an_attachment_only_on_request(self):
        node = self.start()
        for query, disposition in {"v=2": None, "download": "attachment", "download=": "attachment",
                                   "download=a;b%0A.png&v=2": "attachment; filename*=UTF-8''a%3Bb%0A.png"}.items():
            answer = node.request("GET", f"/ui/services/hello/logo.png?{query}")
            self.assertEqual((answer.body, answer.headers.get("content-disposition")), (LOGO, disposition))
            self.assertTrue(answer.headers["content-security-policy"].endswith(SANDBOX))

    def test_only_the_files_of_the_page_are_served(self):
        node = self.start()
        (self.folders.services / "hello/ui/link.py").symlink_to("../main.py")
        for path in ("hello/main.py", "hello/../main.py", "hello/%2e%2e/main.py", "hello/link.py", "hello/x", "system/", "no/"):
            answer = node.request("GET", f"/ui/services/{path}")
            self.assertEqual((answer.status, answer.code), (404, "not_found"), path)

    def test_a_changed_page_is_served_at_once_and_loads_no_service_again(self):
        node = self.start()
        before = node.service("hello")["generation"]
        replace(self.folders.services / "hello/ui/page.js", "second")
        self.assertEqual(node.request("GET", "/ui/services/hello/page.js").body, b"second")
        # Settings are applied without a new generation, and only after the page's files have been looked at.
        (self.folders.services / "hello/service.toml").write_text("methods.greet = { timeout = 7 }\n")
        until(lambda: node.get("/methods/hello/greet").json["timeout_ms"] == 7000, "the settings are applied", 30)
        self.assertEqual(node.service("hello")["generation"], before)
        shutil.rmtree(self.folders.services / "hello/ui")
        until(lambda: "ui" not in self.row(node), "the page is gone", 30)
        self.assertEqual(node.request("GET", "/ui/services/hello/").status, 404)

    def test_a_program_beside_the_page_is_started_again_when_it_changes(self):
        node = self.coordinator()
        program = 'exec python3 -IS host.py "$@"\n'
        files = {"service.toml": 'command = ["sh", "ui/start.sh"]\n', "ui/index.html": "", "ui/start.sh": program}
        self.folders.put("shell", {**host("begin(); serve()"), **files})
        node.wait_service("shell", lambda entry: entry["status"] == "running")
        before = node.service("shell")["generation"]
        replace(self.folders.services / "shell/ui/start.sh", "# second\n" + program)
        node.wait_service("shell", lambda entry: entry["generation"] != before)

    def test_another_node_fetches_the_page(self):
        node = self.start()
        elsewhere = Folders()
        self.addCleanup(elsewhere.close)
        elsewhere.state = self.folders.state
        worker = Node("worker", folders=elsewhere, args=["--coord", f"{LOOP}:{node.port}"])
        self.addCleanup(worker.close)
        until(lambda: self.row(worker).get("ui"), "the worker knows the page", 60)
        self.assertEqual(worker.request("GET", "/ui/services/hello/logo.png").body, LOGO)
        self.assertIn(SANDBOX, worker.request("GET", "/ui/services/hello/").headers["content-security-policy"])
        self.assertEqual(worker.request("GET", "/ui/services/hello/nothing").status, 404)
        replace(self.folders.services / "hello/ui/page.js", "second")
        self.assertEqual(worker.request("GET", "/ui/services/hello/page.js").body, b"second")


if __name__ == "__main__":
    harness.main()
