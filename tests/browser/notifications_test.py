"""Receivers and mutes in the dashboard; notifications.mjs has the steps."""

from browser_kit import BrowserCase
from testbed.local.node import main
from testbed.wire import until


class Notifications(BrowserCase):
    def test_in_a_browser(self) -> None:
        ctl = self.node("coordinator", "--node-id", "ctl")
        web = self.node("worker", "--node-id", "web-1", "--coord", f"127.0.0.1:{ctl.port}")
        until(lambda: ctl.get("/cluster/status").json["live_nodes"] == 2, "both nodes are there", 60)
        self.in_browser("notifications.mjs", ctl, P2P_WORKER_URL=f"http://127.0.0.1:{web.port}")


if __name__ == "__main__":
    main()
