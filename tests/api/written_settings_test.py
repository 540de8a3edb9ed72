"""Settings as people write them: whoever reads them, `config check`, `config show` or a start, understands the same."""

import os
import pwd
import unittest

from testbed.local.node import Folders, Node, run_program


class WrittenSettings(unittest.TestCase):
    def setUp(self):
        self.folders = Folders()
        self.addCleanup(self.folders.close)

    def program(self, *words, home):
        return run_program(self.folders, *words, env={"HOME": str(home)})

    def test_a_tilde_is_the_same_folder_for_check_show_and_start(self):
        file = self.folders.path / "p2p.toml"
        file.write_text('[services]\ndir = "~/services"\n')
        recorded = pwd.getpwuid(os.getuid()).pw_dir
        for home, folder in ((self.folders.home, self.folders.home), ("", recorded)):
            code, _, err = self.program("config", "check", file, home=home)
            self.assertEqual(code, 0, err)
            self.assertIn("no errors", err)
            _, out, err = self.program("config", "show", "services.dir", "--config", file, home=home)
            self.assertEqual(out, f"{folder}/services\n", err)

    @unittest.skipIf(os.path.exists("/nonexistent"), "somebody has created /nonexistent")
    def test_a_user_without_a_home_folder_is_told_which_setting_is_missing(self):
        start = ("coordinator", "--port", 0)
        show = ("config", "show", "node.state_dir")
        for words, code in ((("config", "check"), 2), (start, 78), (show, 0), (("doctor",), 1)):
            with self.subTest(words):
                got, out, err = self.program(*words, home="/nonexistent")
                self.assertEqual(got, code, out + err)
                self.assertIn("this user has no home folder (HOME is /nonexistent); choose a folder with --state-dir", out + err)
        self.assertFalse(os.path.exists("/nonexistent"))

    def test_a_node_that_moves_to_another_port_names_the_files_its_services_miss(self):
        for args in (("--node-id", "web"), ()):
            with self.subTest(args):
                self.check_move(args)

    def check_move(self, args):
        first = Node(args=args, folders=self.folders)
        self.addCleanup(first.close)
        first.stop()
        notes = self.folders.state / f"nodes/{first.port}/data/notes"
        notes.mkdir(mode=0o700, parents=True)
        notes.parent.chmod(0o700)
        (notes / "all.db").write_text("x")
        (notes / "all.db").chmod(0o600)
        second = Node(args=args, folders=self.folders)
        self.addCleanup(second.close)
        line = next(line for line in second.log().splitlines() if "data_dir" in line)
        self.assertIn("WARN", line)
        for text in (str(notes), f"nodes/{second.port}/data/notes, which is empty", f"--port {first.port}"):
            self.assertIn(text, line)


if __name__ == "__main__":
    unittest.main()
