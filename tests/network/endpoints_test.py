"""The files of endpoints feed real nginx, HAProxy (as the service `relay`), Traefik and Prometheus on another machine."""

import contextlib
import json
import os
import shutil
import signal
import socket
import unittest
from concurrent.futures import ThreadPoolExecutor

from testbed import ROOT
from testbed.conda import conda_program
from testbed.local.programs import accepts, nginx, program_files, prometheus, traefik
from testbed.local.requester import Requester, request
from testbed.network.machines import PROGRAM, NetworkCase, cluster, done, network_of
from testbed.wire import LOOP, until

SHOP = 'port = "auto"\ncheck = "/health"\nlinger = "2s"\nrelay = 18080'
RELAYED = f"http://{LOOP}:18080/"
REDIS = """[program]
run = ["redis-server", "--bind", "${HOST}", "--port", "${PORT}", "--protected-mode", "no", "--save", ""]
port = 6379
linger = "0s"
relay = 16379
"""


class Endpoints(NetworkCase):
    def test_proxies_follow_the_copies(self):
        conda_program(PROGRAM.parent, "traefik", "3.7")
        self.net = self.enterContext(cluster("ctl", "web1", "web2"))
        self.ctl = self.net["ctl"]
        self.files = self.ctl.state.with_name("p2p_admin-endpoints")
        self.enterContext(network_of(self.ctl))
        self.start_with_an_empty_list()
        self.deploy("shop", program_files(SHOP), "--copies", "2", "--role", "worker")
        for url in self.urls:
            until(lambda: request(url)["status"] == 200, url)
        with self.no_failures():
            idle = self.relay_a_port_that_was_taken()
            self.update()
        self.move_under(idle)
        self.turn_unhealthy()
        self.restart_a_copy_while_the_proxys_node_restarts()
        with self.no_failures():
            self.drain()
            self.stop_a_node_while_the_files_cannot_be_written()
        self.remove_and_start_alone()

    def deploy(self, name, files, *options):
        (self.ctl.home / name).mkdir(exist_ok=True)
        for file, text in files.items():
            (self.ctl.home / name / file).write_text(text)
        self.ctl.run("deploy", name, "--healthy-for", "0s", *options)

    def listed(self):
        groups = json.loads((self.files / "prometheus.json").read_text())
        return {group["labels"]["node"]: group["targets"][0] for group in groups if group["labels"]["service"] == "shop"}

    def expect(self, *nodes, seconds=30):
        until(lambda: tuple(self.listed()) == nodes, lambda: self.ctl.run("endpoints"), seconds)

    def status(self):
        return self.ctl.ran("status", "-o", "json").stdout

    def ping(self, connection):
        connection.sendall(b"PING\r\n")
        self.assertEqual(connection.recv(99), b"+PONG\r\n")

    @contextlib.contextmanager
    def no_failures(self):
        with contextlib.ExitStack() as stack:
            self.requesters = [stack.enter_context(Requester(url)) for url in self.urls]
            yield
        self.assertEqual([each.failures for each in self.requesters], [[], [], []])

    def start_with_an_empty_list(self):
        self.assertFalse(self.files.exists())
        shutil.copytree(ROOT / "packaging/relay", self.ctl.home / "relay")
        self.deploy("relay", {}, "--copies", "all")
        self.ctl.run("config", "set", 'endpoints.expect=["shop"]', "--node", "ctl")
        until(lambda: "p2p-shop" in (self.files / "nginx.conf").read_text(), self.ctl.text)
        self.nginx = self.enterContext(nginx(self.net.folder, self.files / "nginx.conf", "p2p-shop"))
        self.traefik = self.enterContext(traefik(self.net.folder, self.files, "p2p-shop@file"))
        self.prometheus = self.enterContext(prometheus(self.net.folder, self.files / "prometheus.json"))
        self.urls = (self.nginx.url, self.traefik.url, RELAYED)
        self.assertEqual(request(self.nginx.url)["status"], 502)
        until(lambda: request(self.traefik.url)["status"] == 503, self.traefik.log.read_text)

    def relay_a_port_that_was_taken(self):
        with socket.create_server((LOOP, 16379)):
            self.deploy("cache", {"service.toml": REDIS}, "--node", "web1")
            until(lambda: "cannot listen on port 16379" in self.status(), self.status)
        until(lambda: accepts(16379), self.ctl.text)
        connection = self.enterContext(socket.create_connection((LOOP, 16379), 30))
        self.ping(connection)
        return connection

    def update(self):
        def scraped():
            targets = request(self.prometheus.url + "/api/v1/targets", "GET")["data"]["activeTargets"]
            return {each["labels"]["node"]: each["labels"]["instance"] for each in targets if each["labels"]["service"] == "shop"}

        self.deploy("shop", program_files(SHOP, version=2), "--copies", "2", "--role", "worker")
        until(lambda: all(len(each.seen("pid")) == 4 for each in self.requesters), "both versions of both copies")
        until(lambda: scraped() == self.listed(), self.prometheus.log.read_text)
        for file in ("nginx.conf", "traefik.yml", "haproxy.cfg", "prometheus.json"):
            self.assertEqual(self.net["web1"].run("endpoints", "-o", file.split(".")[0]), (self.files / file).read_text())
        done("/usr/sbin/haproxy", "-c", "-f", self.files / "haproxy.cfg")
        self.assertIn("no program with a port", self.ctl.ran("endpoints", "relay").stderr)

    def move_under(self, idle):
        self.ping(idle)
        self.deploy("cache", {}, "--node", "web2", "--accept", "removal")
        self.assertEqual(idle.recv(1), b"")
        self.ping(self.enterContext(socket.create_connection((LOOP, 16379), 30)))

    def turn_unhealthy(self):
        address = self.listed()["web1"]
        request(f"http://{address}/sick")
        self.expect("web2", seconds=10)
        self.assertRegex(self.ctl.run("endpoints", "shop", "-o", "csv"), "shop,web1,.*,it fails its check")
        request(f"http://{address}/well")
        self.expect("web1", "web2")

    def restart_a_copy_while_the_proxys_node_restarts(self):
        self.ctl.run("config", "set", "endpoints.write=true", "--node", "ctl")   # here the relay ends with its node
        web, address = self.net["web1"], self.listed()["web1"]
        self.ctl.stop()
        restart = self.enterContext(ThreadPoolExecutor()).submit(web.run, "service", "restart", "shop")
        until(lambda: address not in web.run("endpoints", "-o", "nginx"), web.text)
        self.assertEqual(request(f"http://{address}/?sleep=3")["status"], 200)   # longer than linger
        self.assertEqual(request(f"http://{address}/")["status"], 200)
        self.ctl.start("coordinator", "--listen", "0.0.0.0")
        until(lambda: self.listed().get("web1", address) != address and accepts(18080), self.ctl.text)
        restart.result()
        until(lambda: request(f"http://{address}/")["status"] != 200, web.text)

    def drain(self):
        self.ctl.run("drain", "web1", code=7)   # the copy has nowhere to move
        self.assertEqual(list(self.listed()), ["web2"])
        self.ctl.run("resume", "web1")
        self.expect("web1", "web2")

    def stop_a_node_while_the_files_cannot_be_written(self):
        node, address = self.net["web1"].node, self.listed()["web1"]
        self.files.chmod(0o555)
        node.terminate()
        until(lambda: "endpoints_not_saved" in self.status(), self.status)
        self.assertEqual(request(f"http://{address}/?sleep=3")["status"], 200)   # longer than linger
        self.assertEqual(request(f"http://{address}/")["status"], 200)
        if os.environ.get("P2P_LONG_TESTS"):
            until(lambda: "ctl has not confirmed" in self.net["web1"].text(), self.net["web1"].text, 45)
        self.files.chmod(0o755)
        self.assertEqual(node.wait(20), 0)
        self.expect("web2")
        until(lambda: "endpoints_not_saved" not in self.status(), self.status)

    def remove_and_start_alone(self):
        self.ctl.run("deploy", "rm", "shop", "--yes", code=7)
        self.expect()
        done("/usr/sbin/nginx", "-t", "-e", "stderr", "-c", self.net.folder / "nginx-main.conf")
        self.assertNotIn("ERR", self.traefik.log.read_text())
        before = (self.files / "nginx.conf").read_text()
        self.assertIn(":6379", before)
        self.ctl.stop()
        self.net["web2"].stop(signal.SIGKILL)
        (self.files / "nginx.conf").write_text("")
        self.ctl.start("coordinator", "--listen", "0.0.0.0")
        until(lambda: accepts(16379), self.ctl.text)
        self.assertEqual((self.files / "nginx.conf").read_text(), before)


if __name__ == "__main__":
    unittest.main()
