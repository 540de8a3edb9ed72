"""Facts of the packaged node, from inside its sandbox: units, disks, packages, and a machine that has lost power."""

import json
import time
import unittest

from testbed.systemd.machines import MachinesTest, wait_for

# The fix for shop is in a security suite, and a later version elsewhere. The installed version of till already has its fix.
REPOSITORY = r"""set -e; mkdir -p /srv/apt; cd /srv/apt; rm -f /etc/apt/sources.list.d/*
package() {
  mkdir -p p/DEBIAN $3
  printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: a\nDescription: a\n' $1 $2 >p/DEBIAN/control
  dpkg-deb -b p $1$2.deb
  { cat p/DEBIAN/control; printf 'Filename: x.deb\nSize: 1\n\n'; } >>$3/Packages
}
package shop 1 main; package shop 2 security; package shop 3 main; package till 1 security; package till 2 main
for suite in main security; do
  printf 'Suite: test-%s\nSHA256:\n %s %s Packages\n' $suite $(sha256sum <$suite/Packages | cut -c-64) \
    $(wc -c <$suite/Packages) >$suite/Release
  echo "deb [trusted=yes] file:/srv/apt/$suite ./"
done >/etc/apt/sources.list
dpkg -i shop1.deb till1.deb; apt-get update
"""


class Facts(MachinesTest):
    def facts(self, *words):
        done = self.ctl.run(f"p2p_admin facts --node web-1 -o json {' '.join(words)}")
        return json.loads(done.out)["machines"][0]

    def test_the_facts_of_a_worker_follow_its_machine_and_outlast_it(self):
        self.ctl, web = self.cluster(workers=1, allow_root=False)
        web.run("rm /etc/systemd/system/p2p-admin@.service.d/disk.conf && systemctl daemon-reload && "
                "systemctl restart p2p-admin@worker")
        wait_for("the first report", lambda: self.ctl.succeeds("p2p_admin facts --refresh"))
        self.assertEqual(self.facts("updates.count")["facts"], {})   # apt has no lists yet
        web.run(REPOSITORY)
        self.assertEqual(self.facts("--refresh", "'updates.*'")["facts"], {
            "updates.count": 2, "updates.packages": ["shop", "till"], "updates.security_count": 1,
            "updates.security": ["shop"], "updates.lists_age_hours": 0})
        web.run("dpkg --unpack /srv/apt/shop3.deb")
        changed = {"updates.count": 1, "packages.shop": "3", "unconfigured_packages": ["shop"]}
        wait_for("the change", lambda: self.facts(*changed)["facts"] == changed, 15)
        row = self.facts("'*'")
        self.assertNotIn("errors", row)
        self.assertEqual([key for key in row["facts"] if key.endswith(".size")], ["disks./.size"])   # not /dev/console
        of_host = row["facts"]["disks.full"]
        wanted = {"hostname": "web-1", "os.id": "debian", "addresses": [web.address], "reboot.pending": False,
                  "units.failed": [], "packages.p2p-admin": web.run("dpkg-query -W -f '${Version}' p2p-admin").out}
        self.assertEqual({key: row["facts"].get(key) for key in wanted}, wanted)
        self.assertEqual(row["facts"]["virtualization"], web.run("systemd-detect-virt").out.strip())

        web.run("rm /var/lib/apt/lists/*security*Packages*")
        self.assertIn("updates.security_count", self.facts("--refresh", "updates.security_count")["stale"])

        # The sandbox hides /home. A source that is a path makes the file system count as a disk.
        web.run("mkdir /home/data && mount -t tmpfs -o size=10m,nr_inodes=2 /dev/small /home/data && "
                "fallocate -l 9600K /home/data/full")
        web.run("systemd-run --wait --unit broken false", code=1)
        web.put("/run/reboot-required", "")
        web.put("/etc/p2p_admin/facts.d/rack.json", '{"row": 7}')
        wanted = {"disks.full": [*of_host, "/home/data"], "units.failed": ["broken.service"], "reboot.pending": True,
                  "local.rack.row": 7}
        self.assertEqual(self.facts("--refresh", *wanted)["facts"], wanted)
        status = self.ctl.run("p2p_admin status").out
        self.assertIn("problem: on web-1: disk /home/data is 94% full", status)
        self.assertIn("problem: on web-1: disk /home/data has used 100% of its inodes", status)
        self.assertIn("problem: on web-1: package shop is not configured", status)
        self.assertIn("problem: on web-1: unit broken.service has failed", status)

        web.run("mv /usr/bin/systemctl /usr/bin/systemctl.real")
        web.put("/usr/bin/systemctl", "#!/bin/sh\nexec sleep 600\n", 0o755)
        web.run("rm /home/data/full")
        row = self.facts("--refresh", "units.failed", "disks.full")
        self.assertEqual(row["facts"], {"units.failed": ["broken.service"], "disks.full": of_host})
        self.assertEqual(row["stale"], {"units.failed": "systemctl did not finish within 9 s"})
        web.run("systemctl.real restart p2p-admin@worker")
        wait_for("the collector", lambda: web.succeeds("pgrep -u p2p_admin -x sleep"))
        began = time.monotonic()
        web.run("systemctl.real stop p2p-admin@worker")
        self.assertLess(time.monotonic() - began, 5)

        web.power_off()
        self.ctl.run("systemctl restart p2p-admin@coordinator")
        self.assertEqual(self.facts("local.rack.row")["facts"], {"local.rack.row": 7})


if __name__ == "__main__":
    unittest.main()
