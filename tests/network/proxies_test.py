"""An update checks its effect on real proxies on another machine: nginx as a program, the relay, HAProxy and Traefik."""

import contextlib
import http.client
import json
import shutil
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from testbed import ROOT
from testbed.conda import conda_program
from testbed.files import find
from testbed.local.programs import program_files, serving, traefik
from testbed.local.requester import Requester, request
from testbed.network.machines import PROGRAM, NetworkCase, cluster, network_of
from testbed.wire import LOOP, until

LINGER = 2
SHOP = f'port = "auto"\ncheck = "/health"\nlinger = "{LINGER}s"\nrelay = 18080'
NGINX, RELAY = f"http://{LOOP}:8080", f"http://{LOOP}:18080"
EDGE = {"service.toml": 'stateful = false\nprogram = { run = ["sh", "start.sh"], endpoints_signal = "SIGHUP", linger = 0 }',
        "start.sh": """
cat >"$DATA_DIR/nginx.conf" <<END
daemon off; pid nginx.pid; error_log stderr; events {}
http {
  access_log off; include $ENDPOINTS_DIR/nginx.conf;
  client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
  server { listen 8080; location / { proxy_pass http://p2p-shop; proxy_connect_timeout 1s; } }
}
END
exec /usr/sbin/nginx -e stderr -p "$DATA_DIR" -c nginx.conf
"""}
LATE = "warning: shop on web1: the old version still got "


class Upload(contextlib.closing):
    """A POST whose body grows by a byte with each `drip`."""

    def __init__(self, url):
        super().__init__(http.client.HTTPConnection(url.removeprefix("http://"), timeout=30))
        self.left = 100_000
        self.thing.putrequest("POST", "/")
        self.thing.putheader("Content-Length", self.left)
        self.thing.endheaders()

    def __enter__(self):
        return self

    def drip(self):
        self.thing.send(b"x")
        self.left -= 1

    def finish(self):
        self.thing.send(b"x" * self.left)
        response = self.thing.getresponse()
        return json.load(response)["version"] if response.status == 200 else response.status


class Proxies(NetworkCase):
    def test_an_update_waits_for_proxies_or_says_that_they_have_missed_it(self):
        conda_program(PROGRAM.parent, "traefik", "3.7")
        self.net = self.enterContext(cluster("ctl", "web1"))
        self.ctl, self.web, self.version = self.net["ctl"], self.net["web1"], 0
        self.files = self.ctl.state.with_name("p2p_admin-endpoints")
        self.enterContext(network_of(self.ctl))
        self.update()
        shutil.copytree(ROOT / "packaging/relay", self.ctl.home / "relay")
        self.deploy("relay", {}, "ctl")
        self.deploy("edge", EDGE, "ctl")
        self.traefik = self.enterContext(traefik(self.net.folder, self.files, "p2p-shop@file"))
        self.urls = (NGINX, RELAY, self.traefik.url)
        self.wait_until_served()
        self.slow_uploads_survive()
        self.an_endless_upload_delays_only_one_update()
        self.a_haproxy_that_is_not_reloaded_is_named()
        self.a_traefik_with_a_broken_file_is_named()
        self.an_nginx_that_refuses_its_reload_fails_the_deployment()
        self.a_program_that_does_not_handle_its_signal_is_a_problem()

    def deploy(self, name, files, node, status=0):
        (self.ctl.home / name).mkdir(exist_ok=True)
        for file, text in files.items():
            (self.ctl.home / name / file).write_text(text)
        ran = self.ctl.ran("deploy", name, "--healthy-for", "0s", "--node", node)
        self.assertEqual(ran.returncode, status, ran)
        return ran.stderr

    def update(self, status=0, stop=60, **options):
        """`stop` and `options` take effect when this version is replaced."""
        self.version += 1
        top = f'timeouts.stop = "{stop}s"\nhealth.interval = "200ms"'
        return self.deploy("shop", program_files(SHOP, top, version=self.version, **options), "web1", status)

    def wait_until_served(self):
        for url in self.urls:
            until(lambda: request(url).get("version") == str(self.version), url, 30)

    def status(self):
        return self.ctl.ran("status", "-o", "json").stdout

    def slow_uploads_survive(self):
        with contextlib.ExitStack() as stack:
            updating = stack.enter_context(ThreadPoolExecutor())
            uploads = [stack.enter_context(Upload(url)) for url in self.urls]
            requesters = [stack.enter_context(Requester(url)) for url in self.urls]
            update = updating.submit(self.update, stop=4)
            until(lambda: [each.drip() for each in uploads] and "2" in requesters[0].seen("version"), self.web.text, 60)
            for _ in range(3 * LINGER * 10):
                time.sleep(0.1)
                for each in uploads:
                    each.drip()
            self.assertEqual([each.finish() for each in uploads], ["1"] * 3)
            self.assertNotIn(LATE, update.result(30))
        self.assertEqual([each.failures for each in requesters], [[], [], []])

    def an_endless_upload_delays_only_one_update(self):
        with Upload(NGINX):
            request(NGINX)   # nginx has accepted the upload too
            for _ in range(2):
                self.update(stop=4)
                self.assertEqual(self.web.text().count("nginx on ctl has not finished"), 1, self.web.text())

    def a_haproxy_that_is_not_reloaded_is_named(self):
        config = self.net.folder / "forgotten.cfg"
        config.write_text((self.files / "haproxy.cfg").read_text().replace(":18080", ":18081"))
        with serving(self.net.folder, 18081, "haproxy", "-db", "-f", config), Requester(f"http://{LOOP}:18081"):
            self.assertIn(f"{LATE}new connections from {self.ctl.address} ", self.update())
        self.assertIn("the old version still got new connections", self.web.text())
        self.assertNotIn(LATE, self.update(keep_alive=1))

    def a_traefik_with_a_broken_file_is_named(self):
        self.wait_until_served()
        (broken := self.files / "broken.yml").write_text("http: [")
        with Requester(self.traefik.url):
            self.assertIn(f"{LATE}new requests on open connections from {self.ctl.address} ", self.update())
        self.assertEqual(request(self.traefik.url)["status"], 502)
        broken.unlink()

    def an_nginx_that_refuses_its_reload_fails_the_deployment(self):
        """The running nginx holds the port on all addresses, so it cannot bind one of them."""
        config, = find(self.ctl.state, "edge/nginx.conf")
        config.write_text(config.read_text().replace("listen 8080", f"listen {LOOP}:8080"))
        self.assertRegex(self.update(status=7), "error: proxies on ctl .*edge: .*nginx has started no new workers")
        self.assertEqual(request(NGINX)["status"], 502)
        self.assertIn("endpoints_not_saved", self.status())
        config.write_text(config.read_text().replace(f"{LOOP}:8080", "8080"))
        self.wait_until_served()
        until(lambda: "endpoints_not_saved" not in self.status(), self.status)

    def a_program_that_does_not_handle_its_signal_is_a_problem(self):
        settings = 'program = { run = ["sleep", "600"], endpoints_signal = "SIGHUP", linger = 0 }'
        self.deploy("deaf", {"service.toml": settings}, "ctl")
        self.ctl.run("config", "set", 'endpoints.expect=["till"]', "--node", "ctl")
        until(lambda: "deaf: program.endpoints_signal: not sent yet" in self.status(), self.status, 30)
        self.ctl.run("deploy", "rm", "deaf", "--yes")
        until(lambda: "endpoints_not_saved" not in self.status(), self.status)


