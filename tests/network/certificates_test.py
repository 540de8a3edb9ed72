"""Certificates recover from wrong clocks, and have the names and addresses by which curl reaches a node."""

import re
import subprocess
import unittest

from other_day import OTHER_DAY
from testbed.network.machines import IP, Machines, NetworkCase, done
from testbed.wire import until


def hosts_of(machine, node_id):
    """The DNS names and addresses in the certificate of a node."""
    text = done("openssl", "x509", "-noout", "-ext", "subjectAltName", "-in", machine.state / f"tls/node-{node_id}.pem")
    return set(re.findall(r"(?:DNS|IP Address):([^,\s]+)", text))


def curl(machine, address):
    """What curl says to a node, with the CA that `p2p_admin ca` prints on this machine."""
    (machine.home / "ca.pem").write_text(machine.run("ca"))
    return machine.tool("curl", "-sS", "--cacert", "ca.pem", f"https://{address}/livez")[1].strip()


def renewals(coordinator):
    return (coordinator.state / "nodes/8001/audit.jsonl").read_text().count('"certificate.renew"')


def use_hosts_file(machine, text):
    """The machine's programs get this /etc/hosts."""
    (machine.home / "hosts").write_text("127.0.0.1 localhost\n" + text)
    words = machine.words
    mount = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', str(machine.home / "hosts")]
    machine.words = lambda *args, **more: mount + words(*args, **more)


@unittest.skipIf(not OTHER_DAY.exists(), "this tree has no p2p_other_day.so")
class WrongClocks(NetworkCase):
    def recovers(self, days):
        with Machines("web1", "web2", "laptop") as net:
            first, second, laptop = machines = [net[name] for name in ("web1", "web2", "laptop")]
            clock = net.folder / "days"
            clock.write_text(str(days))
            for machine in machines:
                machine.env |= {"LD_PRELOAD": str(OTHER_DAY), "DAYS_AHEAD_FILE": str(clock)}
            first.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1")
            first.stop()
            # As earlier releases made it: valid from the time of the first start.
            ca, key = first.state / "tls/ca.pem", first.state / "tls/ca.key"
            key_before = key.read_text()
            code, signed = first.tool("openssl", "x509", "-in", ca, "-key", key, "-days", "3652")
            self.assertEqual(code, 0, signed)
            ca.write_text(signed)
            first.start("coordinator")
            second.joins(first)
            claim = first.run("user", "add", "ann", "--role", "admin", "-q").split()[-1]
            laptop.run("login", first.at, "--claim", claim)
            first.wait_nodes("web1", "web2")
            until(lambda: "web2" in hosts_of(second, "web2"), second.text)
            self.assertEqual(laptop.run("ca"), signed)
            self.assertIn("pong", laptop.run("call", "system.ping"))

            clock.write_text("0")
            for machine in machines:
                for node in (first, second):
                    until(lambda m=machine, n=node: curl(m, n.at) == "ok", lambda: first.text() + second.text(), 60)
            until(lambda: "pong" in second.ran("call", "system.ping", "--target", "web1").stdout, second.text, 60)
            self.assertIn("pong", laptop.run("call", "system.ping", "--target", "web2"))
            self.assertEqual(key.read_text(), key_before)
            self.assertEqual(next((laptop.home / ".config/p2p_admin/logins").glob("*.pem")).read_text(), ca.read_text())
            token = first.run("token", "issue", "-q").strip()
            _, metrics = second.tool("curl", "-s", "--cacert", "ca.pem", "--oauth2-bearer", token,
                                     f"https://{second.at}/metrics")
            self.assertIn('p2p_certificate_expiry_timestamp_seconds{certificate="ca"}', metrics)

    def test_a_running_cluster_recovers_when_clocks_that_were_ahead_are_corrected(self):
        self.recovers(800)

    def test_a_running_cluster_recovers_when_its_ca_was_made_decades_ago(self):
        self.recovers(-9000)

    def test_a_worker_whose_clock_is_ahead_does_not_renew(self):
        with Machines("web1", "web2") as net:
            first, second = net["web1"], net["web2"]
            first.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1")
            second.joins(first)
            until(lambda: "web2" in hosts_of(second, "web2"), second.text)
            second.stop()
            before = renewals(first)
            second.start("worker", env={"LD_PRELOAD": str(OTHER_DAY), "DAYS_AHEAD": "15"})
            until(lambda: "is due only by this machine's clock" in second.text(), second.text)
            self.assertEqual(renewals(first), before)


class Hosts(NetworkCase):
    def test_certificates_follow_addresses_and_names(self):
        with Machines("web1", "web2") as net:
            first, second = net["web1"], net["web2"]
            done(IP, "-n", second.space, "addr", "add", "10.78.0.50/24", "dev", "eth0")
            for machine in (first, second):
                use_hosts_file(machine, "10.78.0.50 shop.example.org\n")
            first.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1")
            second.joins(first, "--advertise", "shop.example.org:8001")
            for host in ("shop.example.org", "10.78.0.50"):
                until(lambda h=host: curl(first, f"{h}:8001") == "ok", second.text)
            self.assertEqual(hosts_of(second, "web2"), {"shop.example.org", "web2", "10.78.0.50", second.address})

            for machine, node_id in ((first, "web1"), (second, "web2")):
                subprocess.run(["nsenter", "--uts", "-t", str(machine.node.pid), "hostname", f"new-{node_id}"], check=True)
                until(lambda m=machine, n=node_id: f"new-{n}" in hosts_of(m, n), machine.text)
                self.assertNotIn(node_id, hosts_of(machine, node_id))
            net.change_address("web1", "10.78.0.60")
            until(lambda: curl(first, first.at) == "ok", first.text)

    def test_a_worker_is_refused_the_hosts_of_others_and_says_so(self):
        with Machines("web1", "web2") as net:
            first, second = net["web1"], net["web2"]
            use_hosts_file(first, f"{first.address} wiki\n")
            first.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1")
            second.joins(first)
            for name, reason in (("web1", "belongs to the node web1"), ("www.example.org", "cannot resolve it"),
                                 ("wiki", "does not respond"), ("*.internal", "not a valid DNS name")):
                subprocess.run(["nsenter", "--uts", "-t", str(second.node.pid), "sh", "-c",
                                'echo "$0" > /proc/sys/kernel/hostname', name], check=True)
                until(lambda n=name, r=reason: re.search(f"refused to include {re.escape(n)}, .*{r}", second.text()), second.text)
                self.assertEqual(hosts_of(second, "web2"), {second.address})


if __name__ == "__main__":
    unittest.main(verbosity=2)
