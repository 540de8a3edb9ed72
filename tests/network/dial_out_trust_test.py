"""What a hub, a stranger at its port and a machine that dials out may do."""

import contextlib
import json
import pathlib
import re
import shutil
import subprocess
import unittest

from node_requests import as_node, request
from other_day import OTHER_DAY
from testbed.files import find
from testbed.network.dial_out import HubCase, hub_cluster
from testbed.network.machines import done
from testbed.wire import until


def memory_has(machine, text):
    pid = machine.node.pid
    with open(f"/proc/{pid}/mem", "rb", 0) as memory:
        for line in pathlib.Path(f"/proc/{pid}/maps").read_text().splitlines():
            begin, end = (int(number, 16) for number in line.split()[0].split("-"))
            if line.split()[1].startswith("rw") and end - begin < 1 << 28:
                with contextlib.suppress(OSError):
                    memory.seek(begin)
                    if text.encode() in memory.read(end - begin):
                        return True
    return False


class Strangers(HubCase):
    def test_a_relayed_connection_never_receives_local_trust(self):
        """The worst case: the node's own user connects over loopback to a hub in the same process."""
        net = self.enterContext(hub_cluster(hubs=()))
        ask = '{"node_id": "me"}'
        socket = next(find(net.ctl.state, "api.sock"))
        self.assertEqual(net.ctl.tool("curl", "-sf", "-o", "/dev/null", "--unix-socket", socket, "--json", ask,
                                      "http://x/auth/token")[0], 0)
        self.assertEqual(request(net.ctl, "127.0.0.1:8443", "/auth/token", "-d", ask)[0], 403)
        net.ctl.run("hub", "add", "ctl", "--address", "10.78.0.1:443", "--users")
        status, body = request(net.ctl, "127.0.0.1:8443", "/auth/token", "-d", ask)
        self.assertEqual(status, 401)
        self.assertIn("request comes through a hub", body)
        self.assertEqual(request(net.ctl, "127.0.0.1:8443", "/cluster/nodes")[0], 401)

    def test_without_a_certificate_one_can_only_join_until_the_hub_admits_users(self):
        net = self.enterContext(hub_cluster(edges=("edge1", "laptop")))
        laptop, edge, hub = net["laptop"], net["edge1"], "10.78.0.2:443"
        token = net.ctl.run("token", "issue", "-q").strip()
        for path in ("/cluster/nodes", "/health", "/ui/", "/metrics", "/openapi.json", "/nothing"):
            self.assertEqual(request(laptop, hub, path, "-H", f"Authorization: Bearer {token}")[0], 403, path)
        self.assertEqual(request(laptop, hub, "/peer/access")[0], 401)
        ordinary = net.ctl.run("token", "join", "-q").strip()
        self.assertIn("token join --dial-out", edge.run("worker", "--hub", hub, "--join-token", ordinary, code=1))
        self.assertEqual(net.ctl.json("token", "ls")["tokens"][-1]["uses_left"], 1)
        self.assertIn("use --hub", edge.run("worker", "--coord", hub, "--join-token", net.token(), code=1))
        net.dial("edge1")
        self.assertNotIn("IP Address", done("openssl", "x509", "-noout", "-text", "-in", edge.state / "tls/node-edge1.pem"))
        claim = net.ctl.run("user", "add", "ann", "--role", "admin").split()[-1]
        self.assertIn("--users", laptop.ran("login", hub, "--claim", claim).stderr)

        net.ctl.run("hub", "add", "dmz1", "--address", hub, "--users")
        laptop.run("login", hub, "--claim", claim)
        self.assertEqual(laptop.run("run", "--node", "edge1", "--", "hostname"), "edge1 | edge1\n")
        self.assertEqual(laptop.tool(laptop.program, "shell", "edge1", text="hostname\n"), (0, "edge1\n"))
        shell = subprocess.Popen(laptop.words("shell", "edge1"), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                 stderr=subprocess.DEVNULL, env=laptop.env, text=True)
        self.addCleanup(shell.communicate)
        self.addCleanup(shell.kill)
        print("hostname", file=shell.stdin, flush=True)
        self.assertEqual(shell.stdout.readline(), "edge1\n")
        net.ctl.run("hub", "add", "dmz1", "--address", hub)
        self.assertNotEqual(shell.wait(60), 0, "open connections of users end with --users")


