"""The Python client as the package installs it."""

import unittest

from testbed.systemd.machines import MachinesTest
from testbed.systemd.upgrades import package, version_of

CLIENT = """
from p2p_client import Cluster, Forbidden
with Cluster() as cluster:
    print(cluster.run("echo $(id -un):$(cat)", stdin="in", label="team=shop", user="shop").check()[0].stdout, end="")
    print(sorted(each.node for each in cluster.cp("/etc/hostname", ":from-python", user="shop") if each.ok))
    try:
        cluster.run("id", node="web-1", user="root")
    except Forbidden as error:
        print(error.code)
    try:
        cluster.cp("/etc/hostname", ":refused", user="shop", check_rules=True)
    except Forbidden:
        cluster.run("test ! -e ~/refused", node="web-1", user="shop").check()
    else:
        raise SystemExit("the copy was not refused")
"""


class PythonClient(MachinesTest):
    def test_it_works_under_the_account_of_the_rule(self):
        ctl, web = self.cluster(workers=1)
        web.run("useradd -m shop")
        ctl.run('useradd -m pia && runuser -l pia -c "$(p2p_admin user add pia --role viewer -q)"')
        ctl.run("p2p_admin label web-1 team=shop")
        for action in ("run", "cp"):
            ctl.run(f"p2p_admin allow pia {action} --label team=shop --as shop")
        self.assertEqual(ctl.run("runuser -l pia -c python3", CLIENT).out, "shop:in\n['web-1']\nforbidden\n")
        self.assertEqual(web.run("stat -c %U /home/shop/from-python").out, "shop\n")
        ctl.run("ls /usr/lib/python3/dist-packages/p2p_client/__pycache__/cluster.*.pyc")
        ctl.run("dpkg --remove p2p-admin && test ! -e /usr/lib/python3/dist-packages/p2p_client")

    def test_it_upgrades_rolls_back_and_reboots(self) -> None:
        ctl, web = self.cluster(workers=1)

        def run(spec: str, code: int = 0) -> str:
            program = f"from p2p_client import *\nc = Cluster()\nc.attach(c.start({spec}, node='web-1').id).check()"
            return ctl.run("python3 2>&1", program, code=code, seconds=300).out

        first = version_of(web)
        ctl.put("/root/new.deb", package("9.1"))
        run("Upgrade('/root/new.deb', healthy_for=1)")
        self.assertEqual(version_of(web), "9.1")
        run("Rollback(healthy_for=1)")
        self.assertEqual(version_of(web), first)
        self.assertIn("nothing was rolled back", run("Rollback(healthy_for=1)", code=1))
        run("FinishUpgrade()")
        web.run("touch /run/before")
        run("Reboot(check='test ! -e /run/before')")


if __name__ == "__main__":
    unittest.main(verbosity=2)
