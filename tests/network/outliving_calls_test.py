"""A call that outlives its method acts for that method's user, so it ends with the user's access."""

import shutil
import unittest

from credentials import api_key
from testbed.network.machines import WHY_NOT, cluster
from testbed.wire import until

SOURCE = """
module.exports = class Run {
  static methods = { begin: { public: true, timeout: 600 }, work: { timeout: 600 }, working: { public: true } };
  users = new Set();
  begin() { this.proxy.js.work().catch(() => null); }
  working() { return [...this.users].sort(); }
  work(_, { caller, signal }) {
    this.users.add(caller.user);
    return new Promise((resolve) => signal.addEventListener('abort', () => resolve(this.users.delete(caller.user))));
  }
};
"""


@unittest.skipIf(WHY_NOT or not shutil.which("node"), WHY_NOT or "Node.js is not installed")
class OutlivingCalls(unittest.TestCase):
    def test_removing_a_user_cancels_only_that_users_calls(self):
        net = self.enterContext(cluster("ctl", spare=("laptop",)))
        ctl = net["ctl"]
        ctl.serve("js", {"service.toml": 'nodejs = "node"', "main.js": SOURCE})
        until(lambda: ctl.json("call", "js.working") == [], ctl.text, 60)
        for user in ("ann", "eve"):
            net["laptop"].run("call", "js.begin", "--timeout", "10m", env=api_key(ctl, user))
        until(lambda: ctl.json("call", "js.working") == ["ann", "eve"], ctl.text)
        ctl.run("user", "rm", "eve", "--yes")
        until(lambda: ctl.json("call", "js.working") == ["ann"], ctl.text)


if __name__ == "__main__":
    unittest.main()
