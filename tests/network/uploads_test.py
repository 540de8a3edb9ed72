"""Follows docs/guide/uploads.md with the real S3 server, and checks that every copy serves every upload."""

import os
import shutil
import unittest

from testbed import ROOT
from testbed.conda import conda_program
from testbed.local.node import PROGRAM
from testbed.network.examples_kit import EXAMPLES, ODD_PASSWORD, ExamplesCase
from testbed.systemd.program_guide import blocks, steps
from testbed.wire import until

PAGE = (ROOT / "docs/guide/uploads.md").read_text()
SHELL = f"""set -o pipefail; PATH=/usr/bin:$PATH
p2p_admin() {{ case $1 in deploy | var) set -- "$@" --healthy-for 0s ;; esac; {PROGRAM} "$@"; }}
"""
WEB = ("web-1", "web-2")
RELAYED = "http://127.0.0.1:18001"


@unittest.skipUnless(shutil.which("micromamba"), "needs micromamba, to install rclone from conda-forge")
class Uploads(ExamplesCase):
    def follow_the_page(self) -> None:
        files = "uploads_s3/service.toml", "uploads/service.toml"
        self.assertEqual(blocks("toml", PAGE), [(EXAMPLES / name).read_text() for name in files])
        settings = self.ctl.home / "uploads_s3/service.toml"
        rclone = conda_program(PROGRAM.parent, "rclone", "1.73")
        settings.write_text(settings.read_text().replace("/opt/rclone/bin", str(rclone.parent)))
        for _, command, shown in (step for block in blocks("text", PAGE) for step in steps(block)):
            if shown:
                until(lambda: all(self.fetch(self.net[name], f"{RELAYED}/health")[0] == 200 for name in WEB), "the relay")
            code, said = self.ctl.tool("bash", "-c", SHELL + command.replace("/usr/share/p2p_admin/services/", ""))
            self.assertEqual(code, 0, f"{command}\n{said}")
            self.assertIn(shown.strip(), said)

    def upload_to_each_copy(self) -> None:
        for address in self.addresses("uploads").values():
            for body in (b"", os.urandom(100), os.urandom(9_000_000)):
                status, path = self.fetch(self.ctl, f"http://{address}/files", body)
                self.assertEqual(status, 201)
                self.files[path.decode().strip()] = body

    def failed_downloads(self) -> list[str]:
        copies = self.addresses("uploads")
        failed = [f"{name} is not listed" for name in WEB if name not in copies]
        for name, address in copies.items():
            for path, body in self.files.items():
                status, received = self.fetch(self.ctl, f"http://{address}{path}")
                if (status, received) != (200, body):
                    failed.append(f"{name}{path}: status {status}, {len(received)} of {len(body)} bytes")
        return failed

    def change_the_key(self) -> None:
        everywhere = "--node", "db-1,web-1,web-2"
        self.set_variable("S3_KEY", "first,second", *everywhere, codes=(7,))
        self.assertIn("has a comma", self.net["db-1"].text())
        self.change_shared_password("S3_KEY", ODD_PASSWORD, *everywhere)
        until(lambda: not self.failed_downloads(), self.failed_downloads, 60)
        self.assert_password_is_hidden()

    def refuse_strangers(self) -> None:
        server, name = f"http://{self.net['db-1'].address}:9000", next(iter(self.files)).removeprefix("/files/")
        self.assertIn(self.fetch(self.ctl, f"{server}/uploads/{name}")[0], (400, 403))
        for key, is_accepted in ((ODD_PASSWORD, True), ("wrong", False)):
            ran = self.client(str(conda_program(PROGRAM.parent, "rclone", "1.73")), "lsf", "--s3-endpoint", server,
                              ":s3,provider=Rclone,access_key_id=uploads:uploads", RCLONE_S3_SECRET_ACCESS_KEY=key)
            self.assertEqual((ran.returncode == 0, name in ran.stdout), (is_accepted, is_accepted), ran.stderr)

    def test_every_copy_serves_every_upload(self) -> None:
        self.start("db-1", *WEB)
        self.files: dict[str, bytes] = {}
        self.follow_the_page()
        self.upload_to_each_copy()
        self.assertEqual(len(self.files), 6)
        self.assertEqual(self.failed_downloads(), [])
        self.assertEqual(self.fetch(self.net["web-1"], f"{RELAYED}/files/{0:032}")[0], 404)
        self.change_the_key()
        self.refuse_strangers()

        self.ctl.run("service", "backup", "uploads_s3", "later.tar", "--live")
        self.ctl.run("run", "--in", "uploads_s3", "--", 'rm "$DATA_DIR"/uploads/*')
        self.ctl.run("service", "restore", "uploads_s3", "later.tar", "--yes")
        until(lambda: not self.failed_downloads(), self.failed_downloads, 60)
        self.wait_healthy()


if __name__ == "__main__":
    unittest.main()
