"""Where the client finds its cluster and its credentials."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

PROJECT = pathlib.Path(__file__).absolute().parents[1]
sys.path.insert(0, str(PROJECT))
from p2p_client import ConfigError, InvalidParams
from p2p_client.address import parse_address
from p2p_client.credentials import ApiKey, Login
from p2p_client.selection import Selection
from p2p_client.settings import find_settings

CONTEXTS = """current = "prod"
[contexts.prod]
coord = "10.0.0.5:8001"
token = "of-prod"
as = "root"
protected = true
[contexts.test]
coord = "10.0.1.5"
token_file = "~/token"
[contexts.mine]
coord = "10.0.2.5:8001"
protected = true
"""


class Settings(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.contexts = self.put(".config/p2p_admin/contexts.toml", CONTEXTS)
        self.put(".config/p2p_admin/logins/mine.toml", f'user = "ann"\ncluster = "c"\nkey = "{"A" * 43}"\n')
        self.token = self.put("token", "\ufeff of-test \r\n")

    def put(self, name, text):
        path = self.home / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(text.encode())
        path.chmod(0o600)
        return path

    def find(self, coord=None, context=None, token=None, ca_file="", **variables):
        return find_settings(coord, context, token, "", ca_file, None, {"HOME": str(self.home), **variables})

    def test_arguments_come_before_variables_and_these_before_the_context(self):
        for given, address, token in (
                ({}, "10.0.0.5:8001", "of-prod"),
                ({"P2P_CONTEXT": "test"}, "10.0.1.5:8001", "of-test"),
                ({"P2P_CONTEXT": "test", "context": "prod", "P2P_COORD": "other"}, "10.0.0.5:8001", "of-prod"),
                ({"P2P_API_TOKEN": ' "given"\r'}, "10.0.0.5:8001", "given"),
                ({"P2P_API_TOKEN": "given", "token": "first", "P2P_COORD": "a", "coord": "b:1"}, "b:1", "first"),
                ({"HOME": ""}, "127.0.0.1:8001", "")):
            found = self.find(**given)
            self.assertEqual((str(found.address), found.token), (address, token), given)

    def test_node_lists_are_read_as_people_save_them_and_are_never_empty(self):
        hosts = self.put("hosts", "\ufeffa \r\n\r\n# c, d\r\nb[1,3] # e\r\n")
        for given in f"@{hosts}", "\ufeffa\r, b[1,3]\r", "a\nb[1,3]\n":
            self.assertEqual(Selection({"node": given}).select(), {"nodes": ["a", "b[1,3]"]})
        for given in f"@{self.put('empty', '# a')}", f"@{self.put('apart', '! a')}", "\ufeff\r\n", "\xa0":
            self.assertRaises(InvalidParams, Selection, {"node": given})
        self.assertEqual(Selection({"status": "alive, off"}).select(), {"status": ["alive", "dead", "left"]})

    def test_a_named_node_never_gets_the_token_of_a_context(self):
        for given in ({"coord": "10.0.0.5:8001"}, {"P2P_COORD": "10.9.9.9"}, {"coord": "10.9.9.9", "context": "prod"}):
            self.assertEqual(self.find(**given).token, "", given)

    def test_a_login_serves_other_nodes_except_those_of_this_machine(self):
        for given in ({"coord": "10.0.2.5"}, {"coord": "10.0.2.6", "P2P_CONTEXT": "mine"}):
            found = self.find(**given)
            self.assertIsInstance(found.credential, Login)
            self.assertTrue(found.context.is_protected)
        self.assertIsNone(self.find("localhost", P2P_CONTEXT="mine").credential)

    def test_secrets_are_in_no_representation(self):
        key = f"p2pk1.{'0' * 12}.{'s' * 43}.{'h' * 43}"
        self.assertIsInstance(self.find(token=key).credential, ApiKey)
        self.assertNotRegex(repr(self.find(token=key)) + repr(self.find()), "sss|of-prod")

    def test_wrong_settings_name_their_cause(self):
        for given, text in (({"context": "prd"}, "no context 'prd'"), ({"token": "a\r\nX: y"}, "not a valid token"),
                            ({"token": ""}, "not a valid token"), ({"coord": ""}, "not a valid address"),
                            ({"token": "p2pk1.cut"}, "incomplete"), ({"P2P_TIMEOUT": "soon"}, "not a duration"),
                            ({"ca_file": "~/none.pem"}, "cannot be read"), ({"ca_file": "~/token"}, "not a certificate")):
            self.assertRaisesRegex(ConfigError, text, self.find, **given)
        self.token.chmod(0o644)
        self.assertRaisesRegex(ConfigError, "other users can read", self.find, context="test")
        self.put(self.contexts, CONTEXTS.replace("protected", "protectd"))
        self.assertRaisesRegex(ConfigError, "unknown key 'protectd'", self.find)

    def test_durations_and_addresses_are_read_as_by_the_command_line(self):
        self.assertEqual([self.find(P2P_TIMEOUT=text).timeout for text in ("", "2", "500ms", "1m30s")], [30, 2, 0.5, 90])
        for text, meant in (("9400", "127.0.0.1:9400"), (":9400", "127.0.0.1:9400"), ("https://db-1:80/", "db-1:80"),
                            ("[::1]:5", "[::1]:5"), ("fd77::1", "[fd77::1]:8001"), ("localhost", "127.0.0.1:8001")):
            self.assertEqual(str(parse_address(text)), meant)
        for text in ("a:0", "a:65536", "a:b", "192.168.001.010", "940000", "a b", "a\r\nX: y", "[::1"):
            self.assertRaises(ConfigError, parse_address, text)

    def test_a_login_says_what_to_install_if_cryptography_is_missing(self):
        program = ("import p2p_client.credentials as c, p2p_client.trust as t\n"
                   "c.Login('ann', 'c', bytes(32)).proof_for(t.Identity(cluster='c'))")
        ran = subprocess.run([sys.executable, "-B", "-E", "-S", "-c", program], cwd=PROJECT, capture_output=True, text=True)
        self.assertRegex(ran.stderr, "ConfigError: the login of ann needs the package cryptography.*python3-cryptography")

    def test_asyncio_is_imported_only_for_the_async_client(self):
        program = "import sys, p2p_client as c; a = 'asyncio' in sys.modules; c.AsyncCluster; print(a, 'asyncio' in sys.modules)"
        self.assertEqual(subprocess.check_output([sys.executable, "-B", "-c", program], cwd=PROJECT), b"False True\n")
