// health: checks a node, for probes. The exit code is the result.
#include <fmt/format.h>

#include "cli/command_line/invocation.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"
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

Result<int> check_health(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<Health> health =
      args.has("ready") ? ready_health(session) : healthy(session, args.has("verbose") || args.has("output"));
  if (!health && session.client().cancelled()) return fail(health.error());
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
                       .purpose = "check that the node is ready for calls, not only that it responds"}},
          .option_sets = request_options,
          .examples = {"p2p_admin health --timeout 2s", "p2p_admin health --ready -v"},
          .description =
              "Prints nothing by default. Exits with status 0 if the node is healthy, and with status 3 "
              "otherwise. -v prints the reason, and -o json prints the result as JSON.",
          .is_about_its_node = true};
}

}  // namespace p2p
