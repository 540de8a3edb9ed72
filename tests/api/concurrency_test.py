"""max_concurrency counts work until it has ended, in every SDK.

The banks in concurrency/ pay once. A payment creates the file `began`, and lasts until the test creates `gate`.
"""

import concurrent.futures
import pathlib
import tempfile
import unittest

from testbed.local.node import NodeCase
from testbed.wire import until

HERE = pathlib.Path(__file__).resolve().with_name("concurrency")
LIMIT = "methods.limited_by_settings.max_concurrency = 1\n"
SERVICES = {"py": ("main.py", ""), "js": ("main.mjs", 'nodejs = "node"\n'),
            "cpp": ("main.cpp", 'isolation = "in_process"\n'), "cpp_apart": ("main.cpp", 'isolation = "process"\n')}


class Retries(NodeCase):
    services = {name: {main: (HERE / main).read_text(), "service.toml": settings + LIMIT}
                for name, (main, settings) in SERVICES.items()}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for name in SERVICES:
            cls.node.wait_call(name + "/health_check", seconds=240)

    def abandon_payment(self, path):
        """Returns the folder of a payment that continues after its call has timed out."""
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.addCleanup(pathlib.Path(folder.name, "gate").touch)

        def has_begun():
            self.assertEqual(self.node.rpc(path, {"folder": folder.name}, timeout_ms=200).code, "timeout")
            return pathlib.Path(folder.name, "began").exists()

        until(has_begun, "the payment has begun")
        return pathlib.Path(folder.name)

    def check_retries_wait(self, path, folder):
        """Of three retries, two fill the queue, and run only after the payment."""
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            retries = [pool.submit(self.node.rpc, path, {"folder": str(folder)}) for _ in range(3)]
            concurrent.futures.wait(retries, 10, concurrent.futures.FIRST_COMPLETED)
            (folder / "gate").touch()
        outcomes = [retry.result().json.get("result") or retry.result().code for retry in retries]
        self.assertEqual(sorted(outcomes), ["overloaded", "refused", "refused"])

    def test_retries_wait_for_the_work_of_a_call_that_has_timed_out(self):
        for name in SERVICES:
            for method in "withdraw", "limited_by_settings", "relay":
                with self.subTest(path := f"{name}/{method}"):
                    self.check_retries_wait(path, self.abandon_payment(path))

    def test_work_stops_counting_when_its_process_is_replaced(self):
        folder = self.abandon_payment("py/withdraw")
        self.assertEqual(self.node.post("/admin/services/py/restart").status, 200)
        (folder / "gate").touch()
        self.node.wait_call("py/withdraw", {"folder": str(folder)})


if __name__ == "__main__":
    unittest.main()
