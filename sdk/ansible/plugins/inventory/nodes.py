"""Lists the machines of a cluster as Ansible's inventory."""

from __future__ import annotations

DOCUMENTATION = """
name: nodes
short_description: The machines of a p2p_admin cluster
description:
  - Lists all machines of a cluster, including those that are off, and connects to them with p2p_admin.cluster.node.
  - The name of the file must be p2p.yml or p2p.yaml, or end with .p2p.yml or .p2p.yaml.
  - Creates the groups role_ROLE, status_STATUS, label_KEY_VALUE and tag_KEY_VALUE.
  - Sets the variables p2p_node, p2p_role, p2p_status, p2p_address, p2p_version, p2p_labels, p2p_tags, p2p_services,
    p2p_facts and p2p_stale_facts.
  - Machines choose their own tags and facts. Only administrators can set labels.
author: The p2p_admin authors
extends_documentation_fragment: [ansible.builtin.constructed]
options:
  plugin:
    description: The name of this plugin.
    required: true
    choices: [p2p_admin.cluster.nodes]
  context:
    description: The saved context of the cluster. The default is that of the command line.
    type: str
  coord:
    description: The coordinator's address, as HOST:PORT. The default is that of the command line.
    type: str
  allow_protected:
    description: Allows tasks in a context that was added with C(--protected).
    type: bool
    default: false
  select:
    description:
      - Lists only the machines that match all of these selectors, which work as they do on the command line.
      - The keys are node, role, label, tag, where, service and status. Each value is a string or a list of strings.
    type: dict
    default: {}
  facts:
    description: Globs for the facts in p2p_facts. A glob that starts with C(!) excludes facts. An empty list fetches none.
    type: list
    elements: str
    default: ["*", "!packages.*"]
"""

EXAMPLES = """
# p2p.yml
plugin: p2p_admin.cluster.nodes
context: prod
select:
  role: worker
keyed_groups:
  - key: p2p_facts['os.id']
    prefix: os
groups:
  webservers: p2p_labels.team | default('') == 'shop'
compose:
  cores: p2p_facts['cpu.count']
"""

import os
import warnings

from ansible.errors import AnsibleParserError
from ansible.plugins.inventory import BaseInventoryPlugin, Constructable
from ansible.plugins.loader import connection_loader

from ..plugin_utils import host_names, p2p_client
from ..plugin_utils.p2p_client.selection import Selection

try:
    from ansible.utils.unsafe_proxy import wrap_var as never_a_template
except ImportError:   # since ansible-core 2.19, text is a template only if it is marked as one
    def never_a_template(value):
        return value

CONNECTION = "p2p_admin.cluster.node"
SELECTORS = ("node", "role", "label", "tag", "where", "service", "status")


