// title show | set | clear: what people call the cluster, and its accent colour.
#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/changes.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/formats.hpp"
#include "notify/cluster_title.hpp"

namespace p2p {
namespace {

constexpr const char* title_route = "/cluster/title";

std::string title_sentence(const Value& response) {
  const Value &title = response["title"], &color = response["color"];
  return (title.is_null() ? "the cluster has no title" : "the cluster's title is " + cell_text(title)) +
         (color.is_null() ? "" : ", and its colour is " + cell_text(color));
}

Result<int> show_cluster_title(const Invocation& /*args*/, CliContext& cli, NodeSession& session) {
  const Result<Value> title = session.client().get(title_route);
  if (!title) return fail(title.error());
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, *title);
  else if (cli.output != OutputFormat::name)
    cli.terminal.out(title_sentence(*title) + '\n');
  else if (const Value& text = (*title)["title"]; !text.is_null())
    cli.terminal.out(cell_text(text) + '\n');
  return 0;
}

/// Sends a DELETE if `request` is null.
Result<int> change_cluster_title(const Invocation& args, CliContext& cli, NodeSession& session,
                                 const Value& request) {
  const std::string command = full_name(*args.command);
  const auto send = [&](const std::string& target) {
    P2PClient& client = session.client();
    return request.is_null() ? client.remove(target) : client.post(target, request);
  };
  if (args.has("dry-run")) return report_dry_run(cli, send(dry_run_target(title_route)));
  if (auto agreed = confirm(args, cli, session, command); !agreed) return fail(agreed.error());
  session.client().set_timeout(session.timeout());
  const Result<Value> changed = send(title_route);
  if (!changed) return fail(changed.error());
  return report_change(cli, *changed, title_sentence(*changed));
}

Result<int> set_cluster_title(const Invocation& args, CliContext& cli) {
  TitleRequest request;
  if (args.has("TITLE")) request.title = args.text("TITLE");
  if (args.has("color")) request.color = args.text("color");
  // Also checked here, because JSON cannot carry text that is not UTF-8. The node decides what a colour's name means.
  if (auto valid = TitleRequest(request).validate(); !valid) return fail(valid.error());
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  return change_cluster_title(args, cli, **session, to_request(request));
}

Result<int> clear_cluster_title(const Invocation& args, CliContext& cli, NodeSession& session) {
  return change_cluster_title(args, cli, session, Value());
}

}  // namespace

Command title_command() {
  const Command show{.name = "show",
                     .purpose = "show the cluster's title and accent colour",
                     .run = &connected<show_cluster_title>,
                     .option_sets = request_options,
                     .examples = {"p2p_admin title show"},
                     .any_node = true};
  const Command set{
      .name = "set",
      .purpose = "give the cluster a title or an accent colour",
      .run = &set_cluster_title,
      .arguments = {{.name = "TITLE", .purpose = "up to 40 characters"}},
      .options = {{"--color", "COLOR",
                   "#rrggbb in quotes, or red, orange, yellow, green, teal, blue, purple, pink or gray"},
                  dry_run_option},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin title set production --color red", "p2p_admin title set --color '#0f766e'"},
      .description =
          "The dashboard, confirmations and notifications show the title, so that nobody mistakes one "
          "cluster "
          "for another. The dashboard also uses the colour.\n"
          "What you omit keeps its value, and an empty value removes it. Requires the admin role."};
  const Command clear{.name = "clear",
                      .purpose = "remove the cluster's title and accent colour",
                      .run = &connected<clear_cluster_title>,
                      .options = {dry_run_option},
                      .option_sets = request_options | confirmation_options,
                      .examples = {"p2p_admin title clear"}};
  return {.name = "title",
          .purpose = "manage the cluster's title, such as \"production\" (show, set, clear)",
          .examples = {"p2p_admin title set production --color red"},
          .subcommands = {show, set, clear}};
}

}  // namespace p2p
