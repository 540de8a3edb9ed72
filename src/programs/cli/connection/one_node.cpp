#include "cli/connection/one_node.hpp"

#include "cli/output/cells.hpp"
#include "cli/output/lists.hpp"
#include "client/query_builder.hpp"
#include "fleet/broadcast.hpp"

namespace p2p {

Result<std::string> one_live_node(P2PClient& client, const std::string& name) {
  const Result<Value> list = fetch_list(client, QueryBuilder("/cluster/nodes").add("node", name), node_list);
  if (!list) return fail(list.error());
  Array rows = (*list)["nodes"].as_array();
  const auto has_other_id = [&](const Value& row) { return row["node_id"] != Value(name); };
  if (!std::ranges::all_of(rows, has_other_id)) std::erase_if(rows, has_other_id);
  std::vector<std::string> ids;
  ids.reserve(rows.size());
  for (const Value& row : rows) ids.push_back(cell_text(row["node_id"]));
  if (ids.empty())
    return fail(
        Error(Errc::node_not_found, "no node " + name).with("hint", "list the nodes: p2p_admin nodes"));
  if (ids.size() > 1)
    return fail(Errc::invalid_params, name + " matches several nodes; name one of them: " + names_text(ids));
  if (is_off(rows.front()))
    return fail(Errc::node_unreachable,
                ids.front() + ": the machine is off or unreachable; check its status with: p2p_admin nodes");
  return ids.front();
}

Result<std::string> one_live_node(const Invocation& args, P2PClient& client) {
  if (args.all("node").size() > 1)
    return fail(Errc::invalid_params, full_name(*args.command) + ": acts on one machine; give its name once");
  return one_live_node(client, args.text("node"));
}

}  // namespace p2p
