"""Single sign-on in Chromium, with a real provider on another site; sso.mjs has the steps."""

import shutil
import unittest

from sso_case import HERE, SsoCase
from testbed import npm_packages

CHROMIUM = shutil.which("chromium") or shutil.which("chromium-browser")


@unittest.skipUnless(CHROMIUM, "chromium is not installed")
class Chromium(SsoCase):
    def test_in_a_browser(self):
        self.in_browser("sso.mjs", npm_packages.install(HERE), CHROMIUM=CHROMIUM)


if __name__ == "__main__":
    unittest.main()
