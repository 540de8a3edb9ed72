// token issue | show: access tokens. token join | ls: tokens with which other machines join. token revoke: both kinds.
#include <fmt/format.h>

#include "auth/access_table.hpp"
#include "auth/jwt_parts.hpp"
#include "base/json/json.hpp"
#include "base/log/log_line.hpp"
#include "base/secrets/digest.hpp"
#include "base/time/calendar_time.hpp"
#include "base/time/units.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/setup/join_token.hpp"
#include "cli/connection/hints.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/connection/removal_plan.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/changes.hpp"
#include "cli/output/details.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/formats.hpp"
#include "cli/output/lists.hpp"
#include "cli/output/table.hpp"
#include "model/labels.hpp"
#include "pki/enrolment_token.hpp"

namespace p2p {
namespace {

bool is_join_token_id(std::string_view text) {
  return text.size() == 12 && text.find_first_not_of("0123456789abcdef") == text.npos;
}

/// The id of a whole token or API key, or the text itself. Only the id is sent: the node may be a worker.
Result<std::string> id_of(std::string_view text) {
  if (!text.contains('.')) return std::string(text);
  if (const auto key = ApiKeyText::parse(text)) return key->id;
  if (const auto token = EnrolmentToken::parse(text)) return token->id;
  const Result<TokenParts> parts = split_token(text);
  const Result<RawClaims> claims = parts ? read_token_claims(parts->claims) : fail(parts.error());
  if (claims) return claims->jti;
  return fail(Errc::invalid_params, "not a valid token or API key (" + claims.error().message() + ")",
              Value{{"hint", "copy the whole token again, or use its id"}});
}

/// What to revoke: --user NAME, a whole token or API key (from stdin for "-"), or the id of one.
Result<Value> revocation(const Invocation& args) {
  if (args.has("user") == args.has("ID"))
    return fail(
        Errc::invalid_params, "token revoke: specify exactly one of: a token, a token's id, or --user NAME",
        Value{{"hint",
               "'p2p_admin token ls' shows the ids of join and claim tokens, 'p2p_admin user ls' those of "
               "API keys, 'p2p_admin user show NAME' those of devices, and 'p2p_admin token ls "
               "--access' those of access tokens"}});
  if (args.has("user")) return Value{{"subject", args.text("user")}};
  const std::string text = args.text("ID");
  const Result<Secret> token = text == "-" ? read_token_file(text) : without_white_space(text);
  if (!token) return fail(token.error());
  const Result<std::string> id = id_of(token->reveal());
  return id ? Result<Value>(Value{{"id", *id}}) : fail(id.error());
}

constexpr Column access_token_columns[] = {
    {.title = "TOKEN", .member = "id"},
    {.title = "SUBJECT", .member = "subject"},
    {.title = "ROLE", .member = "role"},
    {.title = "SCOPES", .member = "scopes", .hides_if_empty = true},
    {.title = "EXPIRES", .member = "expires"},
    {.title = "ISSUED BY", .member = "issued_by", .hides_if_empty = true},
    {.title = "NODE", .member = "node"}};

std::string access_token_summary(const Value& document) {
  return quantity(document["tokens"].size(), "token");
}

constexpr ListLayout access_token_list{"tokens", "token ls", access_token_columns, &access_token_summary};

/// The nodes that have not responded, separated by commas.
std::string nodes_missing_from(const Value& list) {
  std::string names;
  for (std::size_t i = 0; i < list["nodes"].size(); ++i)
    if (const Value& node = list["nodes"][i]; node["outcome"] != Value("ok"))
      names += (names.empty() ? "" : ", ") + cell_text(node["node_id"]);
  return names;
}

/// A node accepts the revocation of any name or id, since the record of a token may be lost. So a typing error shows only here.
Result<void> check_something_is_revoked(const Invocation& args, CliContext& cli, P2PClient& client,
                                        const Value& revoked) {
  const std::string name = args.text(args.has("user") ? "user" : "ID");
  const bool is_certain = args.has("user") ? revoked["is_user"] != Value(false)
                                           : name == "-" || name.contains('.') || is_join_token_id(name) ||
                                                 revoked["device_of"].is_string();
  if (is_certain) return {};
  QueryBuilder query("/admin/tokens");
  query.add(args.has("user") ? "subject" : "id", name).add("all", "1");
  const Result<Value> known = fetch_list(client, query, access_token_list);
  if (known && (*known)["tokens"].size() > 0) return {};
  const std::string missing = known ? nodes_missing_from(*known) : "the nodes";
  const std::string unknown =
      fmt::format("{}: no {} is known", escape_control(name),
                  args.has("user") ? "user or token of this name" : "token with this id");
  if (!missing.empty()) {
    cli.terminal.err("warning: " + unknown + ", but " + missing +
                     " could not be asked; check the spelling\n");
    return {};
  }
  return fail(
      Errc::not_found, unknown,
      Value{{"hint", std::string(args.has("dry-run") ? "" : "if there is one, it is refused from now on; ") +
                         "check the spelling with 'p2p_admin user ls' or 'p2p_admin token ls --access'"}});
}

/// Converts the time claims from seconds since 1970 to readable times.
Value with_times(Value claims) {
  for (const char* name : {"iat", "nbf", "exp"}) {
    const Value& time = claims[name];
    if (time.kind() != Value::Kind::integer && time.kind() != Value::Kind::real) continue;
    const double at = time.as_double();
    if (at < 0 || at > 32'503'680'000) continue;  // the year 3000
    claims.set(
        name,
        rfc3339(WallTime(std::chrono::duration_cast<WallTime::duration>(std::chrono::duration<double>(at)))));
  }
  return claims;
}

constexpr std::string_view unreadable_token_advice =
    "copy the whole token again ('token show' cannot read join tokens, claim tokens or API keys)";

Result<Value> read_part(std::string_view encoded, const char* which) {
  const auto text = from_base64url(encoded);
  Result<Value> part = text ? json::parse(*text) : fail(Errc::invalid_params, "");
  if (part && part->is_object()) return part;
  return fail(Errc::invalid_params, fmt::format("not a valid access token: its JWT {} cannot be decoded; {}",
                                                which, unreadable_token_advice));
}

std::string expiry(const Value& claims, WallTime now) {
  const auto end = claims["exp"].is_string() ? read_rfc3339(claims["exp"].as_string()) : std::nullopt;
  if (!end) return "does not expire";
  const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(*end - now);
  return left.count() > 0 ? "valid for " + text_of_duration(left)
                          : "expired " + text_of_duration(-left) + " ago";
}

/// Between machines a node issues tokens only in the caller's own name, whatever `node_id` says. That name is read from
/// the token, since nodes of earlier releases do not report it.
Result<void> check_subject(const std::string& wanted, const Value& response) {
  const std::string token = response["access_token"].is_string() ? response["access_token"].as_string() : "";
  const Result<TokenParts> parts = split_token(token);
  const Result<RawClaims> claims = parts ? read_token_claims(parts->claims) : fail(parts.error());
  if (!claims) return fail(claims.error());
  if (claims->sub == wanted) return {};
  return fail(
      Errc::forbidden,
      fmt::format("--subject {}: you can issue tokens only under the name {} (your user name)", wanted,
                  claims->sub),
      Value{{"hint",
             fmt::format("omit --subject, or create an API key for {0}: p2p_admin user add {0} --api-key",
                         wanted)}});
}

/// The token from the given file or stdin, otherwise the one that a call would use.
Result<Secret> selected_token(const Invocation& args, const ClientEnvironment& environment) {
  if (args.has("FILE")) return read_token_file(args.text("FILE"));
  Result<NodeTarget> target = resolve_node(args, environment);
  if (!target) return fail(target.error());
  if (!target->token.empty()) return std::move(target->token);
  return fail(
      Errc::invalid_params,
      "no token was given with --token, --token-file, P2P_API_TOKEN or a context, so there is none to show",
      Value{{"hint", "specify a file: p2p_admin token show FILE, or - for standard input"}});
}

Result<int> issue_token(const Invocation& args, CliContext& cli) {
  Value request{{"node_id", args.text("subject", "cli")}};
  request.set("role", args.text("role", "viewer"));
  if (args.has("ttl")) {
    const auto ttl = args.duration("ttl", {});
    if (!ttl) return fail(ttl.error());
    request.set("ttl_seconds", std::max<std::int64_t>(1, ttl->count() / 1000));
  }
  if (args.has("scope")) {
    Value scopes = Value::array();
    for (const std::string& scope : args.all("scope")) scopes.push_back(scope);
    request.set("scopes", std::move(scopes));
  }
  Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  const Result<Value> response = (*session)->client().issue_token(request);
  if (!response) return fail(response.error());
  if (auto named = args.has("subject") ? check_subject(args.text("subject"), *response) : Result<void>();
      !named)
    return fail(named.error());
  if (is_machine_readable(cli.output)) {
    print_document(cli.terminal, cli.output, *response);
    return 0;
  }
  cli.terminal.out((*response)["access_token"].as_string() + '\n');
  cli.terminal.note(
      fmt::format("role {}, valid for {}\n", cell_text((*response)["role"]),
                  rounded_text(std::chrono::seconds(
                      (*response)["expires_in"].is_null() ? 0 : (*response)["expires_in"].as_int()))));
  return 0;
}

Result<int> show_token(const Invocation& args, CliContext& cli) {
  const Result<Secret> token = selected_token(args, cli.environment);
  if (!token) return fail(token.error());
  const Result<TokenParts> parts = split_token(token->reveal());
  if (!parts)
    return fail(Errc::invalid_params, fmt::format("not a valid access token ({}); {}",
                                                  parts.error().message(), unreadable_token_advice));
  const Result<Value> header = read_part(parts->header, "header"),
                      claims = read_part(parts->claims, "claims");
  if (!header) return fail(header.error());
  if (!claims) return fail(claims.error());
  const Value shown{{"header", *header}, {"claims", with_times(*claims)}};
  if (is_machine_readable(cli.output)) {
    print_document(cli.terminal, cli.output, shown);
    return 0;
  }
  cli.terminal.out(details_text(shown["claims"], cli.clock.wall(), cli.terminal));
  cli.terminal.note(fmt::format("{}, {}; the signature was not checked\n", cell_text((*header)["alg"]),
                                expiry(shown["claims"], cli.clock.wall())));
  return 0;
}

void warn_of_lost_labels(CliContext& cli, P2PClient& client, const std::string& name) {
  const Result<Value> node = client.get("/cluster/nodes/" + percent_encoded(name));
  if (!node || (*node)["labels"].size() == 0) return;
  cli.terminal.err(
      fmt::format("warning: the new machine will not get the labels of {} ({}); to keep them, create a token "
                  "with --label\n",
                  name, cell_text((*node)["labels"])));
}

std::string hub_addresses(P2PClient& client) {
  const Value hubs = client.get("/cluster/hubs").value_or(Value())["hubs"];
  std::string addresses;
  for (std::size_t i = 0; i < hubs.size(); ++i)
    addresses += (i == 0 ? "" : ",") + cell_text(hubs[i]["address"]);
  return addresses.empty() ? "HOST:PORT" : addresses;
}

Result<int> issue_join_token(const Invocation& args, CliContext& cli) {
  const auto uses = args.number("uses", 1, 1, 10'000);
  if (!uses) return fail(uses.error());
  const auto ttl = args.duration("ttl", std::chrono::minutes(args.has("coordinator") ? 10 : 60));
  if (!ttl) return fail(ttl.error());
  const Result<Labels> labels = labels_of_token(args);
  if (!labels) return fail(labels.error());
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  P2PClient& client = (*session)->client();
  Value request{{"uses", *uses}, {"ttl_seconds", std::max<std::int64_t>(1, ttl->count() / 1000)}};
  if (args.has("coordinator")) request.set("coordinator", true);
  if (args.has("dial-out")) request.set("dial_out", true);
  if (args.has("no-calls")) request.set("no_calls", true);
  if (args.has("ephemeral")) request.set("ephemeral", true);
  if (args.has("replace")) request.set("replace", args.text("replace"));
  if (!labels->empty()) request.set("labels", labels_value(*labels));
  ServiceWarnings warnings(args, cli, **session);
  if (args.has("replace"))
    if (const Result<Value> plan = show_removal_plan(cli, **session, Array{request["replace"]}, warnings);
        !plan)
      return fail(plan.error());
  const bool is_dry_run = args.has("dry-run");
  const Result<Value> issued = is_dry_run ? client.post(dry_run_target("/admin/join-tokens"), request)
                                          : create_join_token(client, request);
  if (!issued) return is_dry_run ? report_dry_run(cli, issued) : fail(issued.error());
  if (!(*issued)["hub_loss"].is_null())
    cli.terminal.err(
        fmt::format("warning: the new machine will not be a hub until you run: p2p_admin hub add {} "
                    "--address HOST:PORT\n",
                    args.text("replace")));
  warn_of_secrets(cli, *issued, "a machine that joins with this token");
  if (args.has("replace") && labels->empty()) warn_of_lost_labels(cli, client, args.text("replace"));
  if (is_dry_run) return warnings.report_plan(issued);
  if (is_machine_readable(cli.output)) {
    print_document(cli.terminal, cli.output, *issued);
    return 0;
  }
  cli.terminal.out((*issued)["token"].as_string() + '\n');
  const std::string words = fmt::format(
      "{} {} --join-token TOKEN{}", args.has("coordinator") ? "coordinator" : "worker",
      args.has("dial-out") ? "--hub " + hub_addresses(client) : "--coord " + join_addresses(client),
      args.has("replace") ? " --node-id " + args.text("replace") : "");
  cli.terminal.note(fmt::format(
      "join token for {0}, valid for {1}; to join, run there:\n"
      "  with a package:  sudo p2p_admin setup {2}\n"
      "  without one:     p2p_admin {2}\n",
      args.has("coordinator") ? "a coordinator" : quantity(static_cast<std::size_t>(*uses), "machine"),
      rounded_text(*ttl), words));
  return 0;
}

Result<int> list_access_tokens(CliContext& cli, NodeSession& session) {
  const Result<Value> document =
      fetch_list(session.client(), QueryBuilder("/admin/tokens"), access_token_list);
  if (!document) return fail(document.error());
  print_list(cli, access_token_list, *document);
  const std::string missing = nodes_missing_from(*document);
  if (missing.empty()) return 0;
  cli.terminal.err("not included: the tokens that were issued by " + missing + '\n');
  return exit_partial;
}

Result<int> list_tokens(const Invocation& args, CliContext& cli, NodeSession& session) {
  if (args.has("access")) return list_access_tokens(cli, session);
  const Result<Value> document = fetch_list(session.client(), QueryBuilder("/admin/join-tokens"), token_list);
  if (!document) return fail(document.error());
  print_list(cli, token_list, *document);
  return 0;
}

Result<int> preview_revocation(const Invocation& args, CliContext& cli, P2PClient& client,
                               const Value& request) {
  if (const Value& id = request["id"]; id.is_string() && is_join_token_id(id.as_string())) {
    const Result<Value> plan = client.remove(dry_run_target("/admin/join-tokens/" + id.as_string()));
    if (plan || plan.error().code() != Errc::not_found) return report_dry_run(cli, plan);
  }
  const Result<Value> plan = client.post(dry_run_target("/admin/tokens/revoke"), request);
  if (auto known = plan ? check_something_is_revoked(args, cli, client, *plan) : Result<void>(); !known)
    return fail(known.error());
  return report_dry_run(cli, plan);
}

Result<int> revoke_token(const Invocation& args, CliContext& cli) {
  const Result<Value> request = revocation(args);
  if (!request) return fail(request.error());
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  P2PClient& client = (*session)->client();
  if (args.has("dry-run")) return preview_revocation(args, cli, client, *request);
  const std::string what = args.has("user") ? "the tokens of " + args.text("user") : "the token";
  if (auto agreed = confirm(args, cli, **session, "revoke " + what); !agreed) return fail(agreed.error());
  if (const Value& id = (*request)["id"]; id.is_string() && is_join_token_id(id.as_string())) {
    const Result<Value> revoked = client.remove("/admin/join-tokens/" + id.as_string());
    if (revoked && is_machine_readable(cli.output)) print_document(cli.terminal, cli.output, *revoked);
    // Only the coordinator takes such tokens, so a machine that is off does not make this a partial success.
    if (revoked && !is_machine_readable(cli.output)) {
      const std::string text =
          "the token is revoked; machines and users that have already used it keep their access" +
          confirmation_text(*revoked) + '\n';
      (*revoked)["unreachable"].size() > 0 ? cli.terminal.err(text) : cli.terminal.note(text);
    }
    if (revoked) return 0;
    if (revoked.error().code() != Errc::not_found) return fail(revoked.error());
  }
  const Result<Value> revoked = client.post("/admin/tokens/revoke", *request);
  if (!revoked) return fail(revoked.error());
  if (auto known = check_something_is_revoked(args, cli, client, *revoked); !known)
    return fail(known.error());
  for (std::size_t i = 0; i < (*revoked)["warnings"].size(); ++i)
    cli.terminal.err("warning: " + cell_text((*revoked)["warnings"][i]) + '\n');
  if (const Value& owner = (*revoked)["device_of"]; owner.is_string())
    return report_change(
        cli, *revoked,
        fmt::format("the device {} of {} is removed; the user's tokens and running work have ended, and "
                    "their other devices stay logged in",
                    cell_text((*revoked)["revoked"]), cell_text(owner)));
  return report_change(cli, *revoked, what + (args.has("user") ? " are" : " is") + " no longer accepted");
}

}  // namespace

Command token_command() {
  const Command join{
      .name = "join",
      .purpose = "create a token that lets other machines join the cluster",
      .run = &issue_join_token,
      .options = {{"--uses", "N", "how many machines can join with the token", "1"},
                  {"--ttl", "DUR", "how long the token is valid", "1h, or 10m with --coordinator"},
                  {.names = "--coordinator",
                   .purpose = "let one machine join as a further coordinator, which gets the key of the CA"},
                  {.names = "--dial-out",
                   .purpose = "for machines that accept no connections: the token may be used through a hub"},
                  {.names = "--no-calls",
                   .purpose = "with --dial-out: the machines can be managed, but may call no other node"},
                  {.names = "--label",
                   .value = "KEY=VALUE",
                   .purpose = "give this label to the machines that join with the token; repeatable",
                   .value_kind = ValueKind::label,
                   .repeatable = true},
                  {.names = "--ephemeral",
                   .purpose = "for autoscaled machines: those that join with this token are "
                              "removed from the inventory automatically after they go down"},
                  {.names = "--replace",
                   .value = "NODE",
                   .purpose = "let the joining machine take over the name of this existing "
                              "node; the old node's certificate is then revoked",
                   .value_kind = ValueKind::node},
                  dry_run_option},
      .option_sets = request_options,
      .examples = {"p2p_admin token join", "p2p_admin token join --uses 40 --ttl 24h",
                   "p2p_admin token join --ephemeral --uses 500 --ttl 720h",
                   "p2p_admin token join --label env=prod --label team=shop",
                   "p2p_admin token join --replace web-1", "p2p_admin token join --coordinator",
                   "p2p_admin token join --dial-out --no-calls --uses 200"}};
  const Command ls{
      .name = "ls",
      .purpose = "list join tokens (for machines) and claim tokens (for users), without secrets",
      .run = &connected<list_tokens>,
      .options =
          {{.names = "--access",
            .purpose =
                "list the valid access tokens instead, except those of browsers and of single commands"}},
      .option_sets = request_options,
      .examples = {"p2p_admin token ls", "p2p_admin token ls --access"},
      .prints_list = true};
  const Command revoke{
      .name = "revoke",
      .purpose = "revoke a join, claim or access token, an API key, or a device",
      .run = &revoke_token,
      .arguments =
          {{.name = "ID",
            .purpose = "the token or API key, its id, or the id of a device; - reads it from standard input",
            .value_kind = ValueKind::token}},
      .options = {{.names = "--user",
                   .value = "NAME",
                   .purpose = "revoke all current access tokens of this user",
                   .value_kind = ValueKind::user},
                  dry_run_option},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin token revoke 4e1d07c2a9b8", "p2p_admin token revoke - < token",
                   "p2p_admin token revoke --user eve"},
      .description =
          "Revoking a user's tokens does not lock the user out: the user can get new tokens until you remove "
          "the user with `user rm`. An SSO user must first log in at the provider again.\n"
          "`user show NAME` lists the ids of a user's devices. Revoking one deletes its login key, and ends "
          "the user's tokens and running work; the other devices stay logged in.\n"
          "Exits with status 7 if a node was unreachable; that node gets the change when it reconnects."};
  const Command issue{
      .name = "issue",
      .purpose = "create and print an access token",
      .run = &issue_token,
      .options = {{.names = "--role",
                   .value = "ROLE",
                   .purpose =
                       "the token's role: viewer, operator or admin; cannot be higher than your own role",
                   .default_value = "viewer",
                   .choices = "viewer|operator|admin"},
                  {"--ttl", "DUR",
                   "how long the token is valid; limited by the node's auth.token_ttl setting",
                   "24h; 1h if the cluster uses TLS (network mode)"},
                  {"--subject", "NAME",
                   "the user name that the audit log records for this token; to give a name other than your "
                   "own, run the command on the node's machine",
                   "your user name"},
                  {.names = "--scope",
                   .value = "SCOPE",
                   .purpose = "limit what the token can do; for example, 'rpc:system/*' allows only calls to "
                              "the system service; repeatable",
                   .repeatable = true}},
      .option_sets = request_options,
      .examples = {"p2p_admin token issue --role viewer --ttl 30m",
                   "p2p_admin token issue --role viewer --ttl 1h --subject dashboard"}};
  const Command show{.name = "show",
                     .purpose = "print the contents of an access token, without its signature",
                     .run = &show_token,
                     .arguments = {{.name = "FILE",
                                    .purpose = "a file that contains the token, or - for standard input",
                                    .value_kind = ValueKind::file}},
                     .option_sets = request_options,
                     .examples = {"p2p_admin token show ~/.prod-token",
                                  "p2p_admin token issue -q | p2p_admin token show -"}};
  return {.name = "token",
          .purpose = "manage access tokens (issue, show, revoke) and join tokens (join, ls)",
          .examples = {"p2p_admin token join --uses 40", "p2p_admin token issue --role viewer --ttl 30m"},
          .subcommands = {join, ls, revoke, issue, show}};
}

}  // namespace p2p
