"""The clients of patch jobs. In a mount namespace, root's `p2p_admin` is a stand-in that installs nothing."""

import contextlib
import csv
import os
import pathlib
import subprocess
import sys
import unittest
from typing import Any

import p2p_client as p2p
from session import run
from testbed import RUN
from testbed.local.node import Folders, Node, main
from testbed.wire import LOOP, until

SBIN = pathlib.Path("/usr/local/sbin")
PATCHED = "echo '  removed noise 1 -> 2'; echo 'installed tz - -> 2'; echo 'held vim 1 -> 2 (on hold, by apt)'; echo done"


@unittest.skipUnless(os.environ.get("OWN_MOUNTS"), "needs root and a mount namespace")
class Patch(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", SBIN], check=True)
        cls.folders = cls.enterClassContext(contextlib.closing(Folders()))

        def start(role: str, name: str, *args: str) -> Node:
            node = Node(role, folders=cls.folders, args=["--node-id", name, *args])
            cls.addClassCleanup(node.close)
            return node

        cls.ctl = start("coordinator", "ctl")
        cls.env = {"P2P_COORD": f"{LOOP}:{cls.ctl.port}"}
        cls.web, off = (start("worker", name, "--coord", cls.env["P2P_COORD"]) for name in ("web-1", "db-1"))
        until(lambda: cls.ctl.get("/cluster/status").json["live_nodes"] == 3, "all nodes are there", 60)
        off.stop()
        until(lambda: cls.ctl.get("/cluster/nodes/db-1").json["status"] == "left", "db-1 has left")

    def machines_do(self, script: str) -> None:
        (SBIN / "calls").write_text("")
        (SBIN / "p2p_admin").write_text(f'#!/bin/sh\necho "$@" >>{SBIN}/calls\n{script}\n')
        (SBIN / "p2p_admin").chmod(0o755)

    def cli(self, status: int, line: str) -> Any:
        done = run(self.folders, *line.split(), env=self.env)
        self.assertEqual(done.code, status, done)
        return done

    def test_the_rows_name_every_machine(self) -> None:
        self.machines_do(f"mkdir {SBIN}/first || exit 3\n{PATCHED}")
        report = self.cli(7, "patch --yes --max-failures 9 -o json").json
        results = {row["node_id"]: row["state"] for row in report["packages"] if row["package"] is None}
        self.assertEqual((results.pop("db-1"), sorted(results.values()), report["complete"]), ("off", ["failed", "ok"], True))
        self.assertEqual(self.cli(0, f"jobs show {report['job_id']} --packages -o json").json, report)
        self.assertRegex(self.cli(0, f"jobs show {report['job_id']} --packages").out, "vim +held +1 +2")
        self.machines_do(PATCHED)
        self.assertEqual(list(csv.reader(self.cli(0, "patch --yes --node web-1 -o csv").out.splitlines()))[1:],
                         [["web-1", "tz", "installed", "", "2", ""], ["web-1", "vim", "held", "1", "2", "on hold, by apt"],
                          ["web-1", "", "ok", "", "", "done"]])

    def test_nothing_is_installed_by_a_dry_run_or_without_consent(self) -> None:
        self.machines_do("echo 'pending tz 1 -> 2'")
        self.assertIn("--yes", self.cli(2, "patch --node web-1").err)
        self.assertIn("--reboot", self.cli(2, "patch --yes --force").err)
        dry_run = "patch --node web-1 --security --reboot --reboot-timeout 1m --wait-jobs --wait-offline 1d --dry-run"
        self.assertRegex(self.cli(0, dry_run).out, r"batch 1  web-1\nweb-1 \| pending tz 1 -> 2")
        report = self.cli(0, dry_run + " -o json").json
        self.assertEqual((report["plan"]["batches"], report["packages"][0]["state"]), ([["web-1"]], "pending"))
        self.assertEqual((SBIN / "calls").read_text(), "__patch --security --preview\n" * 2)
        self.assertEqual(self.cli(0, dry_run + " -o name").out, "web-1\n")

    def test_a_job_that_waits_for_a_machine_is_incomplete(self) -> None:
        report = self.cli(7, "patch --yes --node db-1 --wait-offline 1h -o json").json
        self.cli(0, f"jobs cancel {report['job_id']}")
        self.assertEqual((report["complete"], [row["state"] for row in report["packages"]]), (False, ["off"]))

    def test_python_retries_a_patch_and_every_client_reads_its_pages(self) -> None:
        cluster = self.enterContext(p2p.Cluster(environ=self.env | {"HOME": str(self.folders.home)}))
        for spec in (p2p.Patch(reboot=True, wait_jobs=True), p2p.Reboot(wait_jobs=True)):
            self.assertIs(cluster.plan(spec, node="web-1").raw["wait_jobs"], True)
        self.assertIs(cluster.plan(p2p.Reboot(force=True), node="web-1").raw["force"], True)
        self.machines_do("exit 1")
        first = cluster.start(p2p.Patch(security=True), node="web-1")
        self.assertRaises(p2p.PartialFailure, cluster.attach(first.id).check)
        self.machines_do("seq 5000; seq -f 'upgraded p%g 1 -> 2' 2000")
        job = cluster.retry(first.id)
        assert job
        cluster.attach(job.id).check()
        self.assertEqual((SBIN / "calls").read_text(), "__patch --security\n")
        names = [*(f"p{n}" for n in range(1, 2001)), None]
        self.assertEqual([row.package for row in cluster.job_packages(job.id)], names)
        self.assertEqual([row["package"] for row in self.cli(0, f"jobs show {job.id} --packages -o json").json["packages"]],
                         names)
        tool = {"name": "list_job_packages", "arguments": {"id": job.id, "limit": 2}}
        page = self.web.post("/mcp", {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": tool}).json["result"]
        self.assertRegex(page["content"][0]["text"], "More rows remain")
        pages: list[Any] = []
        while not pages or pages[-1]["next_cursor"]:
            tool["arguments"] = {"id": job.id, "limit": 1000, "cursor": pages[-1]["next_cursor"] if pages else None}
            message = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": tool}
            pages.append(self.web.post("/mcp", message).json["result"]["structuredContent"])
        self.assertEqual([row["package"] for page in pages for row in page["packages"]], names)
        for query, status in (("limit=0", 400), ("limit=1001", 400), ("cursor=1x", 400), ("node=ctl", 404)):
            self.assertEqual(self.web.get(f"/jobs/{job.id}/packages?{query}").status, status)
        self.assertRaises(p2p.InvalidParams, cluster.job_packages, cluster.start(p2p.Command("true"), node="ctl").id)


if __name__ == "__main__":
    if "OWN_MOUNTS" not in os.environ and subprocess.run(["unshare", "--mount", "true"], check=False).returncode == 0:
        os.execvpe("unshare", ["unshare", "--mount", *RUN, *sys.argv], os.environ | {"OWN_MOUNTS": "1"})
    main()
