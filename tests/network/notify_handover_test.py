"""An outage is announced while the writer changes more often than the receiver's --after."""

import signal
import time
import unittest

from testbed.local.notify_kit import Receiver
from testbed.network.machines import done, network_of
from testbed.network.quorum import QuorumCase


class Handover(QuorumCase):
    def test_the_age_of_a_problem_moves_with_the_writer_and_its_link_fits_the_certificate(self) -> None:
        self.start_three("web")
        ops, pem, key = Receiver(self), self.net.folder / "browser.pem", self.net.folder / "browser.key"
        done("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=admin", "-keyout", key, "-out", pem,
             "-addext", "subjectAltName=DNS:admin.example")
        for machine in self.hubs:
            with network_of(machine):
                url = ops.listen(9001)
            own = machine.state / "browser.pem"
            machine.tool("sh", "-c", f"umask 077; cat > {own}", text=pem.read_text() + key.read_text())
            machine.stop()
            machine.start("coordinator", env={"P2P_TLS_CERT": str(own), "P2P_TLS_KEY": str(own)})
            self.wait_for_all()
        status, printed = self.hub.tool(self.hub.program, "notify", "set", "ops", "--after", "12s", text=url)
        self.assertEqual(status, 0, printed)
        self.net["web"].stop(signal.SIGKILL)
        for _ in range(20):
            self.elect(self.others(self.writer())[0])
            time.sleep(5)
            if told := ops.events("problem", kind="missing", nodes=["web"]):
                break
        self.assertEqual({event["link"] for event in told}, {"https://admin.example:8001/ui/#/nodes/web"}, ops.texts())


if __name__ == "__main__":
    unittest.main()
