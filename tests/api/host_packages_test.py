"""A Python service with a requirements.txt gets a virtual environment of its own."""

import io
import os
import zipfile
from unittest import mock

from testbed.local import node as harness
from testbed.local.node import Node
from testbed.wire import until

SERVICE = """import tiny_thing
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True)
    async def ask(self) -> list:
        return [tiny_thing.WORD, tiny_thing.__file__]
"""


def wheel(version="1.0", word="installed"):
    """The smallest package that pip installs."""
    about = f"tiny_thing-{version}.dist-info/"
    files = {
        "tiny_thing.py": f"WORD = {word!r}\n",
        about + "METADATA": f"Metadata-Version: 2.1\nName: tiny-thing\nVersion: {version}\n",
        about + "WHEEL": "Wheel-Version: 1.0\nGenerator: hand\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
    }
    files[about + "RECORD"] = "".join(f"{name},,\n" for name in [*files, about + "RECORD"])
    with zipfile.ZipFile(packed := io.BytesIO(), "w") as archive:
        for name, text in files.items():
            archive.writestr(name, text)
    return packed.getvalue()


class Packages(harness.unittest.TestCase):
    def test_packages_are_installed_once_and_missing_ones_named(self):
        asks = {"main.py": SERVICE, "requirements.txt": "tiny-thing==1.0\n", "wheels/tiny_thing-1.0-py3-none-any.whl": wheel()}
        # Uses no package index, whose content and speed we do not control.
        lacks = {"main.py": SERVICE, "requirements.txt": "# nothing\n--no-index\nno-such-thing-here==1\n"}
        node = Node(services={"one": asks, "two": asks, "lacks": lacks})
        self.addCleanup(node.close)
        words = [node.wait_call(f"{name}/ask", seconds=120) for name in ("one", "two")]
        self.assertEqual([word for word, _ in words], ["installed"] * 2)
        self.assertEqual(words[0], words[1], "equal wishes share an environment")
        reason = node.wait_service("lacks", lambda entry: entry["status"] == "failed", seconds=120)["reason"]
        self.assertEqual((reason["step"], reason["file"]), ("dependencies", "lacks/requirements.txt"))
        self.assertIn("no-such-thing-here", reason["message"])
        self.assertTrue((node.folders.state / reason["log"]).read_text())

    def test_pip_reads_included_files_and_settings_as_for_the_user(self):
        folders = harness.Folders()
        self.addCleanup(folders.close)
        (folders.home / ".config/pip").mkdir(parents=True)
        pip_conf = f"[global]\nno-index = true\nfind-links = {folders.path}\nuser = true\n"
        harness.write(folders.home / ".config/pip/pip.conf", pip_conf)
        for version in ("1.0", "2.0"):
            harness.write(folders.path / f"tiny_thing-{version}-py3-none-any.whl", wheel(version, version))
        harness.write(folders.services / "common.txt", "# nothing yet\n")
        own = {"requirements.txt": "-r base.txt\n", "base.txt": "tiny-thing==1.0\n", "queue.py": "raise SystemExit(3)\n"}
        common = {"requirements.txt": "-r ../common.txt\n", "tiny_thing-3.0-py3-none-any.whl": wheel("3.0", "3.0")}
        services = {"own": {"main.py": SERVICE, **own}, "common": {"main.py": SERVICE, **common}}
        with mock.patch.dict(os.environ):
            for name in [one for one in os.environ if one.startswith("PIP_")]:
                del os.environ[name]
            node = Node(services=services, folders=folders)
        self.addCleanup(node.close)
        node.wait_service("common", lambda entry: entry["status"] == "failed")
        self.assertEqual(node.wait_call("own/ask", seconds=120)[0], "1.0")
        harness.write(folders.services / "common.txt", "./tiny_thing-3.0-py3-none-any.whl\n")
        harness.replace(folders.services / "own/base.txt", "tiny-thing==2.0\n")
        self.assertEqual(node.wait_call("common/ask", seconds=120)[0], "3.0")
        until(lambda: node.call("own/ask")[0] == "2.0", node.log, 120, strict=True)


if __name__ == "__main__":
    harness.main()
