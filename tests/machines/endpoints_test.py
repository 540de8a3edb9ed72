"""The packaged parts of docs/guide/endpoints.md: the folder, the units that reload nginx, and the relay under its own account."""

import re
import subprocess
import unittest

from testbed.systemd import images
from testbed.systemd.machines import MachinesTest, wait_for
from testbed.systemd.proxied import Requests, start_nginx, write_program

GUIDE = (images.ROOT / "docs/guide/endpoints.md").read_text()
BLOCKS = dict(re.findall(r"(?s)```(\w+)\n(.*?)```", GUIDE))
FILES = "/var/lib/p2p_admin-endpoints"
RUNS = "/run/p2p-admin-nginx.runs"
FAILED = "systemctl is-failed p2p-admin-nginx.service"
REPORTED = "p2p_admin status -o json | grep 'nginx could not be reloaded'"
# During a reload, nginx's old and new workers both accept connections, so one response says nothing about the next.
LOADED = f"""cd {FILES} && grep -A1 'upstream p2p-shop' nginx.conf | grep max_fails &&
    cmp nginx.conf /etc/nginx/conf.d/p2p-admin.conf && test ! -e .reload-nginx && test ! -e .nginx-reloading"""
# Sends its body four seconds after the new version is listed, which is long after the old one's `linger`.
UPLOAD = """import http.client, pathlib, time
upstreams = pathlib.Path("/etc/nginx/conf.d/p2p-admin.conf")
before, nginx = upstreams.read_text(), http.client.HTTPConnection("127.0.0.1:8080", timeout=30)
nginx.request("POST", "/", headers={"Content-Length": "1"})
print("begun", flush=True)
deadline = time.monotonic() + 50
while upstreams.read_text() == before and time.monotonic() < deadline:
    time.sleep(0.1)
time.sleep(4)
nginx.send(b"x")
print(nginx.getresponse().status)
"""


