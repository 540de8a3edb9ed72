import pathlib
import subprocess
import tempfile
import unittest

from service_framework.testing import ServiceFailure, ServiceHarness

HERE = pathlib.Path(__file__).parent


class Scan(unittest.TestCase):
    def setUp(self) -> None:
        place = tempfile.TemporaryDirectory()
        self.addCleanup(place.cleanup)
        self.folder = pathlib.Path(place.name)
        self.config = {"folders": place.name, "warn_days": 30}
        self.scan = ServiceHarness(HERE, config=self.config, node_id="web-1").start()
        self.addCleanup(self.scan.stop)

    def test_it_reports_what_expires_soon_and_what_it_cannot_read(self) -> None:
        for name, days in (("soon", 5), ("later", 90)):
            command = f"openssl req -x509 -newkey ed25519 -nodes -keyout key.pem -out {name}.pem -days {days} -subj /CN={name}"
            subprocess.run(command.split(), cwd=self.folder, check=True, capture_output=True)
        (self.folder / "cut.crt").write_text("-----BEGIN CERTIFICATE-----\n")
        self.assertEqual(self.scan.call("scan"), 1)
        report = self.scan.events[-1].data
        self.assertEqual([each["subject"] for each in report["certificates"]], ["CN=soon"])
        self.assertEqual(report["errors"], [f"{self.folder}/cut.crt: not a complete PEM file"])

    def test_a_folder_that_it_cannot_read_is_a_problem_until_it_can(self) -> None:
        self.folder.rmdir()
        self.scan.call("scan")
        error = f"{self.folder}: cannot read the folder: No such file or directory"
        self.assertEqual((self.scan.problems, self.scan.events[-1].data["errors"]), ({"unreadable": error}, [error]))
        self.folder.mkdir()
        self.scan.call("scan")
        self.assertEqual(self.scan.problems, {})

    def test_a_long_error_is_shortened_to_fit_and_others_are_counted(self) -> None:
        folders = f"{self.folder}/{'ы/' * 400}:{self.folder}/absent"
        with ServiceHarness(HERE, config=self.config | {"folders": folders}) as scan:
            scan.call("scan")
            self.assertRegex(scan.problems["unreadable"], r"^\.\.\..*cannot read the folder.* \(and 1 more\)$")

    def test_a_report_stays_in_the_store_until_it_is_confirmed(self) -> None:
        self.scan.fail_store("no_writer")
        self.scan.advance(60)
        self.assertEqual(list(self.scan.store), ["outbox/web-1"])
        self.scan.subscribe("cert_alerts", "expiring")
        self.scan.advance(30)
        self.assertEqual(self.scan.store, {})

    def test_a_scan_that_could_not_be_saved_is_repeated_soon(self) -> None:
        self.scan.advance(3599)
        self.scan.store.clear()
        self.scan.fail_store("no_writer")
        self.assertRaises(ServiceFailure, self.scan.advance, 1)
        self.scan.advance(30)
        self.assertEqual(list(self.scan.store), ["outbox/web-1"])

    def test_another_copy_sends_the_report_of_a_dead_machine(self) -> None:
        self.scan.stop()
        other = ServiceHarness(HERE, config=self.config, node_id="web-2", store=self.scan.store)
        other.subscribe("cert_alerts", "expiring")
        with other:
            self.assertEqual({event.data["node"] for event in other.events}, {"web-1", "web-2"})

    def test_a_confirmation_does_not_delete_a_newer_report(self) -> None:
        self.scan.subscribe("cert_alerts", "expiring", lambda name, data: self.scan.store.update({"outbox/web-1": "newer"}))
        self.scan.advance(30)
        self.assertEqual(self.scan.store, {"outbox/web-1": "newer"})