class RefusedReload(NetworkCase):
    """nginx keeps the ports that it had before its configuration broke."""

    def test_a_change_stops_before_the_copies_that_nginx_still_uses(self):
        workers = ("web1", "web2", "web3")
        self.ctl = ctl = self.enterContext(cluster("ctl", *workers))["ctl"]
        self.enterContext(network_of(ctl))
        self.options = ("--node", ",".join(workers), "--healthy-for", "0s")
        ctl.run("var", "set", "COLOUR=red", "--for", "shop", *self.options)
        self.deploy_shop(1, 0)
        self.deploy("edge", EDGE, 0, "--node", "ctl", "--healthy-for", "0s")
        until(lambda: request(NGINX)["status"] == 200, ctl.text, 30)
        config, = find(ctl.state, "edge/nginx.conf")
        config.write_text(config.read_text() + "garbage;")

        # nginx still lists the first batch's copy while that stops, and repeats only a GET on another copy.
        with Requester(NGINX, "GET") as requests:
            said = self.deploy_shop(2, 7)
            self.assertRegex(said, "--batch 100% or --max-failures.*proxies on ctl .*no new workers.*error log")
            self.assertNotIn("use SIGHUP", said)
            said = self.exits(7, "var", "set", "COLOUR=blue", *self.options)
            self.assertRegex(said, "error: the next batch .*--batch 100%.*proxies on ctl")
            self.assertEqual(self.colour(), "red")
        self.assertEqual((requests.failures, requests.seen("version")), ([], ["1"]))

        said = self.exits(7, "var", "set", "COLOUR=green", "--batch", "100%", *self.options)
        self.assertRegex(said, "error: the change is stored, .*shop works, but proxies on ctl .*no new workers")
        self.assertEqual((self.colour(), request(NGINX)["status"]), ("green", 502))
        self.assertIn("a proxy still sends requests to web1", self.exits(7, "drain", "web1", "--accept", "outage:shop"))
        self.deploy("edge", {"repaired": ""}, 0, "--node", "ctl", "--healthy-for", "0s")
        until(lambda: request(NGINX)["status"] == 200, ctl.text, 30)

    def exits(self, status, *words):
        ran = self.ctl.ran(*words)
        self.assertEqual(ran.returncode, status, ran)
        return ran.stdout + ran.stderr

    def deploy(self, name, files, status, *options):
        (self.ctl.home / name).mkdir(exist_ok=True)
        for file, text in files.items():
            (self.ctl.home / name / file).write_text(text)
        return self.exits(status, "deploy", name, *options)

    def deploy_shop(self, version, status):
        files = program_files('port = "auto"\ncheck = "/health"\nlinger = 0', 'vars.COLOUR = "COLOUR"', version=version)
        return self.deploy("shop", files, status, *self.options)

    def colour(self):
        return json.loads(self.ctl.run("var", "ls", "-o", "json"))["vars"][0]["value"]


if __name__ == "__main__":
    unittest.main()
