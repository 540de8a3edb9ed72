"""`reboot` on machines with systemd. It must never be run against a node outside of such a machine."""

import json
import subprocess
import unittest

from testbed.systemd.machines import MachinesTest, wait_for


class Reboots(MachinesTest):
    @classmethod
    def setUpClass(cls):
        cls.ctl, *cls.webs = cls.shared().cluster(workers=2)

    def states(self):
        listed = self.ctl.run("p2p_admin nodes -o json", code=None).out
        return {node["node_id"]: node["state"] for node in json.loads(listed or "{}").get("nodes", [])}

    def await_states(self, first="ready", second="ready"):
        wanted = {"coordinator-8001": "ready", "web-1": first, "web-2": second}
        wait_for(f"the states {wanted}", lambda: self.states() == wanted)

    def boot_ids(self):
        return [web.boot_id() for web in self.webs]

    def setUp(self):
        self.await_states()

    def test_a_machine_that_does_not_return_stops_the_batch(self):
        first, second = self.webs
        before = second.boot_id()
        first.returns = False
        said = self.ctl.run("p2p_admin reboot --role worker --timeout 12s --yes", code=7).err
        self.assertIn("web-1: the machine did not return within the time limit", said)
        self.assertIn("web-2: not started", said)
        self.assertFalse(first.is_on())

        first.returns = True
        first.boot()
        wait_for("the late result",
                 lambda: json.loads(self.ctl.run("p2p_admin jobs -o json").out)["jobs"][0]["success_count"] == 1)
        self.assertEqual(second.boot_id(), before)

    def test_only_machines_that_need_it_reboot_and_a_failed_check_leaves_the_node_drained(self):
        before = self.boot_ids()
        self.webs[1].run("touch /run/reboot-required")
        done = self.ctl.run("p2p_admin reboot --role worker --if-needed --check 'echo no nginx; false' --timeout 25s --yes",
                            code=7)
        self.assertIn("web-1 | no reboot needed", done.out)
        self.assertRegex(done.err, r"web-2: rebooted, but the check did not pass .*no nginx")
        self.assertEqual([a == b for a, b in zip(before, self.boot_ids())], [True, False])
        self.await_states(second="draining")

        again = "p2p_admin reboot --node web-2 --if-needed --timeout 5s --yes --check "
        rebooted = self.boot_ids()
        self.ctl.run(again + "false", code=7)
        self.ctl.run(again + "true")
        self.await_states()
        self.assertEqual(self.boot_ids(), rebooted)

    def test_all_machines_reboot_in_turn_and_the_jobs_own_node_goes_last(self):
        first, second = self.webs
        before, own = self.boot_ids(), self.ctl.boot_id()
        second.run("touch /root/healthy")
        self.ctl.run("touch /root/healthy; p2p_admin drain web-2")
        job = self.ctl.run("p2p_admin reboot --check 'touch /run/checked; test -e /root/healthy' --detach --yes").out.strip()
        wait_for("the first check", lambda: first.succeeds("test -e /run/checked"))
        self.await_states("draining", "draining")
        self.assertEqual((second.boot_id(), self.ctl.boot_id()), (before[1], own))

        first.put("/root/token", self.ctl.run("p2p_admin token issue -q --role admin").out, 0o600)
        first.put("/root/ca.pem", self.ctl.run("cat $(find /var/lib/p2p_admin -name ca.pem | head -1)").out)
        first.run(f"p2p_admin context add ctl --coord {self.ctl.address}:8001 --ca /root/ca.pem --token-file /root/token")
        client = first.start(f"p2p_admin jobs attach {job} --context ctl",
                             stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.assertIn("draining", client.stdout.readline())
        first.run("touch /root/healthy")
        said = client.communicate(timeout=120)[0]
        self.assertEqual(client.returncode, 0, said)
        self.assertRegex(said, r"(?s)web-2 +\| back.*coordinator-8001 \| draining.*reconnected.*3 of 3 ok")
        self.assertTrue({own, *before}.isdisjoint([self.ctl.boot_id(), *self.boot_ids()]))
        self.await_states(second="draining")
        wait_for("web-2 to know that the coordinator is back", lambda: self.ctl.succeeds("p2p_admin resume web-2"))


if __name__ == "__main__":
    unittest.main()
