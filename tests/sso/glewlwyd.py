"""Debian's OpenID Connect provider Glewlwyd, on the loopback address of a test's machine and as that machine's user.

`./run test --part=provider` unpacks its packages into build/glewlwyd. They are not installed, so no service is set up."""

import contextlib
import http.client
import os
import pathlib
import socket
import sqlite3
import subprocess
import unittest

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from testbed import TESTS
from testbed.network.machines import network_of
from testbed.wire import exchange, until

ROOT = pathlib.Path(os.environ.get("P2P_GLEWLWYD", TESTS.parent / "build/glewlwyd"))
PASSWORD, CLIENT_SECRET = "password", "secret-of-the-client"  # the first is that of a new database's administrator
SCOPES = ["openid", "email", "groups"]
SETTINGS = """
port={port}
bind_address="127.0.0.1"
external_url="{url}"
login_url="login.html"
api_prefix="api"
log_mode="console"
log_level="DEBUG"
cookie_secure=0
admin_scope="g_admin"
profile_scope="g_profile"
hash_algorithm="SHA512"
user_module_path="{modules}/user"
user_middleware_module_path="{folder}/empty"
client_module_path="{modules}/client"
user_auth_scheme_module_path="{modules}/scheme"
plugin_module_path="{modules}/plugin"
database={{ type="sqlite3"; path="{folder}/database"; }};
"""


class Glewlwyd:
    """Has the methods of provider.py's Provider that a login needs. Use it in a `with` block."""

    def __init__(self, machine):
        if not (ROOT / "usr/bin/glewlwyd").exists():
            raise unittest.SkipTest("glewlwyd is not unpacked; use ./run test --part=provider")
        self.machine, self.folder = machine, machine.home / "glewlwyd"
        with network_of(machine), socket.create_server(("127.0.0.1", 0)) as free:
            self.port = free.getsockname()[1]
        self.url = f"http://127.0.0.1:{self.port}"
        self.issuer = f"{self.url}/api/oidc"

    def __enter__(self):
        self.write_files()
        libraries = {"LD_LIBRARY_PATH": ":".join(map(str, ROOT.glob("usr/lib/*-linux-gnu*")))}
        with contextlib.ExitStack() as stack, (self.folder / "log").open("wb") as log:
            process = stack.enter_context(subprocess.Popen(
                self.machine.words("--config-file", self.folder / "settings", program=ROOT / "usr/bin/glewlwyd"),
                env=self.machine.env | libraries, stdin=subprocess.DEVNULL, stdout=log, stderr=log))
            stack.callback(process.kill)
            until(self.is_listening, self.text)
            self.configure()
            self.close = stack.pop_all().close
        return self

    def __exit__(self, *_):
        self.close()

    def text(self):
        return (self.folder / "log").read_text()[-3000:]

    def is_listening(self):
        with network_of(self.machine), socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def write_files(self):
        (self.folder / "empty").mkdir(parents=True)
        (self.folder / "settings").write_text(
            SETTINGS.format(port=self.port, url=self.url, folder=self.folder, modules=ROOT / "usr/lib/glewlwyd"))
        (self.folder / "client-secret").write_text(CLIENT_SECRET)
        with contextlib.closing(sqlite3.connect(self.folder / "database")) as database:
            database.executescript((ROOT / "usr/share/dbconfig-common/data/glewlwyd/install/sqlite3").read_text())
        for path in (self.folder, *self.folder.iterdir()):
            path.chmod(0o700)
            os.chown(path, self.machine.user, self.machine.user)

    def request(self, method, path, body=None, session=None, status=200):
        with network_of(self.machine), contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)) as to:
            answer = exchange(to, method, path, body, headers=session)
        assert answer.status == status, f"{path}: {answer}\n{self.text()}"
        return answer

    def sign_in(self, account):
        answer = self.request("POST", "/api/auth/", {"username": account, "password": PASSWORD})
        return {"Cookie": answer.headers["set-cookie"].partition(";")[0]}

    def configure(self):
        self.admin = self.sign_in("admin")
        users = self.request("GET", "/api/mod/user/database", session=self.admin).json
        users["parameters"]["data-format"]["groups"] = {"multiple": True, "read": True, "write": True}
        self.request("PUT", "/api/mod/user/database", users, self.admin)
        self.request("PUT", "/api/mod/user/database/reset", session=self.admin)
        for scope in SCOPES[1:]:
            self.request("POST", "/api/scope/", {"name": scope, "password_required": True, "scheme": {}}, self.admin)
        self.request("POST", "/api/mod/plugin/", {"module": "oidc", "name": "oidc", "parameters": self.parameters()}, self.admin)
        self.request("POST", "/api/client/", {
            "client_id": "p2p", "confidential": True, "client_secret": CLIENT_SECRET, "scope": [], "authorization_type": ["code"],
            "token_endpoint_auth_method": ["client_secret_basic"], "redirect_uri": ["http://127.0.0.1:8019/callback"],
        }, self.admin)

    def parameters(self):
        key, pem = rsa.generate_private_key(65537, 2048), serialization.Encoding.PEM
        return {
            "iss": self.issuer, "jwt-type": "rsa", "jwt-key-size": "256", "jwks-show": True,
            "key": key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()).decode(),
            "cert": key.public_key().public_bytes(pem, serialization.PublicFormat.SubjectPublicKeyInfo).decode(),
            "access-token-duration": 3600, "refresh-token-duration": 3600, "code-duration": 600, "auth-type-code-enabled": True,
            "pkce-allowed": True, "pkce-required": True, "subject-type": "public", "allowed-scope": SCOPES,
            "email-claim": "on-demand", "email-claim-scope": ["email"],
            "claims": [{"name": claim, "user-property": field, "type": "string", "on-demand": False, "mandatory": False,
                        "scope": [scope]}
                       for claim, field, scope in (("groups", "groups", "groups"), ("preferred_username", "username", "openid"))]}

    def account(self, login, groups):
        """Adds an account, or replaces its groups."""
        user = {"username": login, "email": f"{login}@example.com", "password": PASSWORD, "scope": [*SCOPES, "g_profile"],
                "groups": groups}
        if any(each["username"] == login for each in self.request("GET", "/api/user/", session=self.admin).json):
            self.request("PUT", f"/api/user/{login}", user, self.admin)
        else:
            self.request("POST", "/api/user/", user, self.admin)

    def options(self, _machine):
        return ["--issuer", self.issuer, "--client-id", "p2p", "--client-secret-file", self.folder / "client-secret"]

    def walk(self, url, login):
        """Sends the requests of Glewlwyd's login page: the password, the consent, and the button that continues."""
        session = self.sign_in(login)
        self.request("PUT", "/api/auth/grant/p2p", {"scope": " ".join(SCOPES)}, session)
        return self.request("GET", url.removeprefix(self.url) + "&g_continue", session=session, status=302).headers["location"]
