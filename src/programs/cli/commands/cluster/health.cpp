// health: checks a node, for probes. The exit code is the result.
#include <fmt/format.h>

#include "cli/command_line/invocation.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/connection/one_node.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"
#include "client/query_builder.hpp"
#include "client/response_error.hpp"

namespace p2p {
namespace {

/// The failed checks of /readyz on one line.
std::string failed_checks(std::string_view lines) {
  std::string failed;
  for (; !lines.empty(); lines.remove_prefix(std::min(lines.size(), lines.find('\n') + 1)))
    if (lines.starts_with("[-]")) failed += (failed.empty() ? "" : "; ") + first_line(lines.substr(3));
  return failed;
}

struct Health {
  std::string text;
  Value document;
};

Result<Health> ready_health(NodeSession& session) {
  const Result<ClientResponse> response = session.client().send({.target = "/readyz", .without_token = true});
  if (!response) return fail(response.error());
  if (response->status == 200)
    return Health{session.client().address() + " is ready\n", Value{{"status", "ready"}}};
  if (response->status != 503) return fail(parse_response(*response, session.client().address()).error());
  return fail(Error(Errc::unavailable, session.client().address() + " is not ready")
                  .with("cause", failed_checks(response->body)));
}

/// `with_details`: may need a token, which probes do without.
Result<Health> healthy(NodeSession& session, bool with_details) {
  const Result<Value> document =
      with_details ? session.client().health() : session.client().get("/health", true);
  if (!document) return fail(document.error());
  if ((*document)["status"] != Value("healthy"))
    return fail(Errc::unavailable,
                session.client().address() +
                    " does not report that it is healthy; find the cause with: p2p_admin doctor");
  if (document->find("node_id") == nullptr)  // it tells strangers no more
    return Health{session.client().address() + " is healthy\n", *document};
  const auto word = [&](const char* key) { return cell_text((*document)[key]); };
  return Health{fmt::format("{} on {} is healthy: {}, {}\n", word("node_id"), session.client().address(),
                            word("role"), word("state")),
                *document};
}

/// The list of nodes may be a few seconds old, so the node must also respond. A draining one would refuse a call.
Result<Health> health_of_other_node(const Invocation& args, P2PClient& client) {
  const Result<std::string> node = one_live_node(args, client);
  if (!node) return fail(node.error());
  const Result<Value> row = client.get("/cluster/nodes/" + percent_encoded(*node));
  if (!row) return fail(row.error());
  const std::string state = cell_text((*row)["state"]);
  if (args.has("ready") && state != "ready")
    return fail(Error(Errc::unavailable, *node + " is not ready").with("cause", "it is " + state));
  const Result<Value> asked = client.get(QueryBuilder("/cluster/services").add("node", *node).text());
  if (!asked) return fail(asked.error());
  if (const Value& outcome = (*asked)["nodes"][0]["outcome"]; outcome != Value("ok"))
    return fail(Errc::node_unreachable, *node + " does not respond: " + cell_text(outcome));
  const char* const status = args.has("ready") ? "ready" : "healthy";
  return Health{fmt::format("{} is {}\n", *node, status),
                Value{{"status", status}, {"node_id", *node}, {"state", state}}};
}

Result<Health> fetch_health(const Invocation& args, NodeSession& session) {
  if (args.has("node")) return health_of_other_node(args, session.client());
  if (args.has("ready")) return ready_health(session);
  return healthy(session, args.has("verbose") || args.has("output"));
}

Result<int> check_health(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<Health> health = fetch_health(args, session);
  if (!health && session.client().cancelled()) return fail(health.error());
  // A mistyped name or a missing right says nothing about that node's health.
  if (!health && args.has("node") && exit_code_of(health.error()) != exit_unreachable &&
      health.error().code() != Errc::unavailable && health.error().code() != Errc::timeout)
    return fail(health.error());
  if (is_machine_readable(cli.output)) {
    if (health)
      print_document(cli.terminal, cli.output, health->document);
    else
      print_error(cli.terminal, cli.output, health.error());
    return health ? 0 : exit_unreachable;
  }
  if (args.has("verbose") && health) cli.terminal.out(health->text);
  if (args.has("verbose") && !health) print_error(cli.terminal, OutputFormat::table, health.error());
  return health ? 0 : exit_unreachable;
}

}  // namespace

Command health_command() {
  return {.name = "health",
          .purpose = "check a node's health, for monitoring probes",
          .run = &connected<check_health>,
          .options = {{.names = "--ready",
                       .purpose = "check that the node is ready for calls, not only that it responds"},
                      one_node_option("check this node instead of the connected one")},
          .option_sets = request_options,
          .examples = {"p2p_admin health --timeout 2s", "p2p_admin health --ready -v"},
          .description =
              "Prints nothing by default. Exits with status 0 if the node is healthy, and with status 3 "
              "otherwise. -v prints the reason, and -o json prints the result as JSON.",
          .is_about_its_node = true};
}

}  // namespace p2p
