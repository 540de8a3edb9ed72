"""Follows docs/emergencies/stolen-secret.md while a database is under writes, and counts its rows."""

import hmac
import re
import unittest

from emergency_case import DATA, IDLE, SHOP, Emergency
from testbed.local import tokens
from testbed.systemd.machines import wait_for


class StolenSecret(Emergency):
    page = "stolen-secret.md"

    def accepts(self, token):
        return self.web.succeeds(f"curl -fsk https://{self.ctl.address}:8001/cluster/nodes -H 'Authorization: Bearer {token}'")

    def test_each_credential_works_before_its_step_and_fails_after_it(self):
        self.web, self.stolen = self.set_up_cluster("web-1", "web-2")
        [self.elsewhere] = self.network.add("elsewhere")
        self.laptop.run("p2p_admin label web-1,web-2 app=shop --yes")
        self.start_writes("web-1", client="ctl-1", selectors="--label app=shop")
        self.deploy("shop", SHOP.format("DB_PASSWORD"), "--label app=shop")
        self.open("Procedure")
        for step in self.user, self.join_token, self.machine, self.service, self.signing_secret, self.ca:
            step()
        self.ledger.count("steps 1 to 7 for a stolen secret", self.web)
        self.variable()
        self.continue_to()
        self.follow("Check that it worked")
        self.ledger.count("the change of the password", self.web, may_fail=True)

    def user(self):
        self.elsewhere.run(self.laptop.run("p2p_admin user add eve --role operator").out)
        key = self.laptop.run("p2p_admin user add eve --api-key -q").out.strip()
        token = self.elsewhere.run("p2p_admin token issue -q").out.strip()
        with_key = f"P2P_COORD={self.ctl.address}:8001 P2P_API_TOKEN={key} p2p_admin nodes"

        def working():
            return [self.elsewhere.succeeds("p2p_admin nodes"), self.elsewhere.succeeds(with_key), self.accepts(token)]
        self.assertEqual(working(), [True] * 3)
        self.continue_to("token ls")
        self.assertEqual(working(), [False] * 3)
        self.elsewhere.run("p2p_admin logout")

    def join_token(self):
        token = self.laptop.run("p2p_admin token join -q").out.strip()
        self.values["9f2c61d04b7e"] = token.split(".")[1]
        self.assertIn(self.values["9f2c61d04b7e"], self.enter())
        self.continue_to("forget")
        refused = self.elsewhere.run(f"p2p_admin setup worker --coord {self.ctl.address}:8001 --join-token {token}", code=None)
        self.assertIn("join token: unknown", refused.err)

    def machine(self):
        call = "p2p_admin call system.ping --node web-1"
        self.stolen.run(call)
        self.assertIn("DB_PASSWORD", self.enter())
        self.assertFalse(self.stolen.succeeds(call))

    def service(self):
        self.deploy("blog", IDLE, "--node web-1")
        self.web.run(f"grep blog /etc/passwd && test -d {DATA.format('blog')}")
        self.continue_to("purge")
        wait_for("the removal", lambda: "blog" not in self.listed("deploy ls"))
        self.continue_to("openssl")
        self.web.run(f"! grep blog /etc/passwd && test ! -e {DATA.format('blog')}")

    def signing_secret(self):
        self.ctl.put("/etc/credstore/p2p_admin.jwt_secret", tokens.SECRET, 0o600)
        self.ctl.run("systemctl restart p2p-admin@coordinator")
        claims = tokens.decode(self.laptop.run("p2p_admin token issue -q").out.split(".")[1])

        def signed_with(secret):
            key_id = tokens.encode(hmac.digest(secret.encode(), b"kid", "sha256"))[:16]
            return tokens.hs256({"alg": "HS256", "typ": "JWT", "kid": key_id}, claims, secret.encode())
        self.assertTrue(self.accepts(signed_with(tokens.SECRET)))
        self.continue_to("keys rotate")
        self.assertFalse(self.accepts(signed_with(tokens.SECRET)))
        self.assertTrue(self.accepts(signed_with(self.ctl.read("/etc/credstore/p2p_admin.jwt_secret").strip())))

    def ca(self):
        with_key = f"P2P_COORD={self.ctl.address}:8001 P2P_API_TOKEN={{}} p2p_admin nodes"
        old_key = self.laptop.run("p2p_admin user add ci --api-key -q").out.strip()
        self.elsewhere.run(with_key.format(old_key))
        self.laptop.run("p2p_admin ca >/root/old-ca.pem")
        self.continue_to("--api-key")
        [new_key] = re.findall(r"p2pk1\.[\w.-]+", self.enter())
        self.continue_to("var ls")
        self.assertFalse(self.elsewhere.succeeds(with_key.format(old_key)))
        self.elsewhere.run(with_key.format(new_key))
        health = f"curl -s https://{self.web.address}:8001/health --cacert"
        self.laptop.run(f"{health} /root/ca.pem")
        wait_for("the old CA to be of no use", lambda: not self.laptop.succeeds(f"{health} /root/old-ca.pem"))

    def variable(self):
        self.laptop.run("echo http://127.0.0.1:8001/first-hook | p2p_admin notify set ops")
        self.continue_to("var set")
        self.enter("second-password\n")
        self.assertIn("authentication failed", self.ledger.query(self.web, "SELECT 1", code=2).err)
        self.ledger.use_password("second-password")
        self.assertEqual(self.web.read(DATA.format("shop") + "/value"), "second-password\n")
        self.assertFalse(self.stolen.succeeds("grep -rq second-password /var/lib/p2p_admin*"))
        self.enter("http://127.0.0.1:8001/second-hook\n")
        self.ctl.run("cd /var/lib/p2p_admin; grep -q second-hook notify.json && ! grep -q first-hook notify.json")


if __name__ == "__main__":
    unittest.main()
