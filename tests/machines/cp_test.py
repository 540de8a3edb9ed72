"""cp between machines in network mode: root's files, nodes that pass files on, a full disk and a machine that is off."""

import json
import unittest

from testbed.systemd.machines import MachinesTest, wait_for

SIZE = 20_000_000


class Copying(MachinesTest):
    @classmethod
    def setUpClass(cls) -> None:
        cls.ctl, *cls.webs = cls.shared().cluster(workers=4)
        cls.ctl.run(f"head -c {SIZE} /dev/urandom >/root/image")

    def cp(self, words: str, code: int = 0) -> dict[str, dict]:
        ran = self.ctl.run(f"cd /root && p2p_admin cp {words} --node 'web-*' -o json", code=code)
        return {row["node_id"]: row for row in json.loads(ran.out)["nodes"]}

    def assert_has_image(self, path: str, machines: list) -> None:
        self.assertEqual({machine.run(f"sha256sum <{path}").out for machine in machines},
                         {self.ctl.run("sha256sum </root/image").out})

    def test_a_configuration_is_copied_as_root_and_logs_are_fetched(self) -> None:
        self.ctl.put("/root/nginx.conf", "user www-data;\n")
        self.webs[0].put("/etc/nginx/nginx.conf", "user nobody;\n")
        self.assertIn("add --as", self.ctl.run("p2p_admin cp /root/nginx.conf web-1:/etc/nginx/", code=7).err)
        words = "nginx.conf :/etc/nginx/ --as root --owner root:www-data --mode 0640"
        self.assertIn("-user nobody;\n+user www-data;\n", self.cp(f"{words} --dry-run --diff")["web-1"]["files"][0]["diff"])
        for status in ("changed", "unchanged"):
            self.assertEqual([row["status"] for row in self.cp(words).values()], [status] * 4)
        for web in self.webs:
            self.assertEqual(web.run("stat -c '%U:%G %a' /etc/nginx/nginx.conf").out, "root:www-data 640\n")
            web.put("/var/log/syslog", web.name, 0o600)
        self.cp(":/var/log/syslog logs/ --as root")
        for web in self.webs:
            self.assertEqual(self.ctl.read(f"/root/logs/{web.name}/syslog"), web.name)

    def test_nodes_pass_a_large_file_on_and_record_it(self) -> None:
        def sent() -> int:
            return int(self.ctl.run("awk '/eth0/ {print $10}' /proc/net/dev").out)
        before, rows = sent(), self.cp("image :image --as root")
        self.assertLess(sent() - before, 2.5 * SIZE)
        self.assertEqual([row["bytes_from_source"] for row in rows.values()], [0, 0, SIZE, SIZE])
        self.assert_has_image("/root/image", self.webs)
        source = next(web for web in self.webs if web.name == rows["web-3"]["source"])
        source.run("grep -rh --include=audit.jsonl files.serve /var/lib/p2p_admin | grep web-3")

    def test_a_node_that_cannot_reach_its_source_gets_the_file_from_the_client(self) -> None:
        for source in self.webs[:2]:
            self.webs[2].network.ip(f"route add prohibit {source.address}")
            self.addCleanup(self.webs[2].network.ip, f"route del prohibit {source.address}")
        row = self.cp("image :/opt/ --as root")["web-3"]
        self.assertEqual((row["bytes"], "source_error" in row), (SIZE, True))
        self.assert_has_image("/opt/image", self.webs)

    def test_a_full_disk_fails_only_its_node_and_leaves_the_old_file(self) -> None:
        for web in self.webs[::3]:   # one gets the file from the client, and one from another node
            web.small_disk("/srv", 4)
            web.put("/srv/image", "old")
        rows = self.cp("image :/srv/ --as root", code=7)
        for web in self.webs[::3]:
            self.assertIn("disk full", rows[web.name]["files"][0]["detail"])
            self.assertEqual(web.run("ls -A /srv; cat /srv/image").out, "image\nold")
        self.assert_has_image("/srv/image", self.webs[1:3])

    def test_a_dry_run_counts_the_space_for_a_hidden_file_in_var_tmp(self) -> None:
        self.webs[1].small_disk("/var/tmp", 4)
        self.addCleanup(self.webs[1].run, "umount /var/tmp")
        self.webs[1].run("chmod 1777 /var/tmp")
        for web in self.webs:
            web.put("/etc/image", "old", 0o666)
        for more in "--dry-run", "":
            rows = self.cp(f"image :/etc/ --as nobody --in-place {more}", code=7)
            self.assertEqual([name for name, row in rows.items() if row["status"] != "changed"], ["web-2"])
            self.assertIn("disk full", rows["web-2"]["files"][0]["detail"])

    def test_a_revocation_ends_the_copy_and_leaves_the_old_file(self) -> None:
        web, token = self.webs[0], self.ctl.run("p2p_admin token issue -q --role admin").out.strip()
        web.put("/root/kept", "old")
        copy = self.ctl.start(f"while head -c 100000 /dev/zero; do sleep 0.1; done | P2P_API_TOKEN={token} "
                              "p2p_admin cp - web-1:/root/kept --as root")
        wait_for("the copy to begin", lambda: web.succeeds("ls /root/.p2p-part-*"))
        self.ctl.run(f"p2p_admin token revoke {token}")
        self.assertEqual(copy.wait(60), 7)
        wait_for("the hidden file to go", lambda: not web.succeeds("ls /root/.p2p-part-*"))
        self.assertEqual(web.read("/root/kept"), "old")
        wait_for("its record", lambda: self.ctl.succeeds("p2p_admin audit --action channel.files | grep revoked"))

    def test_the_private_tmp_of_the_sandbox_is_pointed_out(self) -> None:
        for paths in "/etc/hostname web-1:/tmp/name", "web-1:/var/tmp/ /root/fetched":
            self.assertIn("add --as", self.ctl.run(f"p2p_admin cp {paths}").err)
        self.assertFalse(self.webs[0].succeeds("test -e /tmp/name"))
        self.assertNotIn("warning", self.ctl.run("p2p_admin cp /etc/hostname web-1:/tmp/name --as root").err)
        self.webs[0].run("test -e /tmp/name")

    def test_a_machine_that_is_off_is_reported_and_the_others_get_the_file(self) -> None:
        def wait_until_alive(count: int) -> None:
            wait_for(f"{count} live nodes", lambda: f": {count} alive" in self.ctl.run("p2p_admin nodes", code=None).out)
        self.webs[0].run("systemctl stop p2p-admin@worker")
        self.addCleanup(wait_until_alive, 5)
        self.addCleanup(self.webs[0].run, "systemctl start p2p-admin@worker")
        wait_until_alive(4)
        self.assertIn("the machine is off", self.cp("image :/mnt/ --as root", code=7)["web-1"]["error"]["detail"])
        self.assert_has_image("/mnt/image", self.webs[1:])


if __name__ == "__main__":
    unittest.main()
