"""The packaged relay keeps no data."""

import unittest

from testbed.files import find
from testbed.network.examples_kit import ExamplesCase


class Relay(ExamplesCase):
    def data(self) -> list[str]:
        return [path.name for path in find(self.ctl.state, "data/relay/*")]

    def test_its_data_folder_stays_empty_and_loses_the_files_of_the_earlier_relay(self) -> None:
        self.start()
        self.deploy("relay", "--node", "ctl")
        self.assertEqual(self.data(), [])
        self.ctl.run("run", "--in", "relay", "--", 'cd "$DATA_DIR" && touch haproxy.cfg haproxy.pid haproxy.sock problems')
        self.assertEqual(len(self.data()), 4)
        self.ctl.run("service", "reload", "relay")
        self.assertEqual(self.data(), [])
        self.assertNotIn("set aside", self.ctl.text())
        self.wait_healthy()


if __name__ == "__main__":
    unittest.main()
