"""Sessions of browsers: a login becomes a cookie, and which requests with it count."""

import contextlib
import http.client
import json
import time

from testbed.local import node as harness
from testbed.local.node import Folders, Node, NodeCase
from testbed.local.tokens import SECRET, decode, hs256
from testbed.wire import LOOP, until

CSRF = {"X-P2P-CSRF": "1"}


class Browser:
    """Sends what a browser sends with the requests of a page that this node has served."""

    def __init__(self, node):
        self.node = node
        self.cookies = {}
        self.origin = f"http://{LOOP}:{node.port}"

    def request(self, method, path, body=None, headers=None):
        sent = {"Sec-Fetch-Site": "same-origin", "Sec-Fetch-Mode": "cors", "Sec-Fetch-Dest": "empty"}
        sent["Referer"] = self.origin + "/ui/"
        if method not in ("GET", "HEAD"):
            sent["Origin"] = self.origin
        if self.cookies:
            sent["Cookie"] = "; ".join(f"{name}={value}" for name, value in self.cookies.items())
        sent = {name: value for name, value in {**sent, **(headers or {})}.items() if value is not None}
        answer = self.node.request(method, path, body, headers=sent)
        if cookie := answer.headers.get("set-cookie"):
            name, _, value = cookie.partition(";")[0].partition("=")
            self.cookies[name] = value
            if "Max-Age=0" in cookie:
                del self.cookies[name]
        return answer

    def log_in(self, **body):
        answer = self.request("POST", "/auth/session", body)
        assert answer.status == 200, answer
        return answer


