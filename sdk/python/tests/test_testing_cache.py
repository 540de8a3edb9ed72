"""In the test kit as on a node, a method whose cached results are shared cannot read its caller."""

import pathlib
import sys
import tempfile
import unittest

import fake_node  # noqa: F401 (puts the SDK on the path)
from service_framework import RpcError
from service_framework.testing import ServiceHarness

SOURCE = """
from service_framework import BaseService, context, service_method
class Run(BaseService):
    @service_method
    async def plain(self): return context().caller.user
    @service_method(cache_ttl=0.5)
    def shared(self): return context().caller.user
    @service_method(cache_ttl=60, cache_scope="caller")
    async def mine(self): return context().caller.user
    @service_method(cache_ttl=60, role="admin")
    async def never_cached(self): return context().caller.user
    @service_method(cache_ttl=60)
    async def nested(self): return context().remaining > 0 and await self.proxy[self.service_name].never_cached()
"""


class SharedResults(unittest.TestCase):
    def refused(self, toml: str) -> list[str]:
        found = []
        with tempfile.TemporaryDirectory() as name:
            folder = pathlib.Path(name)
            (folder / "main.py").write_text(SOURCE)
            (folder / "service.toml").write_text(toml)
            with ServiceHarness(folder) as service:
                for method in ("plain", "shared", "mine", "never_cached", "nested"):
                    try:
                        self.assertTrue(service.call(method))
                    except RpcError as error:
                        self.assertIn('set cache_scope = "caller"', error.message)
                        found.append(method)
        return found

    def test_the_declaration_decides(self) -> None:
        self.assertEqual(self.refused(""), ["shared"])

    @unittest.skipIf(sys.version_info < (3, 11), "this Python cannot read TOML")
    def test_service_toml_overrides_it(self) -> None:
        toml = '[methods]\nplain.cache_ttl = "30s"\nshared.cache_ttl = "0s"\nmine.cache_scope = "cluster"\n'
        self.assertEqual(self.refused(toml), ["plain", "mine"])


if __name__ == "__main__":
    unittest.main()
