"""A coordinator loads SQLite only for a database, and loses no store when the library is missing."""

import pathlib
import unittest

from testbed.network.machines import Machines, NetworkCase
from testbed.network.store_kit import ask, deploy, is_converted, saved
from testbed.wire import until

START = ("coordinator", "--listen", "0.0.0.0", "--node-id", "hub")


def has_sqlite(machine):
    return "libsqlite3" in pathlib.Path(f"/proc/{machine.node.pid}/maps").read_text()


class Library(NetworkCase):
    def test_a_document_needs_no_library_and_a_database_waits_for_it(self):
        with Machines("hub", "web") as net:
            hub, web = net["hub"], net["web"]
            unusable = hub.home / "libsqlite3.so.0"
            hub.env["LD_LIBRARY_PATH"] = str(hub.home)
            hub.start(*START)
            web.joins(hub)
            hub.wait_nodes("hub", "web")
            deploy(hub, "--node", "web")
            self.assertFalse(has_sqlite(hub))

            unusable.touch()
            version, _ = ask(web, "store_write", [("put", "a", 1), ("put", "b", 2)])
            self.assertEqual(ask(web, "store_scan", "", "", 1), [[["a", 1, version]], "a"])
            self.assertFalse(is_converted(hub))
            until(lambda: "libsqlite3-0" in hub.ran("status").stdout, hub.text)

            unusable.unlink()
            until(lambda: is_converted(hub), hub.text)
            self.assertEqual((has_sqlite(hub), has_sqlite(web)), (True, False))
            largest = '"' * 131_070  # each layer of JSON doubles it
            for key in "cd":
                self.assertIsInstance(ask(web, "store_put", key, largest), str)
            self.assertEqual([each[1] for each in ask(web, "store_scan", "", "b")[0]], [largest] * 2)
            before = saved(hub)

            hub.stop()
            unusable.touch()
            hub.start(*START)
            until(lambda: ask(web, "store_put", "a", 3)["reason"] == "library_missing", hub.text)
            self.assertIn("libsqlite3-0", hub.ran("store", "rm", "notes", "--yes").stderr)
            until(lambda: "libsqlite3-0" in hub.ran("status").stdout, hub.text)
            unusable.unlink()
            self.assertEqual(ask(web, "store_get", "a"), [1, version])
            self.assertEqual(saved(hub), before)
            until(lambda: "libsqlite3-0" not in hub.ran("status").stdout, hub.text)


if __name__ == "__main__":
    unittest.main()
