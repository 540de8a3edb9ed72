"""A service under its own account, for the tests of each kind of package."""

import json

SOCKET = "p2p-admin-launch.socket"
DATA = "/var/lib/p2p_admin-services/notes@8001"
NOTES = """
import os, pathlib, pwd, shutil, subprocess
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True)
    async def look(self) -> dict:
        packaged = pathlib.Path(__file__).with_name("tool")
        for program in packaged, shutil.copy(packaged, self.data_dir):
            subprocess.run([program], check=True)
        return {"account": pwd.getpwuid(os.getuid()).pw_name, "pid": os.getpid(),
                "reads_keys": os.access("/var/lib/p2p_admin/cluster.json", os.R_OK)}
"""


def write_notes(ctl):
    ctl.put("/root/notes/main.py", NOTES)
    ctl.put("/root/notes/tool", "#!/bin/sh\n", 0o700)
    ctl.put("/root/notes/service.toml", 'isolation = "account"\nlimits = { memory_mib = 256, cpu_percent = 150, tasks = 64 }\n')


def check_notes(ctl, machine):
    """Returns what the service on `machine` has answered."""
    node = "coordinator-8001" if machine is ctl else machine.name
    seen = json.loads(ctl.run(f"p2p_admin call notes.look --target {node} -o json").out)
    assert seen["account"].startswith("p2ps-") and not seen["reads_keys"], seen
    assert "/p2p-admin-service-notes@" in machine.read(f"/proc/{seen['pid']}/cgroup")
    assert machine.run(f"find {DATA} -name tool -printf %u").out == seen["account"]
    return seen
