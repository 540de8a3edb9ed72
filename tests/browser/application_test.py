"""The page of an application that runs on two machines, and whose second version crashes. application.mjs has the steps."""

import subprocess

from browser_kit import BrowserCase
from testbed.local.crashing_shop import shop_files
from testbed.local.node import main, run_program, write
from testbed.wire import until


class Application(BrowserCase):
    def test_in_a_browser(self) -> None:
        ctl = self.node("coordinator", "--node-id", "ctl")
        at = ("--coord", f"127.0.0.1:{ctl.port}")
        for name in "web-1", "web-2":
            (services := ctl.folders.path / name).mkdir(0o755)
            worker = self.node("worker", "--node-id", name, "--services-dir", services, "--state-dir", ctl.folders.state, *at,
                               flags=False)
        until(lambda: ctl.get("/cluster/status").json["live_nodes"] == 3, "all nodes are there", 60)
        (shop := ctl.folders.home / "shop").mkdir()
        for version in 1, 2:
            for name, text in shop_files(version).items():
                write(shop / name, text)
            git = "git init -q && git add . && git -c user.name=test -c user.email=test@example.org commit -qm change"
            subprocess.run(git, shell=True, cwd=shop, check=True)
            code, out, err = run_program(ctl.folders, "deploy", str(shop), "--node", "web-*", "--copies", "2",
                                         "--healthy-for", "0s", *at, seconds=180)
            self.assertEqual(code, 0, out + err)
        commit = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=shop, text=True).strip()
        self.in_browser("application.mjs", ctl, P2P_COMMIT=commit, P2P_VIEWER=ctl.token("viewer"), P2P_WORKER_PID=str(worker.pid))


if __name__ == "__main__":
    main()
