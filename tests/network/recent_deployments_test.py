"""The recent deployments of a service keep their true outcomes through failures, a restore and the loss of the writer."""

import contextlib
import signal
import unittest

from restores import back_up, restore
from testbed.network.quorum import QuorumCase
from testbed.wire import UnixConnection, exchange, until


class RecentDeployments(QuorumCase):
    def deploy(self, version: int, *options: str, run: str = "sleep 9999", settings: str = "", code: int = 0) -> None:
        (folder := self.ctl.home / "shop").mkdir(exist_ok=True)
        (folder / "service.toml").write_text(f'# {version}\n[program]\nrun = ["sh", "-c", "exec {run}"]\n{settings}')
        self.ctl.run("deploy", folder, "--node", "web", *(options or ("--healthy-for", "0s")), code=code)

    def recent(self) -> list[dict]:
        return self.ctl.ran_json("deploy", "ls", "shop").get("recent", [])

    def wait_for(self, *outcomes: str) -> list[dict]:
        """The newest entries."""
        until(lambda: tuple(f"{row['kind']} {row['outcome']}" for row in self.recent()[:len(outcomes)]) == outcomes,
              self.recent, 120)
        return self.recent()

    def test_failures_rollbacks_and_copies(self) -> None:
        self.start_single("web")
        self.ctl, web = self.hub, self.workers[0]
        self.deploy(1)
        self.deploy(2)
        self.deploy(3)
        self.deploy(4, settings='release = ["false"]\n', code=7)
        failed, third, second, first = self.wait_for("deploy rolled_back", "deploy done", "deploy done", "deploy done")
        self.assertIn("release", failed["error"])
        self.assertEqual([row["can_roll_back_to"] for row in (failed, third, second, first)], [False, False, True, True])
        self.assertRegex(self.ctl.run("deploy", "ls", "shop"),
                         rf"(?m)^{failed['package'][:7]} +deploy +rolled_back .*\n  .*release")

        self.assertIn("is not among the versions that are kept",
                      self.ctl.ran("deploy", "rollback", "shop", "--to", failed["package"][:7]).stderr)
        self.ctl.run("deploy", "rollback", "shop", "--to", first["package"][:7])
        self.assertTrue((web.home / "services/shop/service.toml").read_text().startswith("# 1\n"))
        with contextlib.closing(UnixConnection(str(self.ctl.state / "nodes/8001/run/api.sock"))) as node:
            token = exchange(node, "POST", "/auth/token", {"node_id": "test"}).json["access_token"]
            body = {"service": "shop", "package": first["package"], "same_nodes": True, "copies": 1, "healthy_for_ms": 0}
            self.assertEqual(exchange(node, "POST", "/deployments", body, token).status, 200)
        self.assertEqual(self.wait_for("copies done", "rollback done")[0]["copies"], 1)

    def test_a_trial_a_restore_and_a_new_writer(self) -> None:
        self.start_single("web")
        self.ctl, web = self.hub, self.workers[0]
        self.deploy(1)
        back_up(self.hub)
        web.stop()
        self.deploy(2, run="false", code=7)
        self.assertTrue(self.wait_for("deploy done")[0]["on_trial"])
        web.start("worker")
        before = self.wait_for("deploy rolled_back", "deploy done")
        until(lambda: "rolled_back" in (web.state / "deployments.json").read_text(), web.text, 60)
        restore(self.hub)
        until(lambda: self.recent() == before, self.recent, 90)

        for machine in self.hubs[1:]:
            self.add(machine)
        self.wait_for_all()
        self.deploy(3, "--healthy-for", "8s", "--detach")
        writer = self.writer()
        self.ctl = self.others(writer)[0]
        self.wait_for("deploy running")
        writer.stop(signal.SIGKILL)
        newest, *older = self.wait_for("deploy done", "deploy rolled_back", "deploy done")
        self.assertGreater(newest["finished_at"], newest["at"])
        self.assertEqual([row["finished_at"] for row in older], [row["finished_at"] for row in before])


if __name__ == "__main__":
    unittest.main()
