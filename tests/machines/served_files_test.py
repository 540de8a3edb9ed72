"""Follows docs/guide/serve-files.md: nginx serves one folder of a service's data, and cannot read the rest."""

import re
import unittest

from testbed.systemd.images import ROOT
from testbed.systemd.machines import MachinesTest, wait_for
from testbed.systemd.program_guide import blocks, enter, steps

PAGE = (ROOT / "docs/guide/serve-files.md").read_text()
DATA = "/var/lib/p2p_admin-services/shop@8001"
SETTINGS = 'stateful = true\n[program]\nrun = ["sh", "-c", "echo secret >$DATA_DIR/shop.db; exec sleep infinity"]\n'


class ServedFiles(MachinesTest):
    def setUp(self):
        [self.ctl] = self.machines().add("ctl")
        self.ctl.run("p2p_admin setup coordinator && systemctl enable nginx")
        self.ctl.put("/root/shop/service.toml", SETTINGS)
        enter(self.ctl, "p2p_admin deploy shop", "")

    def status_of(self, path):
        return int(self.ctl.run(f"curl -s --path-as-is -o /dev/null -w '%{{http_code}}' http://127.0.0.1{path}").out)

    def as_nginx(self, command):
        """With the user and the mounts of nginx's workers, as after a break-in."""
        inside = 'nsenter --mount --target "$(systemctl show --value -p MainPID nginx)"'
        return self.ctl.run(f"{inside} setpriv --reuid www-data --regid www-data --clear-groups {command}", code=None)

    def check(self):
        self.assertEqual(self.ctl.run("curl -fsS http://127.0.0.1/media/a.txt").out, "hello\n")
        self.assertEqual(self.as_nginx("cat /srv/shop/public/a.txt").out, "hello\n")
        self.assertEqual(self.ctl.read(f"{DATA}/shop.db"), "secret\n")
        for command in "cat /srv/shop/shop.db", "ls /srv/shop":
            self.assertIn("Permission denied", self.as_nginx(command).err)
        self.assertIn("Permission denied", self.ctl.run(f"runuser -u nobody cat {DATA}/public/a.txt", code=1).err)
        self.assertEqual(self.status_of("/media/../shop.db"), 404)

    def test_only_the_public_folder_is_served_also_after_a_restart_a_restore_and_a_reboot(self):
        for path, text in re.findall(r"(?s)`(/etc/[^`]+)`:\n\n```text\n(.*?)```", PAGE):
            self.ctl.put(path, text)
        for _, command, shown in (step for block in blocks("text", PAGE) for step in steps(block)):
            enter(self.ctl, command, shown)
        self.check()
        self.ctl.run("p2p_admin run --in shop -- 'ln -s /etc/hostname \"$DATA_DIR/public/link\"'")
        self.assertEqual(self.status_of("/media/link"), 403)

        enter(self.ctl, "p2p_admin service restart shop --yes && touch shop/new && p2p_admin deploy shop", "")
        self.check()

        enter(self.ctl, "p2p_admin service backup shop shop.tar --yes", "")
        self.ctl.run("p2p_admin run --in shop -- 'echo changed >\"$DATA_DIR/public/a.txt\"'")
        enter(self.ctl, "p2p_admin service restore shop shop.tar --yes", "")
        self.check()

        self.ctl.reboot()
        wait_for("the service", lambda: self.ctl.succeeds("pgrep -fx 'sleep infinity'"))
        self.check()


if __name__ == "__main__":
    unittest.main()
