// context add | ls | use | rm | validate: saved cluster addresses and tokens.
#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "cli/command_line/invocation.hpp"
#include "cli/commands/access/login.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"
#include "cli/output/one_row.hpp"
#include "config/written_path.hpp"
#include "net/addresses/host_port.hpp"

namespace p2p {
namespace {

constexpr Column context_columns[] = {
    {.title = "CONTEXT", .member = "name"},
    {.title = "CURRENT", .member = "current"},
    {.title = "COORD", .member = "coord", .min_width = 20},
    {.title = "TOKEN", .member = "token", .min_width = 20},
    {.title = "PROTECTED", .member = "protected", .drop_order = 1},
    {.title = "AS", .member = "as", .wide = true},
    {.title = "STATE", .member = "state", .cell = Cell::state},
};

std::string context_summary(const Value& document) {
  return quantity(document["contexts"].size(), "context");
}
constexpr ListLayout context_list{"contexts", "context ls", context_columns, &context_summary};

/// Describes the token without showing it. `user`: who is logged in; empty: nobody.
std::string token_words(const SavedContext& context, const std::string& user) {
  if (!context.token.empty()) return fmt::format("(set, {} characters)", context.token.size());
  if (!context.token_file.empty()) return context.token_file;
  return user.empty() ? "none" : "key of " + user;
}

Value row_of(const Contexts& contexts, const SavedContext& context, const ClientEnvironment& environment) {
  const auto login = read_login(environment.config_dir, context.name);
  const std::string user = login && *login ? (*login)->user : std::string();
  Value row{{"name", context.name},
            {"current", context.name == contexts.current ? "yes" : "no"},
            {"coord", context.coord},
            {"token", token_words(context, user)},
            {"protected", context.is_protected ? "yes" : "no"}};
  if (!context.account.empty()) row.set("as", context.account);
  if (!user.empty()) {
    row.set("user", user);
    row.set("cluster", (*login)->cluster_id);
  }
  return row;
}

/// Makes a test call with this context and returns the id of the node.
Result<std::string> test_context(CliContext& cli, const SavedContext& context, const Invocation& args) {
  Result<NodeTarget> target = target_of(context, cli.environment);
  if (!target) return fail(target.error());
  Result<std::unique_ptr<NodeSession>> session = NodeSession::open_at(args, cli, *std::move(target));
  if (!session) return fail(session.error());
  const Result<Value> status = (*session)->client().get("/cluster/status");
  if (!status) return fail(status.error());
  return cell_text((*status)["self_node_id"]);
}

/// Paths are saved as absolute ones, because the context may be used from other directories.
std::string absolute(const std::string& text, const std::string& home) {
  const std::string path = written_path(text, home).value_or(text);
  std::error_code error;
  const auto absolute_path = std::filesystem::absolute(path, error).lexically_normal();
  return path.empty() || error ? path : absolute_path.string();
}

Result<SavedContext> context_from_arguments(const Invocation& args, const std::string& home) {
  SavedContext context;
  context.name = args.text("NAME");
  if (!is_context_name(context.name))
    return fail(Errc::invalid_params, "'" + context.name + "' is not a valid name for a context",
                Value{{"hint", "use 1 to 64 letters, digits, '-', '_' or '.', and do not start with '.'"}});
  context.coord = complete_address(args.text("coord"));
  if (context.coord.empty())
    return fail(Errc::invalid_params, "context add: --coord is missing",
                Value{{"hint", fmt::format("p2p_admin context add {} --coord HOST:PORT", context.name)}});
  context.ca = absolute(args.text("ca"), home);
  context.is_protected = args.has("protected");
  context.account = args.text("as");
  context.token_file = absolute(args.text("token-file"), home);
  if (args.has("token-stdin") && args.has("token-file"))
    return fail(Errc::invalid_params, "--token-stdin and --token-file cannot be combined: use one of them");
  if (args.has("token-stdin")) {
    Result<Secret> token = read_token_file("-");
    if (!token) return fail(token.error());
    context.token = *std::move(token);
  }
  return context;
}

/// Somebody who is logged in may want the login to follow a coordinator that has moved.
Error with_login_hint(Error error, const SavedContext& context, const Contexts& contexts,
                      const ClientEnvironment& environment) {
  if (error.code() != Errc::unauthenticated || !context.token.empty() || !context.token_file.empty())
    return error;
  const auto login = read_login(environment.config_dir, contexts.current);
  if (contexts.current.empty() || !login || !*login) return error;
  return std::move(error.with(
      "hint",
      fmt::format(
          "user {} is logged in with context '{}'; to use that login at this address: p2p_admin login {}",
          (*login)->user, contexts.current, context.coord)));
}

Result<int> add_context(const Invocation& args, CliContext& cli) {
  Result<SavedContext> context = context_from_arguments(args, cli.environment.home);
  if (!context) return fail(context.error());
  Result<Contexts> contexts = read_contexts(cli.environment.config_dir);
  if (!contexts) return fail(contexts.error());
  if (contexts->find(context->name))
    return fail(Errc::conflict, fmt::format("context '{}' already exists", context->name),
                Value{{"hint", "remove it first: p2p_admin context rm " + context->name}});
  // One may be left from a context of this name that was removed by hand.
  if (auto deleted = delete_login(cli.environment, context->name); !deleted) return fail(deleted.error());
  const Result<std::string> node = test_context(cli, *context, args);
  if (!node) return fail(with_login_hint(node.error(), *context, *contexts, cli.environment));
  cli.terminal.note(fmt::format("{} on {} responds\n", *node, context->coord));
  if (contexts->current.empty()) contexts->current = context->name;
  contexts->all.push_back(*std::move(context));
  if (auto written = write_contexts(cli.environment.config_dir, *contexts); !written)
    return fail(written.error());
  return 0;
}

Result<int> list_contexts(const Invocation& args, CliContext& cli) {
  const Result<Contexts> contexts = read_contexts(cli.environment.config_dir);
  if (!contexts) return fail(contexts.error());
  Value rows = Value::array();
  for (const SavedContext& context : contexts->all)
    rows.push_back(row_of(*contexts, context, cli.environment));
  const std::size_t total = rows.size();
  const Value document{{"contexts", std::move(rows)}, {"total", total}};
  if (args.has("NAME")) return show_row(cli, context_list, document, "context", args.text("NAME"));
  print_list(cli, context_list, document);
  return 0;
}

Result<int> use_context(const Invocation& args, CliContext& cli) {
  if (args.has("protected") && args.has("unprotected"))
    return fail(Errc::invalid_params, "--protected and --unprotected cannot be combined: use one of them");
  Result<Contexts> contexts = read_contexts(cli.environment.config_dir);
  if (!contexts) return fail(contexts.error());
  const Result<const SavedContext*> context = contexts->find(args.text("NAME"));
  if (!context) return fail(context.error());
  const Result<std::string> node = test_context(cli, **context, args);
  if (!node) return fail(node.error());
  cli.terminal.note(fmt::format("{} on {} responds\n", *node, (*context)->coord));
  contexts->current = (*context)->name;
  SavedContext& used = *std::ranges::find(contexts->all, contexts->current, &SavedContext::name);
  if (args.has("as")) used.account = args.text("as");
  const bool loses_protection = used.is_protected && args.has("unprotected");
  if (args.has("protected") || loses_protection) used.is_protected = !loses_protection;
  if (auto written = write_contexts(cli.environment.config_dir, *contexts); !written)
    return fail(written.error());
  if (args.has("protected")) cli.terminal.note(protection_notice(used.name));
  if (loses_protection)  // also with --quiet
    cli.terminal.err(fmt::format(
        "context '{}' is no longer protected, so most changes are made without a question\n", used.name));
  return 0;
}

Result<int> remove_context(const Invocation& args, CliContext& cli) {
  Result<Contexts> contexts = read_contexts(cli.environment.config_dir);
  if (!contexts) return fail(contexts.error());
  const Result<const SavedContext*> context = contexts->find(args.text("NAME"));
  if (!context) return fail(context.error());
  const std::string name = (*context)->name;
  if (const auto login = read_login(cli.environment.config_dir, name); login && *login)
    return fail(
        Errc::conflict,
        fmt::format("user {} is logged in with context '{}', and removing the context would delete that "
                    "user's private key",
                    (*login)->user, name),
        Value{
            {"hint", "log out to remove both the context and the key: p2p_admin logout --context " + name}});
  contexts->remove(name);
  if (auto written = write_contexts(cli.environment.config_dir, *contexts); !written)
    return fail(written.error());
  if (auto deleted = delete_login(cli.environment, name); !deleted) return fail(deleted.error());
  return 0;
}

Result<int> validate_contexts(const Invocation& args, CliContext& cli) {
  const Result<Contexts> contexts = read_contexts(cli.environment.config_dir);
  if (!contexts) return fail(contexts.error());
  Value rows = Value::array();
  int code = 0;
  for (const SavedContext& context : contexts->all) {
    if (args.has("NAME") && context.name != args.text("NAME")) continue;
    const Result<std::string> node = test_context(cli, context, args);
    if (!node && node.error().code() == Errc::cancelled) return fail(node.error());
    Value row = row_of(*contexts, context, cli.environment);
    row.set("state", node ? "ok" : "failed");
    if (node)
      row.set("node_id", *node);
    else
      row.set("reason", node.error().message());
    if (!node && code == 0) code = exit_code_of(node.error());
    rows.push_back(std::move(row));
  }
  if (args.has("NAME") && rows.size() == 0) return fail(contexts->find(args.text("NAME")).error());
  const ListLayout layout{
      "contexts", "context validate", context_columns, &context_summary,
      [](const Value& row) { return row["reason"].is_null() ? std::string() : cell_text(row["reason"]); }};
  const std::size_t total = rows.size();
  print_list(cli, layout, Value{{"contexts", std::move(rows)}, {"total", total}});
  return code;
}

constexpr Option context_timeout{"--timeout", "DUR", "time limit for the check", "30s"};
constexpr Option account_option{"--as", "USER",
                                "the default Unix account for `run`, `cp` and `shell` in this context"};
constexpr Argument context_argument{.name = "NAME",
                                    .purpose = "the name of the context, as listed by `context ls`",
                                    .required = true,
                                    .value_kind = ValueKind::context};

}  // namespace

Command context_command() {
  const Command add{
      .name = "add",
      .purpose = "test an address and a token, and save them under a name",
      .run = &add_context,
      .arguments = {{.name = "NAME", .purpose = "a name for the new context", .required = true}},
      .options = {{"--coord", "HOST:PORT", "address of a node of the cluster"},
                  {.names = "--token-stdin", .purpose = "read the access token from standard input"},
                  {.names = "--token-file",
                   .value = "FILE",
                   .purpose = "read the access token from this file on every use",
                   .value_kind = ValueKind::file},
                  {.names = "--ca",
                   .value = "FILE",
                   .purpose = "the cluster's CA certificate, needed if the cluster uses TLS (network mode)",
                   .value_kind = ValueKind::file},
                  account_option,
                  protected_option,
                  context_timeout},
      .examples = {"p2p_admin context add prod --coord 10.0.0.5:8001 --token-stdin --protected < token"}};
  const Command ls{.name = "ls",
                   .purpose = "list the contexts (cluster addresses and tokens saved under a name)",
                   .run = &list_contexts,
                   .arguments = {{.name = "NAME",
                                  .purpose = "show the details of this context",
                                  .value_kind = ValueKind::context}},
                   .option_sets = message_options | output_options,
                   .examples = {"p2p_admin context ls"},
                   .prints_list = true};
  const Command use{.name = "use",
                    .purpose = "test a saved cluster address and make it the default for later commands",
                    .run = &use_context,
                    .arguments = {context_argument},
                    .options = {account_option,
                                protected_option,
                                {.names = "--unprotected", .purpose = "stop asking for those confirmations"},
                                context_timeout},
                    .examples = {"p2p_admin context use prod", "p2p_admin context use prod --as root",
                                 "p2p_admin context use prod --protected"}};
  const Command rm{.name = "rm",
                   .purpose = "remove a context (a saved cluster address and its token)",
                   .run = &remove_context,
                   .arguments = {context_argument},
                   .examples = {"p2p_admin context rm staging"}};
  const Command validate{
      .name = "validate",
      .purpose = "check that each saved cluster address responds to a test call",
      .run = &validate_contexts,
      .arguments = {{.name = "NAME", .purpose = "check only this context", .value_kind = ValueKind::context}},
      .options = {context_timeout},
      .option_sets = message_options | output_options,
      .examples = {"p2p_admin context validate"},
      .prints_list = true};
  return {.name = "context",
          .purpose = "manage saved cluster addresses (add, ls, use, rm, validate)",
          .examples = {"p2p_admin context use prod"},
          .subcommands = {add, ls, use, rm, validate}};
}

}  // namespace p2p
