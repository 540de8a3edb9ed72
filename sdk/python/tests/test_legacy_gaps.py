"""Warnings for services that use parts of the first implementation that p2p_admin lacks."""

import json
import unittest

from fake_node import TIMEOUT, FakeNode

SERVICE = """from layers.service import BaseService, service_method, get_global_service_manager
class Run(BaseService):
    @service_method(public=True)
    async def work(self, name="x"):
        {}
"""
GAPS = {
    'self.context.get_shared("network")': "cluster.nodes",
    'self.context.get_shared("service_layer")': "/rpc/SERVICE/METHOD",
    'self.context.get_shared("storage_manager")': "self.data_dir",
    'self.context.get_shared("cache", None)': "cache_ttl",
    'self.context.get_shared("log_handler")': "self.logger",
    'self.context.get_shared("prices")': "own process",
    'self.context.set_shared("stock", 1)': "other services do not see",
    'getattr(self.context.config, "bind_address", "")': "[config]",
    "self.context.register_method(name, print)": "@service_method",
    'hasattr(self, "_service_manager")': "read_services",
    "get_global_service_manager()": "read_services",
    "self.context = None": "remove the line",
    "self.proxy.system.coordinator.get_config()": "[config]",
    "self.proxy.log_collector.get_logs()": "read_log",
    "from layers.network import NodeInfo, Other": "cluster.nodes",
    "from layers.service import get_method_registry": "self.proxy",
    '@name.get("/page")\n        def page(): pass': "folder ui",
}


def source(*lines):
    return SERVICE.format("\n        ".join(lines))


class Gaps(unittest.TestCase):
    def described(self, text, **files):
        node = FakeNode(text, **files)
        self.addCleanup(node.close)
        return json.loads(node.run("--describe", str(node.service)).communicate(timeout=TIMEOUT)[0])

    def test_each_gap_is_described_once_with_its_replacement(self):
        found = self.described(source(*GAPS, *GAPS))["source_warnings"]
        self.assertEqual(len(found), len(GAPS), found)
        for gap, advice in zip(found, GAPS.values()):
            self.assertIn(advice, gap["message"])

    def test_only_imported_files_count(self):
        files = {"late": "\ufeff\r\nimport layers.cache, main", "unused": "import layers.network", "broken": "("}
        found = self.described(source("import late, broken"), **files)["source_warnings"]
        self.assertEqual([(gap["file"], gap["line"]) for gap in found], [("late.py", 2)])

    def test_what_works_gets_no_warning(self):
        text = source(
            '# self.context.get_shared("network")',
            'self.context.set_shared("n", self.context.get_shared("n", 0) + 1)',
            "self._start_time = self.context.config.node_id",
            "return [self._start_time, vars(self.context.config), self.context.config]",
        )
        self.assertEqual(self.described(text)["source_warnings"], [])
        with FakeNode(text) as node:
            node.start(port=1)
            self.assertEqual(node.invoke("work"), ["web-1", *[{"node_id": "web-1", "coordinator_mode": False, "port": 1}] * 2])
            self.assertEqual(node.lines(), [])

    def test_the_log_has_each_gap_once_also_with_a_computed_name(self):
        text = source("it = self.context", 'return [it.get_shared("network"), it.get_shared(name, 7), hasattr(it.config, name)]')
        with FakeNode(text) as node:
            node.start()
            for _ in range(2):
                self.assertEqual(node.invoke("work"), [None, 7, False])
            subjects = [line.partition(": p2p_admin lacks")[0] for line in node.lines()]
        self.assertEqual(subjects, ['main.py:6: get_shared("network")', 'get_shared("x")', "self.context.config.x"])

    def test_a_failed_import_names_the_replacement(self):
        for line, advice in [("import layers.network", "cluster.nodes"), ("from layers import cache", "cache_ttl"),
                             ("from layers.service import ServiceManager", "read_services")]:
            self.assertIn(advice, self.described(line)["error"])
