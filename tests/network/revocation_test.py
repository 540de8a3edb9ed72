"""What runs on a credential ends when that is revoked, on every node."""

import concurrent.futures
import json
import unittest

from testbed.network.machines import NetworkCase, cluster
from testbed.network.running_work import has_stopped_growing, lines
from testbed.wire import until

SERVICE = '''
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(description="Its version", public=True, role="viewer")
    async def version(self) -> str:
        return "1"
'''


class Revoking(NetworkCase):
    @classmethod
    def setUpClass(cls):
        net = cls.enterClassContext(cluster("web1", "web2", spare=("laptop",)))
        cls.first, cls.second, cls.laptop = (net[name] for name in ("web1", "web2", "laptop"))
        cls.pool = cls.enterClassContext(concurrent.futures.ThreadPoolExecutor(8))

    def log_in(self, name):
        self.laptop.run(*self.first.run("user", "add", name, "--role", "admin").split()[1:])
        self.addCleanup(self.laptop.ran, "logout")
        return self.laptop.run("token", "issue", "-q", "--role", "admin").strip()

    def post(self, token, path, body, *options):
        return self.laptop.tool("curl", "-skN", "-m", "50", "-H", f"Authorization: Bearer {token}", "-H",
                                "Content-Type: application/json", *options, "-d", json.dumps(body),
                                f"https://{self.first.at}{path}")[1]

    def test_the_calls_streams_broadcasts_jobs_and_rollouts_of_a_removed_user_end(self):
        token = self.log_in("eve")
        folder = self.laptop.home / "shop"
        folder.mkdir()
        (folder / "main.py").write_text(SERVICE)
        rollout = self.pool.submit(self.laptop.ran, "deploy", folder, "--batch", "1", "--healthy-for", "50s", "--yes")
        until(lambda: any(one.home.joinpath("services/shop").exists() for one in (self.first, self.second)), "deployed", 30)
        called, ran, started, begun = (self.second.home / name for name in ("called", "ran", "started", "begun"))
        loop = "for i in $(seq 500); do echo x >>{}; sleep 0.1; done".format
        others = self.first.run("run", "--node", "web2", "--detach", "--", "for i in $(seq 500); do echo secret; sleep 0.1; done")
        self.addCleanup(self.first.ran, "jobs", "cancel", others.strip())
        stream = self.pool.submit(self.post, token, "/rpc/system/read_job",
                                  {"params": {"job": others.strip(), "follow": True}}, "-H", "Accept: application/x-ndjson")
        call = self.pool.submit(self.laptop.ran, "call", "system.execute_command", f"command={loop(called)}", "--node", "web2",
                                "--timeout", "55s")
        job = self.pool.submit(self.laptop.ran, "run", "--node", "web2", "--", loop(ran))
        self.laptop.run("call", "system.start_command", "job=own", f"command={loop(started)}", "--node", "web2")
        broadcast = self.pool.submit(self.post, token, "/admin/broadcast", {
            "method": "system/execute_command", "params": {"command": "echo x >>$HOME/begun"}, "include_self": True,
            "batch": 1, "batch_wait_ms": 45_000})
        until(lambda: all(map(lines, (called, ran, started, self.first.home / "begun"))), "her work has begun", 30)

        self.first.run("user", "rm", "eve", "--yes")
        self.assertIn("access was revoked", stream.result(10))
        self.assertIn("access was revoked", call.result(10).stderr)
        self.assertEqual(json.loads(broadcast.result(10))["stopped_by"], "revoked")
        self.assertFalse(begun.exists())
        self.assertIn("your token was revoked", job.result(10).stderr)
        for file in (called, ran, started):
            until(lambda f=file: has_stopped_growing(f), f"the command that writes {file.name} ends", 10)
        self.assertNotEqual(rollout.result(20).returncode, 0)
        until(lambda: not any(one.home.joinpath("services/shop").exists() for one in (self.first, self.second)),
              "the rollout is rolled back", 30)
        running = [job["job_id"] for job in self.first.json("jobs")["jobs"] if job["status"] == "running"]
        self.assertEqual(running, [others.strip()])

    def test_tokens_end_with_the_token_that_obtained_them(self):
        token = self.log_in("ann")
        copy = json.loads(self.post(token, "/auth/token", {"node_id": "ann"}))["access_token"]
        copy_of_copy = json.loads(self.post(copy, "/auth/token", {"node_id": "ann"}))["access_token"]
        join = json.loads(self.post(copy_of_copy, "/admin/join-tokens", {}))
        self.second.run("nodes", "--token", copy_of_copy)
        self.assertEqual(self.first.json("token", "revoke", copy)["ended_tokens"], [join["id"]])
        self.assertIn("revoked", self.second.run("nodes", "--token", copy_of_copy, code=4))
        self.second.run("nodes", "--token", token)
        refused = self.laptop.ran("worker", "--coord", self.first.at, "--join-token", join["token"])
        self.assertIn("join token: unknown", refused.stderr)

    def test_a_revocation_that_matches_no_known_token_fails(self):
        for words in ("--user", "nobody"), ("deadbeef",):
            ran = self.first.ran("token", "revoke", *words)
            self.assertNotEqual(ran.returncode, 0)
            self.assertRegex(ran.stderr, f"{words[-1]}: no .* is known")

    def test_a_token_is_listed_until_it_is_revoked(self):
        def listed():
            return [row["id"] for row in self.first.json("token", "ls", "--access")["tokens"] if row["subject"] == "robot"]
        first, second, _ = (self.first.run("token", "issue", "--subject", "robot", "-q").strip() for _ in range(3))
        newest, _, oldest = listed()
        self.first.run("token", "revoke", second)
        self.assertEqual(listed(), [newest, oldest])
        self.first.run("token", "revoke", oldest)
        self.assertIn("revoked", self.second.run("nodes", "--token", first, code=4))
        self.first.run("token", "revoke", "--user", "robot")
        self.assertEqual(listed(), [])

    def test_no_token_is_issued_under_another_name_than_the_one_requested(self):
        self.log_in("bob")
        ran = self.laptop.ran("token", "issue", "--subject", "eve")
        self.assertEqual((ran.returncode, ran.stdout), (4, ""), ran)
        self.assertIn("only under the name bob", ran.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
