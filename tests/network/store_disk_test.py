"""A converted store without etcd: crashes in a write or a conversion, a full, failing or stalled disk, and damage."""

import contextlib
import itertools
import os
import signal
import tempfile
import time
import unittest

from store_faults import fault, prepare_faults, status
from testbed.network.machines import Machines, NetworkCase, done
from testbed.network.quorum import IS_LONG
from testbed.network.store_kit import (POOL, SOURCE, allow_conversion, ask, ask_all, deploy, forbid_conversion, is_converted,
                                       outcomes, saved)
from testbed.wire import until


@contextlib.contextmanager
def full_disk(machine):
    filler = machine.home / "filler"
    with contextlib.suppress(OSError), filler.open("wb", buffering=0) as file:
        while file.write(bytes(2**20)):
            pass
    try:
        yield
    finally:
        filler.unlink()


def remember_documents(machine):
    """Returns a function that undoes the conversion."""
    names = [name for name in ("stores", "store-lineage", "cluster.json") if (machine.state / name).exists()]
    done("cp", "-a", *(machine.state / name for name in names), machine.home)

    def undo():
        (machine.state / "stores").rename(tempfile.mkdtemp(dir=machine.home))
        done("cp", "-a", *(machine.home / name for name in names), machine.state)
    return undo


class Coordinator(NetworkCase):
    def test_a_store_survives_its_conversion_and_every_fault_of_the_disk(self):
        net = self.enterContext(Machines("hub", "web"))
        self.hub, self.web = hub, web = net["hub"], net["web"]
        done("mount", "-t", "tmpfs", "-o", f"size=300m,mode=700,uid={hub.user},gid={hub.user}", "tmpfs", hub.home)
        self.addCleanup(done, "umount", "--lazy", hub.home)
        self.addCleanup(hub.stop)
        hub.tool("mkdir", "services")
        prepare_faults(hub)
        hub.start("coordinator", "--listen", "0.0.0.0", "--node-id", "hub")
        forbid_conversion(hub)
        web.joins(hub)
        hub.wait_nodes("hub", "web")
        deploy(hub, "--node", "web")
        self.fill_the_document()
        self.fail_the_conversion()
        self.kill_the_conversion_at_each_step()
        self.crash_during_a_write()
        self.fail_and_stall_the_disk()
        self.fill_the_database()
        self.lose_files()

    def restart(self):
        self.hub.stop(signal.SIGKILL)
        self.hub.start("coordinator")

    def put_before_a_fault(self, key, value):
        """The writer syncs the store's mark within two ticks after a write. That sync must not meet the next write's fault."""
        version = ask(self.web, "store_put", key, value)
        time.sleep(3)
        return version

    def fill_the_document(self):
        hub, web = self.hub, self.web
        self.assertEqual(ask(web, "fill", "old/", 220, 1000), 220)
        self.assertEqual(len(ask(web, "scan_keys", "old/", 100)), 220)
        self.assertRegex(ask(web, "store_put", "big", "x" * 100_000)["message"], "256 KiB.*32 MiB.*p2p_admin upgrade finish")
        self.assertIn("the store of notes is nearly full: 87% of 256 KiB", status(hub))
        self.assertEqual(os.listdir(hub.state / "stores"), ["notes.json"])

    def fail_the_conversion(self):
        hub = self.hub
        self.entries, self.undo = saved(hub), remember_documents(hub)
        with fault(hub, "sync 2 fail"):
            allow_conversion(hub)
            until(lambda: "the store of notes cannot be converted" in status(hub), hub.text)
            self.assertEqual(ask(self.web, "store_keys"), list(self.entries))
        if IS_LONG:
            until(lambda: is_converted(hub) and "cannot be converted" not in status(hub), hub.text)

    def kill_the_conversion_at_each_step(self):
        hub, entries, undo, seen = self.hub, self.entries, self.undo, set()
        for step in itertools.count(0, 1 if IS_LONG else 2):
            hub.stop(signal.SIGKILL)
            undo()
            with fault(hub, f"sync {step} kill") as was_met:
                hub.node = hub.launch(("coordinator",), {})
                until(lambda: was_met() or is_converted(hub), hub.text)
            hub.stop(signal.SIGKILL)
            seen.add(((hub.state / "stores/notes.db").exists(), is_converted(hub)))
            hub.start("coordinator")
            until(lambda: is_converted(hub), hub.text)
            self.assertEqual(saved(hub), entries, step)
            if (True, True) in seen:
                break
        self.assertEqual(seen, {(False, False), (True, False), (True, True)})
        self.assertIsInstance(ask(self.web, "store_put", "old/000000", "x" * 100_000, entries["old/000000"][0]), str)
        self.assertNotIn("nearly full", status(hub))

    def crash_during_a_write(self):
        hub, web = self.hub, self.web
        torn = [(f"write {count} kill", [0]) for count in (range(0, 100, 7) if IS_LONG else [41])]
        for rule, expected in [*torn, ("sync 0 kill", [0, 200])]:
            confirmed = self.put_before_a_fault("before", rule)
            with fault(hub, rule):
                result = ask(web, "store_write", [("put", f"{rule}/{n}", "x" * 2000, "") for n in range(200)])
            self.assertEqual(result["reason"], "outcome_unknown")
            self.restart()
            self.assertEqual(ask(web, "store_get", "before"), [rule, confirmed])
            self.assertIn(len(ask(web, "store_keys", rule)), expected, "all or nothing, and never repeated")

    def fail_and_stall_the_disk(self):
        hub, web = self.hub, self.web
        version = self.put_before_a_fault("disk", 1)
        with fault(hub, "sync 0 stall") as was_met:
            write = POOL.submit(ask, web, "store_put", "disk", 2, version)
            until(was_met, hub.text)
            hub.run("call", "system.ping", "--target", "hub")
            self.assertEqual(write.result()["reason"], "outcome_unknown")
            self.assertIn("does not respond in time", status(hub))
        self.assertEqual(ask(web, "store_get", "disk")[0], 2)

        with fault(hub, "sync 0 fail"):
            self.assertEqual(ask(web, "store_put", "unsynced", 1)["reason"], "outcome_unknown")
        with full_disk(hub):
            for count in range(100):  # the log has some room left
                if isinstance(result := ask(web, "store_put", f"full/{count}", "x" * 250_000), dict):
                    break
            self.assertEqual((result["error"], result["reason"]), ("unavailable", "disk_full"))
            self.assertRegex(status(hub), "notes.*cannot be saved")
            self.assertEqual(len(ask(web, "store_keys", "full/")), count)
        until(lambda: "cannot be saved" not in status(hub), lambda: status(hub))

    def fill_the_database(self):
        hub, web = self.hub, self.web
        self.assertIn("32 MiB", ask(web, "fill", "large/", 140, 250_000)["message"])
        self.assertRegex(status(hub), "problem: .*the store of notes is full: 99% of 32 MiB")
        ask(web, "delete_all", "large/00000")
        self.assertIn("the store of notes is nearly full", status(hub))
        ask(web, "delete_all", "large/")
        self.assertNotIn("the store of notes", status(hub))

    def lose_files(self):
        hub, web = self.hub, self.web
        keys = ask(web, "store_keys")
        hub.stop(signal.SIGKILL)
        (hub.state / "stores/notes.json").unlink()
        hub.start("coordinator")
        self.assertIsInstance(ask(web, "store_put", "disk", 3), str)
        self.assertEqual((ask(web, "store_keys"), is_converted(hub)), (keys, True))

        hub.stop(signal.SIGKILL)
        for file in hub.state.glob("stores/notes.[ds]*"):
            file.unlink()
        hub.start("coordinator")
        results = ask_all(web, [("store_get", "disk"), ("store_put", "disk", 1, "")])
        self.assertEqual([each["reason"] for each in results], ["store_damaged"] * 2)
        self.assertRegex(status(hub), "is damaged.*store rm notes")
        self.assertIn("damaged", hub.ran("store", "ls").stdout)
        hub.run("store", "rm", "notes", "--yes")
        version = ask(web, "store_put", "disk", 1, "")
        self.assertEqual(saved(hub), {"disk": [version, 1]})
        self.assertNotIn("damaged", status(hub))


