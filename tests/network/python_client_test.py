"""The Python client in network mode. This process joins the network of the machine "laptop"."""

import asyncio
import concurrent.futures
import contextlib
import os
import pathlib
import random
import re
import signal
import sys
import tempfile
import unittest
from unittest import mock

import p2p_client as p2p
from testbed import TESTS
from testbed.network.machines import NetworkCase, cluster, done, network_of
from testbed.wire import until

BINARY = random.Random(1).randbytes(5_000_000)
DEBIANS_PYTHON = "/usr/bin/python3"  # for which ./run installs cryptography


class PythonClient(NetworkCase):
    @classmethod
    def setUpClass(cls):
        net = cls.enterClassContext(cluster("ctl", "web1", spare=("laptop",)))
        cls.ctl, cls.web, cls.laptop = (net[name] for name in ("ctl", "web1", "laptop"))
        cls.enterClassContext(network_of(cls.laptop))
        cls.pool = cls.enterClassContext(concurrent.futures.ThreadPoolExecutor(1))
        cls.ctl.run("label", "web1", "team=shop")
        claim = re.search(r"p2pc1\.\S+", cls.ctl.run("user", "add", "ann", "--role", "admin"))[0]
        cls.laptop.run("login", cls.ctl.at, "--claim", claim)
        cls.key = cls.add_key("ci", "admin")

    @classmethod
    def add_key(cls, name, role):
        return cls.ctl.run("user", "add", name, "--role", role, "--api-key", "-q").strip()

    def setUp(self):
        self.place = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.logged_in = {"HOME": str(self.laptop.home), "XDG_CACHE_HOME": str(self.place)}
        self.mark = self.web.home / self._testMethodName

    def as_ann(self, coord=None, **options):
        return self.enterContext(p2p.Cluster(coord, environ=self.logged_in, **options))

    def with_token(self, token, at=None, **options):
        return self.enterContext(p2p.Cluster(environ={"P2P_COORD": at or self.ctl.at, "P2P_API_TOKEN": token}, **options))

    def test_a_login_and_an_api_key_run_jobs_under_their_names(self):
        for client, name in ((self.as_ann(), "ann"), (self.with_token(self.key), "ci")):
            result, = client.run("cat", stdin=BINARY, label={"team": "shop"}).check()
            self.assertTrue((result.node, result.stdout_bytes) == ("web1", BINARY))
            self.assertEqual(client.request("GET", f"/jobs/{result.job_id}")["by"], name)

    def test_the_node_of_this_machine_needs_no_login(self):
        with network_of(self.ctl), p2p.Cluster(environ={"HOME": str(self.ctl.home)}) as client:
            self.assertTrue(client.run("true").ok)

    def test_files_are_copied_over_tls(self):
        async def there_and_back():
            async with p2p.AsyncCluster(self.ctl.at, token=self.key, environ={}) as client:
                (await client.cp(self.place / "größe", f"web1:{self.mark}")).check()
                (await client.cp(f"web1:{self.mark}", self.place / "back")).check()

        (self.place / "größe").write_bytes(BINARY)
        asyncio.run(there_and_back())
        self.assertTrue(self.mark.read_bytes() == BINARY == (self.place / "back").read_bytes())

    def test_a_login_follows_a_worker_to_the_coordinator(self):
        client = self.as_ann(self.web.at)
        self.assertEqual([(each.node, each.ok) for each in client.run("cat", stdin="x")], [("ctl", True), ("web1", True)])
        self.assertTrue(client.broadcast("system.ping").ok)
        self.assertTrue(client.cp(":/etc/passwd", self.place).ok)

    def test_no_secret_is_sent_to_a_server_that_is_not_verified(self):
        token = self.ctl.run("token", "issue").strip()
        done("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=other", "-keyout", self.place / "key",
             "-out", self.place / "other.pem")
        with mock.patch("p2p_client.wire.Wire.write_some") as write:
            for client, error, text in (
                    (self.with_token(self.key[:-43] + "A" * 43), p2p.UntrustedServer, "another CA"),
                    (self.with_token(self.key, self.web.at), p2p.UntrustedServer, "not the coordinator"),
                    (self.with_token(token, ca_file=self.place / "other.pem"), p2p.UntrustedServer, "not trusted"),
                    (self.as_ann(ca_file=self.place / "other.pem"), p2p.UntrustedServer, "not trusted"),
                    (self.with_token(token), p2p.ConfigError, "CA is not known"),
                    (self.with_token(""), p2p.Unauthenticated, "not logged in")):
                self.assertRaisesRegex(error, text, client.nodes)
            write.assert_not_called()
        self.assertEqual(len(self.with_token(token, ca_file=self.ctl.state / "tls/ca.pem").nodes()), 2)

    def test_an_expired_copy_of_the_ca_is_trusted_by_its_key(self):
        tls = self.ctl.state / "tls"
        done("openssl", "x509", "-in", tls / "ca.pem", "-signkey", tls / "ca.key", "-days", "-1", "-out", self.place / "old.pem")
        self.assertEqual(len(self.as_ann(ca_file=self.place / "old.pem").nodes()), 2)

    def test_a_token_is_saved_and_replaced_when_it_is_revoked(self):
        client = self.as_ann()
        client.nodes()
        saved, = self.place.glob("p2p_admin/token-*.python")
        first = saved.read_text()
        self.as_ann().nodes()
        self.assertEqual((saved.read_text(), saved.stat().st_mode & 0o777), (first, 0o600))
        self.ctl.run("token", "revoke", "--user", "ann")
        client.call("system.execute_command", {"command": f"printf x >> {self.mark}"}, target="web1")
        self.assertEqual((self.mark.read_text(), saved.read_text() != first), ("x", True))

    def test_a_removed_user_loses_the_running_job_and_all_access(self):
        client = self.with_token(self.add_key("eve", "admin"))
        running = self.pool.submit(client.run, f"touch {self.mark}; sleep 60", node="web1")
        until(self.mark.exists, "the command runs")
        self.ctl.run("user", "rm", "eve")
        with contextlib.suppress(p2p.OutcomeUnknown):  # unless the end of the job arrives first
            self.assertEqual(running.result(30)[0].status, "cancelled")
        self.assertRaises(p2p.Unauthenticated, client.nodes)

    def test_a_rule_allows_its_action_on_its_machines_only(self):
        client = self.with_token(self.add_key("bob", "viewer"))
        self.ctl.run("allow", "bob", "call:system/get_process_*", "--label", "team=shop")
        self.assertRaises(p2p.Forbidden, client.run, "true", node="web1")
        self.assertEqual(client.proxy.system.web1.get_process_info(pid=self.web.node.pid)["pid"], self.web.node.pid)
        self.assertRaises(p2p.Forbidden, client.proxy.system.ctl.get_process_info, pid=1)
        results = client.cp(":/etc/passwd", self.place)
        self.assertEqual(([type(each.error) for each in results], os.listdir(self.place)), ([p2p.Forbidden] * 2, []))

    def test_a_job_runs_once_and_keeps_its_output_when_the_coordinator_is_killed(self):
        client, seen = self.as_ann(), []
        command = f"printf x >> {self.mark}; echo before; until test -e {self.mark}.go; do sleep 0.05; done; echo after"
        running = self.pool.submit(client.run, command, node="web1", on_output=lambda *piece: seen.append(piece))
        until(lambda: seen, "the first output")
        self.ctl.stop(signal.SIGKILL)
        pathlib.Path(f"{self.mark}.go").touch()
        self.ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        result, = running.result(60)
        self.assertEqual((result.ok, result.stdout, self.mark.read_text()), (True, "before\nafter\n", "x"))
        self.assertEqual(b"".join(data for _, _, data in seen), result.stdout_bytes)
        self.ctl.wait_nodes("ctl", "web1")


if __name__ == "__main__":
    if sys.executable != DEBIANS_PYTHON:
        os.execv(DEBIANS_PYTHON, [DEBIANS_PYTHON, TESTS / "run.py", *sys.argv])
    unittest.main(verbosity=2)
