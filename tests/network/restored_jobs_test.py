"""A job that was in progress at the time of a backup does not run its commands again after a restore."""

import unittest

from testbed.network.machines import NetworkCase, cluster
from testbed.wire import until


class RestoredJobs(NetworkCase):
    def test_commands_that_have_run_since_the_backup_do_not_run_again(self):
        with cluster("web1", "web2") as net:
            first, second = machines = [net["web1"], net["web2"]]

            def starts():
                return sum(len(path.read_text()) for path in net.folder.glob("*/started"))

            client = first.beside("run", "--batch", "1", "--max-failures", "2", "--yes", "--",
                                  "cd; printf x >> started; until [ -e go ]; do sleep 0.1; done")
            until(lambda: starts() == 1, first.text)
            first.run("backup", "own.tar.gz")
            first.tool("tar", "-C", first.state.parent, "-czf", "tar.tar.gz", "p2p_admin")
            for machine in machines:
                (machine.home / "go").touch()
            self.assertEqual((client.wait(60), starts()), (0, 2))
            for restore in (lambda: first.tool("tar", "-C", first.state.parent, "-xzf", "tar.tar.gz"),
                            lambda: first.run("restore", "own.tar.gz")):
                for machine in machines:  # the worker forgets which commands it has run
                    machine.stop()
                restore()
                first.start("coordinator")
                second.start("worker")
                until(lambda: first.json("jobs")["jobs"][0]["status"] != "running", first.text, 90)
                self.assertEqual((starts(), first.json("jobs")["jobs"][0]["status"]), (2, "interrupted"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