class Sessions(NodeCase):
    options = {"env": {"JWT_SECRET_KEY": SECRET}}  # so that a test can sign what it likes

    def setUp(self):
        self.browser = Browser(self.node)

    def signed(self, **changes):
        head, claims = (decode(part) for part in self.node.token().split(".")[:2])
        return hs256(head, {**claims, **changes}, SECRET.encode())

    def test_a_page_of_the_node_logs_in_without_a_secret(self):
        answer = self.browser.log_in()
        self.assertEqual(set(answer.json), {"subject", "role", "scopes", "expires_at", "trust", "network_mode"})
        self.assertEqual((answer.json["role"], answer.json["trust"]), ("admin", "local"))
        cookie = answer.headers["set-cookie"]
        self.assertRegex(cookie, rf"^p2p_session_{self.node.port}=[\w.-]+; Path=/; HttpOnly; SameSite=Strict; Max-Age=\d+$")
        self.assertEqual(self.browser.request("GET", "/auth/session").json, answer.json)
        self.assertEqual(self.browser.request("GET", "/services").status, 200)
        self.assertEqual(self.browser.request("POST", "/rpc/system/ping", {}, CSRF).status, 200)

    def test_a_session_has_the_rights_that_were_requested(self):
        answer = self.browser.log_in(role="viewer", node_id="eve", ttl_seconds=60)
        self.assertEqual((answer.json["subject"], answer.json["role"]), ("eve", "viewer"))
        self.assertIn("Max-Age=60", answer.headers["set-cookie"].replace("Max-Age=59", "Max-Age=60"))
        self.assertError(self.browser.request("GET", "/logs"), 403, "forbidden")

    def test_a_pasted_token_becomes_the_session(self):
        token = self.node.token("operator")
        answer = self.browser.log_in(token=token)
        self.assertEqual((answer.json["subject"], answer.json["role"]), ("client", "operator"))
        self.browser.request("DELETE", "/auth/session", headers=CSRF)
        self.assertEqual(self.node.request("GET", "/services", headers={"Authorization": f"Bearer {token}"}).status, 200)
        narrow = self.browser.log_in(token=token, role="viewer")
        self.assertEqual((narrow.json["subject"], narrow.json["role"]), ("client", "viewer"))
        self.assertError(self.browser.request("POST", "/auth/session", {"token": "nonsense"}), 401, "unauthenticated")
        self.assertError(self.browser.request("POST", "/auth/session", {"token": 3}), 400, "invalid_request")

    def test_logging_out_ends_the_cookie(self):
        self.browser.log_in()
        self.assertError(self.browser.request("DELETE", "/auth/session"), 403, "forbidden")
        stolen = dict(self.browser.cookies)
        self.assertEqual(self.browser.request("DELETE", "/auth/session", headers=CSRF).status, 204)
        self.assertEqual(self.browser.cookies, {})
        self.browser.cookies = stolen
        self.assertError(self.browser.request("GET", "/auth/session"), 401, "unauthenticated")

    def test_a_restart_keeps_the_open_sessions_and_reopens_none(self):
        folders = Folders()
        self.addCleanup(folders.close)
        first = Node(folders=folders)
        self.addCleanup(first.close)
        staying, leaving = Browser(first), Browser(first)
        staying.log_in()
        leaving.log_in()
        stolen = dict(leaving.cookies)
        leaving.request("DELETE", "/auth/session", headers=CSRF)
        leaving.cookies = stolen
        first.stop()
        staying.node = leaving.node = Node(folders=folders, port=first.port)
        self.addCleanup(staying.node.close)
        self.assertEqual([browser.request("GET", "/services").status for browser in (staying, leaving)], [200, 401])

    def refused(self, reason, method, path, headers):
        answer = self.browser.request(method, path, {} if method == "POST" else None, headers)
        self.assertError(answer, 403, "forbidden")
        self.assertEqual(answer.json["reason"], reason)

    def test_a_change_needs_a_header_that_other_sites_cannot_send(self):
        self.browser.log_in()
        for method, path in (("POST", "/rpc/system/ping"), ("POST", "/rpc"), ("DELETE", "/admin/nodes/nobody")):
            self.refused("csrf", method, path, None)
            self.refused("csrf", method, path, {"X-P2P-CSRF": "0"})

    def test_the_cookie_does_not_count_on_pages_of_other_sites(self):
        self.browser.log_in()
        elsewhere = [{"Sec-Fetch-Site": site} for site in ("cross-site", "same-site")]
        for origin in ("http://evil.example", "null", f"http://{LOOP}:1"):
            elsewhere.append({"Sec-Fetch-Site": None, "Origin": origin})
        for headers in elsewhere:
            with self.subTest(headers):
                self.refused("cross_site", "GET", "/services", headers)
                self.refused("cross_site", "GET", "/events", headers)
                self.refused("cross_site", "POST", "/rpc/system/ping", {**headers, **CSRF})
                self.refused("cross_site", "POST", "/auth/token", {**headers, **CSRF})
                self.refused("cross_site", "DELETE", "/auth/session", {**headers, **CSRF})

    def test_pages_of_other_sites_cannot_log_in(self):
        token = self.node.token("viewer")
        for body in ({}, {"token": token}):
            for headers in ({"Sec-Fetch-Site": "same-site"}, {"Sec-Fetch-Site": None, "Origin": "http://evil.example"}):
                answer = self.browser.request("POST", "/auth/session", body, headers)
                self.assertError(answer, 403, "forbidden")
                self.assertNotIn("set-cookie", answer.headers)

    def test_a_cookie_that_does_not_count_is_no_login(self):
        name = f"p2p_session_{self.node.port}"
        now = int(time.time())
        expired = self.signed(iat=now - 3700, nbf=now - 3700, exp=now - 100)
        good = self.node.token()
        twice = f"{name}={good}; {name}={good}"
        for cookie in (f"{name}={expired}", f"{name}=nonsense", twice, f"{name}=", f"p2p_session_1={good}"):
            answer = self.node.request("GET", "/services", headers={"Cookie": cookie})
            self.assertError(answer, 401, "unauthenticated")
        self.assertEqual(self.node.request("GET", "/services", headers={"Cookie": f"{name}={good}"}).status, 200)

    def test_a_token_in_the_header_is_used_instead_of_the_cookie(self):
        self.browser.log_in(role="viewer")
        header = {"Authorization": f"Bearer {self.node.token('operator')}"}
        self.assertEqual(self.browser.request("GET", "/logs", headers=header).status, 200)
        self.assertEqual(self.browser.request("POST", "/rpc/system/ping", {}, header).status, 200)
        self.assertError(self.browser.request("GET", "/logs", headers={"Authorization": "Bearer x"}), 401, "unauthenticated")

    def test_a_session_gets_no_token_with_more_rights(self):
        self.browser.log_in(role="viewer", node_id="eve")
        more = self.browser.request("POST", "/auth/token", {"node_id": "eve", "role": "admin"}, CSRF)
        self.assertError(more, 403, "forbidden")
        less = self.browser.request("POST", "/auth/token", {"node_id": "eve", "ttl_seconds": 60}, CSRF)
        self.assertEqual((less.status, less.json["role"]), (200, "viewer"))

    def test_two_nodes_on_one_machine_do_not_disturb_each_other(self):
        other = Node()
        self.addCleanup(other.close)
        self.browser.log_in(node_id="here")
        there = Browser(other)
        there.cookies = self.browser.cookies  # a browser has one jar for the whole host
        there.log_in(node_id="there")
        self.assertEqual(len(there.cookies), 2)
        self.assertEqual(self.browser.request("GET", "/auth/session").json["subject"], "here")
        self.assertEqual(there.request("GET", "/auth/session").json["subject"], "there")

    def test_a_stream_ends_with_the_token_of_its_session(self):
        self.browser.log_in(ttl_seconds=2)
        cookie = "; ".join(f"{name}={value}" for name, value in self.browser.cookies.items())
        connection = http.client.HTTPConnection(LOOP, self.node.port, timeout=30)
        with contextlib.closing(connection):
            connection.request("GET", "/events", headers={"Cookie": cookie, "Sec-Fetch-Site": "same-origin"})
            text = connection.getresponse().read().decode()  # to its end
        self.assertEqual(json.loads(text.rpartition("data: ")[2]), {"end": "token_expired"})

    def test_refusals_are_counted(self):
        self.browser.log_in()
        before = self.node.metric("p2p_auth_failures_total", reason="other_site")
        self.refused("csrf", "POST", "/rpc/system/ping", None)
        until(
            lambda: self.node.metric("p2p_auth_failures_total", reason="other_site") > before, "the refusal is counted", 10
        )


if __name__ == "__main__":
    harness.main()
