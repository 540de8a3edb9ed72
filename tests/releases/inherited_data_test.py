"""The warnings about data that release 1.5.0 has recorded end as their advice says. Run it like mixed_test.py."""

import re
import shutil
import unittest

from mixed_cluster import OLD, check_programs, put
from testbed.network.machines import PROGRAM as NEW
from testbed.network.machines import Machines, NetworkCase
from testbed.wire import until

WRITER = """from service_framework import BaseService

class Run(BaseService):
    async def initialize(self):
        (self.data_dir / "orders").touch()
"""


class InheritedData(NetworkCase):
    def test_they_are_warnings_and_their_fixes_end_them(self):
        check_programs()
        ctl, web = self.enterContext(Machines("ctl", "web")).all.values()
        ctl.program = web.program = OLD
        ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        web.joins(ctl)
        folders = {name: put(ctl, name, {"main.py": WRITER}) for name in ("pinned", "emptied")}
        ctl.run("deploy", folders["pinned"], "--node", "web", "--copies", "1", "--healthy-for", "0s")
        ctl.run("deploy", folders["emptied"], "--node", "web", "--healthy-for", "0s")
        until(lambda: (ctl.state / "deployments.json").read_text().count("data_nodes") == 2, ctl.text, 60)
        web.stop()
        shutil.rmtree(web.state / "nodes/8001/data/emptied")
        web.start("worker")
        until(lambda: "without its data" in ctl.run("status"), lambda: ctl.run("status"), 60)

        for machine, role in (ctl, "coordinator"), (web, "worker"):
            machine.stop()
            machine.program = NEW
            machine.start(role)

        def codes():
            return set(re.findall(r"# (data_\w+)", ctl.run("status")))
        until(lambda: codes() == {"data_pinned", "data_loss_inherited"}, lambda: ctl.run("status"), 60)
        until(lambda: ctl.ran("status", "--check").returncode == 0, lambda: ctl.run("status"), 60)
        ctl.run(*re.search(r"fix: p2p_admin (service accept-loss [^#\n]*)", ctl.run("status"))[1].split())
        (folders["pinned"] / "service.toml").write_text("stateful = true\n")
        ctl.run("deploy", folders["pinned"], "--healthy-for", "0s")
        until(lambda: not codes(), lambda: ctl.run("status"), 60)


if __name__ == "__main__":
    unittest.main()
