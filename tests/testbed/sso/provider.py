"""A real OpenID Connect provider for tests: npm's oidc-provider on a free loopback port. Skips the test where npm is missing.

    with Provider(machines=[net["ctl"], net["laptop"]]) as idp:     also at the same 127.0.0.1:PORT inside these machines
        idp.account("alice", groups=["ops"])                        alice@example.com, verified; again to change claims
        ctl.run("sso", "set", *idp.options(ctl), "--url", url)      --issuer, --client-id, and the files of a secret and a CA
        address = idp.walk(authorization_url, "alice")              the final redirect address, which is not fetched
        with idp.changed(id_token={"aud": "other"}): ...            settings for a while; idp.set(...) keeps them

Provider(https=True) has its own CA, in `ca_file`. Provider(host="localhost") is another site for a browser than 127.0.0.1.
A browser fills in input[name=login] with the account, and clicks #sign-in or #cancel; it then stays signed in at the provider.
A script in another language changes settings by posting them as JSON to ISSUER/control. DEFAULTS lists them.
"""

import contextlib
import http.client
import http.cookies
import json
import pathlib
import shutil
import socket
import ssl
import subprocess
import tempfile
import urllib.parse

from testbed import TESTS, npm_packages

DEFAULTS = {
    "accounts": {},  # by login: its claims, and `disabled`
    "groups_in": "both",  # or "id_token", which needs conform=False, or "userinfo"
    # A change of these six makes the provider forget its sessions and codes, as replace_keys() does.
    "client_id": "p2p",
    "client_secret": None,  # None: a public client
    "redirect_uris": ["http://127.0.0.1:8019/callback"],  # that address is accepted with any port; add the dashboard's
    "algorithm": "RS256",  # or "ES256"
    "conform": True,  # conformIdTokenClaims: the ID token has only `sub`, and UserInfo the rest
    "signs_userinfo": False,
    # Misbehaviour.
    "refuses_basic": False,  # as for a client that is registered for client_secret_post
    "redirects": None,  # an endpoint, as for fail_once: its responses are 307
    "down": False,  # closes every connection without a response
    "fail_once": None,  # "discovery", "token", "keys" or "userinfo": its next response is 503
    "id_token": {},  # claims to replace in a correctly signed token, e.g. aud, nonce, exp, _claim_names; None removes one
    "userinfo": {},  # the same for UserInfo, e.g. sub
    "forgery": None,  # the token is signed with "none", "HS256" or an "unknown_key", or has "misplaced_padding"
    "clock": 0,  # seconds that are added to the token's times
}


class Provider:
    def __init__(self, machines=(), https=False, host="127.0.0.1", **settings):
        program = npm_packages.install(TESTS / "sso") / "provider.mjs"
        self.settings = {}
        with contextlib.ExitStack() as stack:
            self.folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="p2p-provider-")))
            self.folder.chmod(0o755)
            self.ca_file = make_certificates(self.folder) if https else None
            with listeners(machines) as (self.port, descriptors), open(self.folder / "log", "wb") as log:
                self.issuer = f"{'https' if https else 'http'}://{host}:{self.port}"
                process = subprocess.Popen(["node", program, self.issuer, *map(str, descriptors)], cwd=self.folder,
                                           pass_fds=descriptors, stdin=subprocess.PIPE, stdout=log, stderr=log)
            stack.enter_context(process)
            stack.callback(process.kill)
            self.set(**DEFAULTS | settings)
            self.close = stack.pop_all().close

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def set(self, **settings):
        assert settings.keys() <= DEFAULTS.keys(), settings
        self.settings |= settings
        self.control(settings)

    @contextlib.contextmanager
    def changed(self, **settings):
        before = {name: self.settings[name] for name in settings}
        self.set(**settings)
        try:
            yield
        finally:
            self.set(**before)

    def account(self, login, **claims):
        """Adds an account, or changes its claims; None removes one."""
        accounts = self.settings["accounts"]
        usual = {"sub": f"sub-{login}", "email": f"{login}@example.com", "email_verified": True, "preferred_username": login}
        merged = accounts.get(login, usual) | claims
        self.set(accounts=accounts | {login: {name: value for name, value in merged.items() if value is not None}})

    def replace_keys(self):
        self.control({"replace_keys": True})

    def requests(self):
        """The endpoints that were asked so far, in order."""
        return self.control({})

    def options(self, machine=None):
        """The arguments of `sso set`. The file of the secret belongs to the user of `machine`."""
        words = ["--issuer", self.issuer, "--client-id", self.settings["client_id"]]
        if self.settings["client_secret"]:
            file = self.folder / "client-secret"
            file.touch(0o600)
            file.write_text(self.settings["client_secret"] + "\n")
            if machine is not None:
                shutil.chown(file, machine.user)
            words += ["--client-secret-file", str(file)]
        return words + (["--ca-file", str(self.ca_file)] if self.ca_file else [])

    def walk(self, url, login):
        """Signs in as a browser without cookies would. Returns the first address that is not the provider's."""
        cookies = http.cookies.SimpleCookie()
        for _ in range(10):
            if not url.startswith(self.issuer + "/"):
                return url
            path = url.removeprefix(self.issuer)
            form = urllib.parse.urlencode({"login": login}) if path.startswith("/interaction/") else None
            response, body = self.request(path, form, {"Cookie": "; ".join(f"{c.key}={c.value}" for c in cookies.values())})
            assert response.status in (302, 303), f"{url}: {response.status} {body}"
            for cookie in response.headers.get_all("Set-Cookie", []):
                cookies.load(cookie)
            url = urllib.parse.urljoin(url, response.headers["Location"])
        raise AssertionError(f"too many redirects: {url}")

    def control(self, message):
        try:
            response, body = self.request("/control", json.dumps(message))
        except OSError as error:
            raise AssertionError(f"the provider: {error}\n{(self.folder / 'log').read_text()}") from error
        assert response.status == 200, body
        return json.loads(body)

    def request(self, path, body=None, headers=None):
        host = urllib.parse.urlsplit(self.issuer).netloc
        if self.ca_file:
            connection = http.client.HTTPSConnection(host, timeout=60, context=ssl.create_default_context(cafile=self.ca_file))
        else:
            connection = http.client.HTTPConnection(host, timeout=60)
        with contextlib.closing(connection):
            connection.request("GET" if body is None else "POST", path, body, headers or {})
            response = connection.getresponse()
            return response, response.read().decode()


@contextlib.contextmanager
def listeners(machines):
    """Sockets with one port: on this thread's loopback address, and on that of each machine. Yields the port and descriptors."""
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_server(("127.0.0.1", 0)))]
        address = sockets[0].getsockname()
        for machine in machines:
            from testbed.network.machines import network_of  # its import creates a namespace, which other tests do not need
            with network_of(machine):
                sockets.append(stack.enter_context(socket.create_server(address)))
        yield address[1], [one.fileno() for one in sockets]


def make_certificates(folder):
    """Writes ca.pem, which it returns, and the server's key and certificate as tls.pem."""
    def create(*words):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-days", "30", *words], cwd=folder, capture_output=True, timeout=60, check=True)

    create("-subj", "/CN=Test provider CA", "-keyout", "ca.key", "-out", "ca.pem")
    create("-subj", "/CN=localhost", "-CA", "ca.pem", "-CAkey", "ca.key", "-keyout", "server.key", "-out", "server.pem",
           "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost", "-addext", "basicConstraints=CA:FALSE")
    (folder / "tls.pem").write_text((folder / "server.key").read_text() + (folder / "server.pem").read_text())
    return folder / "ca.pem"
