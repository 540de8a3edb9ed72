// sso set | show | rm: the identity provider at which users log in.
#include <fmt/format.h>

#include "access/sso/sso_table.hpp"
#include "base/text/text_encoding.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/changes.hpp"
#include "cli/output/details.hpp"
#include "cli/output/dry_run.hpp"

namespace p2p {
namespace {

constexpr const char* sso_route = "/admin/sso";

/// An empty path removes the stored value.
Result<std::string> read_client_secret(const std::string& path) {
  if (path.empty()) return std::string();
  const Result<Secret> secret = read_token_file(path);
  if (!secret) return fail(secret.error());
  if (const std::string why = encoding_error(secret->reveal()); !why.empty())
    return fail(Errc::invalid_params, fmt::format("--client-secret-file: {} {}", path, why));
  if (secret->empty())
    return fail(
        Errc::invalid_params,
        fmt::format("--client-secret-file: {} is empty; to remove the secret, give --client-secret-file ''",
                    path));
  return std::string(secret->reveal());
}

Result<std::string> read_provider_ca(const std::string& path) {
  if (path.empty()) return std::string();
  Result<std::string> bytes = read_file_or_stdin(path, SsoProvider::max_ca);
  if (!bytes) return bytes;
  if (!bytes->contains("-----BEGIN CERTIFICATE-----"))
    return fail(Errc::invalid_params,
                fmt::format("--ca-file: {} {}", path,
                            is_utf16(*bytes) ? encoding_error(*bytes) : "is not a certificate in PEM format"),
                Value{{"hint", "to convert one from DER: openssl x509 -inform der -in ca.cer -out ca.pem"}});
  std::string text(without_byte_order_mark(*bytes));
  std::erase_if(text, [](char c) {
    return c == '\r' || static_cast<unsigned char>(c) > '~';
  });  // comments may be in any encoding
  return text;
}

Result<Value> sso_settings_of(const Invocation& args) {
  if (args.text("client-secret-file") == "-" && args.text("ca-file") == "-")
    return fail(
        Errc::invalid_params,
        "--client-secret-file and --ca-file cannot both read standard input; name a file for one of them");
  Value request = Value::object();
  for (const auto& [option, member] : {std::pair{"issuer", "issuer"},
                                       {"client-id", "client_id"},
                                       {"name-claim", "name_claim"},
                                       {"groups-claim", "groups_claim"}})
    if (args.has(option)) request.set(member, args.text(option));
  for (const auto& [option, member] : {std::pair{"url", "urls"}, {"scope", "scopes"}}) {
    Value words = Value::array();
    for (std::string given : args.all(option)) {
      std::ranges::replace(given, ',', ' ');  // providers write scopes with spaces, and people with commas
      for (const std::string_view word : split_text(given, ' '))
        if (!word.empty()) words.push_back(std::string(word));
    }
    if (args.has(option)) request.set(member, std::move(words));
  }
  if (args.has("client-secret-file")) {
    const Result<std::string> secret = read_client_secret(args.text("client-secret-file"));
    if (!secret) return fail(secret.error());
    request.set("client_secret", *secret);
  }
  if (args.has("ca-file")) {
    const Result<std::string> ca = read_provider_ca(args.text("ca-file"));
    if (!ca) return fail(ca.error());
    request.set("ca", *ca);
  }
  return request;
}

/// What an administrator must do next.
std::string sso_instructions(const Value& status) {
  std::string text = "register these redirect addresses at the provider:\n";
  for (std::size_t i = 0; i < status["redirect_uris"].size(); ++i)
    text += "  " + cell_text(status["redirect_uris"][i]) + '\n';
  return text + "users log in with:\n  " + cell_text(status["login_command"]) + '\n';
}

void print_sso_warnings(CliContext& cli, const Value& status) {
  for (std::size_t i = 0; i < status["warnings"].size(); ++i)
    cli.terminal.err("warning: " + cell_text(status["warnings"][i]) + '\n');
}

Result<int> change_sso(const Invocation& args, CliContext& cli, NodeSession& session,
                       const std::function<Result<Value>(const std::string& target)>& send) {
  const std::string command = full_name(*args.command);
  const bool is_dry_run = args.has("dry-run");
  if (auto agreed = is_dry_run ? Result<void>() : confirm(args, cli, session, command); !agreed)
    return fail(agreed.error());
  session.client().set_timeout(session.timeout());
  const Result<Value> status = send(is_dry_run ? dry_run_target(sso_route) : sso_route);
  if (!status) return fail(status.error());
  const Value &ended = (*status)["ended_work"], &provider = (*status)["provider"];
  if (is_dry_run && ended.size() > 0)
    cli.terminal.note("this would end the logins and running work of: " + cell_text(ended) + '\n');
  if (is_dry_run) return report_dry_run(cli, status);
  print_sso_warnings(cli, *status);
  const int exit_status = report_change(
      cli, *status,
      provider.is_null() ? "single sign-on is off" : "single sign-on uses " + cell_text(provider["issuer"]));
  if (is_machine_readable(cli.output)) return exit_status;
  if (ended.size() > 0) cli.terminal.out("ended the logins and running work of: " + cell_text(ended) + '\n');
  if (!provider.is_null()) cli.terminal.out(sso_instructions(*status));
  return exit_status;
}

Result<int> set_sso_provider(const Invocation& args, CliContext& cli) {
  const Result<Value> request = sso_settings_of(args);
  if (!request) return fail(request.error());
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  return change_sso(args, cli, **session,
                    [&](const std::string& target) { return (*session)->client().post(target, *request); });
}

Result<int> remove_sso_provider(const Invocation& args, CliContext& cli, NodeSession& session) {
  return change_sso(args, cli, session,
                    [&](const std::string& target) { return session.client().remove(target); });
}

Result<int> show_sso_provider(const Invocation& /*args*/, CliContext& cli, NodeSession& session) {
  const Result<Value> status = session.client().get(sso_route);
  if (!status) return fail(status.error());
  print_sso_warnings(cli, *status);
  Value shown = (*status)["provider"];
  if (is_machine_readable(cli.output)) {
    print_document(cli.terminal, cli.output, *status);
  } else if (!shown.is_object()) {
    cli.terminal.out("single sign-on is off; to set it up, see: p2p_admin sso set --help\n");
  } else {
    shown.set("client_secret", (*status)["has_client_secret"] == Value(true) ? "set" : "none")
        .set("ca", (*status)["has_ca"] == Value(true) ? "from --ca-file" : "the system's")
        .set("logins", (*status)["logins"]);
    cli.terminal.out(details_text(shown, cli.clock.wall(), cli.terminal) + sso_instructions(*status));
  }
  return 0;
}

}  // namespace

Command sso_command() {
  const Command set{
      .name = "set",
      .purpose = "let users log in at an OpenID Connect provider",
      .run = &set_sso_provider,
      .options = {{"--issuer", "URL", "the provider's issuer, exactly as its discovery document has it"},
                  {"--client-id", "ID", "the name under which the cluster is registered at the provider"},
                  {.names = "--url",
                   .value = "URL",
                   .purpose = "the address at which browsers reach a coordinator; repeat it for each one",
                   .repeatable = true},
                  {.names = "--client-secret-file",
                   .value = "FILE",
                   .purpose = "read the client's secret from a file, or - for standard input",
                   .value_kind = ValueKind::file},
                  {.names = "--ca-file",
                   .value = "FILE",
                   .purpose = "verify the provider with the CAs in this PEM file, or - for standard input",
                   .default_value = "those that the coordinator's machine trusts",
                   .value_kind = ValueKind::file},
                  {.names = "--scope",
                   .value = "SCOPE",
                   .purpose = "request this scope besides openid, email and profile; repeatable",
                   .repeatable = true},
                  {"--name-claim", "CLAIM", "the claim that becomes the user's name", "email"},
                  {"--groups-claim", "CLAIM",
                   "the claim that lists the user's groups, or has them as its keys", "groups"},
                  dry_run_option},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin sso set --issuer https://id.example.com --client-id p2p --url "
                   "https://10.0.0.5:8001",
                   "p2p_admin sso set --client-secret-file - < secret.txt"},
      .description =
          "Nobody has access until you add a group or a user with `user add`. The provider must respond.\n"
          "Options that you omit keep their values; an empty value removes the URLs, scopes, secret or CA. "
          "Another issuer or client id drops the stored secret. Another issuer also drops the CA, and ends "
          "all "
          "logins.\n"
          "Exits with status 7 if a node was unreachable; that node gets the change when it reconnects."};
  const Command show{.name = "show",
                     .purpose = "show the provider, the redirect addresses and the command that logs in",
                     .run = &connected<show_sso_provider>,
                     .option_sets = request_options,
                     .examples = {"p2p_admin sso show"}};
  const Command rm{
      .name = "rm",
      .purpose = "turn single sign-on off, and end its logins and their work",
      .run = &connected<remove_sso_provider>,
      .options = {dry_run_option},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin sso rm --dry-run"},
      .description =
          "Users, groups and rules remain.\n"
          "Exits with status 7 if a node was unreachable; that node gets the change when it reconnects."};
  return {.name = "sso",
          .purpose = "manage single sign-on with OpenID Connect (set, show, rm)",
          .examples = {"p2p_admin sso show"},
          .subcommands = {set, show, rm}};
}

}  // namespace p2p
