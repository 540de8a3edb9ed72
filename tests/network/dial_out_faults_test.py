"""Machines that dial out while hubs, NAT mappings and whole uplinks fail. The cases that take minutes need P2P_LONG_TESTS=1."""

import json
import os
import signal
import subprocess
import sys
import time
import unittest

from dial_out_service import service_folder
from testbed.network.dial_out import HubCase, hub_cluster
from testbed.network.machines import IP, done
from testbed.wire import until

IS_LONG = bool(os.environ.get("P2P_LONG_TESTS"))


def long_test(test):
    """Leaves the test out instead of skipping it: ctest reports the whole file as skipped if one test is."""
    return test if IS_LONG else None


def seconds_until(condition, what, seconds):
    began = time.monotonic()
    until(condition, what, seconds)
    return time.monotonic() - began


def peak_mib(machine):
    with open(f"/proc/{machine.node.pid}/status") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmHWM")) / 1024


class FaultCase(HubCase):
    def begin(self, machine, *args):
        process = self.enterContext(subprocess.Popen(machine.words(*args), env=machine.env, text=True, stdout=subprocess.PIPE,
                                                     stderr=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def assert_never_dead(self, net, name):
        self.assertNotRegex(net.ctl.text(), f"now dead: .*{name}")


class TwoHubs(FaultCase):
    def lose_each_hub(self, lose, restore):
        """A job prints numbers meanwhile. One of the two hubs carries its link."""
        net = self.enterContext(hub_cluster(hubs=("dmz1", "dmz2"), edges=("edge1",)))
        edge = net.dial("edge1")
        job = self.begin(net.ctl, "run", "--node", "edge1", "--",
                         f"i=0; until [ -e {edge.home}/stop ]; do echo $((i+=1)); sleep 0.01; done")
        first = job.stdout.readline()
        for hub in net.hubs:
            lose(net, hub)
            took = seconds_until(lambda: net.answers(net.ctl, "edge1") and net.answers(edge, "ctl"), edge.text, 60)
            print(f"\ncalls work {took:.1f} s after the loss of {hub.name}", file=sys.stderr)
            restore(net, hub)
            until(lambda: all(each.ran("hub", "ls").returncode == 0 for each in (net.ctl, edge)), edge.text, 90)
            net.wait_via("edge1", "dmz1", "dmz2")
        (edge.home / "stop").touch()
        lines = [first, *job.stdout]
        self.assertEqual(job.wait(), 0, job.stderr.read())
        self.assertEqual(lines, [f"edge1 | {number + 1}\n" for number in range(len(lines))])
        self.assertNotRegex(net.ctl.text(), "now (dead|suspected): .*edge1")

    def test_a_killed_hub_costs_no_machine_and_no_output(self):
        self.lose_each_hub(lambda _, hub: hub.stop(signal.SIGKILL), lambda _, hub: hub.start("worker"))

    def test_a_silent_hub_costs_no_machine_and_no_output(self):
        self.lose_each_hub(lambda net, hub: net.unplug(hub.name), lambda net, hub: net.unplug(hub.name, False))


class OneHub(FaultCase):
    def test_a_dropped_nat_mapping_heals_and_a_command_that_runs_meanwhile_is_awaited(self):
        net = self.enterContext(hub_cluster(edges=("edge1",)))
        edge = net.dial("edge1")
        job = self.begin(net.ctl, "run", "--node", "edge1", "--",
                         f"echo before; until [ -e {edge.home}/stop ]; do sleep 0.1; done; echo after")
        self.assertEqual(job.stdout.readline(), "edge1 | before\n")
        port = done(IP, "netns", "exec", edge.space, "ss", "-Htn", "state", "established", "dport",
                    "443").split()[2].split(":")[1]
        with net.dropping(net.router, "forward", f"meta l4proto tcp ct original proto-src {port}"):
            (edge.home / "stop").touch()
            took = seconds_until(lambda: net.answers(net.ctl, "edge1"), edge.text, 90)
        print(f"\ncallable again after {took:.1f} s", file=sys.stderr)
        self.assertIn("no response for", edge.text())
        self.assertEqual((job.stdout.read(), job.wait()), ("edge1 | after\n", 0))
        self.assert_never_dead(net, "edge1")

    def test_a_machine_with_a_new_address_dials_again_and_a_restarted_hub_kills_nobody(self):
        net = self.enterContext(hub_cluster(edges=("edge1",)))
        edge = net.dial("edge1")
        net.move(edge, "192.168.78.77")
        until(lambda: edge.text().count("connected to the hub") == 2, edge.text)
        self.assertIn("address has changed", edge.text())
        net["dmz1"].stop()
        until(lambda: net.ctl.nodes("suspected") == ["edge1"], net.ctl.text)
        self.assertIn("no tunnel to a hub", net.ctl.ran("run", "--node", "edge1", "--", "true").stderr)
        job = net.ctl.run("run", "--detach", "--wait-offline", "1h", "--node", "edge1", "--",
                          f"echo x >> {edge.home}/ran").strip()
        net["dmz1"].start("worker")
        net.wait_via("edge1", "dmz1")
        net.ctl.run("jobs", "attach", job)
        self.assertEqual((edge.home / "ran").read_text(), "x\n")
        self.assert_never_dead(net, "edge1")

    def test_a_job_waits_for_a_machine_that_has_vanished_just_before_its_start(self):
        net = self.enterContext(hub_cluster(edges=("edge1",)))
        edge = net.dial("edge1")
        self.assertTrue(net.answers(net.ctl, "edge1"))
        with net.dropping(net.router, "forward"):
            job = net.ctl.run("run", "--detach", "--wait-offline", "1h", "--node", "edge1", "--",
                              f"echo x >> {edge.home}/ran").strip()
            until(lambda: "waits for 1 machine until" in net.ctl.ran("jobs").stdout, net.ctl.text, 60)
        net.ctl.run("jobs", "attach", job)
        self.assertEqual((edge.home / "ran").read_text(), "x\n")
        edge.stop()
        until(lambda: net.ctl.nodes("left") == ["edge1"], net.ctl.text)
        job = net.ctl.run("run", "--detach", "--wait-offline", "1h", "--node", "edge1", "--", "true").strip()
        net.ctl.run("forget", "edge1")
        until(lambda: "waits for" not in net.ctl.ran("jobs").stdout, net.ctl.text, 5)
        self.assertIn("removed from the inventory", net.ctl.run("jobs", "attach", job, code=7))

    def test_a_laptop_that_sleeps_in_a_rollout_is_skipped_and_catches_up(self):
        net = self.enterContext(hub_cluster(edges=("a-laptop",)))
        laptop = net.dial("a-laptop", "--roaming")
        deploy = self.begin(net.ctl, "deploy", service_folder(net.ctl, "one"), "--healthy-for", "5s", "--batch", "100%", "-o",
                            "json")
        until(lambda: "one" in laptop.ran("call", "greeter.version", "--target", "local").stdout, laptop.text, 60)
        self.assertIn("one", net.ctl.run("call", "greeter.version", "--target", "dmz1"), "the others came first")
        laptop.stop(signal.SIGKILL)
        ended = json.loads(deploy.communicate(timeout=90)[0])
        self.assertEqual((ended["rollout"]["status"], ended["nodes"][0]["pending"], deploy.returncode), ("done", True, 0))
        self.assertEqual([line for line in net.ctl.ran_json("doctor")["checks"] if "a-laptop" in line["text"]], [])
        until(lambda: net.row("a-laptop")["status"] != "alive", net.ctl.text, 60)
        pinged = net.ctl.json("broadcast", "system.ping")
        self.assertEqual((pinged["complete"], pinged["away"]), (True, ["a-laptop"]))
        net.ctl.run("broadcast", "system.ping", "--node", "a-laptop", code=7)
        net.ctl.run("cp", ":/etc/passwd", f"{net.ctl.home}/fetched/", "--node", "*")
        net.ctl.run("facts", "--refresh")
        net.ctl.ran("deploy", service_folder(net.ctl, "two"), "--healthy-for", "1s")
        laptop.start("worker")
        until(lambda: "two" in laptop.ran("call", "greeter.version", "--target", "local").stdout, laptop.text, 60)
        self.assertTrue(net.row("a-laptop")["roaming"])

    def test_calls_within_a_site_continue_while_its_uplink_is_cut(self):
        net = self.enterContext(hub_cluster(edges=("lyon1", "lyon2", "liar")))
        first, second = (net.dial(name, "--site", "lyon") for name in ("lyon1", "lyon2"))
        net.dial("liar", "--site", "lyon", "--advertise", second.at)
        first.wait_nodes("ctl", "dmz1", "liar", "lyon1", "lyon2")
        self.assertIn("another server is at the address of liar", first.ran("call", "system.ping", "--target", "liar").stderr)
        with net.dropping(net.router, "forward", "oifname eth0"):
            self.assertTrue(net.answers(first, "lyon2"))
            if IS_LONG:
                until(lambda: "ctl" in first.nodes("dead") and "lyon1" in net.ctl.nodes("dead"), first.text, 150)
            self.assertTrue(net.answers(second, "lyon1") and net.answers(first, "lyon2"))
        until(lambda: net.answers(first, "ctl") and net.answers(net.ctl, "lyon2"), first.text, 90)
        self.assertNotRegex(first.text(), "now dead: .*lyon2")


class SlowLinks(FaultCase):
    def test_a_reader_that_stalls_delays_no_call_and_fills_no_memory(self):
        net = self.enterContext(hub_cluster(edges=("edge1",)))
        edge, before = net.dial("edge1"), peak_mib(net["dmz1"])
        shell = self.enterContext(subprocess.Popen(net.ctl.words("shell", "edge1"), env=net.ctl.env, stdin=subprocess.PIPE,
                                                   stdout=subprocess.PIPE))
        self.addCleanup(shell.kill)
        shell.stdin.write(b"head -c 300000000 /dev/zero; exit\n")
        shell.stdin.flush()
        received = len(shell.stdout.read(1_000_000))
        for _ in range(30):
            self.assertTrue(net.answers(net.ctl, "edge1") and net.answers(edge, "ctl"))
        self.assertLess(peak_mib(net["dmz1"]) - before, 32)
        self.assertEqual(received + sum(map(len, iter(lambda: shell.stdout.read(1 << 20), b""))), 300_000_000)

    @long_test
    def test_calls_answer_while_a_large_package_crosses_a_slow_link(self):
        net = self.enterContext(hub_cluster(edges=("edge1",)))
        net.dial("edge1")
        net.slow_down("10mbit", "50ms")
        folder, before = service_folder(net.ctl, "large"), peak_mib(net["dmz1"])
        (folder / "data").write_bytes(os.urandom(63 << 20))
        self.assertTrue(net.answers(net.ctl, "edge1"))
        deploy, times = self.begin(net.ctl, "deploy", folder, "--node", "edge1", "--healthy-for", "1s"), []
        while deploy.poll() is None:
            began = time.monotonic()
            self.assertTrue(net.answers(net.ctl, "edge1"))
            times.append(time.monotonic() - began)
        print(f"\n{len(times)} calls in {sum(times):.0f} s, the slowest {max(times):.2f} s", file=sys.stderr)
        self.assertEqual(deploy.returncode, 0, deploy.stderr.read())
        self.assertEqual((net["edge1"].home / "services/greeter/data").stat().st_size, 63 << 20)
        self.assertLess(peak_mib(net["dmz1"]) - before, 100)


if __name__ == "__main__":
    unittest.main()
