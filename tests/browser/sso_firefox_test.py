"""Single sign-on in Firefox, which puppeteer drives through WebDriver BiDi; firefox/sso.mjs has the steps."""

import shutil
import unittest

from sso_case import HERE, SsoCase
from testbed import npm_packages

FIREFOX = shutil.which("firefox-esr") or shutil.which("firefox")


@unittest.skipUnless(FIREFOX, "firefox is not installed (apt install firefox-esr)")
class Firefox(SsoCase):
    def test_in_a_browser(self):
        self.in_browser("sso.mjs", npm_packages.install(HERE / "firefox"), FIREFOX=FIREFOX, HOME=str(self.provider.folder))


if __name__ == "__main__":
    unittest.main()
