"""A second provider, which shares no code with the first: Debian's Glewlwyd, with a confidential client, PKCE and RS256."""

import unittest

from glewlwyd import Glewlwyd
from testbed.sso.sso_kit import TeamCase


class DebiansProvider(TeamCase):
    @classmethod
    def start_provider(cls):
        return cls.enterClassContext(Glewlwyd(cls.ctl))

    def test_its_groups_give_a_role_and_take_it_away(self):
        self.idp.account("alice", ["sales", "admins", "ops"])
        self.assertIn("--name-claim preferred_username", self.refusal("alice"), "it does not send email_verified")
        self.ctl.run("sso", "set", "--name-claim", "preferred_username")
        device = self.log_in("alice")
        self.assert_is(device, "alice", "admin")
        job = self.job(device)
        self.assert_is(self.member("alice", "ops"), "alice", "operator")
        self.assert_ends(job)
        self.idp.account("eve", ["sales"])
        self.assertIn("has no access", self.refusal("eve"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
