"""The mail runbook against Debian's aiosmtpd."""

import base64
import email.policy
import logging
import re
import subprocess

from aiosmtpd.controller import Controller
from notify_case import MAIL, NotifyCase
from testbed.local import node as harness
from testbed.wire import LOOP, free_ports

logging.getLogger("mail.log").disabled = True  # a refused certificate is logged as an exception
LINK = "https://shop.example.org/ui/#/jobs/1"


class Smtp(NotifyCase):
    async def handle_DATA(self, _server, session, envelope):
        self.mails.append((envelope, session.ssl is not None))
        return "250 OK"

    def listen(self, **options):
        self.mails, (self.port,) = [], free_ports(1)
        server = Controller(self, hostname=LOOP, port=self.port, server_hostname="mail", ready_timeout=60, **options)
        server.start()
        self.addCleanup(server.stop)

    def send(self, **settings):
        return subprocess.run([MAIL], capture_output=True, check=False, timeout=60, env={
            "PATH": "/usr/bin:/bin", "P2P_EVENT_ID": "1", "P2P_EVENT_TEXT": "failed", "P2P_EVENT_LINK": LINK,
            "MAIL_URL": f"smtp://{LOOP}:{self.port}", "MAIL_FROM": "p2p@example.org", "MAIL_TO": "a@x.org",
            **settings}).returncode

    def test_the_senders_name_is_only_in_the_header_and_the_link_is_in_the_body(self):
        self.listen()
        for given, name in (("Shop cluster ", "Shop cluster"), ("", ""), ("Shop, Inc.", "Shop, Inc."), ("Кластер ", "Кластер"),
                            (r'"a \"b\" <c@d>" ', 'a "b" <c@d>')):
            self.assertEqual(self.send(MAIL_FROM=given + "<p2p@example.org>"), 0, given)
            envelope, _ = self.mails.pop()
            mail = email.message_from_string(envelope.content.decode("ascii"), policy=email.policy.strict)
            self.assertEqual([(each.display_name, each.addr_spec) for each in mail["From"].addresses],
                             [(name, "p2p@example.org")])
            self.assertEqual((envelope.mail_from, mail["Message-ID"]), ("p2p@example.org", "<1@example.org>"))
            self.assertEqual(mail.get_content().splitlines(), ["failed", LINK])

    def test_the_subject_keeps_any_alphabet(self):
        self.listen()
        long = "[Магазин] " + "ошибка 🔥 障害 " * 9
        for text, subject in (("[Магазин] job failed", None), ("é" * 14, None), ("a =?utf-8?B?YQ==?= b", None), (long, None),
                              ("x" * 26 + "🔥" * 30, None), ("я" * 121, "я" * 120 + "..."), ("a\u202eb\x1b\nc", "a?b?")):
            self.assertEqual(self.send(P2P_EVENT_TEXT=text), 0, text)
            content = self.mails.pop()[0].content.decode("ascii")
            mail = email.message_from_string(content, policy=email.policy.strict)
            self.assertEqual(mail["Subject"], "[p2p_admin] " + (subject or text))
            self.assertLessEqual(max(map(len, content.splitlines())), 76, content)
            for word in re.findall(r"=\?utf-8\?B\?(.*?)\?=", content):
                base64.b64decode(word).decode()  # no word ends inside a character

    def test_every_recipient_is_found_among_the_names(self):
        self.listen()
        for given in ("a@x.org b@x.org", "<a@x.org> <b@x.org>", "On call <a@x.org>,Дежурный<b@x.org>",
                      "a@x.org Night shift <b@x.org>", '"Ops, <c@x.org>" <a@x.org>, b@x.org,',
                      'The "A" team <a@x.org>; "B" <b@x.org>'):
            self.assertEqual(self.send(MAIL_TO=given), 0, given)
            self.assertEqual(self.mails.pop()[0].rcpt_tos, ["a@x.org", "b@x.org"], given)
        self.assertEqual((self.send(MAIL_TO="Ops <>"), self.mails), (2, []))

    def test_required_tls_needs_no_login_and_never_falls_back(self):
        self.listen()
        self.assertNotEqual(self.send(MAIL_TLS="required"), 0)
        self.assertEqual((self.send(MAIL_TLS="requierd"), self.mails), (2, []))
        pem, tls = self.certificate("mail")
        self.listen(tls_context=tls)
        self.assertNotEqual(self.send(MAIL_TLS="required"), 0)
        self.assertEqual((self.send(MAIL_TLS="required", CURL_CA_BUNDLE=str(pem)), self.send()), (0, 0))
        self.assertEqual([is_encrypted for _, is_encrypted in self.mails], [True, False])


if __name__ == "__main__":
    harness.main()
