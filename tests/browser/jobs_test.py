"""Jobs in the dashboard; jobs.mjs has the steps."""

import os

from browser_kit import SERVICE, SYSTEMCTL, BrowserCase
from testbed.local.node import main, run_program
from testbed.wire import until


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

    def test_the_effect_on_services(self) -> None:
        ctl = self.node("coordinator", "--node-id", "ctl")
        folder = self.folders.home / "greeter"
        folder.mkdir()
        (folder / "main.py").write_text(SERVICE)
        ran = run_program(self.folders, "deploy", str(folder), "--healthy-for", "0s", "--coord", f"127.0.0.1:{ctl.port}")
        self.assertEqual(ran[0], 0, ran)
        self.in_browser("impact.mjs", ctl)


if __name__ == "__main__":
    main()
