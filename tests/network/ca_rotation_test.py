"""`keys rotate ca`: the CA is replaced while calls run, and `--finish` cuts off what it has listed."""

import concurrent.futures
import pathlib
import shutil
import subprocess
import unittest

from testbed.network.quorum import QuorumCase, claim_of, greeter_on
from testbed.wire import until

PYTHON_CLIENT = pathlib.Path(__file__).resolve().parents[2] / "sdk/client/p2p_client"


def trusted(machine):
    return (machine.state / "tls/ca.pem").read_text()


class CaRotation(QuorumCase):
    def curl(self, certificates, machine):
        (self.laptop.home / "ca.pem").write_text(certificates)
        return self.laptop.tool("curl", "-sS", "--cacert", "ca.pem", f"https://{machine.at}/livez")[0]

    def api_key(self):
        return {"P2P_COORD": self.hub.at,
                "P2P_API_TOKEN": self.hub.run("user", "add", "ci", "--role", "admin", "--api-key", "-q").strip()}

    def test_three_coordinators_replace_the_ca_without_a_failed_call(self):
        self.start_three("web", "db", spare=("new",))
        self.log_in()
        web, new = self.net["web"], self.net["new"]
        self.hub.run("label", "web", "team=shop", "--yes")
        self.hub.run("deploy", greeter_on(self.hub, "hello"), "--role", "worker", "--healthy-for", "0s")
        old_ca, old_key, is_over = trusted(self.hub), (self.hub.state / "tls/ca.key").read_text(), False

        def repeat(machine, *args):
            count = 0
            while not is_over:
                machine.run(*args)
                count += 1
            return count
        shutil.copytree(PYTHON_CLIENT, self.laptop.home / "p2p_client")
        program = ("import p2p_client, sys\nc = p2p_client.Cluster()\n"
                   "for _ in sys.stdin: print(len(c.nodes()), flush=True); c.close()")
        client = self.enterContext(subprocess.Popen(
            self.laptop.words("-c", program, program="/usr/bin/python3"), cwd=self.laptop.home, env=self.laptop.env,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        print(file=client.stdin, flush=True)
        self.assertEqual(client.stdout.readline(), "5\n")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            loads = [pool.submit(repeat, self.net["db"], "call", "greeter.version", "--target", "web"),
                     pool.submit(repeat, self.laptop, "run", "--role", "worker", "--", "true"),
                     pool.submit(repeat, self.laptop, "cp", "/etc/passwd", f"web:{web.home}/copied")]
            try:
                begun = self.laptop.ran("keys", "rotate", "ca", "--yes")
                self.assertEqual(begun.returncode, 0, f"{begun}{self.logs()}")
                self.assertNotIn("still depend", begun.stderr)
                self.assertIn("the CA is being replaced", self.hub2.run("status"))
                self.assertEqual([self.curl(each, web) for each in (old_ca, self.laptop.run("ca"))], [0, 0])
                self.laptop.run("keys", "rotate", "ca", "--finish")
            finally:
                is_over = True
            self.assertTrue(all(load.result() for load in loads))

        self.assertEqual(client.communicate("\n", timeout=30)[0], "5\n", "a program that was started with the old CA")
        self.assertEqual({trusted(machine) for machine in self.hubs + self.workers}, {self.laptop.run("ca")})
        self.assertEqual(trusted(web).count("BEGIN"), 1)
        self.assertEqual([self.curl(each, web) for each in (old_ca, trusted(web))], [60, 0])
        for machine in self.hubs:
            self.assertNotIn(old_key, [path.read_text() for path in (machine.state / "tls").iterdir()])
        for machine in (self.hub, web):
            machine.stop()
        web.start("worker")
        new.start("worker", "--coord", self.hub2.at, "--join-token",
                  self.hub2.run("token", "join", "--label", "team=shop", "-q").strip())
        until(lambda: "hello" in new.ran("call", "greeter.version", "--target", "local").stdout, new.text, 60)
        until(lambda: new.run("nodes", "--label", "team=shop", "-o", "name").split() == ["new", "web"], new.text)

    def test_a_channel_opens_although_the_rotation_ends_its_token_just_before(self) -> None:
        self.start_single("web")
        self.log_in()
        copied = self.laptop.home / "copied"
        self.laptop.run("nodes")
        old_tokens = {path: path.read_bytes() for path in (self.laptop.home / ".cache").rglob("*") if path.is_file()}
        self.laptop.run("keys", "rotate", "ca", "--yes")
        for path, content in old_tokens.items():
            path.write_bytes(content)
        # With two nodes, the first connection checks the token, and the others are the channels.
        hold_second = "tcp flags == syn limit rate over 1/hour burst 1 packets counter drop"
        with concurrent.futures.ThreadPoolExecutor() as pool, self.laptop.output_rule(hold_second) as is_held:
            copying = pool.submit(self.laptop.run, "cp", ":/etc/passwd", f"{copied}/", "--node", "web,hub")
            until(is_held, "cp opens its channel")
            self.hub.run("keys", "rotate", "ca", "--finish")
        copying.result()
        self.assertEqual((copied / "web/passwd").read_text(), pathlib.Path("/etc/passwd").read_text())

    def test_finish_lists_what_it_cuts_off_and_what_has_moved_keeps_working(self):
        self.start_single("late", "off")
        late, off, sleeper, awake = self.net["late"], self.net["off"], self.hub2, self.hub3
        first_token = self.hub.run("token", "join", "-q").strip()
        self.laptop.start("worker", "--coord", self.hub.at, "--join-token", first_token)
        for machine, name in ((sleeper, "sam"), (awake, "ann")):
            machine.run("login", self.hub.at, "--claim", claim_of(self.hub.run("user", "add", name)))
        old_key = self.api_key()
        self.assertIn("nothing to finish", self.hub.run("keys", "rotate", "ca", "--finish", code=1))
        for machine in (late, off):
            machine.stop()
        self.assertEqual(self.hub.ran("keys", "rotate", "ca", "--yes").returncode, 7)
        self.assertIn("already being replaced", self.hub.run("keys", "rotate", "ca", "--yes", code=1))
        self.assertIn("while the CA is being replaced", self.hub.run("token", "join", "--coordinator", code=1))
        # The laptop restarts too, or its old news that `late` has left could reach the restarted hub after `late` is back.
        for machine in (self.laptop, self.hub):
            machine.stop()
        self.hub.start("coordinator")
        for machine in (self.laptop, late):
            machine.start("worker")
        self.hub.wait_nodes("hub", "laptop", "late")
        until(lambda: "machine late" not in self.hub.run("keys", "rotate", "ca", "--finish", code=2), late.text)
        new_key = self.api_key()
        for key in (old_key, new_key):
            sleeper.run("nodes", env=key)
        awake.run("ca", "--update")

        listed = self.hub.run("keys", "rotate", "ca", "--finish", code=2)
        for text in ("machine off: is off", " of sam: ", old_key["P2P_API_TOKEN"].split(".")[1]):
            self.assertIn(text, listed)
        for text in ("late", "of ann", new_key["P2P_API_TOKEN"].split(".")[1]):
            self.assertNotIn(text, listed)
        self.assertEqual(trusted(self.hub).count("BEGIN"), 3)
        self.hub.run("token", "join")
        self.hub.run("keys", "rotate", "ca", "--finish", "--yes")

        self.assertEqual([(user["name"], user["keys"], len(user["api_keys"])) for user in self.hub.json("user", "ls")["users"]],
                         [("sam", 0, 0), ("ann", 1, 0), ("ci", 0, 1)])
        self.assertEqual([token for token in self.hub.json("token", "ls")["tokens"] if token["uses_left"]], [])
        awake.run("nodes")
        awake.run("nodes", env=new_key)
        for env in (None, old_key):
            self.assertNotEqual(sleeper.ran("nodes", env=env).returncode, 0)
        self.laptop.stop()
        self.laptop.start("worker", "--coord", self.hub.at, "--join-token", first_token)  # as a unit file would
        off.start("worker", "--coord", self.hub.at, "--join-token",
                  self.hub.run("token", "join", "--replace", "off", "-q").strip())
        self.hub.wait_nodes("hub", "laptop", "late", "off")


if __name__ == "__main__":
    unittest.main()
