"""A machine of release 1.3.0 that was off during the upgrade returns. Run it like mixed_test.py."""

import unittest

from mixed_cluster import OLD, PROBE, check_programs, put, result
from testbed.network.machines import PROGRAM as NEW
from testbed.network.machines import Machines, NetworkCase
from testbed.wire import until


class TooOld(NetworkCase):
    def test_it_is_named_and_gets_no_work_until_it_is_upgraded(self):
        check_programs()
        ctl, web = self.enterContext(Machines("ctl", "web")).all.values()
        for machine in ctl, web:
            machine.program = OLD
            put(machine, "services/probe", {"main.py": PROBE})
        ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        web.joins(ctl)
        until(lambda: result(ctl, "probe.echo", on="web"), ctl.text, 60)
        web.stop()
        ctl.stop()

        ctl.program = NEW
        ctl.start("coordinator")
        web.start("worker")
        until(lambda: "release_too_old" in ctl.ran("status", "-o", "json").stdout, lambda: ctl.ran("status").stdout, 60)
        self.assertRegex(ctl.run("status"), r"web.*1\.5\.0")
        self.assertIsNone(result(ctl, "probe.echo", on="web"))
        self.assertIsNone(result(web, "probe.echo", on="ctl"))
        ctl.run("run", "--node", "web", "--", f"touch {web.home}/ran", code=7)
        self.assertFalse((web.home / "ran").exists())

        web.stop()
        web.program = NEW
        web.start("worker")
        until(lambda: result(ctl, "probe.echo", on="web"), ctl.text, 60)
        until(lambda: "release_too_old" not in ctl.ran("status", "-o", "json").stdout, lambda: ctl.ran("status").stdout, 60)


if __name__ == "__main__":
    unittest.main()
