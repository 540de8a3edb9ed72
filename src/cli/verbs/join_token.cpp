// token join | ls | revoke: the tokens with which other machines join the cluster; `revoke` is also for access tokens.
#include <fmt/format.h>

#include "auth/access_table.hpp"
#include "auth/jwt_parts.hpp"
#include "base/log_line.hpp"
#include "base/units.hpp"
#include "cli/cells.hpp"
#include "cli/changes.hpp"
#include "cli/confirmation.hpp"
#include "cli/coordinator_address.hpp"
#include "cli/lists.hpp"
#include "cli/output.hpp"
#include "cli/secret_file.hpp"
#include "cli/table.hpp"
#include "cli/verbs/verbs.hpp"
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
  return fail(Errc::invalid_params, "not a valid token: " + claims.error().message(),
              Value{{"hint", "copy all of it again, or use its id"}});
}

/// What to revoke: --user NAME, a whole token or API key (from stdin for "-"), or the id of one.
Result<Value> revocation(const Invocation& args) {
  if (args.has("user") == args.has("ID"))
    return fail(
        Errc::invalid_params, "token revoke: needs either an ID, a TOKEN or --user NAME",
        Value{{"hint", "'p2p_admin token ls' shows the ids of join tokens, the audit log those of others"}});
  if (args.has("user")) return Value{{"subject", args.text("user")}};
  const std::string text = args.text("ID");
  const Result<Secret> token = text == "-" ? read_token_file(text) : without_white_space(text);
  if (!token) return fail(token.error());
  const Result<std::string> id = id_of(token->reveal());
  return id ? Result<Value>(Value{{"id", *id}}) : fail(id.error());
}

/// Nodes keep no list of access tokens, so a typing error revokes nothing without being an error. Empty when the name or
/// id is known to be right.
std::string doubt_about(const Invocation& args, const Value& revoked) {
  if (revoked["is_user"] == Value(false))
    return fmt::format(
        "there is no user {}; check the name with 'p2p_admin user ls', unless it is the --subject of a token",
        escape_control(args.text("user")));
  const std::string id = args.text("ID");
  if (args.has("user") || id == "-" || id.contains('.') || is_join_token_id(id)) return {};
  return fmt::format(
      "nodes keep no list of access tokens, so it was not checked that one has the id {}; compare it with "
      "'p2p_admin audit --action token.issue'",
      escape_control(id));
}

/// A coordinator of an earlier release ignores these options and issues an ordinary token.
Result<void> check_terms(P2PClient& client, const Value& request, const Value& issued) {
  for (const char* option : {"ephemeral", "replace"}) {
    if (request[option] == issued[option]) continue;
    (void)client.remove("/admin/join-tokens/" + cell_text(issued["id"]));  // nobody has seen its secret
    return fail(Errc::unavailable,
                fmt::format("--{}: the coordinator does not support it; upgrade it first", option));
  }
  return {};
}

}  // namespace

Result<int> issue_join_token(const Invocation& args, CliContext& cli) {
  const auto uses = args.number("uses", 1, 1, 10'000);
  if (!uses) return fail(uses.error());
  const auto ttl = args.duration("ttl", std::chrono::hours(1));
  if (!ttl) return fail(ttl.error());
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  P2PClient& client = (*session)->client();
  Value request{{"uses", *uses}, {"ttl_seconds", std::max<std::int64_t>(1, ttl->count() / 1000)}};
  if (args.has("ephemeral")) request.set("ephemeral", true);
  if (args.has("replace")) request.set("replace", args.text("replace"));
  const Result<Value> issued = client.post("/admin/join-tokens", request);
  if (!issued) return fail(issued.error());
  if (auto understood = check_terms(client, request, *issued); !understood) return fail(understood.error());
  if (is_machine_readable(cli.output)) {
    print_document(cli.terminal, cli.output, *issued);
    return 0;
  }
  cli.terminal.out((*issued)["token"].as_string() + '\n');
  cli.terminal.note(
      fmt::format("for {} machine{}, within {}:  p2p_admin worker --coord {} --join-token TOKEN{}\n", *uses,
                  *uses == 1 ? "" : "s", rounded_text(*ttl), coordinator_address(client),
                  args.has("replace") ? " --node-id " + args.text("replace") : ""));
  return 0;
}

Result<int> list_join_tokens(const Invocation& args, CliContext& cli) {
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  const Result<Value> document =
      fetch_list((*session)->client(), QueryBuilder("/admin/join-tokens"), token_list);
  if (!document) return fail(document.error());
  print_list(cli, token_list, *document);
  return 0;
}

Result<int> revoke_token(const Invocation& args, CliContext& cli) {
  const Result<Value> request = revocation(args);
  if (!request) return fail(request.error());
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  P2PClient& client = (*session)->client();
  const std::string what = args.has("user") ? "the tokens of " + args.text("user") : "the token";
  if (auto agreed = confirm(args, cli, **session, "revoke " + what); !agreed) return fail(agreed.error());
  if (const Value& id = (*request)["id"]; id.is_string() && is_join_token_id(id.as_string())) {
    const Result<Value> revoked = client.remove("/admin/join-tokens/" + id.as_string());
    if (revoked && is_machine_readable(cli.output)) print_document(cli.terminal, cli.output, *revoked);
    // Only the coordinator takes such tokens, so a machine that is off does not make this a partial success.
    if (revoked && !is_machine_readable(cli.output)) {
      const std::string text = "nobody can use it any more, but machines and users that have used it stay" +
                               confirmation_text(*revoked) + '\n';
      (*revoked)["unreachable"].size() > 0 ? cli.terminal.err(text) : cli.terminal.note(text);
    }
    if (revoked) return 0;
    if (revoked.error().code() != Errc::not_found) return fail(revoked.error());
  }
  const Result<Value> revoked = client.post("/admin/tokens/revoke", *request);
  if (!revoked) return fail(revoked.error());
  if (const std::string doubt = doubt_about(args, *revoked); !doubt.empty())
    cli.terminal.err("warning: " + doubt + '\n');
  return report_change(cli, *revoked, what + (args.has("user") ? " are" : " is") + " not accepted any more");
}

}  // namespace p2p
