"""Three coordinators whose etcd is too old, cannot start, has damaged files or raises an alarm, or whose writer is rejected."""

import base64
import contextlib
import os
import signal
import socket
import time
import unittest

from own_etcd import ETCD, install_etcd
from testbed.network.machines import NFT, Machine
from testbed.network.quorum import QuorumCase, etcd_of, frozen, report, users
from testbed.wire import UnixConnection, exchange, until

WORKING = f'case $* in *--max-snapshots*) exit 2;; esac\nexec {ETCD} "$@" --quota-backend-bytes=3000000'  # 3.8 lacks that flag
UNTIL_ETCD_STOPS_DIALLING = 8  # seconds; a new connection would show whether a member works, and so hide a fault


def etcd_accepts(machine: Machine, path: str, **body: str) -> bool:
    with contextlib.chdir(next(machine.state.glob("etcd/*/run"))), contextlib.closing(UnixConnection("client:0")) as etcd:
        return bool(exchange(etcd, "POST", "/v3/" + path, body).status == 200)


class Etcd(QuorumCase):
    def test_data_is_replaced_only_when_the_program_works_without_it(self) -> None:
        self.start_single()
        self.add(self.hub2)
        token = self.hub.run("token", "join", "--coordinator", "-q").strip()
        words = "coordinator", "--coord", self.hub.at, "--join-token", token
        install_etcd(self.hub3, "echo etcd Version: 3.3.25")
        self.assertIn("on hub3, etcd 3.3.25 is not supported", " ".join(self.hub3.run(*words, code=1).split()))
        install_etcd(self.hub3, WORKING)
        self.hub3.start(*words)
        self.wait_for_all()

        install_etcd(self.hub3, "echo flag provided but not defined: -pre-vote; echo usage; exit 2")
        log = next(self.hub3.state.glob("etcd/*/data/member/wal/*.wal"))
        os.kill(etcd_of(self.hub3)[0], signal.SIGKILL)
        until(lambda: "its data is kept" in self.hub3.text(), self.logs, 60)
        self.assertTrue(log.exists())
        self.assertIn("-pre-vote", self.hub3.ran("status").stdout)

        self.hub3.stop()
        log.write_bytes(b"\x08" + bytes(7) + b"damaged!" * 100)
        install_etcd(self.hub3, WORKING)
        self.hub3.start("coordinator")
        self.wait_for_all()
        self.assertIn("fetches its data", self.hub3.text())

    def test_a_full_store_is_cleared_and_alarms_are_reported(self) -> None:
        self.start_single()
        install_etcd(self.hub3, WORKING)
        for machine in self.hubs[1:]:
            self.add(machine)
        self.wait_for_all()
        value = base64.b64encode(bytes(200_000)).decode()
        until(lambda: not etcd_accepts(self.hub3, "kv/put", key="eA==", value=value), self.logs)
        until(lambda: etcd_accepts(self.hub3, "kv/put", key="eA==", value=value), self.logs)
        until(lambda: self.hub.ran("user", "add", "eve").returncode == 0, self.logs)

        self.assertTrue(etcd_accepts(self.hub, "maintenance/alarm", action="ACTIVATE", alarm="CORRUPT", memberID="1"))
        until(lambda: report(self.hub)["quorum"]["alarms"] == ["CORRUPT"], self.logs)
        self.assertEqual(self.hub.ran("coordinators").returncode, 7)
        self.assertIn("CORRUPT", self.hub.ran("status").stdout)
        self.assertIn("CORRUPT", self.hub.run("user", "add", "bob", code=3))
        self.hub.run("coordinators", "recover", "--yes", "--accept", "data")
        self.hub.run("user", "add", "bob")
        self.assertEqual(users(self.hub), ["eve", "bob"])

    @unittest.skipUnless(NFT, "nft is needed (Debian: apt install nftables)")
    def test_a_writer_that_accepts_no_new_connection_hands_over(self) -> None:
        self.start_three()
        writer = self.writer()
        other = self.others(writer)[0]
        with writer.output_rule("oifname eth0 tcp sport 8001 tcp flags & syn == syn drop"):
            until(lambda: self.writer(other) is not writer, self.logs, 60)
            other.ran("user", "add", "eve")
            self.assertEqual(users(other), ["eve"])

    @unittest.skipUnless(NFT, "nft is needed (Debian: apt install nftables)")
    def test_a_member_counts_again_after_one_connection_to_it_has_failed(self) -> None:
        self.start_three()
        writer = self.writer()
        other = self.others(writer)[0]
        time.sleep(UNTIL_ETCD_STOPS_DIALLING)
        with writer.output_rule(f"ip daddr {other.address} tcp flags == syn drop"), socket.socket(socket.AF_UNIX) as extra:
            with contextlib.chdir(next(writer.state.glob("etcd/*/run"))):
                extra.connect(f"m-{other.name}:0")   # as etcd does
            extra.settimeout(30)
            self.assertEqual(extra.recv(1), b"")
        until(lambda: report(writer)["quorum"]["voters"] == 3, lambda: str(report(writer)))

    def test_a_silent_member_does_not_count_although_its_connections_stay_open(self) -> None:
        self.start_three()
        writer = self.writer()
        other = self.others(writer)[0]
        time.sleep(UNTIL_ETCD_STOPS_DIALLING)

        def seen():
            state = report(writer)
            row = next(row for row in state["coordinators"] if row["node_id"] == other.name)
            return row["status"], row["votes"], state["quorum"]["voters"], state["quorum"]["may_fail"]

        def assert_it_stays(expected, seconds):
            until(lambda: seen() == expected, lambda: str(report(writer)))
            for _ in range(seconds * 2):
                time.sleep(0.5)
                self.assertEqual(seen(), expected)

        with frozen(other):
            time.sleep(5)
            assert_it_stays(("off", False, 2, 0), 6)
        until(lambda: seen() == ("running", True, 3, 1), lambda: str(report(writer)))
        self.net.unplug(other.name)
        time.sleep(5)
        assert_it_stays(("off", False, 2, 0), 3)


if __name__ == "__main__":
    unittest.main()
