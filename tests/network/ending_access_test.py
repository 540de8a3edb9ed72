"""Access ends without the job's coordinator, at the end of a rotation of the CA, and in spite of a restore."""

import pathlib
import signal
import subprocess
import unittest

from credentials import api_key
from testbed.network.dial_out import HubCase, hub_cluster
from testbed.network.machines import cluster
from testbed.network.running_work import has_stopped_growing, lines
from testbed.wire import expect_status, until


def ticking(file: pathlib.Path) -> str:
    return f"for i in $(seq 900); do echo x >>{file}; sleep 0.1; done"


class EndingAccess(HubCase):
    def test_a_machine_stops_commands_without_their_coordinator_also_after_its_own_restart(self) -> None:
        net = self.enterContext(cluster("ctl", "web", spare=("standby", "laptop")))
        ctl, web, standby, laptop = (net[name] for name in ("ctl", "web", "standby", "laptop"))
        standby.start("coordinator", "--coord", ctl.at, "--join-token", ctl.run("token", "join", "--coordinator", "-q").strip())
        eve, ann = api_key(ctl, "eve"), api_key(ctl, "ann")
        plain, detached, others = (web.home / name for name in ("plain", "detached", "others"))
        for file, user in ((detached, eve), (others, ann)):
            client = self.enterContext(laptop.launch(("run", "--node", "web", "--stdin", "--", f"cat; {ticking(file)}"), user))
            self.addCleanup(client.kill)
        until(lambda: lines(detached) and lines(others), laptop.text)
        web.stop()
        web.start("worker")
        until(lambda: ctl.run("call", "system.ping", "--target", "web"), web.text)
        laptop.run("run", "--node", "web", "--detach", "--", ticking(plain), env=eve)
        until(lambda: lines(plain), web.text)
        ctl.stop(signal.SIGKILL)
        until(lambda: standby.ran("coordinators", "recover", "--yes", "--accept", "data").returncode == 0, standby.text, 60)
        self.assertFalse(has_stopped_growing(plain) or has_stopped_growing(detached))

        standby.run("user", "rm", "eve", "--yes")
        until(lambda: has_stopped_growing(plain) and has_stopped_growing(detached), web.text, 10)
        self.assertFalse(has_stopped_growing(others))
        standby.run("token", "revoke", "--user", "ann")
        until(lambda: not list(web.state.glob("nodes/*/run/command-owners/*")), web.text)

        with subprocess.Popen(standby.words("shell", "web"), env=standby.env, cwd=standby.home, stdin=subprocess.PIPE,
                              stdout=subprocess.DEVNULL, bufsize=0) as shell:
            assert shell.stdin is not None
            shell.stdin.write(f"echo x >{web.home}/shell; sleep 20; exit\n".encode())
            until(lambda: lines(web.home / "shell"), standby.text)
            standby.run("forget", "web", "--remove", "--yes")
            shell.kill()
        self.assertIn('"revoked"', standby.run("audit", "--node", "standby", "--action", "channel.shell", "-o", "json"))

    def test_the_end_of_a_rotation_ends_the_work_and_the_connections_of_what_it_cuts_off(self) -> None:
        net = self.enterContext(hub_cluster(hubs=(), edges=("edge",), spare=("laptop",)))
        ctl, edge = net.ctl, net.dial("edge", token=("--label", "team=shop"))
        ticks = ctl.home / "ticks"
        net["laptop"].run("run", "--node", "ctl", "--detach", "--", ticking(ticks), env=api_key(ctl, "robot"))
        (edge.state / "tls").chmod(0o500)  # so it keeps its old certificate

        def post(path: str, body: str) -> bool:  # the command line would wait for the machine
            token = ctl.run("token", "issue", "-q", "--role", "admin").strip()
            code, text = ctl.tool("curl", "-sk", "--fail-with-body", "-H", f"Authorization: Bearer {token}", "--json", body,
                                  f"https://{ctl.at}{path}")
            expect_status(code == 0, text)
            return True

        post("/admin/ca/rotate", "{}")
        until(lambda: lines(ticks) and net.answers(edge, "ctl"), edge.text)
        key = ctl.json("user", "ls")["users"][0]["api_keys"][0]["id"]
        until(lambda: post("/admin/ca/finish", f'{{"cut_off": ["machine/edge", "api_key/robot/{key}"]}}'), ctl.text)
        self.assertFalse(net.answers(edge, "ctl"))
        until(lambda: has_stopped_growing(ticks), ctl.text, 10)
        ctl.wait_nodes("ctl")
        self.assertEqual(net.row("edge")["labels"], {"team": "shop"})

    def test_a_restored_coordinator_waits_for_machines_that_dial_out_and_says_when_none_has_responded(self) -> None:
        net = self.enterContext(hub_cluster(hubs=(), edges=("edge",), spare=("laptop",)))
        ctl, edge, laptop = net.ctl, net.dial("edge"), net["laptop"]
        eve, backup = api_key(ctl, "eve"), ctl.home / "backup.tar.gz"
        ctl.run("backup", backup)
        ctl.run("user", "rm", "eve", "--yes")
        edge.stop()
        ctl.forget_state()
        ctl.run("restore", backup)
        ctl.node = ctl.launch(("coordinator",), {})
        until(lambda: "requests wait" in ctl.text(), ctl.text)
        request = laptop.launch(("nodes",), eve)
        until(lambda: request.poll() is not None or ctl.at in laptop.tool("ss", "-tn")[1], "her request is sent")
        edge.start("worker")
        self.assertEqual(request.wait(30), 4, laptop.text())

        for machine in (edge, ctl):
            machine.stop()
        ctl.start("coordinator")
        self.assertIn("unchecked", ctl.ran("status").stdout)
        edge.start("worker")  # its table is the same, so the coordinator has to ask for it
        until(lambda: "unchecked" not in ctl.run("status"), ctl.text)


if __name__ == "__main__":
    unittest.main(verbosity=2)
