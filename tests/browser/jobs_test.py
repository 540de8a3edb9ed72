"""Jobs in the dashboard; jobs.mjs has the steps."""

import os

from dashboard_test import SYSTEMCTL, BrowserCase, main, until


class Jobs(BrowserCase):
    def test_in_a_browser(self) -> None:
        home = self.folders.home
        (home / "systemctl").write_text(f'#!/bin/sh\nwhile test -e {home}/hold; do sleep 0.2; done\n'
                                        f'exec {SYSTEMCTL}/systemctl "$@"\n')
        (home / "systemctl").chmod(0o755)
        env = {"PATH": f"{home}:{SYSTEMCTL}:{os.environ['PATH']}", "P2P_SYSTEM_SERVICES_ALLOW": "nginx.service"}
        ctl = self.node("coordinator", "--node-id", "ctl", env=env)
        *_, off = (self.node("worker", "--node-id", name, "--coord", f"127.0.0.1:{ctl.port}", env=env)
                   for name in ("web-1", "web-2", "db-1"))
        until(lambda: ctl.get("/cluster/status").json["live_nodes"] == 4, "all nodes are there", 60)
        off.stop()
        until(lambda: ctl.get("/cluster/nodes/db-1").json["status"] == "left", "db-1 has left")
        print(self.in_browser("jobs.mjs", ctl, P2P_FOLDER=str(home), P2P_PID=str(ctl.pid)))


if __name__ == "__main__":
    main()
