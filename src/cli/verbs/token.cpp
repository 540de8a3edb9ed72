// token issue | show: creates a token, or prints the contents of one without its signature.
#include <fmt/format.h>

#include "auth/jwt_parts.hpp"
#include "base/digest.hpp"
#include "base/json.hpp"
#include "base/units.hpp"
#include "cli/cells.hpp"
#include "cli/details.hpp"
#include "cli/node_session.hpp"
#include "cli/secret_file.hpp"
#include "cli/verbs/verbs.hpp"

namespace p2p {
namespace {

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

Result<Value> read_part(std::string_view encoded, const char* which) {
  const auto text = from_base64url(encoded);
  Result<Value> part = text ? json::parse(*text) : fail(Errc::invalid_params, "");
  if (part && part->is_object()) return part;
  return fail(Errc::invalid_params, fmt::format("not a valid token: its {} cannot be read", which));
}

std::string expiry(const Value& claims, WallTime now) {
  const auto end = claims["exp"].is_string() ? parse_wall_time(claims["exp"].as_string()) : std::nullopt;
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
      fmt::format("--subject {}: the node issues tokens for you only under the name {}", wanted, claims->sub),
      Value{{"hint", fmt::format("leave out --subject, or give {0} a key: p2p_admin user add {0} --api-key",
                                 wanted)}});
}

/// The token from the given file or stdin, otherwise the one that a call would use.
Result<Secret> selected_token(const Invocation& args, const ClientEnvironment& environment) {
  if (args.has("FILE"))
    return args.text("FILE") == "-" ? read_secret_file("-") : read_secret_file(args.text("FILE"));
  Result<NodeTarget> target = resolve_node(args, environment);
  if (!target) return fail(target.error());
  if (!target->token.empty()) return std::move(target->token);
  return fail(Errc::invalid_params, "no token is configured",
              Value{{"hint", "name a file: p2p_admin token show FILE, or - for standard input"}});
}

}  // namespace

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
      fmt::format("role {}, valid {}\n", cell_text(Cell::text, (*response)["role"], {}),
                  rounded_text(std::chrono::seconds(
                      (*response)["expires_in"].is_null() ? 0 : (*response)["expires_in"].as_int()))));
  return 0;
}

Result<int> show_token(const Invocation& args, CliContext& cli) {
  const Result<Secret> token = selected_token(args, cli.environment);
  if (!token) return fail(token.error());
  const Result<TokenParts> parts = split_token(token->reveal());
  if (!parts) return fail(Errc::invalid_params, "not a valid token: " + parts.error().message());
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
  cli.terminal.note(fmt::format("{}, {}; the signature was not checked\n",
                                cell_text(Cell::text, (*header)["alg"], {}),
                                expiry(shown["claims"], cli.clock.wall())));
  return 0;
}

}  // namespace p2p
