#include "cli/not_found_hints.hpp"

#include <algorithm>

#include "bridge/node_selector.hpp"
#include "cli/lists.hpp"
#include "cli/problem_texts.hpp"
#include "cli/suggestions.hpp"

namespace p2p {
namespace {

Value rows_of(P2PClient& client, const ListLayout& layout, const std::string& target) {
  const Result<Value> all = fetch_list(client, QueryBuilder(target), layout);
  return all ? (*all)[layout.member] : Value::array();
}

Error with_similar_names(const ListLayout& layout, const Value& rows, const std::string& what,
                         const std::string& name, const Error& error) {
  std::vector<std::string> known;
  for (const Value& row : rows.as_array()) known.push_back(row_name(layout, row));
  return Error(error.code(), "no " + what + ' ' + name, error.detail())
      .with("hint", suggest(name, std::move(known), "p2p_admin " + std::string(layout.command)));
}

}  // namespace

Error with_node_hint(P2PClient& client, const std::string& name, Error error) {
  if (error.code() != Errc::node_not_found) return error;
  return with_similar_names(node_list, rows_of(client, node_list, "/cluster/nodes"), "node", name, error);
}

std::vector<std::string> named_nodes(const Invocation& args) {
  std::vector<std::string> names = args.all("node");
  std::erase_if(names, [](const std::string& name) {
    return name.starts_with('!') || name.find_first_of("*?[") != name.npos;
  });
  return names;
}

Error with_service_hint(P2PClient& client, const std::string& name, Error error) {
  if (error.code() != Errc::service_not_found) return error;
  const Value rows = rows_of(client, service_list, "/services");
  for (const Value& row : rows.as_array())
    if (row_name(service_list, row) == name) {
      const std::string coord = coord_option_for(client, row["nodes"]);
      return Error(error.code(), "service " + name + " is not on this node", error.detail())
          .with("hint",
                "it is on " + cell_text(Cell::text, row["nodes"], {}) + (coord.empty() ? "" : ":" + coord));
    }
  return with_similar_names(service_list, rows, "service", name, error);
}

std::string coord_option_for(P2PClient& client, const Value& nodes) {
  const Result<Value> known = client.get("/cluster/nodes");
  return known ? coord_option((*known)["nodes"], nodes) : std::string();
}

}  // namespace p2p
