"""The parts of the collection that need no cluster."""

import os
import random
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

COLLECTION = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(COLLECTION / "plugins/plugin_utils"))

import audit_names
import host_names
from audit_names import Task
from become_dialogue import MAX_DIALOGUE_BYTES, BecomeDialogue, BecomeError
from idle_channels import IDLE_SECONDS, IdleChannels, Key


class Layout(unittest.TestCase):
    def test_the_sdk_has_no_symbolic_links(self):
        """From a git URL, ansible-galaxy installs them as links, which then lead nowhere. Git for Windows makes them files."""
        links = [path for path in COLLECTION.parent.rglob("*") if path.is_symlink()]
        self.assertEqual([path for path in links if "node_modules" not in path.parts], [])  # those are not in git

    def test_it_has_the_version_of_the_program(self):
        version = re.search(r"project\(p2p_admin VERSION (\S+)", (COLLECTION / "../../CMakeLists.txt").read_text())[1]
        self.assertIn(f"\nversion: {version}\n", (COLLECTION / "galaxy.yml").read_text())

    def test_it_bundles_the_current_client(self):
        source, bundle = ({file.name: file.read_bytes() for file in (COLLECTION / folder).glob("p2p_client/*.py")}
                          for folder in ("../client", "plugins/plugin_utils"))
        self.assertTrue(source and source == bundle, "change only sdk/client, and then run tools/bundle_client.sh")

    @unittest.skipUnless(shutil.which("ansible-galaxy"), "Ansible is not installed")
    def test_the_installed_collection_finds_the_client(self) -> None:
        home = Path(self.enterContext(tempfile.TemporaryDirectory()))

        def run(*words: str) -> str:
            return subprocess.run(words, cwd=home, env={"PATH": os.environ["PATH"], "HOME": str(home), "LC_ALL": "C.UTF-8"},
                                  input="", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout

        run("ansible-galaxy", "collection", "install", "--offline", str(COLLECTION))
        (home / "p2p.yml").write_text("plugin: p2p_admin.cluster.nodes\ncontext: misspelled\n")
        self.assertIn("misspelled", run("ansible-inventory", "-i", "p2p.yml", "--list"))  # the client's own error
        installed = home / ".ansible/collections/ansible_collections/p2p_admin"
        broker = f"import sys; sys.path.insert(0, '{installed}/cluster/plugins/plugin_utils'); import broker"
        self.assertEqual(run(sys.executable, "-Sc", broker), "")


class AuditNames(unittest.TestCase):
    def read(self, worker):
        with mock.patch("multiprocessing.current_process", return_value=worker):
            return audit_names.current_task()

    def test_names_come_from_the_source_and_not_from_the_templated_task(self):
        play = SimpleNamespace(_ds={"name": "Configure web"}, _uuid="1", check_mode=False,
                               get_path=lambda: "/home/a:b/site.yml:3")
        task = self.read(SimpleNamespace(_task=SimpleNamespace(
            _ds={"name": "Set {{ secret }}"}, name="Set hunter2", action="ansible.builtin.apt",
            _parent=SimpleNamespace(_parent=SimpleNamespace(_play=play)))))
        self.assertEqual(audit_names.title(task), 'ansible play "Configure web" (site.yml)')
        self.assertEqual(audit_names.step_name(task), "Set {{ secret }} (apt)")

    def test_the_title_says_that_a_play_only_checks(self):
        play = SimpleNamespace(_uuid="1", check_mode=True, get_path=lambda: "site.yml:3")
        task = self.read(SimpleNamespace(_task=SimpleNamespace(action="apt", _play=play)))
        self.assertEqual(audit_names.title(task), "ansible play (site.yml) in check mode")

    def test_a_worker_without_the_private_attributes_gets_general_names(self):
        for worker in (object(), SimpleNamespace(_task=SimpleNamespace(_parent=None))):
            task = self.read(worker)
            self.assertEqual((audit_names.title(task), audit_names.step_name(task)), ("ansible play", "ansible task"))

    def test_long_names_are_shortened_visibly_and_keep_their_ending(self):
        for length in range(300):
            task = Task("я" * length + "\ud800", "apt", "\n€" * length + "x", "ü" * length + ".yml", play_checks=True)
            self.assertLessEqual(max(len(text.encode()) for text in (audit_names.title(task), audit_names.step_name(task))), 200)
        self.assertTrue(audit_names.step_name(task).endswith("я... (apt)"))

    def test_each_play_of_each_run_has_its_own_group(self):
        groups = {audit_names.group(Task(name=name, play_id=play), run) for name in "ab" for play in "12" for run in "xy"}
        self.assertEqual(len(groups), 4)


class HostNames(unittest.TestCase):
    def node(self, labels=(), tags=()):
        return SimpleNamespace(role="worker", status="dead", labels=dict(labels), tags=dict(tags))

    def test_groups_have_valid_names(self):
        groups = host_names.groups_of(self.node({"a.b/c": "d-e"}, {"gpu": "", "city": "{{ Köln }}"}))
        self.assertEqual([name for name, _ in groups],
                         ["role_worker", "status_dead", "label_a_b_c_d_e", "tag_gpu", "tag_city____K_ln___"])

    def test_only_different_labels_with_one_name_collide(self):
        self.assertEqual(host_names.collisions([self.node({"a": "b"}), self.node({"a": "b"}, {"a": "b"})]), [])
        [message] = host_names.collisions([self.node({"a": "b_c"}), self.node({"a_b": "c"})])
        self.assertIn("label_a_b_c: it has the machines of 'label a=b_c' and 'label a_b=c'", message)

    def test_a_machine_cannot_take_the_name_of_the_control_node_or_of_a_label_group(self):
        self.assertEqual([host_names.host_name(name) for name in ("web-1", "localhost", "label_env_prod")],
                         ["web-1", "node@localhost", "node@label_env_prod"])

    def test_a_machine_cannot_hide_a_group_of_the_user(self):
        self.assertEqual([host_names.host_name(name, ["web-servers"], ["os-"]) for name in ("web_servers", "os_debian", "os-1")],
                         ["node@web_servers", "node@os_debian", "os-1"])


class Become(unittest.TestCase):
    SUDO = SimpleNamespace(name="sudo", check_success=lambda text: b"SUCCESS" in text,
                           check_password_prompt=lambda text: text.startswith(b"password:"),
                           check_incorrect_password=lambda text: b"Sorry" in text,
                           check_missing_password=lambda text: b"required" in text)

    def test_a_prompt_in_pieces_is_answered_once_and_removed(self):
        dialogue = BecomeDialogue(self.SUDO, b"pw")
        self.assertEqual(b"".join(dialogue.hear(bytes([byte]), True) for byte in b"lecture\npassword:"), b"pw\n")
        dialogue.hear(b"SUCC", False)
        self.assertFalse(dialogue.succeeded)
        dialogue.hear(b"ESS\npassword: Sorry", False)
        self.assertEqual((dialogue.succeeded, dialogue.stdout, dialogue.stderr), (True, b"SUCCESS\npassword: Sorry", b""))

    def test_it_fails_instead_of_waiting(self):
        for password, output, message in ((b"pw", [b"password:", b"password:"], "Incorrect"),
                                          (b"pw", [b"password:", b"Sorry"], "Incorrect"),
                                          (None, [b"password:"], "Missing"), (None, [b"required"], "Missing"),
                                          (None, [b"x" * MAX_DIALOGUE_BYTES, b"x"], "too much output")):
            dialogue = BecomeDialogue(self.SUDO, password)
            with self.assertRaisesRegex(BecomeError, message):
                for data in output:
                    dialogue.hear(data, True)


class FakeChannel:
    def __init__(self, key):
        self.key, self.is_open = key, True

    def close(self):
        self.is_open = False


class Idle(unittest.TestCase):
    def test_no_channel_leaks_is_shared_or_is_closed_while_in_use(self):
        for seed in range(50):
            dice = random.Random(seed)
            idle, opened, in_use, play = IdleChannels(dice.choice), [], [], 0
            for now in range(0, 3000, 10):
                play += dice.random() < 0.02
                key = Key((), dice.choice("abcdef"), dice.choice(["root", ""]), str(play))
                if in_use and dice.random() < 0.5:
                    channel = in_use.pop(dice.randrange(len(in_use)))
                    idle.keep(channel.key, channel, now, limit=4)
                else:
                    channel = idle.take(key) or FakeChannel(key)
                    self.assertTrue(channel.key == key and channel not in in_use, seed)
                    in_use.append(channel)
                    opened.append(channel)
                idle.expire(now)
                self.assertTrue(all(channel.is_open for channel in in_use), seed)
                self.assertLessEqual(len({channel for channel in opened if channel.is_open}), len(in_use) + 4, seed)
            idle.reset(None)
            self.assertEqual({channel for channel in opened if channel.is_open}, set(in_use), seed)

    def test_a_reset_a_new_play_and_time_close_channels(self):
        key = Key((), "a", "root", "1")
        for action, stays in ((lambda: idle.reset("b"), True), (lambda: idle.reset("a"), False),
                              (lambda: idle.take(key._replace(node="b")), True),
                              (lambda: idle.take(key._replace(play="2")), False),
                              (lambda: idle.expire(IDLE_SECONDS), True), (lambda: idle.expire(IDLE_SECONDS + 1), False)):
            idle, channel = IdleChannels(), FakeChannel(key)
            idle.keep(key, channel, 0, limit=4)
            action()
            self.assertEqual(channel.is_open, stays)


if __name__ == "__main__":
    unittest.main()
