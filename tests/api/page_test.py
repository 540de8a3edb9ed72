"""The page at /ui/: its files, their headers, and who is sent there."""

import gzip
import pathlib
import tempfile

from testbed.local import node as harness
from testbed.local.node import Node, NodeCase

BUNDLE = pathlib.Path(__file__).parents[2] / "web"
POLICY = (
    "default-src 'self'; img-src 'self' data:; frame-ancestors 'none'; base-uri 'none'; form-action 'self'"
)
BROWSER = {"Accept": "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"}


def bundle():
    return [file for file in sorted((BUNDLE / "dist").iterdir()) if not file.name.startswith(".")]


class Page(NodeCase):
    def test_each_file_is_served_without_a_login_as_it_was_built(self):
        for file in bundle():
            with self.subTest(file.name):
                plain = self.node.request("GET", f"/ui/{file.name}")
                self.assertEqual((plain.status, plain.body), (200, file.read_bytes()))
                self.assertNotIn("content-encoding", plain.headers)
                packed = self.node.request("GET", f"/ui/{file.name}", headers={"Accept-Encoding": "gzip"})
                self.assertEqual(packed.headers["content-encoding"], "gzip")
                self.assertEqual(gzip.decompress(packed.body), plain.body)

    def test_the_folder_is_its_index(self):
        index = self.node.request("GET", "/ui/")
        self.assertEqual(index.body, (BUNDLE / "dist/index.html").read_bytes())
        self.assertEqual(index.headers["content-type"], "text/html; charset=utf-8")

    def test_a_file_that_the_browser_has_is_not_sent_again(self):
        for file in bundle():
            first = self.node.request("GET", f"/ui/{file.name}")
            again = self.node.request("GET", f"/ui/{file.name}", headers={"If-None-Match": first.headers["etag"]})
            self.assertEqual((again.status, again.body), (304, b""))
            self.assertEqual(again.headers["etag"], first.headers["etag"])

    def test_the_headers_keep_other_sites_out(self):
        for file in bundle():
            headers = self.node.request("GET", f"/ui/{file.name}").headers
            self.assertEqual(headers["content-security-policy"], POLICY)
            self.assertEqual(headers["cache-control"], "no-cache")
            self.assertEqual(headers["x-content-type-options"], "nosniff")
            self.assertEqual(headers["referrer-policy"], "no-referrer")
            self.assertEqual(headers["cross-origin-opener-policy"], "same-origin")
            self.assertEqual(headers["cross-origin-resource-policy"], "same-origin")

    def test_browsers_are_sent_to_the_page(self):
        for path, target in {"/": "ui/", "/ui": "ui/", "/docs": "ui/#/api"}.items():
            answer = self.node.request("GET", path, headers=BROWSER)
            self.assertEqual((answer.status, answer.headers["location"]), (302, target), path)

    def test_other_clients_get_json_at_the_root(self):
        for accept in ({}, {"Accept": "*/*"}, {"Accept": "application/json"}):
            answer = self.node.request("GET", "/", headers=accept)
            self.assertEqual(answer.json, {"message": "P2P Admin System", "status": "running"})

    def test_what_is_no_file_of_the_page_is_not_found(self):
        for name in ("nothing.js", "..", "%2e%2e", ".", ".hidden", "index.html%00", "a%2fb", "x" * 300):
            self.assertError(self.node.request("GET", f"/ui/{name}"), 404, "not_found")


class Developed(NodeCase):
    def test_a_folder_can_take_the_place_of_the_embedded_files(self):
        with tempfile.TemporaryDirectory() as folder:
            index = pathlib.Path(folder) / "index.html"
            index.write_text("first")
            node = Node(args=["--ui-dir", folder])
            self.addCleanup(node.close)
            first = node.request("GET", "/ui/")
            self.assertEqual((first.body, first.headers["content-security-policy"]), (b"first", POLICY))
            index.write_text("second")
            second = node.request("GET", "/ui/", headers={"If-None-Match": first.headers["etag"]})
            self.assertEqual(second.body, b"second")


if __name__ == "__main__":
    harness.main()
