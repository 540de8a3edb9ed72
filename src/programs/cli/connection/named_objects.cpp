#include "cli/connection/named_objects.hpp"

#include <algorithm>
#include <filesystem>

#include "cli/connection/node_session.hpp"

namespace p2p {
namespace {

bool is_absent_or_hidden(const Error& error) {
  const Errc code = error.code();
  return code == Errc::not_found || code == Errc::node_not_found || code == Errc::service_not_found ||
         code == Errc::forbidden;
}

Result<bool> has_row_named(P2PClient& client, const QueryBuilder& list, const char* member,
                           const std::string& name) {
  const Result<Value> document = client.get(list.text());
  if (!document) return fail(document.error());
  const Value& rows = (*document)[member];
  return rows.is_array() &&
         std::ranges::any_of(rows.as_array(), [&](const Value& row) { return row["name"] == Value(name); });
}

Result<bool> look_up_object(P2PClient& client, ValueKind kind, const std::string& name) {
  if (kind == ValueKind::user) return has_row_named(client, QueryBuilder("/admin/users"), "users", name);
  if (kind != ValueKind::node)
    return has_row_named(client, QueryBuilder("/services").add("q", name).add("limit", "1000"), "services",
                         name);
  const Result<Value> node = client.get("/cluster/nodes/" + percent_encoded(name));
  if (!node) return fail(node.error());
  return true;
}

}  // namespace

Result<bool> names_existing_object(const Invocation& args, CliContext& cli) {
  if (args.command->arguments.empty()) return false;
  const Argument& argument = args.command->arguments.front();
  if (!args.has(argument.name)) return false;
  const std::string& name = args.all(argument.name).front();
  const ValueKind kind = argument.value_kind;
  if (std::error_code ignored; kind == ValueKind::folder) return std::filesystem::exists(name, ignored);
  if (kind != ValueKind::node && kind != ValueKind::service && kind != ValueKind::method &&
      kind != ValueKind::user)
    return false;
  const auto session = NodeSession::open_unchecked(args, cli, true);
  if (!session) return fail(session.error());
  const Result<bool> exists = look_up_object((*session)->client(), kind, name);
  if (!exists && is_absent_or_hidden(exists.error())) return false;
  return exists;
}

}  // namespace p2p
