"""Facts of the packaged node, from inside its sandbox: units, disks, packages, and a machine that has lost power."""

import json
import time
import unittest

from machines import MachinesTest, wait_for


class Facts(MachinesTest):
    def facts(self, *words):
        done = self.ctl.run(f"p2p_admin facts --node web-1 -o json {' '.join(words)}")
        return json.loads(done.out)["machines"][0]

    def test_the_facts_of_a_worker_follow_its_machine_and_outlast_it(self):
        self.ctl, web = self.cluster(workers=1, allow_root=False)
        web.run("rm /etc/systemd/system/p2p-admin@.service.d/disk.conf && systemctl daemon-reload && "
                "systemctl restart p2p-admin@worker")
        wait_for("the first report", lambda: self.ctl.succeeds("p2p_admin facts --refresh"))
        row = self.facts("'*'")
        self.assertNotIn("errors", row)
        self.assertEqual([key for key in row["facts"] if key.endswith(".size")], ["disks./.size"])   # not /dev/console
        of_host = row["facts"]["disks.full"]
        wanted = {"hostname": "web-1", "os.id": "debian", "addresses": [web.address], "reboot.pending": False,
                  "units.failed": [], "packages.p2p-admin": web.run("dpkg-query -W -f '${Version}' p2p-admin").out}
        self.assertEqual({key: row["facts"].get(key) for key in wanted}, wanted)
        self.assertEqual(row["facts"]["virtualization"], web.run("systemd-detect-virt").out.strip())

        # The sandbox hides /home. A source that is a path makes the file system count as a disk.
        web.run("mkdir /home/data && mount -t tmpfs -o size=10m /dev/small /home/data && fallocate -l 9600K /home/data/full")
        web.run("systemd-run --wait --unit broken false", code=1)
        web.put("/run/reboot-required", "")
        web.put("/etc/p2p_admin/facts.d/rack.json", '{"row": 7}')
        wanted = {"disks.full": [*of_host, "/home/data"], "units.failed": ["broken.service"], "reboot.pending": True,
                  "local.rack.row": 7}
        self.assertEqual(self.facts("--refresh", *wanted)["facts"], wanted)
        status = self.ctl.run("p2p_admin status").out
        self.assertIn("problem: on web-1: disk /home/data is 94% full", status)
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
