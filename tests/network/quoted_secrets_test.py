"""Secrets stay masked when real programs quote them, and in the methods that every service has."""

import json
import random
import shlex
import string
import subprocess
import unittest
import urllib.parse

from credentials import request
from testbed.local.vars_kit import Vars
from testbed.network.machines import NetworkCase, cluster
from testbed.wire import until

SERVICE = {"service.toml": 'vars = { password = "PASSWORD" }\n', "main.py": """
from urllib.parse import quote
from service_framework import BaseService, service_method

class Run(BaseService):
    async def initialize(self):
        self.first = self.config["password"]

    async def config_changed(self):
        pass

    async def health_check(self):
        return {"status": "ok", "old": {self.first: quote(self.first)}, "new": self.config["password"]}

    async def get_service_info(self):
        return {"metadata": repr(self.config["password"].encode())}

    @service_method(description="Logs texts that are cut within the secret", public=True)
    async def spill(self) -> str:
        self.logger.error("." * 16374 + self.first, extra={"field": "." * 16374 + self.first})
        for shift in range(0, 30, 5):
            self.logger.error("failed", exc_info=ValueError("." * shift + self.first * 2000 + "." * shift))
        self.logger.error("spilled")
        return self.config["password"]
"""}


def bash(script, text, locale):
    return subprocess.check_output(["bash", "-c", script, "-", text], env={"LC_ALL": locale}).decode()


def quoted_forms(secret):
    """Each contains the secret between BEGIN and END."""
    text = f"BEGIN{secret}END"
    urls = [quote(text, safe=safe) for quote in (urllib.parse.quote, urllib.parse.quote_plus) for safe in ("", "/", "%+:@'!$")]
    lower = "BEGIN" + "".join(c if c.isascii() and c.isalnum() else urllib.parse.quote(c).lower() for c in secret) + "END"
    shells = [bash(script, text, locale) for locale in ("C", "C.UTF-8")
              for script in ('printf %q "$1"', 'printf %s "${1@Q}"', 'a=$1; printf %s "$(declare -p a)"')]
    once = [text, repr(text), repr(text.encode()), ascii(text), json.dumps(text), json.dumps(text, ensure_ascii=False),
            json.dumps(text).replace("/", "\\/"), shlex.quote(text), lower, *urls, *shells]
    return [*once, *map(repr, once), *map(json.dumps, once)]


class QuotedSecrets(NetworkCase):
    @classmethod
    def setUpClass(cls):
        net = cls.enterClassContext(cluster("hub", "web"))
        cls.hub, cls.web = net["hub"], net["web"]
        cls.hub.token = cls.web.token = cls.hub.run("token", "issue", "--role", "admin").strip()
        cls.vars = Vars(lambda *asked: request(cls.hub, *asked), nodes=["web"])

    def test_random_secrets_are_masked_in_every_quoted_form(self):
        chance = random.Random(73)
        alphabets = [string.punctuation + " ab1", "'\"\\%+ 25nux", "aZ0'\"\\/ \t\x01\x1b\x7f\xa0éж€\u200b😀"]
        secrets = ["".join(chance.choices(alphabets[i % 3], k=12)).strip() for i in range(90)]
        forms = [form for secret in secrets for form in quoted_forms(secret)]
        (self.web.home / "forms").write_text("\n".join(forms) + "\n", encoding="utf-8")
        self.vars.set("\n".join(secrets), name="LINES")
        shown = self.hub.run("run", "--node", "web", "--var", "LINES", "--", "cat", self.web.home / "forms").split("\n")[:-1]
        self.assertEqual([(form, line) for form, line in zip(forms, shown, strict=True) if "BEGIN***END" not in line][:5], [])

    def test_built_in_methods_and_cut_logs_show_neither_the_old_secret_nor_the_new(self):
        self.vars.set("zq7 first/é@qz7")
        self.web.serve("shop", SERVICE)
        until(lambda: self.hub.run("call", "shop.health_check"), self.web.text, 60)
        self.vars.set("zq7 second/é@qz7")
        for machine in self.hub, self.web:
            for method, result in (("health_check", {"status": "ok", "old": {"***": "***"}, "new": "***"}),
                                   ("get_service_info", {"metadata": "b'***'"})):
                self.assertEqual(request(machine, "POST", f"/rpc/shop/{method}", {}).json["result"], result)
        self.assertIn("zq7 second", self.hub.run("call", "shop.spill"))
        until(lambda: "spilled" in self.web.text(), self.web.text)
        self.assertNotRegex(self.web.text() + self.hub.run("logs", "--node", "web", "-o", "json"), "zq7|qz7")


if __name__ == "__main__":
    unittest.main()
