// endpoints [SERVICE].
#include "cli/command_line/invocation.hpp"
#include "cli/output/lists.hpp"

namespace p2p {
namespace {

constexpr Column endpoint_columns[] = {{"SERVICE", "service"},
                                       {"NODE", "node"},
                                       {"ADDRESS", "address"},
                                       {"PORT", "port"},
                                       {"PROTOCOL", "protocol", Cell::text, true},
                                       {"RELAY", "relay"},
                                       {"LISTED", "listed"},
                                       {.title = "REASON", .member = "note", .hides_if_empty = true}};
constexpr ListLayout endpoint_layout{
    .member = "endpoints",
    .command = "endpoints",
    .columns = endpoint_columns,
    .summary = [](const Value& all) { return quantity(all["endpoints"].size(), "endpoint"); },
    .paged = false};

Result<int> show_endpoints(const Invocation& args, CliContext& cli, NodeSession& session) {
  const bool prints_file = args.has("output") && !parse_output_format(args.text("output"));
  QueryBuilder target("/endpoints");
  if (args.has("SERVICE")) target.add("service", args.text("SERVICE"));
  if (prints_file) target.add("format", args.text("output"));
  const Result<Value> document = session.client().get(target.text());
  if (!document) return fail(document.error());
  if (prints_file)
    cli.terminal.out(escape_control_in_lines(string_or_empty((*document)["text"])));
  else
    print_list(cli, endpoint_layout, *document);
  return 0;
}

}  // namespace

Command endpoints_command() {
  return {
      .name = "endpoints",
      .purpose = "list the addresses of programs, also as proxy configuration",
      .run = &connected<show_endpoints>,
      .arguments = {{.name = "SERVICE", .purpose = "only this program", .value_kind = ValueKind::service}},
      .options = {{.names = "-o,--output",
                   .value = "FORMAT",
                   .purpose = "a list format such as json or csv, or nginx, traefik, haproxy or prometheus",
                   .choices = "table|wide|json|yaml|ndjson|name|csv|nginx|traefik|haproxy|prometheus"}},
      .option_sets = request_options,
      .examples = {"p2p_admin endpoints", "p2p_admin endpoints shop -o nginx"},
      .any_node = true,
      .prints_list = true};
}

}  // namespace p2p
