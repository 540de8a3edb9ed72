"""ansible init: the file that it writes, and what it says about the collection."""

import pathlib
import re
import tempfile

from fleet import Fleet
from session import run
from testbed.local.node import main


class Init(Fleet):
    def setUp(self):
        self.file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "p2p.yml")

    def test_it_writes_the_inventory_and_names_a_folder_that_has_the_collection(self):
        out = self.works("ansible", "init", self.file).out
        self.assertIn("the 3 machines", out)
        self.assertTrue(self.file.read_text().endswith("\nplugin: p2p_admin.cluster.nodes\n"))
        folder = pathlib.Path(re.search("ANSIBLE_COLLECTIONS_PATH=([^:]+)", out)[1])
        self.assertTrue((folder / "ansible_collections/p2p_admin/cluster/plugins/inventory/nodes.py").exists())
        self.assertIn("is up to date", self.works("ansible", "init", self.file).out)

    def test_the_file_names_the_context_or_the_address_that_was_given(self):
        address = self.environment()["P2P_COORD"]
        self.works("ansible", "init", self.file, "--coord", address)
        self.assertIn(f'\ncoord: "{address}"\n', self.file.read_text())
        self.works("context", "add", "no", "--coord", address)
        self.assertEqual(run(self.folders, "ansible", "init", self.file, "--context", "no", "--force").code, 0)
        self.assertTrue(self.file.read_text().endswith('\ncontext: "no"\n'))

    def test_it_accepts_every_name_that_the_plugin_does(self):
        for name in ("p2p.yaml", "prod.p2p.yml", "prod.p2p.yaml"):
            self.works("ansible", "init", self.file.with_name(name))
            self.assertTrue(self.file.with_name(name).exists())

    def test_it_keeps_an_edited_file_and_refuses_a_name_that_ansible_ignores(self):
        self.file.write_text("mine")
        self.assertIn("add --force", self.cli("ansible", "init", self.file).err)
        self.assertEqual(self.cli("ansible", "init", self.file.with_name("hosts.yml")).code, 2)
        self.assertEqual([path.read_text() for path in self.file.parent.iterdir()], ["mine"])


if __name__ == "__main__":
    main()
