"""Refused messages, the receiver's answers, links, and problems that outlast their coordinator."""

import json
import time

from notify_case import NotifyCase
from testbed.local import node as harness
from testbed.wire import LOOP, until


class Refusals(NotifyCase):
    def listed(self) -> dict:
        return self.node.get("/notify").json["receivers"][0]

    def test_a_substitute_replaces_a_refused_message(self) -> None:
        self.node = self.coordinator()
        ops = self.receiver("ops", "--on", "failed")
        ops.respond = lambda body: (202, "queued") if ops.messages or not body["events"] else (413, "too long")
        first = self.fail_job()
        (substitute,) = until(lambda: ops.messages, self.node.log)
        self.assertIn(first, substitute["text"])
        self.assertEqual((substitute["replaces"], substitute["link"]),
                         (ops.attempts[0][1]["id"], f"http://{LOOP}:{self.node.port}/ui/#/jobs/{first}"))
        ops.wait("failed", job_id=self.fail_job())
        until(lambda: not self.listed()["waiting"], self.listed)
        self.assertEqual(len(ops.attempts), 3)
        self.assertRegex(self.cli("notify", "ls"), "(?s)last answer: queued.*413.*too long")
        self.assertRegex(self.cli("notify", "test", "ops"), "note: a substitute .*413")
        self.assertNotIn("receiver ops", self.problems())

    def test_a_wrong_token_loses_nothing_and_only_admins_see_the_answer(self) -> None:
        self.node = self.coordinator(env={"P2P_UI_URL": "https://admin.example/ui/"})
        ops = self.receiver("ops", "--on", "failed")
        ops.respond = lambda body: (401, "unknown bot")
        jobs = [self.fail_job()]
        until(lambda: ops.attempts, self.node.log)
        jobs.append(self.fail_job())
        until(lambda: jobs[1] in json.dumps(ops.attempts), "the later message is tried")
        self.assertRegex(self.cli("notify", "test", "ops", code=1), r"401.*unknown bot \(2 waiting")
        self.assertIn("unknown bot", self.cli("notify", "ls"))
        self.assertRegex(self.problems(), r"401 \(2 waiting")
        self.assertNotIn("unknown bot", json.dumps([self.node.get("/cluster/problems").json, self.node.log()]))
        ops.respond = lambda body: (200, "fine") if "tests the receiver" in body["text"] else (401, "unknown bot")
        self.assertRegex(self.cli("notify", "test", "ops"), "answer: fine\nbacklog: 2 waiting, 0 dropped.*401")

        corrected = self.receiver("ops", "--on", "failed")
        corrected.wait("failed", job_id=jobs[1])
        self.assertEqual([event["link"] for event in corrected.events("failed")],
                         [f"https://admin.example/ui/#/jobs/{job}" for job in jobs])
        self.assertEqual(len(corrected.messages), 2)

    def test_a_problem_is_announced_although_no_coordinator_lives_for_as_long_as_after(self) -> None:
        self.folders.put("shop", {"main.py": "raise OSError('no database')\n"})
        self.node = self.coordinator("--node-id", "ctl")
        ops = self.receiver("ops", "--after", "6s")
        for _ in range(20):
            time.sleep(3)
            self.kill(self.node)
            if ops.events("problem", service="shop"):
                break
            self.node = self.coordinator("--node-id", "ctl", port=self.node.port)
        self.assertTrue(ops.events("problem", link=f"http://{LOOP}:{self.node.port}/ui/#/services/shop"), ops.texts())


if __name__ == "__main__":
    harness.main()