class InventoryModule(BaseInventoryPlugin, Constructable):
    NAME = "p2p_admin.cluster.nodes"

    def verify_file(self, path):
        return super().verify_file(path) and f".{os.path.basename(path)}".endswith((".p2p.yml", ".p2p.yaml"))

    def parse(self, inventory, loader, path, cache=True):
        super().parse(inventory, loader, path, cache)
        self._check_options(self._read_config_data(path))
        nodes, facts, connection = self._ask_cluster()
        for message in host_names.collisions(nodes):
            if self.get_option("strict"):
                raise AnsibleParserError(message)
            self.display.warning(message)
        groups, prefixes = self._own_groups()
        for node in nodes:
            host = host_names.host_name(node.id, groups, prefixes)
            self._add(host, node, {**_variables(node, facts.get(node.id)), **connection})
        # Workers inherit what is loaded now. Otherwise each task would compile the plugin and parse its options again.
        connection_loader.get(CONNECTION, class_only=True)

    def _check_options(self, written):
        """A misspelt or empty selector would select every machine."""
        for name in written:
            if not self.has_option(name):
                raise AnsibleParserError(f"{name}: unknown option; see `ansible-doc -t inventory {self.NAME}`")
        if "select" in written and not written["select"]:
            raise AnsibleParserError("select: is empty; to list all machines, leave it out")
        for name, value in (self.get_option("select") or {}).items():
            if name not in SELECTORS:
                raise AnsibleParserError(f"select: unknown selector {name}; use {', '.join(SELECTORS)}")
            if not value or not all(item and isinstance(item, str) for item in (value if isinstance(value, list) else [value])):
                raise AnsibleParserError(f"select: {name} must be a string or a list of strings, and not empty")

    def _ask_cluster(self):
        """The machines, their facts by node id, and the variables that lead the connection to the same cluster."""
        coord, context, keys = (self.get_option(name) for name in ("coord", "context", "facts"))
        selectors = self.get_option("select") or {}
        try:
            with warnings.catch_warnings(record=True) as caught, p2p_client.Cluster(coord, context=context) as cluster:
                warnings.simplefilter("always", p2p_client.ClusterWarning)
                nodes = cluster.nodes(**selectors)
                facts = {row.node: row for row in cluster.facts(keys, **selectors)} if keys and nodes else {}
                self._check_terms(cluster, Selection(selectors))
        except p2p_client.P2PError as error:
            raise AnsibleParserError(f"the machines of the cluster cannot be listed: {error}") from None
        for warning in caught:
            self.display.warning(str(warning.message))
        for row in facts.values():
            if row.error:
                self.display.warning(f"{row.node}: p2p_facts is empty: {row.error}")
        if not coord and not os.environ.get("P2P_COORD"):
            context = cluster.context   # even if someone changes the current context during the run
        connection = {"ansible_connection": CONNECTION, "p2p_coord": coord, "p2p_context": context,
                      "p2p_allow_protected": self.get_option("allow_protected")}
        return nodes, facts, {name: value for name, value in connection.items() if value}

    def _check_terms(self, cluster, selection):
        """A misspelt exclusion would let a playbook change the machine that it should spare."""
        for name in ("node", "label", "tag"):
            for term in selection.terms(name):
                if cluster.nodes(**{name: term.removeprefix("!")}):
                    continue
                if term.startswith("!"):
                    raise AnsibleParserError(f"select: {name} '{term}' matches no machine, so it excludes nothing; "
                                             "correct it or leave it out")
                self.display.warning(f"select: {name} '{term}' matches no machine")

    def _own_groups(self):
        """The names of the groups that the user has defined so far, and the prefixes of the keyed groups."""
        keyed = [entry for entry in self.get_option("keyed_groups") or () if isinstance(entry, dict)]
        names = [*self.inventory.groups, *(self.get_option("groups") or ()), *(entry.get("parent_group", "") for entry in keyed)]
        return names, [f"{entry['prefix']}{entry.get('separator', '_')}" for entry in keyed if entry.get("prefix")]

    def _add(self, host, node, variables):
        if host != node.id:
            self.display.warning(f"{node.id}: this name has another meaning in Ansible, so the host is named {host}")
        self.inventory.add_host(host)
        for name, value in variables.items():
            self.inventory.set_variable(host, name, value)
        for group, _ in host_names.groups_of(node):
            self.inventory.add_host(host, group=self.inventory.add_group(group))
        strict = self.get_option("strict")
        self._set_composite_vars(self.get_option("compose"), variables, host, strict=strict)
        self._add_host_to_composed_groups(self.get_option("groups"), variables, host, strict=strict)
        self._add_host_to_keyed_groups(self.get_option("keyed_groups"), variables, host, strict=strict)


def _variables(node, facts):
    """Most of this is text that the machine has chosen. As a template, it could run commands on the control node."""
    values = {"p2p_node": node.id, "p2p_role": node.role, "p2p_status": node.status, "p2p_address": node.address,
              "p2p_version": node.version, "p2p_labels": node.labels, "p2p_tags": node.tags, "p2p_services": node.services,
              "p2p_facts": facts.facts if facts else {}, "p2p_stale_facts": sorted(facts.stale) if facts else []}
    return {name: never_a_template(value) for name, value in values.items()}
