"""Notifications in local mode: what a webhook and a mail server receive."""

import base64
import email
import email.header
import json
import select
import socket
import subprocess
import time

from notify_case import MAIL, MARKUP, NotifyCase
from testbed.local import node as harness
from testbed.local.hosts import python_service
from testbed.local.notify_kit import TOKEN, Receiver
from testbed.local.vars_kit import SHOP, Vars
from testbed.wire import LOOP, until


class Webhooks(NotifyCase):
    def test_a_refused_message_arrives_after_a_restart_with_the_same_id_and_holds_up_nobody(self) -> None:
        self.node = self.coordinator()
        self.assertEqual(list(self.folders.state.glob("notify*")), [])
        hanging = self.enterContext(socket.create_server((LOOP, 0)))
        self.cli("notify", "set", "a-hanging", text=f"http://{LOOP}:{hanging.getsockname()[1]}{TOKEN}")
        ops, busy = self.receiver("ops", "--on", "failed"), self.receiver("busy", "--on", "failed")
        ops.status, busy.status, busy.headers = 502, 429, {"Retry-After": "5"}
        self.assertIn("502", self.cli("notify", "test", "ops", code=1))
        job = self.fail_job()
        until(lambda: busy.attempts, self.node.log)
        busy.status = 200
        busy.wait("failed", job_id=job)
        self.assertGreaterEqual(busy.attempts[1][0] - busy.attempts[0][0], 5)
        self.assertRegex(self.problems(), r"receiver ops: .*502 \(1 waiting")
        self.assertRegex(self.cli("notify", "ls"), r"ops +failed +- +- +1 +0\n.*502")
        self.assertNotIn(TOKEN, self.node.log() + json.dumps([self.node.audit(starts=True), self.node.get("/notify").json]))

        self.kill(self.node)
        ops.status = 200
        self.node = self.coordinator(port=self.node.port)
        ops.wait("failed", job_id=job)
        until(lambda: "receiver ops" not in self.problems(), self.problems)
        self.assertEqual(ops.messages, [ops.attempts[1][1]])
        self.assertNotIn("out42", json.dumps(ops.messages))
        self.assertIn("1 undelivered event", self.cli("notify", "rm", "a-hanging"))

    def test_failures_wait_for_a_damaged_table_and_for_a_delivery_to_the_earlier_url(self) -> None:
        self.node = self.coordinator()
        self.cli("notify", "mute", "--node", "*", "--for", "1h")
        self.cli("notify", "unmute", "--all")
        harness.write(queue := self.folders.state / "notify-queue.json", "[never read without a receiver")
        queue.chmod(0o600)
        time.sleep(1.5)  # a tick
        self.assertNotIn("damaged", self.problems())
        queue.unlink()
        slow = self.enterContext(socket.create_server((LOOP, 0)))
        slow.settimeout(60)
        self.cli("notify", "set", "ops", "--on", "failed", text=f"http://{LOOP}:{slow.getsockname()[1]}")
        self.kill(self.node)
        saved = (table := self.folders.state / "notify.json").read_bytes()
        table.write_text("[damaged")
        self.node = self.coordinator(port=self.node.port)
        first = self.fail_job()
        time.sleep(1.5)
        table.write_bytes(saved)
        with slow.accept()[0] as client:
            self.assertIn(first.encode(), client.recv(65536))
            ops = self.receiver("ops", "--on", "failed")
            second = self.fail_job()
            time.sleep(1.5)
            client.sendall(b"HTTP/1.1 204 OK\r\n\r\n")
        ops.wait("failed", job_id=second)
        (message,) = ops.messages
        self.assertEqual((message["receiver"], message["text"][:17]), ("ops", "```\n[ops] failed:"))

    def test_https_is_verified_through_a_proxy_and_mistakes_are_refused(self) -> None:
        tunnels = []

        def proxy(client: socket.socket) -> None:
            tunnels.append(int(client.recv(4096).split()[1].split(b":")[1]))
            with socket.create_connection((LOOP, tunnels[-1])) as server:
                client.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
                while (ready := select.select([client, server], [], [], 15)[0]) and (data := ready[0].recv(65536)):
                    (server if ready[0] is client else client).sendall(data)

        (trusted, good), (other, misnamed) = self.certificate("good"), self.certificate("misnamed", "127.0.0.2")
        trusted.write_text(trusted.read_text() + other.read_text())
        self.node = self.coordinator(env={"SSL_CERT_FILE": str(trusted), "HTTPS_PROXY": f"http://{LOOP}:{self.serve(proxy)}",
                                          "NO_PROXY": "", "no_proxy": ""})
        ops = Receiver(self)
        for context, code in ((misnamed, 1), (self.certificate("unknown")[1], 1), (good, 0)):
            self.cli("notify", "set", "ops", text=(url := ops.listen(tls=context)))
            self.assertIn("certificate" if code else "delivered", self.cli("notify", "test", "ops", code=code))
        self.assertEqual((len(ops.messages), len(tunnels)), (1, 3))

        for text in ("", TOKEN, url + "\n" + url):
            self.cli("notify", "set", "bad", text=text, code=2)
        for more in ({"name": "a/b"}, {"on": ["all"]}, {"on": []}, {"after_ms": "1"}, {"after_ms": 2**63 - 1}, {"runbook": "x"},
                     {"heartbeat_ms": 1000, "on": ["failed"]}, {"colour": 1}):
            self.assertEqual(self.node.post("/notify/receivers", {"name": "bad", "url": url, **more}).json["code"],
                             "invalid_params", more)
        self.assertIn("no longer get events", self.cli("notify", "set", "ops", "--heartbeat", "1m", text=url, code=1))
        self.assertEqual(self.cli("notify", "ls", "-o", "name"), "ops\n")
        self.cli("notify", "mute", "--node", "*", code=2)
        self.assertEqual(self.node.post("/notify/mute", {"nodes": ["typo"], "duration_ms": 1000}).json["code"], "node_not_found")

        harness.write(queue := self.folders.state / "notify-queue.json", "[damaged")
        queue.chmod(0o600)
        ops.wait("failed", job_id=self.fail_job())
        self.assertIn("notify-queue.json is damaged", self.problems())
        queue.unlink()
        until(lambda: "damaged" not in self.problems(), self.problems)

    def test_problems_and_failed_rollouts_are_sent_unless_their_machine_is_muted(self) -> None:
        self.folders.supply("shop", SHOP)
        self.node = self.coordinator("--node-id", "ctl")
        api = Vars(lambda method, path, body: self.node.request(method, path, body, self.node.token()), nodes=["ctl"])
        until(lambda: "PASSWORD has no value" in self.problems(), self.problems, 60)
        api.set("first-password")
        ops = self.receiver("ops", "--after", "1s")
        api.set("refused-value", "undone")
        ops.wait("failed", "config_changed() failed: unexpected exception", kind="variable")
        self.assertNotIn("cannot log in", ops.texts())
        telegram = self.receiver("telegram", "--on", "failed", suffix="/bot1:x/sendMessage?chat_id=-100")
        (folder := self.folders.path / "blog").mkdir()
        refusal = f"\n    async def initialize(self):\n        raise RpcError(Errc.conflict, '{MARKUP}')\n"
        for name, text in python_service(refusal).items():
            harness.write(folder / name, text)
        self.cli("deploy", folder, "--yes", code=7)
        ops.wait("failed", MARKUP, service="blog")
        self.assertRegex(ops.messages[-1]["text"], r"\A```\n[^`<>]*\n```\Z")
        self.assertNotRegex(ops.texts(), "@channel|://")
        (sent,) = until(lambda: telegram.messages, self.node.log)
        block, link = sent["text"].rsplit("\n", 1)
        self.assertIn(MARKUP, block)
        self.assertRegex(link, r"\Ahttp://\S+/ui/#/services/blog\Z")
        self.assertEqual((sent["chat_id"], sent["entities"]),
                         (-100, [{"type": "pre", "offset": 0, "length": len(block.encode("utf-16-le")) // 2}]))

        (empty := self.folders.path / "empty").mkdir(mode=0o755)
        web = self.worker(self.node, args=("--node-id", "web", "--services-dir", empty))
        self.wait_all_see([self.node, web])
        (folder := self.folders.path / "solo").mkdir()
        for name, text in python_service("").items():
            harness.write(folder / name, text)
        self.cli("deploy", folder, "--node", "web", "--copies", "1", "--yes")
        ops.wait("failed", job_id=self.fail_job(web))
        self.cli("notify", "mute", "--node", "web", "--for", "1h")
        muted = self.fail_job(web)
        api.set("harmful-value", "incomplete", force=True)
        ops.wait("problem", "no database", kind="health")
        self.kill(web)
        self.wait_status(self.node, web, "dead")
        until(lambda: "solo: it is deployed" in self.problems() and "solo: 0 of 1" in self.problems(), self.problems)
        api.set("second-password")
        ops.wait("resolved", kind="health")
        self.assertEqual(ops.events("problem", "web is dead") + ops.events("problem", "solo") + ops.events("failed", muted), [])
        self.cli("notify", "mute", "--node", "web", "--for", "1s")
        ops.wait("problem", "web is dead", code="node_missing", scope={"machine": True}, caused_by=None)
        for code, cause in ("service_runs_nowhere", "all_holders_missing"), ("copies_missing", "missing_holders"):
            ops.wait("problem", code=code, scope={"machine": False, "service": "solo"}, caused_by=cause)
        self.assertEqual((len(ops.events("failed")), len(ops.events("problem", kind="health"))), (4, 1), ops.texts())
        self.assertNotIn("-value", json.dumps(ops.messages))


class Mail(NotifyCase):
    def talk(self, client: socket.socket) -> None:
        with client, client.makefile("rb") as lines:
            client.sendall(b"220 test\r\n")
            for line in lines:
                self.commands.append(line.strip())
                if line == b"DATA\r\n":
                    client.sendall(b"354 go\r\n")
                    self.mails.append(email.message_from_bytes(b"".join(iter(lines.readline, b".\r\n"))))
                elif line.startswith(b"AUTH"):
                    client.sendall(b"334 \r\n")
                    self.commands.append(base64.b64decode(lines.readline()))
                client.sendall(self.replies.get(line.strip(), self.replies.get(line[:4], b"250 ok")) + b"\r\n")

    def setUp(self) -> None:
        super().setUp()
        self.commands, self.mails = [], []
        self.replies = {b"EHLO": b"250-test\r\n250 AUTH PLAIN", b"AUTH": b"235 ok"}
        self.settings = {"MAIL_URL": f"smtp://{LOOP}:{self.serve(self.talk)}", "MAIL_FROM": "p2p@example.org",
                         "MAIL_TO": "ann@example.org, bob@example.org"}

    def test_the_shipped_runbook_is_retried_and_raises_no_events(self) -> None:
        self.node = self.coordinator()
        self.assertEqual(self.node.post("/notify/receivers", {"name": "admins", "runbook": "mail"}).status, 404)
        self.cli("var", "set", *(f"{name}={value}" for name, value in self.settings.items()), "--node", "*")
        self.cli("runbook", "set", "mail", "--script", MAIL, "--node", self.node.id, *(f"--var={name}" for name in self.settings))
        self.cli("notify", "set", "admins", "--runbook", "mail", "--on", "failed")
        ops = self.receiver("ops", "--after", "1s")
        self.replies[b"MAIL"] = b"451 later"
        self.assertIn("not delivered", self.cli("notify", "test", "admins", code=1))
        job = self.fail_job()
        ops.wait("problem", "receiver admins")
        del self.replies[b"MAIL"]
        until(lambda: "receiver admins" not in self.problems(), self.problems, 90)
        (mail,) = self.mails
        self.assertIn(job, mail.get_payload(decode=True).decode())
        self.assertIn(b"RCPT TO:<bob@example.org>", self.commands)
        self.assertEqual(len(ops.events("failed")), 1)

        self.replies[b"RCPT TO:<ann@example.org>"] = b"550 unknown"
        self.fail_job()
        until(lambda: self.mails[1:] and not self.node.get("/notify").json["receivers"][0]["waiting"], self.problems)
        self.assertEqual([b"refused an address" in each.get_payload(decode=True) for each in self.mails], [False, True])
        hint = self.cli("notify", "test", "admins", code=1).split("`")[1]
        self.assertIn("not sent to ann@example.org", self.cli(*hint.split()[1:], code=7))
        self.assertIn("the receiver admins uses it", self.cli("runbook", "rm", "mail", "--yes"))
        self.assertRegex(self.problems(), "receiver admins: .*mail")

    def test_the_script_adds_no_header_from_a_text_and_sends_a_password_only_over_tls(self) -> None:
        text, password = "a =?x?=\rBcc: eve@example.org\nCc: eve@example.org\n.\nQUIT", 'p"\\ $w'

        def send(**more: str) -> int:
            return subprocess.run([MAIL], capture_output=True, check=False, timeout=60, env={
                "PATH": "/usr/bin:/bin", "P2P_EVENT_ID": "1", "P2P_EVENT_TEXT": text, **self.settings, **more}).returncode

        self.assertNotEqual(send(MAIL_TO="ann@example.org\r\nBcc:eve@example.org"), 0)
        self.assertNotEqual(send(MAIL_LOGIN="ann:" + password), 0)
        self.assertNotIn(b"AUTH PLAIN", self.commands)
        pem, tls = self.certificate("mail")
        port = self.serve(lambda client: self.talk(tls.wrap_socket(client, server_side=True)))
        self.assertEqual(send(MAIL_LOGIN="ann:" + password, MAIL_URL=f"smtps://{LOOP}:{port}", CURL_CA_BUNDLE=str(pem)), 0)
        self.assertIn(b"\0ann\0" + password.encode(), self.commands)
        (mail,) = self.mails
        subject = str(email.header.make_header(email.header.decode_header(mail["Subject"])))
        self.assertEqual((mail["Bcc"], mail["Cc"], subject), (None, None, "[p2p_admin] a =?x?=?Bcc: eve@example.org"))
        self.assertEqual(mail.get_payload(decode=True).decode(), text.replace("\n", "\r\n") + "\r\n")


if __name__ == "__main__":
    harness.main()
