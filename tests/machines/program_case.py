"""The base of the tests of programs that outlive their node."""

import json

from testbed.local.programs import program_files
from testbed.systemd.machines import MachinesTest, wait_for

AUTO = 'port = "auto"\ncheck = "/health"\nlinger = "200ms"\n'
FIXED = AUTO.replace('"auto"', "7000")


class ProgramCase(MachinesTest):
    """`ctl` deploys, and the programs run on `host`."""

    node, where = "p2p-admin@coordinator", ""

    @classmethod
    def setUpClass(cls):
        cls.ctl = cls.host = cls.shared().add("ctl")[0]
        cls.ctl.run("p2p_admin setup coordinator")

    def write(self, folder, program=AUTO, **options):
        for path, text in program_files(program, **options).items():
            self.ctl.put(f"{folder}/{path}", text)

    def deploy(self, name, program=AUTO, flags="", **options):
        self.write(f"/root/{name}", program, **options)
        self.ctl.run(f"p2p_admin deploy /root/{name} --yes --healthy-for 0s {self.where} {flags}")
        return self.serving(name)

    def status(self, name):
        return json.loads(self.host.run(f"p2p_admin services {name} -o json").out)

    def get(self, address, path="/"):
        return json.loads(self.host.run(f"curl -s http://{address}{path}").out)

    def serving(self, name, other_than=None):
        """The response of the process that the node reports as running."""
        def ask():
            process = self.status(name).get("process")
            return process and process["pid"] != (other_than or {}).get("pid") and self.get(process["address"])
        return wait_for(f"{name} to serve", ask)

    def events(self, about):
        return [" ".join(line.split()[:2]) for line in self.host.read(about["env"]["DATA_DIR"] + "/events").splitlines()]

    def units(self, name="*"):
        pattern = f"'p2p-admin-service-{name}@*'"
        return self.host.run(f"systemctl list-units --plain --no-legend {pattern} | cut -d ' ' -f 1").out.split()

    def await_units(self, name, count):
        wait_for(f"{count} units of {name}", lambda: len(self.units(name)) == count)

    def systemctl(self, verb):
        self.host.run(f"systemctl reset-failed; systemctl {verb} {self.node}", seconds=300)

    def kill_node(self):
        self.host.run(f"systemctl kill --kill-who=main -s KILL {self.node}; systemctl stop {self.node}")
