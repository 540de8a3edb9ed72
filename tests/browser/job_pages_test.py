"""The list of jobs, and plans that a machine would refuse; job_pages.mjs has the steps."""

import os

from browser_kit import SYSTEMCTL, BrowserCase
from testbed.local.node import main
from testbed.wire import until


class JobPages(BrowserCase):
    def test_in_a_browser(self) -> None:
        env = {"PATH": f"{SYSTEMCTL}:{os.environ['PATH']}"}
        ctl = self.node("coordinator", "--node-id", "ctl", env=env)
        self.node("worker", "--node-id", "web-1", "--coord", f"127.0.0.1:{ctl.port}",
                  env={**env, "P2P_SYSTEM_SERVICES_ALLOW": "nginx.service"})
        until(lambda: ctl.get("/cluster/status").json["live_nodes"] == 2, "both nodes are there", 60)
        self.in_browser("job_pages.mjs", ctl, P2P_FOLDER=str(self.folders.home))


if __name__ == "__main__":
    main()
