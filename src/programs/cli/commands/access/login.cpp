// login, logout, whoami: the user's access to a cluster.
#include "cli/commands/access/login.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "auth/access_table.hpp"
#include "auth/jwt_parts.hpp"
#include "base/files/read_text.hpp"
#include "base/log/log_line.hpp"
#include "base/result.hpp"
#include "cli/cli_context.hpp"
#include "cli/command_line/command.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/access/first_contact.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/connection/saved_sso.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/connection/transport.hpp"
#include "cli/connection/user_login.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/details.hpp"
#include "client/own_token.hpp"
#include "client/p2p_client.hpp"
#include "net/addresses/host_port.hpp"
#include "pki/ca_bundle.hpp"
#include "pki/enrolment_token.hpp"
#include "state/network_files.hpp"

namespace p2p {
namespace {

// Claiming access to a cluster: `login HOST:PORT --claim p2pc1...`. The token says which cluster it is for (a hash of the
// CA's public key) and is sent to that cluster's coordinator only.

struct ClaimOrder {
  std::string address;  ///< HOST:PORT; a worker names the coordinator
  Secret token;
  std::string user_name;  ///< of the first administrator; others have one already
  std::chrono::milliseconds timeout{30'000};
};

Result<EnrolmentToken> parse_claim(const Secret& text) {
  Result<EnrolmentToken> token = EnrolmentToken::parse(text.reveal());
  if (!token || token->purpose == EnrolmentToken::Purpose::claim) return token;
  return fail(Errc::invalid_params, "this is a join token for a machine, not a claim token for a user",
              Value{{"hint", "ask an administrator to create a claim token with: p2p_admin user add NAME"}});
}

/// Makes a key and exchanges the token for access with it. The errors say what to do.
Result<GrantedAccess> claim_access(const ClaimOrder& order, CliContext& cli) {
  const Result<EnrolmentToken> token = parse_claim(order.token);
  if (!token) return fail(token.error());
  SystemRandom random;
  UserLogin login = UserLogin::make(random);
  const Result<std::string> public_key = login.public_key();
  if (!public_key) return fail(public_key.error());
  const Value request{{"token_id", token->id},
                      {"secret", std::string(token->secret.reveal())},
                      {"public_key", *public_key},
                      {"name", order.user_name},
                      {"device", own_device_name()}};
  FirstContact node(cli, {order.address, token->ca_key_hash, order.timeout,
                          "check the address; a claim token works only in the cluster that issued it"});
  const Result<Value> response = node.post("/auth/claim", request);
  if (!response) return fail(response.error());
  if (std::optional<GrantedAccess> access = node.read_access(*response, std::move(login)))
    return *std::move(access);
  return fail(Errc::unavailable, node.address() +
                                     " sent an invalid response; your single-use claim token may have been "
                                     "consumed, so you may need a new one");
}

/// --claim, --claim-file, P2P_CLAIM, P2P_CLAIM_FILE; empty when there is none.
Result<Secret> read_claim(const Invocation& args, const ClientEnvironment& environment) {
  if (args.has("claim")) return without_white_space(args.text("claim"));
  if (args.has("claim-file")) return read_token_file(args.text("claim-file"));
  if (!environment.claim.empty()) return without_white_space(environment.claim);
  if (!environment.claim_file.empty()) return read_token_file(environment.claim_file);
  return Secret();
}

/// The name of the first administrator: --name, else that of the user of this machine.
std::string user_name(const Invocation& args, const ClientEnvironment& environment) {
  const std::string name = args.text("name", environment.user);
  return args.has("name") || is_user_name(name) ? name : "admin";
}

/// With its port, so that one address is always written in one way.
Result<std::string> full_address(const std::string& text) {
  const Result<HostPort> place = split_host_port(text, default_port);
  if (!place) return fail(place.error());
  const bool is_v6 = place->host.contains(':');
  return fmt::format("{}{}{}:{}", is_v6 ? "[" : "", place->host, is_v6 ? "]" : "", place->port);
}

/// HOST:PORT, or the address of --context, or P2P_COORD.
Result<std::string> login_address(const Invocation& args, const ClientEnvironment& environment,
                                  const Contexts& contexts) {
  if (args.has("HOST:PORT")) return full_address(args.text("HOST:PORT"));
  if (const auto saved = contexts.find(args.text("context")); saved) return (*saved)->coord;
  if (!environment.coord.empty()) return full_address(environment.coord);
  return fail(Errc::invalid_params, "login: HOST:PORT of the coordinator is missing",
              Value{{"hint", args.has("sso") ? "p2p_admin login HOST:PORT --sso CA_HASH"
                                             : "p2p_admin login HOST:PORT --claim TOKEN"}});
}

/// An existing context gets a login only for its own address: it may have been made for another cluster.
Result<void> check_context_option(const Invocation& args, const Contexts& contexts,
                                  const std::string& address) {
  if (!args.has("context")) return {};
  const std::string name = args.text("context");
  if (!is_context_name(name))
    return fail(Errc::invalid_params, "'" + name + "' is not a valid name for a context",
                Value{{"hint", "use 1 to 64 letters, digits, '-', '_' or '.', and do not start with '.'"}});
  const auto saved = contexts.find(name);
  if (!saved || (*saved)->coord == address) return {};
  return fail(Errc::conflict, fmt::format("context '{}' is for {}", name, (*saved)->coord),
              Value{{"hint", "choose another name, or remove it first: p2p_admin context rm " + name}});
}

/// Who the user of this session is, from the token that the node has just accepted.
Result<Value> identify(NodeSession& session) {
  P2PClient& client = session.client();
  const Result<Value> status = client.get("/cluster/status");
  if (!status) return fail(status.error());
  const Result<std::string> line = client.authorization();
  if (!line) return fail(line.error());
  std::string_view token = *line;
  token.remove_prefix(std::min(token.size(), token.rfind(' ') + 1));
  while (!token.empty() && (token.back() == '\n' || token.back() == '\r')) token.remove_suffix(1);
  const Result<TokenParts> parts = split_token(token);
  const Result<RawClaims> claims = parts ? read_token_claims(parts->claims) : fail(parts.error());
  if (!claims) return fail(claims.error());
  constexpr std::string_view scheme = "p2p://";
  Value who{{"user", claims->sub},
            {"role", claims->role},
            {"cluster", claims->iss.starts_with(scheme) ? claims->iss.substr(scheme.size()) : claims->iss},
            {"node", (*status)["self_node_id"]},
            {"address", session.address()}};
  if (!session.context().empty()) who.set("context", session.context());
  if (const std::optional<WallTime> end = login_end_of(token)) who.set("login_expires_at", rfc3339(*end));
  return who;
}

void print_identity(CliContext& cli, const Value& who) {
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, who);
  else if (cli.output == OutputFormat::name)
    cli.terminal.out(cell_text(who["user"]) + '\n');
  else
    cli.terminal.out(details_text(who, cli.clock.wall(), cli.terminal));
}

Result<int> print_session(const Result<std::unique_ptr<NodeSession>>& session, CliContext& cli) {
  if (!session) return fail(session.error());
  const Result<Value> who = identify(**session);
  if (!who) return fail(who.error());
  print_identity(cli, *who);
  return 0;
}

/// Somebody who repeats the command has a used token, but is logged in.
Error with_own_login(Error error, const ClientEnvironment& environment, const Contexts& contexts,
                     const std::string& address) {
  const SavedContext* const same = find_by_address(contexts, address, contexts.current);
  if (error.code() != Errc::unauthenticated || same == nullptr) return error;
  const auto login = read_login(environment.config_dir, same->name);
  if (!login || !*login) return error;
  return std::move(error.with(
      "hint",
      fmt::format(
          "you are already logged in to that cluster as {}; check with: p2p_admin whoami --context {}",
          (*login)->user, same->name)));
}

/// Runs `whoami` for an address or a context; empty: not given.
Result<int> run_whoami(const Invocation& args, CliContext& cli, const std::string& address,
                       const std::string& context) {
  Invocation whoami;
  whoami.command = find_command("whoami");
  for (const char* option : {"timeout", "verbose"}) whoami.set_values(option, args.all(option));
  if (!address.empty()) whoami.set_values("coord", {address});
  if (!context.empty()) whoami.set_values("context", {context});
  return whoami.command->run(whoami, cli);
}

/// What `run_whoami` connects to. An empty `address` was not given.
Result<NodeTarget> whoami_target(const Invocation& args, const ClientEnvironment& environment,
                                 const std::string& address) {
  Invocation named;
  named.command = find_command("whoami");
  if (!address.empty()) named.set_values("coord", {address});
  if (args.has("context")) named.set_values("context", args.all("context"));
  return resolve_node(named, environment);
}

Result<void> protect_context(CliContext& cli, const std::string& name) {
  Result<Contexts> contexts = read_contexts(cli.environment.config_dir);
  if (!contexts) return fail(contexts.error());
  const auto context = std::ranges::find(contexts->all, name, &SavedContext::name);
  if (context == contexts->all.end())
    return fail(Errc::invalid_params,
                "--protected: this connection uses no saved login, so nothing was protected",
                Value{{"hint",
                       "list the contexts with 'p2p_admin context ls', and protect one with 'p2p_admin "
                       "context use NAME --protected'"}});
  context->is_protected = true;
  if (auto written = write_contexts(cli.environment.config_dir, *contexts); !written) return written;
  cli.terminal.note(protection_notice(name));
  return {};
}

/// After the node at `address` has accepted a login: its context gets this address. The coordinator may have moved.
Result<void> follow_node(const Invocation& args, CliContext& cli, const std::string& address) {
  const Result<NodeTarget> target = whoami_target(args, cli.environment, address);
  if (!target || target->login == nullptr || !target->token.empty()) return {};
  Result<Contexts> contexts = read_contexts(cli.environment.config_dir);
  if (!contexts) return fail(contexts.error());
  const auto context = std::ranges::find(contexts->all, target->context, &SavedContext::name);
  if (context == contexts->all.end() || context->coord == address) return {};
  const std::string old = std::exchange(context->coord, address);
  if (auto written = write_contexts(cli.environment.config_dir, *contexts); !written) return written;
  cli.terminal.note(fmt::format("context '{}' now uses {} instead of {}\n", target->context, address, old));
  return {};
}

/// `login` without a claim token shows who one is. A context follows its login to another address.
Result<int> check_login(const Invocation& args, CliContext& cli) {
  const Result<std::string> address =
      args.has("HOST:PORT") ? full_address(args.text("HOST:PORT")) : Result<std::string>();
  if (!address) return fail(address.error());
  Result<int> shown = run_whoami(args, cli, *address, args.text("context"));
  if (!shown) return shown;
  if (!address->empty())
    if (auto followed = follow_node(args, cli, *address); !followed) return fail(followed.error());
  if (!args.has("protected")) return shown;
  const Result<NodeTarget> target = whoami_target(args, cli.environment, *address);
  if (auto marked = target ? protect_context(cli, target->context) : fail(target.error()); !marked)
    return fail(marked.error());
  return shown;
}

Result<void> check_login_method(const Invocation& args) {
  const bool is_sso = args.has("sso");
  for (const char* option : {"claim", "claim-file", "name"})
    if (is_sso && args.has(option))
      return fail(Errc::invalid_params,
                  fmt::format("--sso and --{} cannot be combined: use one of them", option));
  for (const char* option : {"port", "no-browser", "dry-run"})
    if (!is_sso && args.has(option))
      return fail(Errc::invalid_params,
                  fmt::format("--{} works only with --sso; nothing was changed", option));
  return {};
}

Result<int> log_in(const Invocation& args, CliContext& cli) {
  if (auto valid = check_login_method(args); !valid) return fail(valid.error());
  if (args.has("sso")) return log_in_by_sso(args, cli);
  const Result<Contexts> contexts = read_contexts(cli.environment.config_dir);
  if (!contexts) return fail(contexts.error());
  Result<Secret> claim = read_claim(args, cli.environment);
  if (!claim) return fail(claim.error());
  if (claim->empty()) return check_login(args, cli);
  const auto timeout = args.duration("timeout", std::chrono::seconds(30));
  if (!timeout) return fail(timeout.error());
  const Result<std::string> address = prepare_login(args, cli, *contexts);
  if (!address) return fail(address.error());
  const Result<GrantedAccess> access =
      claim_access({*address, *std::move(claim), user_name(args, cli.environment), *timeout}, cli);
  if (!access) return fail(with_own_login(access.error(), cli.environment, *contexts, *address));
  const std::string name =
      args.has("context") ? args.text("context") : context_name_for(*contexts, access->address);
  const auto write = [&] {
    return write_login(cli.environment.config_dir, name, access->login, access->ca_certificate);
  };
  if (auto saved = replace_login(cli, name, access->address, write); !saved) return fail(saved.error());
  return report_login(args, cli, name, access->login.user, access->role);
}

/// How the user of this context logs in after a logout.
std::string next_login_text(const ClientEnvironment& environment, const SavedContext& context) {
  if (!read_saved_sso(environment.config_dir, context.name))
    return std::string("to log in again you need a new claim token") +
           (context.is_protected ? ", and --protected to be asked before changes again" : "");
  const std::vector<std::string> hashes =
      ca_key_hashes(read_text(login_certificate(environment.config_dir, context.name), max_pem_bytes));
  return fmt::format("to log in again: p2p_admin login {} --sso {}{}", context.coord,
                     hashes.empty() ? "CA_HASH" : hashes.front(), context.is_protected ? " --protected" : "");
}

Result<int> log_out(const Invocation& args, CliContext& cli) {
  Result<Contexts> contexts = read_contexts(cli.environment.config_dir);
  if (!contexts) return fail(contexts.error());
  std::string name = args.text("context", cli.environment.context);
  if (name.empty()) name = contexts->current;
  if (name.empty()) {
    cli.terminal.note("nobody is logged in\n");
    return 0;
  }
  const auto context = contexts->find(name);
  if (!context) return fail(context.error());
  const std::string certificate = login_certificate(cli.environment.config_dir, name);
  const bool was_made_by_login = (*context)->ca == certificate;
  const std::string next_login = next_login_text(cli.environment, **context);
  const Result<bool> removed = delete_login(cli.environment, name);
  if (!removed) return fail(removed.error());
  if (was_made_by_login) {
    contexts->remove(name);
    if (auto written = write_contexts(cli.environment.config_dir, *contexts); !written)
      return fail(written.error());
    std::error_code ignored;
    std::filesystem::remove(certificate, ignored);
  }
  cli.terminal.note(*removed ? fmt::format("logged out of '{}': your login key was deleted from this "
                                           "machine; {}\n",
                                           name, next_login)
                             : fmt::format("nobody is logged in with context '{}'\n", name));
  if (was_made_by_login && !local_authority(cli.environment).empty())
    cli.terminal.note("commands now connect to the node on this machine again\n");
  else if (was_made_by_login && !contexts->all.empty())
    cli.terminal.note("to use another context: p2p_admin context use " + contexts->all.front().name + '\n');
  return 0;
}

Result<int> show_user(const Invocation& args, CliContext& cli) {
  const Result<NodeTarget> target = resolve_node(args, cli.environment);
  if (!target) return fail(target.error());
  Result<int> shown = print_session(NodeSession::open(args, cli), cli);
  const bool is_default = target->context.empty() && !args.has("coord") && cli.environment.coord.empty();
  if (!shown && shown.error().code() == Errc::node_unreachable && is_default)
    return fail(Errc::unauthenticated, "you are not logged in, and no node runs on this machine",
                Value{{"hint",
                       "p2p_admin login HOST:PORT --claim TOKEN; an administrator creates the token with: "
                       "p2p_admin user add NAME"}});
  return shown;
}

}  // namespace

std::string protection_notice(const std::string& context) {
  return fmt::format("context '{}' is protected, so commands ask before they make changes\n", context);
}

Result<std::string> prepare_login(const Invocation& args, CliContext& cli, const Contexts& contexts) {
  Result<std::string> address = login_address(args, cli.environment, contexts);
  if (!address) return address;
  if (auto fits = check_context_option(args, contexts, *address); !fits) return fail(fits.error());
  if (args.has("dry-run")) return address;
  if (auto writable = write_contexts(cli.environment.config_dir, contexts); !writable)
    return fail(writable.error());
  return address;
}

Result<void> replace_login(CliContext& cli, const std::string& name, const std::string& address,
                           const std::function<Result<std::string>()>& write) {
  const std::string& folder = cli.environment.config_dir;
  Result<Contexts> contexts = read_contexts(folder);  // again: a login in a browser may have taken minutes
  if (!contexts) return fail(contexts.error());
  if (auto old = delete_login(cli.environment, name); !old) return fail(old.error());
  Result<std::string> ca = write();
  if (!ca) return fail(ca.error());
  auto context = std::ranges::find(contexts->all, name, &SavedContext::name);
  if (context == contexts->all.end()) {
    context = contexts->all.emplace(context);
    context->name = name;
  }
  context->coord = address;
  context->ca = *std::move(ca);
  context->token = Secret();  // it would be used instead of the key
  context->token_file.clear();
  contexts->current = name;
  return write_contexts(folder, *contexts);
}

Result<int> report_login(const Invocation& args, CliContext& cli, const std::string& name,
                         const std::string& user, const std::string& role) {
  if (auto marked = args.has("protected") ? protect_context(cli, name) : Result<void>(); !marked)
    return fail(marked.error());
  cli.terminal.note(
      fmt::format("logged in as {}, role {}; context '{}' is saved and used by default\n", user, role, name));
  if (!cli.environment.coord.empty())
    cli.terminal.note(
        "the environment variable P2P_COORD is set, so commands use that address instead of the saved "
        "context; unset it to use the context\n");
  return run_whoami(args, cli, {}, name);
}

Command login_command() {
  return {.name = "login",
          .purpose = "log in to a cluster from this machine",
          .run = &log_in,
          .arguments = {{.name = "HOST:PORT", .purpose = "the address of the coordinator"}},
          .options =
              {{"--claim", "TOKEN",
                "the single-use claim token from `user add`; visible in ps, so prefer --claim-file or env "
                "P2P_CLAIM"},
               {.names = "--claim-file",
                .value = "FILE",
                .purpose = "read the claim token from a file, or - for standard input",
                .value_kind = ValueKind::file},
               {"--name", "USER",
                "the user name to create, when you log in as the cluster's first administrator (env USER)"},
               {"--sso", "CA_HASH",
                "log in at the cluster's identity provider; `sso show` prints the hash, which verifies the "
                "cluster"},
               {"--port", "N",
                "with --sso: the port of 127.0.0.1 to which the browser returns; 0 chooses a free one",
                "that of your last login, or 8019"},
               {.names = "--no-browser", .purpose = "with --sso: only print the provider's address"},
               {.names = "--dry-run", .purpose = "with --sso: show your claims and rights, and save nothing"},
               {.names = "--context",
                .value = "NAME",
                .purpose = "save the login under this name, which later commands accept in --context",
                .default_value = "default",
                .value_kind = ValueKind::context},
               protected_option,
               {"--timeout", "DUR", "time limit for each request to the cluster", "30s"}},
          .option_sets = message_options | output_options,
          .examples = {"p2p_admin login 10.0.0.5:8001 --claim-file claim.txt --context prod",
                       "p2p_admin login ctl.example.com:8001 --sso CA_HASH", "p2p_admin login",
                       "p2p_admin login --protected"},
          .description =
              "Creates a login key on this machine and uses the claim token to register it with the cluster. "
              "Later commands use this cluster by default. An administrator creates claim tokens with `user "
              "add`.\n"
              "With --sso, you log in at your organisation's identity provider instead, for 12 hours. If the "
              "browser runs on another machine, paste the address at which it ends.\n"
              "Without either, `login` shows who you are. If you give another address of your cluster, "
              "later commands use that address. --protected also works then, for the login that you have."};
}

Command logout_command() {
  return {.name = "logout",
          .purpose = "delete your login key and the saved cluster address from this machine",
          .run = &log_out,
          .options = {{.names = "--context",
                       .value = "NAME",
                       .purpose = "log out of the cluster saved under this name instead of the default one",
                       .value_kind = ValueKind::context}},
          .examples = {"p2p_admin logout --context prod"}};
}

Command whoami_command() {
  return {.name = "whoami",
          .purpose = "show your user name, your role and the connected node",
          .run = &show_user,
          .option_sets = request_options,
          .examples = {"p2p_admin whoami"},
          .any_node = true};
}

}  // namespace p2p