class Endpoints(MachinesTest):
    def test_nginx_and_the_relay_follow_the_files(self):
        ctl, = self.cluster(workers=0)
        for command in re.findall(r"(?m)^    (?:sudo )?((?:systemctl|p2p_admin) .*)", GUIDE):
            ctl.run(command.replace("--copies", "--healthy-for 0s --copies"))
        ctl.put("/root/shop/service.toml", BLOCKS["toml"])
        ctl.run("p2p_admin deploy /root/shop --healthy-for 0s")
        ctl.put("/etc/nginx/conf.d/shop.conf", BLOCKS["text"])
        wait_for("the upstream", lambda: ctl.succeeds("nginx -t"))
        ctl.run("systemctl start nginx")
        both = "curl -f 127.0.0.1:8080/{0} && curl -f 127.0.0.1:18080/{0}"
        wait_for("both proxies", lambda: ctl.succeeds(both.format("")))
        ctl.run(f"runuser -u www-data cat {FILES}/*")
        self.assertNotIn("p2p_admin", ctl.run("ps -C haproxy -o user:32=").out.split())

        relay = ctl.run("pgrep -n haproxy").out
        ctl.run("systemctl restart p2p-admin@coordinator")
        ctl.run(both.format(""))
        self.assertEqual(ctl.run("pgrep -n haproxy").out, relay, "the list has changed during the restart")

        ctl.put("/etc/nginx/conf.d/broken.conf", "nonsense;")
        for number in range(7):   # more than systemd's start limit, each during the previous reload
            ctl.run(f"""p2p_admin config set 'endpoints.expect=["new{number}"]' --role coordinator""")
            wait_for("a reload", lambda: ctl.succeeds(f"grep new{number} {FILES}/.list && test ! -e {FILES}/.reload-nginx"))
        wait_for("a visible failure", lambda: ctl.succeeds(FAILED))
        self.assertTrue(ctl.succeeds(REPORTED))
        ctl.run("systemctl stop nginx && ! systemctl restart p2p-admin-nginx")
        self.assertTrue(ctl.succeeds(REPORTED), "stopping nginx has not repaired it")
        ctl.run("rm /etc/nginx/conf.d/broken.conf && systemctl start nginx")
        wait_for("a reload without another change", lambda: not ctl.succeeds(REPORTED))
        ctl.run("touch /root/shop/new; p2p_admin deploy /root/shop --healthy-for 0s")
        wait_for("the new version", lambda: ctl.succeeds(both.format("new")))
        self.assertFalse(ctl.succeeds(FAILED))
        self.survive_a_crash(ctl)
        self.pause_only_among_frequent_reloads(ctl)
        self.survive_a_slow_upload(ctl)
        self.report_a_refused_reload(ctl)

        # Testing the configuration would open the ports of a stopped nginx, and here it would fail.
        ctl.run("systemctl start p2p-admin-nginx && systemctl kill --kill-who=main --signal=KILL nginx")
        wait_for("the crash of nginx", lambda: ctl.succeeds("systemctl is-failed nginx"))
        ctl.put("/etc/nginx/conf.d/broken.conf", "nonsense;")
        for _ in "crashed", "stopped":
            ctl.run("rm /etc/nginx/conf.d/p2p-admin.conf")
            ctl.run("systemctl restart p2p-admin-nginx && grep p2p-shop /etc/nginx/conf.d/p2p-admin.conf")
            ctl.run("systemctl reset-failed nginx")

        ctl.run(f"echo 'access_log /root/log;' >>{FILES}/nginx.conf; touch {FILES}/.reload-nginx")
        wait_for("a refusal of other directives", lambda: ctl.succeeds(FAILED))
        self.assertNotIn("access_log", ctl.read("/etc/nginx/conf.d/p2p-admin.conf"))

    def survive_a_crash(self, ctl):
        """The successor has only the version's own files, and those of the crashed unit are deleted."""
        pid = int(ctl.run("pgrep -nf 'http[.]server'").out)
        ctl.run(f"install -m 644 /dev/null /proc/{pid}/cwd/scribble && curl -f 127.0.0.1:8080/scribble && kill -9 {pid}")
        wait_for("a successor", lambda: ctl.succeeds("curl -f 127.0.0.1:8080/new"))
        wait_for("nginx to load the successor's list", lambda: ctl.succeeds(LOADED))
        self.assertIn(" 404 ", ctl.run("curl -i 127.0.0.1:8080/scribble").out)
        wait_for("the old files to be deleted", lambda: not ctl.succeeds("ls /var/cache/p2p_admin-services/*/*/scribble"))

    def pause_only_among_frequent_reloads(self, ctl):
        """The count is dated ahead, so that it cannot expire on a slow machine."""
        def pauses():
            return "sleep 0.5" in ctl.run("sh -x /usr/lib/p2p_admin/reload-nginx").err
        ctl.run("systemctl stop p2p-admin-nginx.path && systemctl start p2p-admin-nginx")
        ctl.put(RUNS, "999999999 4\n")
        self.assertEqual([pauses(), pauses(), pauses()], [False, False, True])
        ctl.put(RUNS, "0 100\n")
        self.assertFalse(pauses(), "those runs were long ago")
        ctl.run("systemctl start p2p-admin-nginx.path")

    def survive_a_slow_upload(self, ctl):
        """nginx passes a request on when it has the whole body. The guide's program responds to any POST with 501."""
        with ctl.start(f"python3 -c '{UPLOAD}'", stdout=subprocess.PIPE, text=True) as upload:
            self.assertEqual(upload.stdout.readline(), "begun\n")
            ran = ctl.run("touch /root/shop/newer; p2p_admin deploy /root/shop --healthy-for 0s 2>&1")
            self.assertEqual(upload.stdout.readline(), "501\n")
        self.assertNotIn("old version", ran.out)

    def report_a_refused_reload(self, ctl):
        """`nginx -t` passes, but the running nginx holds the port on all addresses, and so cannot bind one of them."""
        ctl.run("sed -i 's/listen 8080/listen 127.0.0.1:8080/' /etc/nginx/conf.d/shop.conf && nginx -t")
        ran = ctl.run("touch /root/shop/newest; p2p_admin deploy /root/shop --healthy-for 0s 2>&1", code=7, seconds=120)
        self.assertIn("nginx could not be reloaded", ran.out)
        self.assertTrue(ctl.succeeds(REPORTED))
        ctl.run("journalctl -u p2p-admin-nginx | grep 'no new workers' && systemctl restart nginx")
        wait_for("the end of the problem", lambda: not ctl.succeeds(REPORTED))
        ctl.run("curl -f 127.0.0.1:8080/newest")


class Rejoining(MachinesTest):
    def test_a_proxy_keeps_serving_while_its_node_joins_again_with_an_empty_state(self):
        ctl, _, proxy = self.cluster(workers=2)
        write_program(ctl, "/root/shop")
        ctl.run("p2p_admin label web-1 tier=web --yes && p2p_admin deploy /root/shop --label tier=web --healthy-for 0s")
        start_nginx(ctl, proxy, "shop")
        wait_for("the proxy", lambda: proxy.succeeds("curl -f 127.0.0.1/shop/"))
        with Requests(proxy, "http://127.0.0.1/shop/") as requests:
            proxy.run("systemctl stop p2p-admin@worker && find /var/lib/p2p_admin -mindepth 1 -delete")
            token = ctl.run("p2p_admin token join -q --replace web-2").out
            proxy.run(f"p2p_admin setup worker --coord {ctl.address}:8001 --join-token-file -", token)
            wait_for("the deployment", lambda: proxy.succeeds("grep -q shop /var/lib/p2p_admin/deployments.json"))
            requests.next(50)
        self.assertEqual(requests.failures, [])
        ctl.run("p2p_admin deploy rm shop --yes")
        wait_for("the empty list", lambda: proxy.succeeds(f"grep -q down {FILES}/nginx.conf"), 30)


if __name__ == "__main__":
    unittest.main()
