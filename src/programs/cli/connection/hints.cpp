#include "cli/connection/hints.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "bridge/node_selector.hpp"
#include "cli/command_line/suggestions.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/lists.hpp"
#include "model/method_path.hpp"
#include "pki/certificate_identity.hpp"
#include "service_layer/status/problem_texts.hpp"

namespace p2p {
namespace {

std::string dotted(const MethodPath& path) {
  return std::string(path.service) + '.' + std::string(path.method);
}

std::vector<std::string> names_of(const Value& document, bool services) {
  std::vector<std::string> names;
  for (const Value& row : document["methods"].as_array())
    names.push_back(cell_text(Cell::method, row[services ? "service" : "method"], {}));
  return names;
}

/// Whether any node has the service, running or stopped.
bool service_exists(P2PClient& client, const std::string& service) {
  const Result<Value> services = fetch_list(client, QueryBuilder("/services"), service_list);
  return services && std::ranges::any_of((*services)["services"].as_array(),
                                         [&](const Value& row) { return row["name"] == Value(service); });
}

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
  return as_unknown_node(client, name, std::move(error));
}

Error as_unknown_node(P2PClient& client, const std::string& name, Error error) {
  const Value rows = rows_of(client, node_list, "/cluster/nodes");
  const auto has_name = [&](const Value& row) { return row["node_id"] == Value(name); };
  if (std::ranges::any_of(rows.as_array(), has_name)) return error;
  return with_similar_names(node_list, rows, "node", name, error);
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
          .with("hint", "it is on " + cell_text(row["nodes"]) + (coord.empty() ? "" : ":" + coord));
    }
  return with_similar_names(service_list, rows, "service", name, error);
}

std::string coord_option_for(P2PClient& client, const Value& nodes) {
  const Result<Value> known = fetch_list(client, QueryBuilder("/cluster/nodes"), node_list);
  return known ? coord_option((*known)["nodes"], nodes) : std::string();
}

Error with_method_hint(P2PClient& client, const std::string& method, Error error) {
  const Result<MethodPath> path = MethodPath::parse(method);
  const bool no_service = error.code() == Errc::service_not_found;
  if (!path || (!no_service && error.code() != Errc::method_not_found)) return error;
  if (const Value& nodes = error.detail()["nodes"]; nodes.size() > 0) {  // the nodes that have the method
    const std::string id = cell_text(nodes[0]["node_id"]);
    const std::string more = nodes.size() == 1 ? "" : fmt::format(" and {} more", nodes.size() - 1);
    const Value& asked = error.detail()["node_id"];
    Error elsewhere(error.code(), error.message() + (asked.is_string() ? " on " + asked.as_string() : ""),
                    error.detail());
    return elsewhere.with(
        "hint", fmt::format("{}{} {} it: --target {}", id, more, more.empty() ? "has" : "have", id));
  }
  if (no_service && service_exists(client, std::string(path->service)))
    return error;  // the error says why the service does not run
  const Result<Value> known = fetch_list(client, QueryBuilder("/methods"), method_list);
  const std::string look_up =
      no_service ? "p2p_admin services" : "p2p_admin methods " + std::string(path->service);
  std::vector<std::string> names = known ? names_of(*known, false) : std::vector<std::string>();
  Error with_hint(error.code(),
                  (no_service ? "no service " + std::string(path->service) : "no method " + dotted(*path)),
                  error.detail());
  with_hint.with("hint", suggest(dotted(*path), std::move(names), look_up));
  return with_hint;
}

Result<void> find_service(P2PClient& client, const std::string& service) {
  const Result<Value> services = fetch_list(client, QueryBuilder("/services"), service_list);
  if (!services) return {};  // this token may not list services
  std::vector<std::string> names;
  for (const Value& row : (*services)["services"].as_array()) names.push_back(cell_text(row["name"]));
  if (std::ranges::find(names, service) != names.end()) return {};
  return fail(Error(Errc::service_not_found, "no service " + service)
                  .with("hint", suggest(service, std::move(names), "p2p_admin services")));
}

std::string coordinator_address(P2PClient& client) {
  const Result<CertificateIdentity> server = CertificateIdentity::parse(client.server_uri());
  if (server && server->role == "coordinator" && !client.server().endpoint.is_loopback())
    return client.address();
  const Result<Value> nodes = client.get("/cluster/nodes?role=coordinator&status=alive");
  if (!nodes || (*nodes)["nodes"].size() == 0) return "HOST:PORT";
  return cell_text(Cell::address, (*nodes)["nodes"][0], {});
}

}  // namespace p2p
