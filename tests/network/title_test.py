"""The cluster's title: on every node, in questions, messages and cluster.toml, and after a failover or a restore."""

import json
import signal
import unittest

from testbed.network.apply_kit import ApplyCase
from testbed.network.machines import NetworkCase, cluster
from testbed.network.quorum import QuorumCase, claim_of
from testbed.network.receivers import receiver_on
from testbed.sso.sso_kit import device_on
from testbed.wire import until

PRODUCTION = {"title": "production", "color": "#b91c1c"}


def title_on(machine):
    return machine.json("title", "show")


class Titles(ApplyCase):
    NAMES = "hub", "web"
    SPARE = ("laptop",)

    def setUp(self):
        self.web = self.net["web"]
        self.hub.run("title", "clear")

    def logged_in(self, name, role, *options):
        device = device_on(self.net["laptop"])
        device.run("login", self.hub.at, "--claim", claim_of(self.hub.run("user", "add", name, "--role", role)), *options)
        return device

    def test_each_member_is_set_and_removed_alone_and_a_worker_shows_it_at_once(self):
        self.assertEqual(title_on(self.web), {})
        for words, expected in ((("production", "--color", "Red"), PRODUCTION),
                                (("--color", "#0AF"), {"title": "production", "color": "#00aaff"}),
                                (("ы" * 40,), {"title": "ы" * 40, "color": "#00aaff"}),
                                (("",), {"color": "#00aaff"}), (("--color", ""), {})):
            self.hub.run("title", "set", *words)
            self.assertEqual([title_on(self.hub), title_on(self.web)], [expected] * 2, words)

    def test_a_dry_run_predicts_the_audit_record_and_a_viewer_only_reads(self):
        with self.nothing_written():
            planned = self.hub.json("title", "set", "production", "--color", "red", "--dry-run")["changes"]
        self.assertEqual({row["member"]: row["new"] for row in planned}, PRODUCTION)
        self.hub.run("title", "set", "production", "--color", "red")
        self.assertEqual(self.hub.json("audit", "--action", "title.set")["audit"][-1]["params"]["changes"], planned)
        viewer = self.logged_in("vera", "viewer")
        viewer.run("title", "clear", code=4)
        self.assertEqual(len(self.hub.json("title", "clear", "--dry-run")["changes"]), 2)
        self.assertEqual(title_on(viewer), PRODUCTION)

    def test_unusable_values_are_refused_with_their_cause(self):
        for words, cause in (((), "at least one"), (("x" * 41,), "more than 40"), (("a\x1b[2J",), "character 2"),
                             (("prod\r",), "character 5"), (("\ufeffprod",), "byte order mark"), (("a\u202eb",), "character 2"),
                             ((" prod",), "spaces"), (("\udcff",), "UTF-8"), (("a", "--color", "#12345"), "#rrggbb"),
                             (("a", "--color", "red;x"), "#rrggbb")):
            self.assertIn(cause, self.hub.run("title", "set", *words, code=2), words)
        self.assertEqual(title_on(self.hub), {})

    def test_questions_begin_with_it(self):
        laptop = self.logged_in("ann", "admin", "--protected")
        commands = ("keys", "rotate", "gossip"), ("run", "--", "true"), ("store", "rm", "shop"), ("title", "clear")
        plain = [laptop.run(*words, code=2) for words in commands]
        self.hub.run("title", "set", "production")
        self.assertEqual([laptop.run(*words, code=2) for words in commands],
                         [text.replace("error: ", "error: [production] ") for text in plain])
        self.assertEqual(title_on(laptop), {"title": "production"})

    def test_messages_begin_with_it_and_are_unchanged_without_one(self):
        receivers = {name: receiver_on(self, [self.hub], 9001 + number, name, "--format", name)
                     for number, name in enumerate(("json", "discord", "teams", "google-chat"))}
        for name, receiver in receivers.items():
            self.addCleanup(self.hub.run, "notify", "rm", name)
            self.hub.run("notify", "test", name)
        self.hub.run("title", "set", "<!here> prod")
        self.hub.ran("run", "--node", "web", "--", "false")
        for name, receiver in receivers.items():
            until(lambda: len(receiver.messages) == 2, name, 60)
            self.assertIn(f"‹!here› prod] [{name}] failed", json.dumps(receiver.messages[1], ensure_ascii=False))
        before, after = receivers["json"].messages
        self.assertTrue(before["text"].startswith("```\n[json] test"), before)
        self.assertEqual((after.keys() - before.keys(), after["cluster_title"]), ({"cluster_title"}, "<!here> prod"))

    def test_the_file_has_them_only_when_set_and_changes_only_those_that_it_has(self):
        self.assertEqual(self.exported().keys() & PRODUCTION.keys(), set())
        text = 'title = "production"\ncolor = "red"\n'
        self.assertIn("#b91c1c", self.differs(text))
        self.apply(text)
        self.matches(text)
        self.assertIn('title = "production"\ncolor = "#b91c1c"\n', self.round_trip())
        self.matches("[labels]\n", "--prune")
        self.refused('title = "a"\ncolor = "mauve"\n', "#rrggbb", at="mauve")
        self.refused("title = 5\n", "in quotes", at="title")
        self.apply('color = ""\n')
        self.assertEqual(title_on(self.web), {"title": "production"})


class Lasting(NetworkCase):
    def test_a_backup_has_it_and_a_worker_repeats_it_while_the_coordinator_is_off(self):
        with cluster("hub", "web") as net:
            hub, web = net["hub"], net["web"]
            hub.run("title", "set", "production", "--color", "red")
            hub.run("backup", "state.tar.gz")
            hub.run("title", "set", "renamed")
            self.assertEqual(title_on(web)["title"], "renamed")
            hub.stop()
            self.assertEqual(title_on(web)["title"], "renamed")
            hub.run("restore", "state.tar.gz")
            hub.start("coordinator")
            until(lambda: title_on(web) == PRODUCTION, hub.text, 60)


class Failover(QuorumCase):
    def test_it_outlasts_the_writer(self):
        self.start_three("web")
        writer = self.writer()
        other = self.others(writer)[0]
        other.run("title", "set", "production", "--color", "red")
        writer.stop(signal.SIGKILL)
        until(lambda: other.ran("title", "set", "--color", "blue").returncode in (0, 7), self.logs, 90)
        for machine in other, self.net["web"]:
            until(lambda: title_on(machine) == {"title": "production", "color": "#1d4ed8"}, self.logs, 60)


if __name__ == "__main__":
    unittest.main(verbosity=2)
