"""A restored writer meets copies from before the restore: nothing that was confirmed is lost silently."""

import json
import signal
import subprocess
import unittest

from restores import superseded, values
from testbed.network.machines import NetworkCase, cluster
from testbed.network.store_kit import ask, deploy, saved
from testbed.wire import until


def table(machine, name):
    file = machine.state / f"{name}.json"
    return json.loads(json.loads(file.read_text())["table"]) if file.exists() else None


class GoingBack(NetworkCase):
    def restore(self, by_hand=False):
        self.hub.stop(signal.SIGKILL)
        self.hub.forget_state()
        if by_hand:
            subprocess.run(["tar", "-xf", self.hub.home / "state.tar", "-C", self.hub.state.parent], check=True)
        else:
            self.hub.run("restore", "backup.tar.gz")
        self.hub.start("coordinator")

    def change(self, name, value, code=0):
        self.hub.run("var", "set", f"{name.upper()}={value}", "--node", "hub")
        self.hub.run("runbook", "set", name, "--node", "hub", "--", "echo", value, code=code)
        until(lambda: isinstance(ask(self.web, "store_put", name, value), str), self.hub.text, 60)

    def wait_for_standby(self):
        def copies(machine):
            return [saved(machine), *(table(machine, name) for name in ("vars", "runbooks", "deployments"))]
        until(lambda: copies(self.hub) == copies(self.standby), lambda: self.hub.text() + self.standby.text(), 60)

    def assert_has(self, expected):
        self.wait_for_standby()
        self.assertEqual(values(self.hub), expected)
        variables = table(self.hub, "vars")["vars"]
        self.assertEqual({row["name"].lower(): row["value"] for row in variables if not row["removed"]}, expected)
        self.assertEqual(self.hub.run("runbook", "ls", "-o", "name").split(), sorted(expected))
        for name, value in expected.items():
            self.assertIn(value, self.hub.run("runbook", "ls", name))

    def test_a_standby_returns_what_has_not_changed_since_and_the_rest_is_kept_in_a_file(self):
        net = self.enterContext(cluster("hub", "web", spare={"standby"}))
        self.hub, self.web, self.standby = net["hub"], net["web"], net["standby"]
        token = self.hub.run("token", "join", "--coordinator", "-q").strip()
        self.standby.start("coordinator", "--coord", self.hub.at, "--join-token", token)
        deploy(self.hub, "--copies", "1", "--node", "web")
        for name in ("both", "gone"):
            self.change(name, "first")
        self.hub.run("backup", "backup.tar.gz")
        self.hub.stop()
        subprocess.run(["tar", "-cf", self.hub.home / "state.tar", "-C", self.hub.state.parent, self.hub.state.name], check=True,
                       capture_output=True)
        self.hub.start("coordinator")
        for machine in self.hub, self.standby, self.web:   # a worker takes changes only from a coordinator that it sees alive
            machine.wait_nodes("hub", "standby", "web")
        later = dict.fromkeys(("both", "gone", "later"), "second")
        for name, value in later.items():
            self.change(name, value)
        self.wait_for_standby()

        self.restore()
        read = until(lambda: isinstance(got := ask(self.web, "store_get", "both"), list) and got, self.hub.text, 60)
        self.assertEqual(read[0], "second")
        self.assert_has(later)
        self.assertEqual(superseded(self.hub), {})

        self.standby.stop(signal.SIGKILL)
        self.restore(by_hand=True)
        self.change("both", "first", code=7)   # the value of the backup; the standby does not confirm
        self.hub.run("var", "rm", "GONE", "--node", "hub", "--yes")
        self.hub.run("runbook", "rm", "gone", "--yes", code=7)
        self.hub.run("store", "rm", "notes", "gone")
        self.standby.start("coordinator")
        self.assert_has({"both": "first", "later": "second"})
        lost = superseded(self.hub)
        self.assertEqual(sorted(lost), ["runbook both", "runbook gone", "store notes key both", "store notes key gone",
                                        "variable BOTH --node 'hub'", "variable GONE --node 'hub'"])
        self.assertTrue(all("second" in json.dumps(value) for value in lost.values()), lost)
        until(lambda: all(name in self.hub.ran("status").stdout for name in lost), lambda: self.hub.ran("status").stdout)
        for file in self.hub.state.glob("superseded/*"):
            file.unlink()
        until(lambda: "superseded" not in self.hub.ran("status").stdout, self.hub.text)

        self.standby.stop(signal.SIGKILL)
        self.hub.run("var", "set", "BOTH=fourth", "--node", "hub")
        self.hub.stop()
        self.standby.start("coordinator")
        for machine in self.standby, self.web:
            machine.wait_nodes("standby", "web")
        self.standby.run("coordinators", "recover", "--yes", "--accept", "data")
        self.assertEqual(self.hub.beside("coordinator").wait(60), 78)
        self.assertEqual(list(superseded(self.standby)), ["the table 'vars' of the removed coordinator hub"])
        self.assertIn("fourth", str(superseded(self.standby)))
        self.assertNotIn("fourth", self.standby.run("var", "ls"))

    def test_a_worker_returns_a_deployment_and_epochs_do_not_go_back(self):
        net = self.enterContext(cluster("hub", "web"))
        self.hub, web = net["hub"], net["web"]
        deploy(self.hub, "--copies", "1", "--node", "hub")
        self.hub.run("backup", "backup.tar.gz")
        deploy(self.hub, "--copies", "1", "--node", "web", "--accept", "removal")
        on_web = ask(web, "epoch")
        web.stop(signal.SIGKILL)

        self.restore()
        on_hub = until(lambda: isinstance(epoch := ask(self.hub, "epoch"), int) and epoch, self.hub.text, 60)
        self.assertGreater(on_hub, on_web)
        (self.hub.home / "notes").rename(self.hub.home / "other")
        self.hub.run("deploy", self.hub.home / "other", "--node", "hub", "--yes", "--healthy-for", "0s")
        web.start("worker")

        def merged():
            """The worker may have been killed before it saved the end of the rollout, which the writer then completes again."""
            own = table(web, "deployments")
            has_ended = all(row["rollout"]["status"] != "running" for row in own["deployments"])
            return has_ended and own == table(self.hub, "deployments") and own["deployments"]
        deployments = {row["service"]: row for row in until(merged, lambda: self.hub.text() + web.text(), 60)}
        self.assertEqual(sorted(deployments), ["notes", "other"])
        self.assertEqual(list(deployments["notes"]["epochs"]), ["web"], f"{deployments}\n{self.hub.text()}{web.text()}")
        self.assertGreater(deployments["notes"]["epochs"]["web"], on_hub)
        self.assertEqual(superseded(self.hub), {})


if __name__ == "__main__":
    unittest.main()
