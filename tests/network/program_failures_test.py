"""Changes of programs that go wrong: proxies miss them, a value is undone, or the other copy is out of service."""

import json
import shutil
import unittest

from testbed.files import find
from testbed.local.node import NodeCase, run_program, write
from testbed.local.programs import program_files
from testbed.network.machines import Machines, NetworkCase, cluster, done
from testbed.wire import LOOP, until

WORKERS = ("web1", "web2", "web3")
AUTO = 'port = "auto"\nlinger = "0s"\n'
FIXED = """stateful = false
vars = { REFUSED_ON = "REFUSED_ON" }
[program]
run = ["sh", "-c", '[ "$REFUSED_ON" != "$HOST" ] && exec python3 web.py --version "$REFUSED_ON" --start-seconds 0.5']
port = 8080
linger = "0s"
"""


class ProgramFailures(NetworkCase):
    def test_gaps_are_avoided_or_reported(self):
        self.net = self.enterContext(cluster("ctl", *WORKERS))
        self.ctl = self.net["ctl"]
        for story in (self.undone_variable, self.stale_proxies, self.last_ready_copy, self.stopped_proxies):
            with self.subTest(story.__name__):
                story()

    def test_a_program_is_not_stopped_for_an_update_on_a_nearly_full_disk(self):
        self.ctl = ctl = self.enterContext(Machines("ctl"))["ctl"]
        done("mount", "-t", "tmpfs", "-o", f"size=96m,mode=755,uid={ctl.user},gid={ctl.user}", "tmpfs", ctl.home)
        self.addCleanup(done, "umount", "--lazy", ctl.home)
        ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        options = ("--for", "fixed", "--node", "ctl", "--healthy-for", "0s")
        ctl.run("var", "set", "REFUSED_ON=first", *options)
        self.deploy("fixed", program_files() | {"service.toml": FIXED}, "--node", "ctl")
        events, = find(ctl.state, "fixed/events")

        (ballast := ctl.home / "ballast").write_bytes(bytes(shutil.disk_usage(ctl.home).free - 2**20))
        self.assertIn("No space left", ctl.run("var", "set", "REFUSED_ON=second", *options, code=7))
        self.assertIn("it was not stopped", ctl.run("service", "reload", "fixed", code=3))
        self.assertNotIn("stopping", events.read_text())
        ballast.unlink()
        ctl.run("var", "set", "REFUSED_ON=third", *options)
        self.assertIn("started third", events.read_text())

    def errors(self, *words, status=0):
        ran = self.ctl.ran(*words)
        self.assertEqual(ran.returncode, status, ran)
        return ran.stderr

    def deploy(self, name, files, *options, status=0):
        (folder := self.ctl.home / name).mkdir(exist_ok=True)
        for file, text in files.items():
            (folder / file).write_text(text)
        return self.errors("deploy", name, "--healthy-for", "0s", *options, status=status)

    def refuse_on(self, address, status):
        code, said = self.ctl.tool(None, "var", "set", "REFUSED_ON", "--plain", "--for", "fixed", "--node", ",".join(WORKERS),
                                   "--healthy-for", "0s", "--batch", "1", text=address)
        self.assertEqual(code, status, said)

    def undone_variable(self):
        self.refuse_on("none", 0)
        self.deploy("fixed", program_files() | {"service.toml": FIXED}, "--role", "worker", "--batch", "3")
        self.refuse_on(bad := self.net["web3"].address, 7)
        lines = [(*line.split(), name) for name in WORKERS for file in find(self.net[name].state, "fixed/events")
                 for line in file.read_text().splitlines()]
        events = [(event, value, name) for event, value, _, _, name in sorted(lines, key=lambda line: float(line[3]))]
        self.assertEqual(events[-7:], [("started", "none", "web3")] + [
            (*event, name) for name in WORKERS[:2] for event in (("stopping", bad), ("stopped", bad), ("started", "none"))])

    def stale_proxies(self):
        """nginx fails on web2, and web3 does not hear of the change."""
        self.ctl.run("config", "set", "endpoints.write=true", "--node", "web2,web3")
        for version in (1, 2):
            self.assertNotIn("proxies", self.deploy("shop", program_files(AUTO, version=version), "--node", "web1"))
        (marker := self.net["web2"].state.with_name("p2p_admin-endpoints") / ".nginx-failed").touch()
        said = self.deploy("till", program_files(AUTO + "relay = 8080"), "--node", "web1", status=7)
        self.assertRegex(said, "warning: proxies on web2 .*nginx(?s:.*)error: proxies on web2 .*nginx")
        self.assertIn("relay port 8080 of till is also the fixed port of fixed", said)
        with self.net["web1"].output_rule(f"ip daddr {self.net['web3'].address} ip protocol tcp counter drop"):
            said = self.errors("deploy", "rollback", "shop", status=7)
        self.assertRegex(said, "error: proxies on web2 .*nginx.*\nerror: proxies on web3 .*30 s")
        self.assertIn("proxies on web2", self.ctl.run("deploy", "ls"))
        marker.unlink()
        until(lambda: self.ctl.ran("deploy", "watch", "shop").returncode == 0, lambda: self.ctl.run("deploy", "ls"), 30)

    def last_ready_copy(self):
        options = ("--dry-run", "--accept", "outage")
        self.assertNotIn("gap", self.deploy("fixed", {"new": ""}, *options))
        for name in WORKERS[1:]:
            self.net[name].stop()
        until(lambda: "a gap" in self.deploy("fixed", {}, *options), self.ctl.text)
        self.assertIn("--accept outage:fixed", self.deploy("fixed", {}, status=1))

    def stopped_proxies(self):
        """They count only once they have missed a change."""
        self.assertNotIn("proxies on", self.ctl.run("deploy", "ls"))
        for_late = ("--for", "late", "--node", "web1", "--healthy-for", "0s")
        self.ctl.run("var", "set", "COLOUR=red", *for_late)
        said = self.deploy("late", program_files(AUTO, top='vars.COLOUR = "COLOUR"'), "--node", "web1", status=7)
        self.assertRegex(said, "error: proxies on web2 .*the node is stopped")
        for fails, *words in ((True, "service", "restart", "late", "--node", "web1"),
                              (True, "var", "set", "COLOUR=blue", *for_late), (False, "drain", "web1", "--accept", "outage")):
            ran = self.ctl.ran(*words)
            self.assertIn("proxies on web2 and 1 more have outdated endpoints", ran.stdout + ran.stderr, words)
            self.assertEqual(ran.returncode != 0, fails, ran)


class LatePackage(NodeCase):
    def deploy(self, name, *options):
        folders = self.node.folders
        (folders.path / name).mkdir(exist_ok=True)
        write(folders.path / name / "service.toml", 'program = { run = ["sleep", "600"], linger = 0 }')
        code, out, err = run_program(folders, "deploy", str(folders.path / name), "--healthy-for", "0s", "-o", "json",
                                     "--coord", f"{LOOP}:{self.node.port}", *options,
                                     env={"P2P_STATE_DIR": str(folders.state), "REDIS_URL": ""})
        self.assertEqual(code, 0, out + err)
        return json.loads(out)

    def rollout(self):
        return self.node.get("/deployments/late").json["rollout"]

    def test_a_program_whose_package_arrives_after_its_deployment_fails_until_it_is_deployed_again(self):
        body = {"service": "late", "package": self.deploy("late", "--dry-run")["package"], "healthy_for_ms": 0}
        self.assertEqual(self.node.post("/deployments", body).status, 200)
        self.deploy("twin")  # uploads the same package
        until(lambda: self.rollout()["status"] == "rolled_back", self.rollout, 30)
        self.assertIn("upload the package first", self.rollout()["error"])
        self.deploy("late")


if __name__ == "__main__":
    unittest.main()
