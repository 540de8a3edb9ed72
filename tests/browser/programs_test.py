"""A program in the dashboard of another node; programs.mjs has the steps."""

from browser_kit import BrowserCase
from testbed.local.node import main, run_program, write
from testbed.local.programs import WEB, program_files
from testbed.wire import until


class Programs(BrowserCase):
    def test_in_a_browser(self) -> None:
        ctl = self.node("coordinator", "--node-id", "ctl")
        at = ("--coord", f"127.0.0.1:{ctl.port}")
        (services := ctl.folders.path / "web-1").mkdir(0o755)
        self.node("worker", "--node-id", "web-1", "--services-dir", services, "--state-dir", ctl.folders.state, *at, flags=False)
        until(lambda: ctl.get("/cluster/status").json["live_nodes"] == 2, "both nodes are there", 60)
        (shop := ctl.folders.home / "shop").mkdir()
        for name, text in program_files(WEB + "relay = 18080").items():
            write(shop / name, text)
        deploy = ("deploy", str(shop), "--node", "web-1", "--healthy-for", "0s", *at)
        code, out, err = run_program(ctl.folders, *deploy)
        self.assertEqual(code, 0, out + err)
        write(shop / "web.py", "print('no <b>database</b>'); raise SystemExit(3)")
        self.assertNotEqual(run_program(ctl.folders, *deploy)[0], 0)
        self.in_browser("programs.mjs", ctl)


if __name__ == "__main__":
    main()
