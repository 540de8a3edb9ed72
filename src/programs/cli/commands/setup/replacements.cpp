#include "cli/commands/setup/replacements.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/text/lower_case.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace {

std::vector<const SshHost*> hosts_of_node(const Value& node, const std::vector<SshHost>& hosts) {
  const std::string id = string_or_empty(node["node_id"]),
                    hostname = lower_case(string_or_empty(node["hostname"]));
  std::vector<const SshHost*> by_name, by_address;
  for (const SshHost& host : hosts) {
    if (host.name == id || host.name.starts_with(id + '.') || host.name == hostname) by_name.push_back(&host);
    if (host.name == string_or_empty(node["address"])) by_address.push_back(&host);
  }
  return by_name.empty() ? by_address : by_name;
}

}  // namespace

Result<Replacements> match_replacements(const std::vector<std::string>& names,
                                        const std::vector<SshHost>& hosts, const Array& nodes) {
  Replacements found;
  for (const std::string& name : names) {
    const auto node = std::ranges::find(nodes, Value(name), [](const Value& row) { return row["node_id"]; });
    if (node == nodes.end())
      return fail(
          Errc::node_not_found, "--replace: no machine is named " + name,
          Value{{"hint", "check the name with 'p2p_admin nodes'; a new machine joins without --replace"}});
    if ((*node)["role"] == Value("coordinator"))
      return fail(Errc::conflict, "--replace: " + name + " is a coordinator, which a worker cannot replace",
                  Value{{"hint", "p2p_admin token join --coordinator --replace " + name}});
    const std::vector<const SshHost*> fitting =
        names.size() == 1 && hosts.size() == 1 ? std::vector{&hosts.front()} : hosts_of_node(*node, hosts);
    if (fitting.size() != 1 || !found.emplace(fitting.front()->text, *node).second)
      return fail(
          Errc::invalid_params,
          fmt::format("--replace: cannot tell which host replaces {}; exactly one must have its name or "
                      "address, and replace no other machine",
                      name),
          Value{{"hint", "replace it by itself: p2p_admin setup worker --ssh HOST --replace " + name}});
  }
  return found;
}

}  // namespace p2p
