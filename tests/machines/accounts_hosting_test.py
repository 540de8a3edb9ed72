"""How a service gets its account, its files, its packages and its old data, also when a step fails."""

import unittest

from testbed.systemd.accounts import ACCOUNT, NODE, PROBE, SHARED, AccountCase, wheel
from testbed.systemd.machines import wait_for

AUTO = 'isolation = "auto"\n'
SERVICES = "/etc/p2p_admin/services"
RECORDS = "/var/lib/p2p_admin/nodes/8001/accounts"
LAUNCHER = "p2p-admin-launch.socket"
FAILING = PROBE + """
    async def initialize(self):
        (self.data_dir / "debris").touch()
        raise ValueError("not today")
"""
# An editable project that needs no download.
PROJECT = '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n'
BACKEND = """import os, shutil, zipfile
def build_editable(folder, *others):
    with zipfile.ZipFile(shutil.copy("tiny-1-py3-none-any.whl", folder), "a") as archive:
        archive.writestr("lib.pth", os.getcwd())
    return "tiny-1-py3-none-any.whl"
"""


class Hosting(AccountCase):
    @classmethod
    def setUpClass(cls):
        cls.ctl, = cls.shared().add("ctl")
        cls.ctl.run("p2p_admin setup coordinator")

    def install(self, name, settings=ACCOUNT, files=None, version=1):
        self.write(name, settings, files, version)
        self.addCleanup(self.ctl.run, f"rm -rf {SERVICES}/{name}")
        self.ctl.run(f"cp -a /root/{name} {SERVICES}")

    def runs(self, name, version):
        wait_for(f"version {version} of {name}", lambda: self.call(f"{name}.about")["version"] == version)
        return self.call(f"{name}.about")

    def reports(self, name, text):
        wait_for(text, lambda: text in self.ctl.run(f"p2p_admin services {name} -o json", code=None).out)

    def test_a_failed_first_start_leaves_the_old_data_in_force(self):
        self.install("notes", SHARED)
        old = self.runs("notes", 1)
        self.shell("notes", "cd $DATA && echo one >lines && ln -s /etc/p2p_admin/config.toml link && truncate -s 1G sparse")
        self.install("notes", files={"main.py": FAILING})
        self.reports("notes", "not today")
        farewell = PROBE + '\n    async def cleanup(self):\n        await self.append("stopped")\n'
        self.install("notes", SHARED, {"main.py": farewell})
        self.runs("notes", 1)
        self.call("notes.append", text="two")
        self.install("notes", version=2)
        own = self.runs("notes", 2)
        self.assertEqual(self.shell("notes", "cd $DATA && test -L link && ls && cat lines").split(),
                         ["lines", "link", "sparse", "one", "two", "stopped"])
        self.assertIn("p2p_admin-services/notes@8001/lines", self.lines("p2p_admin backup - | tar -tz"))

        self.call("notes.append", text="own")
        for attempt in "first", "second":
            self.install("notes", SHARED, {"main.py": FAILING.replace("not today", f"{attempt} return")})
            self.reports("notes", f"{attempt} return")
        self.assertEqual(self.ctl.read(f"{old['data']}.outdated/lines").split(), ["one", "two", "stopped"])
        self.install("notes", SHARED, version=3)
        self.assertEqual(self.runs("notes", 3)["data"], old["data"])
        self.assertEqual(self.shell("notes", "cd $DATA && echo shared >>lines && tail -n 2 lines").split(), ["own", "shared"])
        self.install("notes", version=4)
        self.assertEqual(self.runs("notes", 4)["data"], own["data"])
        self.assertEqual(self.shell("notes", "tail -n 2 $DATA/lines").split(), ["own", "shared"])

        self.ctl.run(f"rm {RECORDS}/notes")
        self.install("notes", version=5)
        self.reports("notes", "both folders contain data")
        self.assertIn("shared", self.ctl.read(f"{own['data']}/lines"))

    def test_a_service_waits_for_the_launcher_instead_of_falling_back(self):
        self.install("known", AUTO)
        known = self.runs("known", 1)
        self.addCleanup(self.ctl.run, f"systemctl enable --now {LAUNCHER}")
        self.ctl.run(f"systemctl disable --now {LAUNCHER} && systemctl restart {NODE}")
        for name, settings in ("fresh", ACCOUNT), ("automatic", AUTO):
            self.install(name, settings)
            self.reports(name, f"systemctl enable --now {LAUNCHER}")
            self.assertFalse(self.ctl.succeeds(f"p2p_admin call {name}.about"))
        self.reports("known", "has its own account on this node")
        self.ctl.run(f"systemctl enable --now {LAUNCHER}")
        self.assertEqual(self.runs("known", 1)["uid"], known["uid"])
        for name in "fresh", "automatic":
            self.assertRegex(self.runs(name, 1)["account"], "^p2ps-")

    def test_a_service_keeps_its_data_and_its_first_name_which_differs_from_its_folder(self):
        def named(name, version):
            return {"main.py": PROBE.replace("VERSION = 1", f"VERSION = {version}") + f'\n    SERVICE_NAME = "{name}"\n'}
        self.install("books_v2", SHARED, named("books", 1))
        self.runs("books", 1)
        self.call("books.append", text="one")
        self.install("books_v2", files=named("books", 2))
        self.assertRegex(self.runs("books", 2)["account"], "^p2ps-")
        self.assertEqual(self.shell("books", "cat $DATA/lines"), "one\n")
        self.ctl.run(f"systemctl stop {NODE}")
        self.install("books_v2", files=named("billing", 3))
        self.ctl.run(f"systemctl start {NODE}")
        self.reports("books_v2", "its account belongs to the service books")
        self.assertFalse(self.ctl.succeeds("p2p_admin call billing.about"))

    def test_the_admin_role_is_refused_without_the_nodes_account(self):
        self.install("boss", 'role = "admin"\n')
        self.reports("boss", "would let the service run commands as the node")
        self.install("boss", SHARED + 'role = "admin"\n')
        self.assertEqual(self.runs("boss", 1)["account"], "p2p_admin")

    def test_a_changed_file_reaches_the_service_and_a_rejected_version_does_not(self):
        settings = ACCOUNT + 'reload = "stop-first"\n'
        self.install("files", settings, {"word": "one"})
        first = self.runs("files", 1)
        self.install("files", settings + "config.size = 2")
        wait_for("the setting", lambda: self.call("files.about")["config"])
        self.assertEqual(self.call("files.about")["pid"], first["pid"])
        self.ctl.put(f"{SERVICES}/files/word", "two")
        wait_for("the new file", lambda: self.shell("files", "cat word") == "two")
        self.install("files", settings, {"word": "three", "main.py": FAILING})
        self.reports("files", "not today")
        self.assertEqual(self.shell("files", "cat word"), "two")
        self.ctl.run(f"ln -s ../../config.toml {SERVICES}/files/.hidden")
        self.reports("files", "outside the service's folder")

    def test_packages_are_installed_once_and_without_the_limits_of_the_service(self):
        files = {"requirements.txt": "--no-index\n-e ./lib\n", "lib/pyproject.toml": PROJECT, "lib/words.py": "WORD = 'here'",
                 "lib/backend.py": BACKEND + "held = b'x' * (100 << 20)\n", "lib/tiny-1-py3-none-any.whl": wheel()}
        self.install("packages", ACCOUNT + "limits.memory_mib = 64", files)
        about = self.runs("packages", 1)
        made = "stat -c %y ~/venv/*/env/pyvenv.cfg"
        before = self.shell("packages", made)
        self.ctl.run(f"systemctl restart {NODE}")
        self.runs("packages", 1)
        self.assertEqual(self.shell("packages", made), before)
        self.assertEqual(self.call("packages.load", module="words"), {"word": "here", "owner": about["account"]})
        self.ctl.put(f"{SERVICES}/packages/requirements.txt", "--no-index\nnope\n")
        self.reports("packages", "No matching distribution found for nope")

    def test_an_update_of_python_needs_no_index_even_for_an_environment_of_release_1_4(self):
        self.ctl.put("/usr/local/share/index/tiny-1-py3-none-any.whl", wheel())
        self.ctl.put("/etc/pip.conf", "[global]\nno-index = true\nfind-links = /usr/local/share/index\n")
        self.addCleanup(self.ctl.run, "rm /etc/pip.conf")
        self.install("updated", ACCOUNT, {"requirements.txt": "tiny\n"})
        self.runs("updated", 1)
        made = "stat -c %y ~/venv/*/env/pyvenv.cfg | sort -u"
        before = self.shell("updated", made)
        self.ctl.run("rm -r /usr/local/share/index")
        for preparation in "true", "find ~/venv -maxdepth 2 -type l -delete":
            self.shell("updated", preparation)
            self.ctl.run(f"touch /usr/bin/python3 && systemctl restart {NODE}")
            self.runs("updated", 1)
            self.assertEqual(self.shell("updated", made), before)


if __name__ == "__main__":
    unittest.main()
