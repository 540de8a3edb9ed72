"""The packaged parts of docs/guide/endpoints.md: the folder, the units that reload nginx, and the relay under its own account."""

import re
import unittest

from testbed.systemd import images
from testbed.systemd.machines import MachinesTest, wait_for

GUIDE = (images.ROOT / "docs/guide/endpoints.md").read_text()
BLOCKS = dict(re.findall(r"(?s)```(\w+)\n(.*?)```", GUIDE))
FILES = "/var/lib/p2p_admin-endpoints"
FAILED = "systemctl is-failed p2p-admin-nginx.service"
REPORTED = "p2p_admin status -o json | grep 'nginx could not be reloaded'"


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


if __name__ == "__main__":
    unittest.main()
