"""Single sign-on in Firefox, which puppeteer drives through WebDriver BiDi; firefox/sso.mjs has the steps."""

import shutil
import sys
import unittest

sys.dont_write_bytecode = True
from sso_test import HERE, SsoCase, npm_packages  # noqa: E402

FIREFOX = shutil.which("firefox-esr") or shutil.which("firefox")


@unittest.skipUnless(FIREFOX, "firefox is not installed (apt install firefox-esr)")
class Firefox(SsoCase):
    def test_in_a_browser(self):
        self.in_browser("sso.mjs", npm_packages.install(HERE / "firefox"), FIREFOX=FIREFOX, HOME=str(self.provider.folder))


if __name__ == "__main__":
    unittest.main()
