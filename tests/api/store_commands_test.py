"""What `store` and `deploy --failover` do with arguments that are easy to misread."""

import json

from testbed.local.node import LOOP, NodeCase, main, run_program

NOTES = """from service_framework import BaseService, cluster, service_method
class Run(BaseService):
    @service_method(public=True)
    async def put(self, keys: list[str]):
        await cluster.store_write(self, [cluster.Put(key, key) for key in keys])
"""


class Commands(NodeCase):
    services = {"notes": {"main.py": NOTES}}

    def program(self, *words, status=0):
        found, text, error = run_program(self.node.folders, "--coord", f"{LOOP}:{self.node.port}", *words)
        self.assertEqual(found, status, text + error)
        return text + error

    def put(self, *keys):
        self.node.wait_service("notes", lambda entry: entry["status"] == "running")
        self.node.call("notes/put", {"keys": keys})

    def test_any_key_can_be_read_and_removed_alone(self):
        keys = ("-y", "--help", "--", "ls", "..", "/a//b%2F #?&+")
        self.put("kept", *keys)
        self.program("store", "rm", "notes", "--", "kept", "-y", status=2)
        self.assertEqual(self.program("store", "ls", "notes", "-o", "name", "--", "--h"), "--help\n")
        for key in keys:
            self.assertEqual(json.loads(self.program("store", "get", "notes", "--", key)), key)
            self.program("store", "rm", "notes", "--", key)
        self.assertEqual(json.loads(self.program("store", "get", "notes")), {"kept": "kept"})

    def test_deploy_warns_if_an_earlier_replace_after_defeats_failover(self):
        self.put("kept")
        (source := self.node.folders.services.parent / "sole").mkdir()
        (source / "main.py").write_text(NOTES)
        (source / "service.toml").write_text("exclusive = true\n")
        first = self.program("deploy", str(source), "--copies", "1", "--replace-after", "5m", "--healthy-for", "0s")
        self.assertNotIn("warning", first)  # the store has raised the state format already
        faster = ("deploy", str(source), "--failover", "10s", "--dry-run")
        self.assertRegex(self.program(*faster), "only after the 300 s .* --replace-after 7s")
        self.assertNotIn("warning", self.program(*faster, "--replace-after", "7s"))


if __name__ == "__main__":
    main()