class Members(HubCase):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(hub_cluster(edges=("edge1", "kiosk", "edge3", "clone"), spare=("laptop",)))
        cls.ctl, cls.edge = cls.net.ctl, cls.net.dial("edge1")

    def test_the_hub_sees_neither_parameters_nor_tokens(self):
        secret = "parameter-4f1c9a7e"
        token = self.net.token()
        self.assertIn(secret, self.ctl.run("run", "--node", "edge1", "--", f"echo {secret}"))
        self.net["edge3"].start("worker", "--hub", "10.78.0.2:443", "--join-token", token)
        self.assertTrue(memory_has(self.edge, secret) and memory_has(self.net["dmz1"], "@dial_out"),
                        "the search finds what is there")
        self.assertFalse(memory_has(self.net["dmz1"], secret) or memory_has(self.net["dmz1"], token.split(".")[2]))

        self.ctl.wait_nodes(*sorted({*self.ctl.nodes(), "edge3"}))
        self.ctl.run("forget", "edge3", "--remove", "--yes")
        until(lambda: "edge3 was removed from the cluster" in self.net["edge3"].text(), self.net["edge3"].text)
        self.assertFalse(self.net.answers(self.net["edge3"], "ctl") or self.net.answers(self.ctl, "edge3"))
        self.assertEqual(as_node(self.net["edge3"], "10.78.0.2:443", "/peer/certificate", "-d", "{}")[0], 403)

    def test_an_administrator_passes_a_worker_hub_and_a_machine_that_dials_out_stays_an_operator(self):
        self.assertIn("edge1", self.ctl.run("call", "system.execute_command", "command=hostname", "--target", "edge1"))
        self.assertIn("is a worker",
                      self.edge.ran("call", "system.execute_command", "command=hostname", "--target", "ctl").stderr)
        self.assertIn("this machine dials out", self.edge.ran("run", "--node", "ctl", "--", "true").stderr)

    def test_a_machine_that_may_not_call_is_managed_but_reaches_nobody(self):
        kiosk = self.net.dial("kiosk", token=("--no-calls",))
        self.assertEqual(self.ctl.run("run", "--node", "kiosk", "--", "hostname"), "kiosk | kiosk\n")
        for target in ("ctl", "dmz1", "edge1"):  # ctl has opened the link itself
            self.assertIn("--no-calls", kiosk.ran("call", "system.ping", "--target", target).stderr)
        self.assertIn("ctl does not allow this request", kiosk.ran("facts", "--node", "ctl").stderr)
        until(lambda: self.ctl.ran("nodes", "--where", "hostname=kiosk", "-o", "name").stdout == "kiosk\n",
              "it reports its facts")
        key = kiosk.state / "tls/node-kiosk.key"
        body = json.dumps({"certificate_request": done("openssl", "req", "-new", "-key", key, "-subj", "/CN=x")})
        status, renewed = as_node(kiosk, "10.78.0.2:443", "/peer/certificate", "-d", body)
        self.assertEqual(status, 200, renewed)
        self.assertRegex(kiosk.tool("openssl", "x509", "-noout", "-serial", text=json.loads(renewed)["certificate"])[1],
                         "^serial=02")

    def test_a_removed_user_is_refused_on_the_machines_as_soon_as_the_command_returns(self):
        key = re.search(r"p2pk1\.\S+", self.ctl.run("user", "add", "bot", "--role", "admin", "--api-key"))[0]
        token = json.loads(request(self.ctl, self.ctl.at, "/auth/token", "-d", "{}", "-H",
                                   f"Authorization: Bearer {key}")[1])["access_token"]
        port = json.loads((self.edge.state / "network.json").read_text())["worker"]["port"]
        asking = (self.edge, f"127.0.0.1:{port}", "/cluster/nodes", "-H", f"Authorization: Bearer {token}")
        self.assertEqual(request(*asking)[0], 200)
        self.ctl.run("user", "add", "eve", "--role", "admin", "--api-key")
        self.ctl.run("user", "rm", "bot", "--yes")
        self.assertEqual(request(*asking)[0], 401)

    def test_a_copy_of_a_running_machine_exits_and_the_original_stays(self):
        clone, instance = self.net["clone"], self.net.row("edge1")["metadata"]["instance"]
        shutil.copytree(self.edge.state, clone.state, ignore=shutil.ignore_patterns("*.sock", "*.machine"))
        done("chown", "-R", f"{clone.user}:{clone.user}", clone.home)
        self.assertIn("is in use by another running machine", clone.run("worker", code=78))
        self.assertEqual((self.net.row("edge1")["metadata"]["instance"], self.edge.text().count("connected to the hub")),
                         (instance, 1))


@unittest.skipIf(not OTHER_DAY.exists(), "this tree has no p2p_other_day.so")
class Expired(HubCase):
    def test_a_machine_that_was_away_for_forty_days_can_only_renew_and_is_a_member_again(self):
        net = self.enterContext(hub_cluster(edges=("edge1",), env={"LD_PRELOAD": str(OTHER_DAY), "DAYS_AHEAD": "-40"}))
        machines = [net.ctl, net["dmz1"], net.dial("edge1")]
        for machine in reversed(machines):
            machine.stop()
            del machine.env["LD_PRELOAD"]
        net.ctl.start("coordinator")
        net["dmz1"].start("worker")
        until(lambda: net.ctl.ran("hub", "ls").returncode == 0, net.ctl.text, 60)
        self.assertEqual([as_node(net["edge1"], "10.78.0.2:443", path)[0] for path in ("/peer/access", "/peer",
                                                                                       "/peer/deployments")],
                         [200, 403, 403])
        net["edge1"].start("worker")
        net.wait_via("edge1", "dmz1")
        self.assertIn("certificate: renewed", net["edge1"].text())
        until(lambda: net.answers(net["edge1"], "dmz1"), net["edge1"].text)  # it may not have heard of the hub's methods yet


if __name__ == "__main__":
    unittest.main()
