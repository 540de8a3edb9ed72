"""The base of the tests with a standby coordinator."""

import json
import re

from testbed.network.machines import NetworkCase, cluster
from testbed.wire import until


def claim_of(printed):
    return re.search(r"p2pc1\.\S+", printed)[0]


def roster(machine):
    return [(row["node_id"], row["role"], row["status"])
            for row in json.loads(machine.ran("coordinators", "-o", "json").stdout)["coordinators"]]


def users(machine):
    return machine.run("user", "ls", "-o", "name").split()


class StandbyCase(NetworkCase):
    def start_cluster(self, *workers):
        self.net = self.enterContext(cluster("hub", *workers, spare={"hub2", "laptop"} - set(workers)))
        self.hub, self.hub2, self.laptop = self.net["hub"], self.net["hub2"], self.net["laptop"]

    def add_standby(self, machine, writer):
        token = writer.run("token", "join", "--coordinator", "-q").strip()
        machine.start("coordinator", "--coord", writer.at, "--join-token", token)
        for one in (machine, writer):
            self.wait_roster(one, (writer.name, "writer", "running"), (machine.name, "standby", "running"))

    def wait_roster(self, machine, *rows):
        until(lambda: roster(machine) == list(rows), lambda: f"{roster(machine)}\n{machine.text()[-3000:]}", 60)

    def wait_until_writer_is_off(self):
        self.wait_roster(self.hub2, ("hub", "writer", "off"), ("hub2", "standby", "running"))