class LocalMode(NetworkCase):
    def test_one_node_continues_the_conversion_in_which_another_was_killed(self):
        own = self.enterContext(Machines("own"))["own"]
        own.serve("notes", {"main.py": SOURCE})
        own.start("coordinator")
        prepare_faults(own)
        forbid_conversion(own)
        version, seen = until(lambda: ask(own, "store_put", "kept", 1), own.text), set()
        undo = remember_documents(own)
        allow_conversion(own)

        def start_second():
            own.beside("worker", "--port", "8002")
            until(lambda: own.ran("health", "--coord", "127.0.0.1:8002").returncode == 0, own.text)
            until(lambda: ask_all(own, [("epoch",)], 8002) and ask_all(own, [("epoch",)]), own.text)

        for step in itertools.count():
            undo()
            start_second()
            with fault(own, f"sync {step} kill"), self.assertRaises(OSError):
                ask_all(own, [("store_put", "killed", 1)], 8002)
            own.stop_others()
            seen.add(((own.state / "stores/notes.db").exists(), is_converted(own)))
            new = ask(own, "store_put", "new", step, "")
            self.assertEqual((is_converted(own), saved(own)), (True, {"kept": [version, 1], "new": [new, step]}))
            if (True, True) in seen:
                break
        self.assertEqual(seen, {(False, False), (True, False), (True, True)})

        start_second()
        for _ in range(10):
            undo()
            results = POOL.map(lambda port: ask_all(own, [("store_put", str(port), 1, "")], port)[0], (8001, 8002))
            self.assertEqual(outcomes(list(results)), ["ok", "ok"])
            self.assertEqual(list(saved(own)), ["8001", "8002", "kept"], "both have tried to convert it")


if __name__ == "__main__":
    unittest.main(verbosity=2)
