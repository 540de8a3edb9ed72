"""A certificate for browsers, renewed while the node runs (docs/guide/configuration.md)."""

import os
import shutil
import signal
import subprocess
import unittest

from testbed.network.machines import IP, Machines, done, why_not
from testbed.wire import until

TOOLS = [name for name in ("curl", "openssl") if not shutil.which(name)]
WHY_NOT = f"{' and '.join(TOOLS)} needed" if TOOLS else why_not()


class Company:
    """A CA, and certificates that it has issued to one machine, as files there."""

    def __init__(self, machine):
        self.machine, self.folder = machine, machine.home / "tls"
        self.folder.mkdir()
        self.folder.chmod(0o755)
        self.ca = self.folder / "company.pem"
        self.openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", 100,
                     "-subj", "/CN=Company", "-keyout", self.folder / "company.key", "-out", self.ca)

    @staticmethod
    def openssl(*words):
        done("openssl", *words)

    def issue(self, name, days=90):
        """NAME.pem and NAME.key for the DNS name NAME."""
        request, key, own = (self.folder / f"{name}{end}" for end in (".csr", ".key", ".pem"))
        self.openssl("req", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={name}", "-addext", f"subjectAltName=DNS:{name}",
                     "-keyout", key, "-out", request)
        self.openssl("x509", "-req", "-in", request, "-CA", self.ca, "-CAkey", self.folder / "company.key", "-days", days,
                     "-copy_extensions", "copy", "-out", own)
        own.write_bytes(own.read_bytes() + self.ca.read_bytes())
        key.chmod(0o600)
        os.chown(key, self.machine.user, self.machine.user)

    def link(self, name):
        """cert.pem and key.pem lead to the files of NAME from now on."""
        for link, end in (("cert.pem", ".pem"), ("key.pem", ".key")):
            (self.folder / "new").symlink_to(f"{name}{end}")
            (self.folder / "new").rename(self.folder / link)


@unittest.skipIf(WHY_NOT, WHY_NOT)
class OwnCertificate(unittest.TestCase):
    def setUp(self):
        self.net = Machines("web1", "web2")
        self.addCleanup(self.net.close)
        self.first, self.second = self.net["web1"], self.net["web2"]
        self.company = Company(self.first)
        self.settings = {"P2P_TLS_CERT": str(self.company.folder / "cert.pem"),
                         "P2P_TLS_KEY": str(self.company.folder / "key.pem")}

    def browse(self, name, ca, path="/health", *more):
        """What a browser on the other machine gets from https://NAME:8001, or curl's error."""
        ran = subprocess.run(
            [IP, "netns", "exec", self.second.space, "curl", "-sS", "--max-time", "20", "--cacert", str(ca), "--resolve",
             f"{name}:8001:{self.first.address}", f"https://{name}:8001{path}", *more],
            capture_output=True, text=True, timeout=60, check=False)
        return ran.stdout if ran.returncode == 0 else ran.stderr

    def test_browsers_get_it_nodes_do_not_and_a_renewal_needs_no_restart(self):
        self.company.issue("admin.example")
        self.company.issue("new.example", days=7)
        self.company.link("admin.example")
        self.first.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1", env=self.settings)
        self.assertIn('"status":"healthy"', self.browse("admin.example", self.company.ca))
        token = self.first.run("token", "join", "-q").strip()
        self.second.start("worker", "--coord", f"{self.first.address}:8001", "--node-id", "web2", env={"P2P_JOIN_TOKEN": token})
        until(lambda: len(self.first.json("nodes")["nodes"]) == 2, lambda: self.first.run("nodes"), 60)

        self.check_other_clients()
        (self.company.folder / "cert.pem").unlink()
        self.reload()
        until(lambda: "cert.pem: the file does not exist (until you fix this, the previous" in self.first.text(),
              self.first.text, 20)
        self.assertIn('"status":"healthy"', self.browse("admin.example", self.company.ca))
        self.assertRegex(self.first.run("status"), "problem: .*cert.pem: the file does not exist")

        self.company.link("new.example")
        self.reload()
        until(lambda: '"status":"healthy"' in self.browse("new.example", self.company.ca), self.first.text, 20)
        until(lambda: "cert.pem" not in self.first.run("status"), "the problem to end", 20)
        self.assertIn("SSL", self.browse("admin.example", self.company.ca))
        self.assertIn("web2", self.first.run("call", "system.get_system_info", "--target", "web2"))
        token = self.first.run("token", "issue", "--role", "viewer", "--subject", "metrics").strip()
        metrics = self.browse("new.example", self.company.ca, "/metrics", "-H", f"Authorization: Bearer {token}")
        for which in ("cluster", "public"):
            self.assertIn(f'p2p_certificate_expiry_timestamp_seconds{{certificate="{which}"}} ', metrics)

    def check_other_clients(self):
        cluster_ca = self.company.folder / "cluster.pem"
        cluster_ca.write_text(self.first.run("ca"))
        for name in (self.first.address, "localhost"):
            self.assertIn('"status":"healthy"', self.browse(name, cluster_ca))
        # As nginx does by default, it verifies a name without sending it.
        subprocess.run([IP, "netns", "exec", self.second.space, "openssl", "s_client", "-connect", f"{self.first.address}:8001",
                        "-noservername", "-CAfile", self.company.ca, "-verify_hostname", "admin.example", "-verify_return_error"],
                       input=b"", capture_output=True, timeout=60, check=True)
        self.assertEqual(self.first.json("user", "add", "eve")["browser_address"], "admin.example:8001")

    def test_only_one_of_the_two_is_an_error_and_in_local_mode_they_are_named_as_useless(self):
        for name, other in (("P2P_TLS_CERT", "tls.key"), ("P2P_TLS_KEY", "tls.cert")):
            error = self.first.run("coordinator", code=78, env={name: self.settings[name]})
            self.assertIn(f"is set without {other}: set both, or neither", error)
        self.first.start("coordinator", env=self.settings)
        self.assertIn("tls.cert and tls.key have no effect", self.first.text())

    def reload(self):
        self.first.node.send_signal(signal.SIGHUP)


if __name__ == "__main__":
    unittest.main(verbosity=2)
