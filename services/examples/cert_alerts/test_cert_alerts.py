import pathlib
import unittest
from typing import Any
from unittest import mock

from service_framework import RpcError
from service_framework.testing import ServiceHarness

EVENT, URL = "cert_scan.expiring", "http://127.0.0.1/secret"
REPORT = {"node": "web-1", "scanned": 100, "errors": [],
          "certificates": [{"id": "a1", "subject": "CN=shop", "path": "/shop.pem", "expires": 86400}]}


class Alerts(unittest.TestCase):
    def setUp(self) -> None:
        self.webhook = mock.patch("urllib.request.urlopen").start()
        self.addCleanup(mock.patch.stopall)
        self.alerts = self.start(epoch=3)

    def start(self, **options: Any) -> ServiceHarness:
        alerts = ServiceHarness(pathlib.Path(__file__).parent, config={"webhook": URL}, **options).start()
        self.addCleanup(alerts.stop)
        return alerts

    def test_a_successor_does_not_report_a_certificate_again(self) -> None:
        self.alerts.deliver(EVENT, REPORT)
        self.start(store=self.alerts.store).deliver(EVENT, {**REPORT, "scanned": 200})
        self.webhook.assert_called_once()
        request = self.webhook.call_args.args[0]
        self.assertEqual((request.full_url, request.get_header("X-epoch")), (URL, "3"))
        self.assertIn(b"web-1: CN=shop expires on 1970-01-02", request.data)

    def test_an_unreadable_folder_is_posted_once_and_again_when_it_returns(self) -> None:
        error = "/etc/letsencrypt/live: cannot read the folder: Permission denied"
        for scanned, errors, posts in (1, [error], 1), (2, [error], 1), (3, [], 1), (4, [error], 2):
            self.alerts.deliver(EVENT, {**REPORT, "scanned": scanned, "certificates": [], "errors": errors})
            self.assertEqual(self.webhook.call_count, posts)
        self.assertIn(f"web-1: not checked: {error}".encode(), self.webhook.call_args.args[0].data)

    def test_a_failed_post_fails_the_event_and_hides_the_secret(self) -> None:
        self.webhook.side_effect = [ValueError(URL), mock.DEFAULT]
        self.assertRaisesRegex(RpcError, "^the webhook failed: ValueError$", self.alerts.deliver, EVENT, REPORT)
        self.assertEqual(self.alerts.store["web-1"]["reported"], [])
        self.alerts.deliver(EVENT, REPORT)
        self.assertEqual(self.alerts.store["web-1"]["reported"], ["a1"])

    def test_a_replaced_copy_posts_nothing(self) -> None:
        self.alerts.fail_store("not_placed")
        self.assertRaises(RpcError, self.alerts.deliver, EVENT, REPORT)
        self.webhook.assert_not_called()

    def test_a_report_from_the_future_suppresses_no_other(self) -> None:
        self.alerts.deliver(EVENT, {**REPORT, "scanned": 1e12, "certificates": []})
        self.alerts.deliver(EVENT, REPORT)
        self.webhook.assert_called_once()

    def test_what_cannot_be_remembered_is_shown_and_not_posted(self) -> None:
        fits_once = {"id": "a" * 150_000, "subject": "CN=big", "path": "/big.pem", "expires": 0}
        self.assertRaises(RpcError, self.alerts.deliver, EVENT, {**REPORT, "certificates": [fits_once]})
        self.webhook.assert_not_called()
        self.assertIn("256 KiB", self.alerts.call("reports")["machines"][0]["errors"][0])
        self.alerts.deliver(EVENT, REPORT)
        self.assertEqual(self.alerts.call("reports")["machines"][0]["errors"], [])

    def test_a_late_report_does_not_bring_back_a_renewed_certificate(self) -> None:
        for report in (REPORT, {**REPORT, "scanned": 200, "certificates": []}, REPORT):
            self.alerts.deliver(EVENT, report)
        self.assertEqual(self.alerts.call("reports")["machines"][0]["certificates"], [])
        self.alerts.call("forget", node="web-1")
        self.assertEqual(self.alerts.call("reports")["machines"], [])
