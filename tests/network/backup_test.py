"""`restore` on a coordinator: its access tables are kept, and root finds the state directory of the package."""

import shutil
import subprocess
import unittest

from testbed.network.machines import PATH, PROGRAM, NetworkCase, cluster
from testbed.user_namespace import needs_real_root


class Restoring(NetworkCase):
    def test_the_replaced_access_tables_are_kept_for_merging(self):
        with cluster("web1") as net:
            first = net["web1"]
            first.run("backup", "first.tar.gz")
            at_backup = (first.state / "access.json").read_text()
            first.run("user", "add", "eve")
            first.stop()
            newer = (first.state / "access.json").read_text()

            def tables():
                return [path.read_text() for path in sorted(first.state.glob("access.other-*.json"))]

            restored = first.ran("restore", "first.tar.gz")
            self.assertIn("p2p_admin coordinators recover", restored.stdout + restored.stderr)
            self.assertEqual(((first.state / "access.json").read_text(), tables()), (at_backup, [newer]))
            first.run("backup", "second.tar.gz")
            first.run("restore", "second.tar.gz")
            self.assertEqual(tables(), [newer, at_backup], "the table in the backup stays, and none is kept twice")
            first.start("coordinator")

    def test_the_backup_of_a_worker_does_not_replace_a_coordinator(self):
        with cluster("web1", "web2") as net:
            first, second = net["web1"], net["web2"]
            second.run("backup", "worker.tar.gz")
            shutil.chown(shutil.copy(second.home / "worker.tar.gz", first.home), first.user)
            first.stop()
            self.assertIn("the archive is not a coordinator's", first.ran("restore", "worker.tar.gz").stderr)
            self.assertTrue((first.state / "tls/ca.key").exists())

    @needs_real_root
    def test_root_restores_to_the_state_directory_of_the_package(self):
        with cluster("web1") as net:
            first = net["web1"]
            first.run("backup", "state.tar.gz")
            (net.folder / "passwd").write_text("root:x:0:0::/root:/bin/sh\np2p_admin:x:64100:64101::/nonexistent:/bin/false\n")
            script = ('mount -t tmpfs -o size=8m,mode=755 none /var/lib && mount --bind passwd /etc/passwd && "$0" restore "$1"'
                      ' && "$0" backup again.tar.gz && find /var/lib/p2p_admin -printf "%U:%G %m\\n" | sort -u')
            ran = subprocess.run(["unshare", "--mount", "sh", "-c", script, PROGRAM, first.home / "state.tar.gz"], cwd=net.folder,
                                 env={"PATH": PATH, "HOME": str(net.folder)}, capture_output=True, text=True, timeout=60,
                                 check=False)
            self.assertEqual(ran.stdout, "64100:64101 600\n64100:64101 700\n", ran.stderr)
            self.assertIn("next: systemctl enable --now p2p-admin@coordinator", ran.stderr)
            self.assertIn("backed up /var/lib/p2p_admin", ran.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
