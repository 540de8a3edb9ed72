// store ls | get | rm.
#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/lists.hpp"

namespace p2p {
namespace {

constexpr Column store_columns[] = {{"SERVICE", "service"},
                                    {"KEYS", "keys"},
                                    {"SIZE", "bytes", Cell::bytes},
                                    {"STATUS", "status", Cell::state},
                                    {"LIMIT", "max_bytes", Cell::bytes},
                                    {"USED", "used_percent", Cell::percent}};
constexpr Column store_key_columns[] = {
    {"KEY", "key"}, {"VERSION", "version"}, {"SIZE", "bytes", Cell::bytes}};
constexpr ListLayout store_list{
    "stores",      "store ls",
    store_columns, [](const Value& all) { return quantity(all["stores"].size(), "store"); },
    nullptr,       false};
constexpr ListLayout store_key_list{
    "entries",         "store ls",
    store_key_columns, [](const Value& all) { return quantity(all["entries"].size(), "key"); },
    nullptr,           false};

QueryBuilder store_target(const Invocation& args, const std::string& suffix, std::string_view parameter) {
  QueryBuilder target(args.has("SERVICE") ? "/stores/" + percent_encoded(args.text("SERVICE")) + suffix
                                          : "/stores");
  if (args.has("KEY")) target.add(parameter, args.text("KEY"));
  return target;
}

Result<Value> fetch_store_pages(P2PClient& client, const QueryBuilder& target) {
  Array entries;
  std::string after;
  while (true) {
    Result<Value> page = client.get(QueryBuilder(target).add("after", after).text());
    if (!page) return page;
    const Value& rows = (*page)["entries"];
    for (std::size_t i = 0; i < rows.size(); ++i) entries.push_back(rows[i]);
    const std::string next = string_or_empty((*page)["next"]);
    if (next.empty()) {
      page->set("entries", std::move(entries));
      return page;
    }
    if (next <= after)
      return fail(Errc::node_unreachable, client.address() + ": the pages of the store do not advance");
    after = next;
  }
}

/// Asks for everything first, which shows a small store at one moment, and is all that earlier releases understand.
Result<Value> fetch_store(P2PClient& client, const QueryBuilder& target) {
  Result<Value> all = client.get(target.text());
  if (all || all.error().detail()["reason"] != Value("needs_paging")) return all;
  return fetch_store_pages(client, target);
}

Result<int> list_store(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<Value> document = fetch_store(session.client(), store_target(args, "", "prefix"));
  if (!document) return fail(document.error());
  print_list(cli, args.has("SERVICE") ? store_key_list : store_list, *document);
  return 0;
}

Result<int> read_store(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<Value> document = fetch_store(session.client(), store_target(args, "/values", "key"));
  if (!document) return fail(document.error());
  const Value& entries = (*document)["entries"];
  Object values;
  for (std::size_t i = 0; i < entries.size(); ++i)
    values.push_back({string_or_empty(entries[i]["key"]), entries[i]["value"]});
  print_document(cli.terminal, cli.output, args.has("KEY") ? entries[0]["value"] : Value(std::move(values)));
  return 0;
}

Result<int> remove_from_store(const Invocation& args, CliContext& cli, NodeSession& session) {
  if (args.has("dry-run"))
    return report_dry_run(cli, session.client().remove(dry_run_target(store_target(args, "", "key").text())));
  const std::string store = "the store of " + cell_text(Value(args.text("SERVICE")));
  if (!args.has("KEY"))
    if (auto agreed = confirm_risk(args, cli, session.client(), "all keys will be removed from " + store);
        !agreed)
      return fail(agreed.error());
  session.client().set_timeout(session.timeout());
  const Result<Value> removed = session.client().remove(store_target(args, "", "key").text());
  if (!removed) return fail(removed.error());
  if (cli.output == OutputFormat::table)
    cli.terminal.out("keys removed from " + store + ": " + cell_text((*removed)["removed"]) + '\n');
  else
    print_document(cli.terminal, cli.output, *removed);
  return 0;
}

}  // namespace

Command store_command() {
  const Argument service{.name = "SERVICE", .purpose = "the name of the service's folder", .required = true};
  const Argument key{.name = "KEY",
                     .purpose = "the key (after -- if it begins with a dash); without it, all keys"};
  const Command ls{.name = "ls",
                   .purpose = "list the stores, or the keys of one",
                   .run = &connected<list_store>,
                   .arguments = {{.name = "SERVICE", .purpose = service.purpose},
                                 {.name = "KEY", .purpose = "only keys that begin with this text"}},
                   .option_sets = request_options,
                   .examples = {"p2p_admin store ls", "p2p_admin store ls alerts"},
                   .prints_list = true};
  const Command get{.name = "get",
                    .purpose = "print the value of a key, or of all keys",
                    .run = &connected<read_store>,
                    .arguments = {service, key},
                    .option_sets = request_options,
                    .examples = {"p2p_admin store get alerts sent"}};
  const Command rm{.name = "rm",
                   .purpose = "remove a key, or all keys",
                   .run = &connected<remove_from_store>,
                   .arguments = {service, key},
                   .options = {dry_run_option},
                   .option_sets = request_options | confirmation_options,
                   .examples = {"p2p_admin store rm alerts sent", "p2p_admin store rm alerts --yes"}};
  return {.name = "store",
          .purpose = "inspect what services have stored (ls, get, rm)",
          .examples = {"p2p_admin store ls alerts"},
          .subcommands = {ls, get, rm}};
}

}  // namespace p2p
