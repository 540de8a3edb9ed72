// user add | ls | rm: who may use the cluster.
#include <algorithm>

#include <fmt/format.h>

#include "base/units.hpp"
#include "cli/cells.hpp"
#include "cli/changes.hpp"
#include "cli/confirmation.hpp"
#include "cli/coordinator_address.hpp"
#include "cli/lists.hpp"
#include "cli/suggestions.hpp"
#include "cli/verbs/verbs.hpp"

namespace p2p {
namespace {

std::string validity_text(const Value& issued) {
  const Value& seconds = issued["expires_in"];
  if (seconds.kind() == Value::Kind::integer)
    return "valid " + rounded_text(std::chrono::seconds(seconds.as_int()));
  const std::string until = issued["expires"].is_string() ? issued["expires"].as_string() : std::string();
  return until.size() < 16 ? "does not expire"
                           : fmt::format("valid until {} {} UTC", until.substr(0, 10), until.substr(11, 5));
}

/// Names similar users when there is none with this name.
Error with_user_hint(P2PClient& client, const std::string& name, Error error) {
  if (error.code() != Errc::not_found) return error;
  std::vector<std::string> known;
  if (const Result<Value> users = client.get("/admin/users"); users && (*users)["users"].is_array())
    for (const Value& user : (*users)["users"].as_array()) known.push_back(cell_text(user["name"]));
  return Error(error.code(), "no user " + name, error.detail())
      .with("hint", suggest(name, std::move(known), "p2p_admin user ls"));
}

}  // namespace

Result<int> add_user(const Invocation& args, CliContext& cli) {
  Value request{{"name", args.text("NAME")}};
  if (args.has("role")) request.set("role", args.text("role"));
  if (args.has("api-key")) request.set("api_key", true);
  if (args.has("ttl")) {
    const auto ttl = args.duration("ttl", {});
    if (!ttl) return fail(ttl.error());
    request.set("ttl_seconds", std::max<std::int64_t>(1, ttl->count() / 1000));
  }
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  P2PClient& client = (*session)->client();
  const Result<Value> issued = client.post("/admin/users", request);
  if (!issued) return fail(issued.error());
  if (is_machine_readable(cli.output)) {
    print_document(cli.terminal, cli.output, *issued);
    return 0;
  }
  const std::string who =
      fmt::format("{}, role {}", cell_text((*issued)["name"]), cell_text((*issued)["role"]));
  if ((*issued)["unreachable"].size() > 0)
    cli.terminal.err(cell_text((*issued)["name"]) + " was added" + confirmation_text(*issued) + '\n');
  if (args.has("api-key")) {
    cli.terminal.out(cell_text((*issued)["api_key"]) + '\n');
    cli.terminal.note(fmt::format("API key of {}; {}; it is not shown again\n", who, validity_text(*issued)));
    return 0;
  }
  cli.terminal.out(fmt::format("p2p_admin login {} --claim {}\n", coordinator_address(client),
                               cell_text((*issued)["claim"])));
  cli.terminal.note(fmt::format("for {}; can be used once, {}\n", who, validity_text(*issued)));
  return 0;
}

Result<int> list_users(const Invocation& args, CliContext& cli) {
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  const Result<Value> document = fetch_list((*session)->client(), QueryBuilder("/admin/users"), user_list);
  if (!document) return fail(document.error());
  print_list(cli, user_list, *document);
  return 0;
}

Result<int> remove_user(const Invocation& args, CliContext& cli) {
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  const std::string name = args.text("NAME");
  if (auto agreed = confirm(args, cli, **session, "user rm " + name); !agreed) return fail(agreed.error());
  P2PClient& client = (*session)->client();
  const Result<Value> removed = client.remove("/admin/users/" + percent_encoded(name));
  if (!removed) return fail(with_user_hint(client, name, removed.error()));
  return report_change(cli, *removed, name + " has no access any more");
}

}  // namespace p2p
