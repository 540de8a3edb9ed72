"""A write is confirmed once the standby has it, and `coordinators recover` refuses unless a loss is ruled out."""

import signal
import time
import unittest

from restores import values
from standby_kit import StandbyCase
from store_faults import as_node, fault, prepare_faults, status
from testbed.network.store_kit import ask, deploy, forbid_conversion, saved, writing
from testbed.wire import until

LACKS = "the standby hub2 lacks confirmed writes to stores (notes)"


class Confirmation(StandbyCase):
    def setUp(self) -> None:
        self.start_cluster("web")
        self.web = self.net["web"]
        prepare_faults(self.hub2)
        self.add_standby(self.hub2, self.hub)
        deploy(self.hub, "--node", "web")

    def put(self, value: object) -> None:
        self.assertIsInstance(ask(self.web, "store_put", "last", value), str)

    def wait_until_in_step(self) -> None:
        until(lambda: "lacks" not in status(self.hub) and saved(self.hub) == saved(self.hub2), self.hub.text, 60)

    def check_each_write_is_copied(self) -> None:
        for number in range(20):
            self.put(number)
            # Only a machine that stalls for seconds lets the writer continue alone.
            self.assertTrue(values(self.hub2)["last"] == number or "without the standby" in self.hub.text(), number)

    def refusal(self) -> str:
        self.wait_until_writer_is_off()
        printed = self.hub2.run("coordinators", "recover", "--yes", code=1)
        self.assertRegex(printed, "hub2 may lack confirmed writes.*repeat with --accept data")
        self.wait_until_writer_is_off()
        return printed

    def recover(self, *options: str) -> None:
        recovered = self.hub2.ran("coordinators", "recover", "--yes", *options)
        self.assertIn(recovered.returncode, (0, 7), recovered.stderr)

    def last(self) -> object:
        return until(lambda: isinstance(got := ask(self.web, "store_get", "last"), list) and got, self.hub2.text, 60)[0]

    def test_a_crash_of_the_writer_loses_no_write_but_needs_an_acceptance(self) -> None:
        self.check_each_write_is_copied()
        request = {"positions": {}, "commit": {"store": "../notes"}}
        self.assertEqual(as_node(self.web, self.hub2, "confirm", request).status, 403)
        self.assertEqual(as_node(self.hub2, self.hub, "confirm", request).status, 409)
        self.assertEqual(as_node(self.hub, self.hub2, "confirm", request).status, 400)
        self.put("final")
        self.hub.stop(signal.SIGKILL)
        self.assertIn("hub has not handed over", self.refusal())
        self.recover("--accept", "data")
        self.assertEqual(self.last(), "final")
        self.assertIn("writes to stores", status(self.hub2))

    def test_a_store_that_is_not_converted_waits_for_the_standby_too(self) -> None:
        forbid_conversion(self.hub, self.hub2)
        self.check_each_write_is_copied()

    def test_the_writer_continues_alone_and_says_so_while_the_standby_cannot_save_or_is_off(self) -> None:
        self.put("first")
        self.wait_until_in_step()
        with fault(self.hub2, "write 0 fail"):
            self.put("not saved")
            self.assertIn(LACKS, status(self.hub))
            self.assertIn("standby_behind", status(self.hub))
            self.assertEqual(values(self.hub2)["last"], "first")
        self.wait_until_in_step()
        self.hub2.stop()
        self.put("alone")
        self.assertIn(LACKS, status(self.hub))
        with writing(self.web, "busy"):
            self.hub2.start("coordinator")
            until(lambda: "lacks" not in status(self.hub), self.hub.text, 60)
        self.assertEqual(saved(self.hub), saved(self.hub2))

    def test_a_writer_that_is_stopped_amid_writes_hands_over(self) -> None:
        self.put("first")
        with writing(self.web, "busy") as results:
            until(lambda: len(results) > 10, "some writes")
            self.hub.stop()
            self.wait_until_writer_is_off()
            self.recover()
        self.assertNotIn("writes to stores", status(self.hub2))

    def test_a_writer_that_has_handed_over_continues_alone_once_its_standby_no_longer_relies_on_that(self) -> None:
        self.put("first")
        self.hub.stop()
        with self.hub.output_rule(f"ip daddr {self.hub2.address} drop"):
            self.hub.start("coordinator")
            started = time.monotonic()
            until(lambda: isinstance(ask(self.web, "store_put", "last", "alone"), str), self.hub.text, 90)
            self.assertLess(time.monotonic() - started, 30)
            self.assertIn(LACKS, status(self.hub))
            self.hub.stop()
        self.refusal()


if __name__ == "__main__":
    unittest.main(verbosity=2)
