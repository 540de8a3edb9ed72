"""The warning about files that were set aside on a worker reaches `status`, and ends when its advice is followed."""

import re
import unittest

from advice_kit import AdviceCase
from testbed.wire import until


class SetAside(AdviceCase):
    def test_files_set_aside_ends_when_their_folder_is_deleted(self):
        files = {"service.toml": '[program]\nrun = ["sh", "start"]\n', "start": "echo rows >db.sqlite3; exec sleep 1000"}
        (folder := self.folder("shop", more=files)).joinpath("main.py").unlink()
        self.ctl.run("deploy", folder, "--node", "web1", "--healthy-for", "0s")
        self.ctl.run("deploy", "rm", "shop", "--yes")
        advice = self.see("files_set_aside", "shop", having="db.sqlite3", shows="")
        self.assertIn("data_dir", advice.text)
        self.assertEqual(self.shell(f"cat {re.search('now in (.*?);', advice.text)[1]}/db.sqlite3", self.web1).strip(), "rows")
        self.shell("rm -r " + re.search(r"delete (/[\w./-]+)", advice.text)[1], self.web1)
        until(lambda: "files_set_aside" not in self.status(), self.status)


if __name__ == "__main__":
    unittest.main()
