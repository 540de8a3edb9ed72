"""`ui` as a relay, without a browser. tests/network/ui_test.py has the browser, and a node in network mode."""

import http.client
import json
import secrets
import signal
import time
import urllib.parse

from session import run, start
from testbed.local.cluster_kit import ClusterCase
from testbed.local.node import main
from testbed.wire import LOOP, exchange, until


class Ui(ClusterCase):
    def start_ui(self, node, *words, **env):
        self.ui = self.enterContext(start(self.folders, "ui", *words, env={"P2P_COORD": f"{LOOP}:{node.port}", **env}))
        self.addCleanup(self.ui.kill)
        self.link, self.cookie = urllib.parse.urlsplit(self.ui.stdout.readline().strip()), ""

    def connect(self):
        connection = http.client.HTTPConnection(LOOP, self.link.port, timeout=30)
        self.addCleanup(connection.close)
        return connection

    def ask(self, method, path, body=None, **headers):
        return exchange(self.connect(), method, path, body, headers={"Cookie": self.cookie, "X-P2P-CSRF": "1", **headers})

    def log_in(self, link):
        connection = self.connect()
        connection.request("GET", f"{link.path}?{link.query}")
        response = connection.getresponse()
        self.cookie = response.getheader("Set-Cookie", "").split(";")[0]
        return response.status

    def test_the_browser_gets_a_link_that_works_once_and_none_of_the_secrets(self):
        node, browser, opened = self.coordinator(), self.folders.path / "browser", self.folders.path / "opened"
        browser.write_text(f'#!/bin/sh\necho "$1$P2P_API_TOKEN" > {opened}.new; mv {opened}.new {opened}\n')
        browser.chmod(0o755)
        self.start_ui(node, BROWSER=f"missing:{browser}", P2P_API_TOKEN=node.token("viewer"))
        until(opened.exists, "the browser is started")
        link = urllib.parse.urlsplit(opened.read_text().strip())
        self.assertEqual(self.ask("GET", "/cluster/nodes").status, 401)
        self.assertEqual(self.log_in(link), 200)
        self.assertEqual(self.ask("POST", "/auth/session", {}).json["role"], "viewer")
        self.assertEqual(self.ask("GET", "/config").status, 403)
        self.assertEqual(self.ask("GET", "/cluster/nodes", Host="example.org").status, 421)
        self.assertEqual(self.ask("GET", "/cluster/nodes", Origin=f"http://{LOOP}:1").status, 403)
        self.assertEqual([self.log_in(link), self.log_in(self.link)], [401, 401])
        self.ui.send_signal(signal.SIGINT)
        self.assertEqual(self.ui.wait(30), 0)

    def test_it_outlives_its_token_and_the_node_and_ends_with_a_logout(self):
        node = self.coordinator()
        self.start_ui(node, SSH_CONNECTION="x", BROWSER="false")
        self.assertIn("serving the dashboard of", self.ui.stderr.readline())
        self.assertIn(f"ssh -N -L {self.link.port}:127.0.0.1:{self.link.port}", self.ui.stderr.readline())
        self.assertIn("cannot open a browser (false failed)", self.ui.stderr.readline())
        self.log_in(self.link)
        old_token = node.token()
        node.stop()
        self.assertEqual(self.ask("GET", "/cluster/nodes").code, "node_unreachable")
        node = self.coordinator(port=node.port, env={"JWT_SECRET_KEY": secrets.token_hex(32)})
        self.assertEqual(node.request("GET", "/cluster/nodes", token=old_token).status, 401)
        self.assertTrue(self.ask("POST", "/rpc/system/ping", {}).json["result"]["pong"])
        taken = run(self.folders, "ui", "--port", self.link.port, env={"P2P_COORD": f"{LOOP}:{node.port}"})
        self.assertEqual((taken.out, "choose another port" in taken.err), ("", True), taken)
        self.assertEqual(self.ask("DELETE", "/auth/session").status, 204)
        self.assertEqual(self.ui.wait(30), 0)

    def test_a_slow_reader_gets_a_large_response_whole(self):
        self.start_ui(self.coordinator(), "--no-browser")
        self.log_in(self.link)
        connection, calls = self.connect(), 8
        call = {"jsonrpc": "2.0", "method": "system.execute_command", "params": {"command": "seq 40000"}}
        connection.request("POST", "/rpc", json.dumps([{**call, "id": number} for number in range(calls)]),
                           {"Cookie": self.cookie, "X-P2P-CSRF": "1", "Content-Type": "application/json"})
        response = connection.getresponse()
        time.sleep(0.3)  # the relay's buffers fill
        self.assertEqual([len(row["result"]["stdout"].split()) for row in json.load(response)], [40000] * calls)


if __name__ == "__main__":
    main()
