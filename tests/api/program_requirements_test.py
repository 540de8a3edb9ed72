"""The commands of a program's requirements.txt are on its PATH, under the node's account."""

from testbed.local.node import NodeCase, main, replace
from testbed.local.program_wheel import files_with_wheel
from testbed.local.requester import request
from testbed.wire import until


class Requirements(NodeCase):
    services = {"tiny": files_with_wheel()}

    def page(self):
        entry = self.node.wait_service("tiny", lambda entry: "process" in entry, seconds=120)
        return request(f"http://{entry['process']['address']}/", "GET")["text"]

    def test_a_console_script_runs_and_the_next_version_reuses_its_environment(self):
        self.assertEqual(self.page(), "one")
        replace(self.node.folders.services / "tiny/index.html", "two")
        until(lambda: self.page() == "two", self.node.log, 60)
        self.assertEqual(self.node.log().count("installing the Python packages"), 1)


if __name__ == "__main__":
    main()
