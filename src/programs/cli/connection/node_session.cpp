#include "cli/connection/node_session.hpp"

#include <algorithm>
#include <csignal>

#include <fmt/format.h>

#include "auth/access_table.hpp"
#include "base/files/read_text.hpp"
#include "base/time/units.hpp"
#include "cli/command_line/command.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/connection/saved_sso.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/connection/transport.hpp"
#include "client/own_token.hpp"
#include "model/may_have_run.hpp"
#include "net/addresses/host_port.hpp"
#include "state/network_files.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds reader_check_interval{300};  // for the reader of stdout
constexpr std::chrono::milliseconds other_node_wait{2000};  // then another node is tried; a far one needs 1 s

/// A token is sent in a header, so it must be one word of visible ASCII.
Result<Secret> check_token(Secret token, std::string_view from) {
  const bool is_valid = !token.empty() && token.size() <= 8192 &&
                        std::ranges::all_of(token.reveal(), [](char c) { return c > ' ' && c <= '~'; });
  if (is_valid) return token;
  return fail(Errc::invalid_params, fmt::format("{}: not a valid token", from),
              Value{{"hint",
                     "an access token has no spaces or line breaks; copy it again, or create one with "
                     "'p2p_admin token issue'"}});
}

/// --token, --token-file, P2P_API_TOKEN; empty when there is none.
Result<Secret> explicit_token(const Invocation& args, const ClientEnvironment& environment) {
  if (args.has("token")) return check_token(Secret(args.text("token")), "--token");
  if (args.has("token-file")) {
    Result<Secret> token = read_token_file(args.text("token-file"));
    return token ? check_token(*std::move(token), args.text("token-file")) : fail(token.error());
  }
  if (!environment.token.empty()) return check_token(Secret(environment.token), "P2P_API_TOKEN");
  return Secret();
}

Result<std::chrono::milliseconds> timeout_of(const Invocation& args, const ClientEnvironment& environment) {
  if (args.has("timeout") || environment.timeout.empty())
    return args.duration("timeout", std::chrono::milliseconds(30'000));
  const auto span = parse_duration(environment.timeout);
  if (span && *span >= std::chrono::milliseconds(1))
    return std::chrono::duration_cast<std::chrono::milliseconds>(*span);
  return fail(Errc::invalid_params, "P2P_TIMEOUT: '" + environment.timeout + "' is not a duration",
              Value{{"hint", "write 500ms, 30s, 5m or 1h; a bare number is seconds"}});
}

/// The token of a context, or that in its token file; empty when it has none.
Result<Secret> read_context_token(const SavedContext& context) {
  if (!context.token.empty()) return check_token(context.token.clone(), "context " + context.name);
  if (context.token_file.empty()) return Secret();
  Result<Secret> token = read_token_file(context.token_file);
  return token ? check_token(*std::move(token), context.token_file) : fail(token.error());
}

/// Whether the host is an IP address, and whether that is on this machine.
enum class HostKind { name, loopback, remote };
HostKind host_kind(const std::string& coord) {
  const Result<HostPort> place = split_host_port(coord, default_port);
  if (!place) return HostKind::name;
  if (place->host == "localhost") return HostKind::loopback;
  const Result<Endpoint> address = Endpoint::parse(place->host, place->port);
  if (!address) return HostKind::name;
  return address->is_loopback() ? HostKind::loopback : HostKind::remote;
}

/// The context of --context, P2P_CONTEXT or `context use`; else the default address.
Result<NodeTarget> context_target(const Invocation& args, const ClientEnvironment& environment,
                                  bool needs_token) {
  const std::string name = args.text("context", environment.context);
  const Result<Contexts> contexts = read_contexts(environment.config_dir);
  if (!contexts) return fail(contexts.error());
  if (name.empty() && contexts->current.empty()) return NodeTarget();
  const Result<const SavedContext*> context = contexts->find(name.empty() ? contexts->current : name);
  if (!context) return fail(context.error());
  Result<NodeTarget> target = target_of(**context, environment, needs_token);
  if (!target || target->login == nullptr || !target->token.empty()) return target;
  target->others = target->login->tokens().read_nodes();
  std::erase(target->others, target->coord);
  return target;
}

/// The name of the context whose login is for the node at `coord`: --context, one with this address, or the current
/// one. Empty: none. Nodes of this machine need no login, and may belong to another cluster.
std::string context_of_address(const Contexts& contexts, const std::string& coord, const Invocation& args,
                               const ClientEnvironment& environment) {
  if (args.has("context")) return args.text("context");
  if (host_kind(coord) == HostKind::loopback) return {};
  const std::string& current = environment.context.empty() ? contexts.current : environment.context;
  const SavedContext* const same = find_by_address(contexts, coord, current);
  return same == nullptr ? current : same->name;
}

/// A node that was named: with the user's login to its cluster, but without the token of a context.
Result<NodeTarget> named_target(const std::string& coord, const Invocation& args,
                                const ClientEnvironment& environment) {
  NodeTarget target;
  target.coord = coord;
  const Result<Contexts> contexts = read_contexts(environment.config_dir);
  if (!contexts) return target;
  const Result<const SavedContext*> context =
      contexts->find(context_of_address(*contexts, coord, args, environment));
  if (!context) return target;
  Result<NodeTarget> saved = target_of(**context, environment, false);
  if (!saved) return target;
  if (saved->login == nullptr) {
    target.ca = std::move(saved->ca);
    return target;
  }
  saved->coord = coord;
  return saved;
}

Result<Secret> not_logged_in(const std::string& coord) {
  return fail(
      Errc::unauthenticated, "you are not logged in at " + coord,
      Value{
          {"hint", "p2p_admin login " + coord +
                       " --claim TOKEN; an administrator creates the token with: p2p_admin user add NAME"}});
}

/// Null for an access token, and without any.
Result<CredentialPtr> credential_of(const NodeTarget& target, const ClientEnvironment& environment) {
  if (target.token.empty()) return target.login;
  if (!ApiKeyText::is_one(target.token.reveal())) return nullptr;
  const Result<ApiKeyText> api_key = ApiKeyText::parse(target.token.reveal());
  if (!api_key) return fail(api_key.error());
  return std::make_shared<const Credential>(*api_key, environment.cache_dir);
}

/// Where a command goes when the coordinator of `target` does not respond. An access token may be for that node alone, and a
/// node that was named for a login is meant itself.
std::vector<std::string> other_coordinators(const Invocation& args, const NodeTarget& target,
                                            const ClientEnvironment& environment) {
  const CredentialPtr credential = credential_of(target, environment).value_or(nullptr);
  const bool is_named =
      args.has("coord") || (!environment.coord.empty() && !args.has("context") && target.token.empty());
  QueryBuilder selectors("");
  const bool has_selectors =
      (args.command->option_sets & selector_options) != 0 && add_selectors(args, selectors);
  if (credential == nullptr || is_named || (args.command->is_about_its_node && !has_selectors)) return {};
  std::vector<std::string> addresses = credential->tokens().read_coordinators();
  return std::erase(addresses, target.coord) > 0 ? addresses : std::vector<std::string>();
}

/// These commands show the role, which a saved token may have from before a promotion. Others learn of one when they are refused.
bool shows_own_role(const Invocation& args) {
  return args.command != nullptr && (args.command->name == "whoami" || args.command->name == "ui");
}

/// The hint for a node that does not respond; for an address on this machine it includes how to start a node.
std::string unreachable_hint(const std::string& coord) {
  std::string doctor = "p2p_admin doctor --coord " + coord;

  const Result<HostPort> place = split_host_port(coord, default_port);
  if (!place || host_kind(coord) != HostKind::loopback) return doctor;
  const std::string start = fmt::format("p2p_admin coordinator --port {}", place->port);
  if (coord == NodeTarget().coord)  // nobody has named a node
    return "start a node on this machine: p2p_admin coordinator; or log in to a cluster elsewhere: p2p_admin "
           "login HOST:PORT --claim TOKEN";
  return start + "     or     " + doctor;
}

}  // namespace

Result<NodeTarget> target_of(const SavedContext& context, const ClientEnvironment& environment,
                             bool needs_token) {
  NodeTarget target;
  target.coord = context.coord;
  target.context = context.name;
  target.is_protected = context.is_protected;
  target.account = context.account;
  if (!context.ca.empty()) target.ca = read_text(context.ca, max_pem_bytes);
  if (needs_token) {
    Result<Secret> token = read_context_token(context);
    if (!token) return fail(token.error());
    target.token = *std::move(token);
  }
  Result<std::optional<UserLogin>> login = read_login(environment.config_dir, context.name);
  if (!login) return fail(login.error());
  const bool is_own_copy = context.ca == login_certificate(environment.config_dir, context.name);
  if (*login)
    target.login = std::make_shared<const Credential>(**std::move(login), environment.cache_dir,
                                                      is_own_copy ? context.ca : "");
  return target;
}

Result<NodeTarget> resolve_node(const Invocation& args, const ClientEnvironment& environment) {
  Result<Secret> token = explicit_token(args, environment);
  if (!token) return fail(token.error());
  const bool names_node = args.has("coord") || (!environment.coord.empty() && !args.has("context"));
  const std::string coord = complete_address(args.text("coord", environment.coord));
  Result<NodeTarget> target =
      names_node ? named_target(coord, args, environment) : context_target(args, environment, token->empty());
  if (target && !token->empty()) {
    target->token = *std::move(token);
    target->others.clear();  // the token may be for this node alone
  }
  return target;
}

Result<P2PClient::Settings> connection_settings(const NodeTarget& target, const CliContext& cli) {
  P2PClient::Settings settings;
  settings.address = target.coord;
  settings.unreachable_hint = unreachable_hint(target.coord);
  settings.login = cli.environment.login;
  const Result<CredentialPtr> found = credential_of(target, cli.environment);
  if (!found) return fail(found.error());
  const CredentialPtr& credential = *found;
  const ClusterTrust trust{.ca = target.ca,
                           .ca_key_hash = credential == nullptr ? std::string() : credential->ca_key_hash(),
                           .may_use_socket = credential == nullptr,
                           .sessions = credential == nullptr
                                           ? TlsSessionStore()
                                           : credential->tokens().tls_sessions(target.coord)};
  if (auto chosen = choose_transport(settings, trust, cli.environment); !chosen) return fail(chosen.error());
  if (credential != nullptr) use_credential(settings, credential, cli.clock);
  if (credential != nullptr && credential == target.login)
    use_saved_sso(settings, cli.environment.config_dir, target.context, cli.clock);
  if (credential == nullptr) settings.token = target.token.clone();
  // A node that other machines can reach gives nothing without a login.
  const bool is_remote = settings.tls != nullptr || host_kind(target.coord) == HostKind::remote;
  if (is_remote && settings.token.empty() && credential == nullptr)
    settings.make_credential = [coord = target.coord](const std::string&) { return not_logged_in(coord); };
  return settings;
}

Result<std::unique_ptr<NodeSession>> NodeSession::open_unchecked(const Invocation& args, CliContext& cli,
                                                                 bool limited) {
  Result<NodeTarget> target = resolve_node(args, cli.environment);
  if (!target) return fail(target.error());
  std::vector<std::string> others = other_coordinators(args, *target, cli.environment);
  for (const std::string& address : target->others)
    if (args.command->any_node && std::ranges::count(others, address) == 0) others.push_back(address);
  target->others = std::move(others);
  auto session = !target->others.empty() ? open_any(args, cli, *target, limited)
                                         : open_at(args, cli, *std::move(target), limited);
  if (session) {
    (*session)->args_ = &args;
    (*session)->cli_ = &cli;
    (*session)->refresh_nodes();
  }
  return session;
}

Result<std::unique_ptr<NodeSession>> NodeSession::open(const Invocation& args, CliContext& cli,
                                                       bool limited) {
  auto session = open_unchecked(args, cli, limited);
  if (!session || (args.command->option_sets & selector_options) == 0) return session;
  if (auto valid = names_and_tags(args); !valid) return fail(valid.error());
  if (auto known = check_labels_and_facts(args, cli, (*session)->client()); !known)
    return fail(known.error());
  return session;
}

Result<std::unique_ptr<NodeSession>> NodeSession::open_any(const Invocation& args, CliContext& cli,
                                                           const NodeTarget& target, bool limited) {
  const auto open_other = [&](const std::string& address) {
    NodeTarget next{.coord = address,
                    .token = target.token.clone(),
                    .context = target.context,
                    .is_protected = target.is_protected,
                    .ca = target.ca,
                    .login = target.login,
                    .account = target.account};
    return open_at(args, cli, std::move(next), limited);
  };
  std::vector<std::string> addresses = target.others;
  addresses.insert(addresses.begin(), target.coord);
  std::optional<Error> first;
  for (const std::string& address : addresses) {
    Result<std::unique_ptr<NodeSession>> session = open_other(address);
    const Result<void> reached = session ? (*session)->check_connection() : fail(session.error());
    if (reached && first)
      cli.terminal.note(fmt::format("{} does not respond; connected to {} instead\n", target.coord, address));
    if (reached) return session;
    const Errc code = reached.error().code();
    if (code == Errc::cancelled) return fail(reached.error());
    if (!first) first = reached.error();
    const bool is_down =
        code == Errc::node_unreachable || code == Errc::timeout || code == Errc::node_not_found;
    if (!is_down && address == target.coord) break;
  }
  if (first->code() == Errc::timeout)
    return open_other(target.coord);  // it may be slow: wait as long as allowed
  return fail(*std::move(first));
}

Result<void> NodeSession::check_connection() {
  const auto left = client_->time_left();
  client_->set_timeout(std::min(left.value_or(other_node_wait), other_node_wait));
  Result<void> reached = client_->reach();
  client_->set_timeout(left.value_or(std::chrono::milliseconds(0)));
  return reached;
}

void NodeSession::refresh_nodes() {
  if (credential_ == nullptr || has_limit_)
    return;  // a limit that the user has set is for the command's own work
  const SavedTokens& saved = credential_->tokens();
  const WallTime now = loop_.clock().wall();
  if (!saved.has_stale_nodes(now) || saved.read(address(), now).token.empty())
    return;                               // a new token brings them
  saved.write_nodes(saved.read_nodes());  // so that a failure does not delay every command
  const auto left = client_->time_left();
  client_->set_timeout(other_node_wait);
  (void)client_->get("/cluster/nodes?status=alive");  // Settings::on_nodes saves them
  client_->set_timeout(left.value_or(std::chrono::milliseconds(0)));
}

Result<ChannelAccess> NodeSession::channel_access(const std::string& node, std::chrono::milliseconds limit) {
  client_->set_timeout(std::min(limit, other_node_wait));
  Result<ChannelAccess> access = client_->channel_access(node);
  if (access || (access.error().code() != Errc::node_unreachable && access.error().code() != Errc::timeout))
    return access;
  client_->set_timeout(limit);
  fail_over();
  return client_->channel_access(node);
}

std::vector<std::string> NodeSession::alternatives() const {
  if (args_ == nullptr) return {};
  const Result<NodeTarget> target = resolve_node(*args_, cli_->environment);
  if (!target) return {};
  std::vector<std::string> addresses = other_coordinators(*args_, *target, cli_->environment);
  if (!addresses.empty()) addresses.push_back(target->coord);
  std::erase(addresses, address());
  return addresses;
}

bool NodeSession::fail_over() {
  std::vector<std::string> addresses = alternatives();
  return !addresses.empty() && !check_connection() && move_to(std::move(addresses), "does not respond");
}

bool NodeSession::leave_drained(const Error& refusal, std::vector<std::string>& drained) {
  if (refusal.detail()["try_other_node"] != Value(true) || may_have_run(refusal).value_or(true)) return false;
  drained.push_back(address());
  std::vector<std::string> addresses = alternatives();
  for (const std::string& each : drained) std::erase(addresses, each);
  return !addresses.empty() && move_to(std::move(addresses), "is drained");
}

bool NodeSession::move_to(std::vector<std::string> addresses, std::string_view why) {
  Result<NodeTarget> target = resolve_node(*args_, cli_->environment);
  if (!target) return false;
  const std::string lost = address();
  addresses.push_back(lost);  // if no other responds, the client stays there: the link may only be slow
  for (const std::string& next : addresses) {
    target->coord = next;
    Result<P2PClient::Settings> settings = connection_settings(*target, *cli_);
    if (!settings) continue;
    settings->timeout = client_->time_left().value_or(std::chrono::milliseconds(0));
    if (!client_->reconnect(*std::move(settings)) || next == lost || !check_connection()) continue;
    cli_->terminal.note(fmt::format("{} {}; connected to {} instead\n", lost, why, next));
    return true;
  }
  return false;
}

Result<void> NodeSession::allow(std::chrono::milliseconds longest) {
  if (has_limit_) return {};
  if (auto reached = client_->reach(); !reached) return reached;
  client_->set_timeout(longest);
  return {};
}

Result<std::unique_ptr<NodeSession>> NodeSession::open_at(const Invocation& args, CliContext& cli,
                                                          NodeTarget target, bool limited) {
  std::unique_ptr<NodeSession> session(new NodeSession(cli.clock));
  const auto timeout = timeout_of(args, cli.environment);
  if (!timeout) return fail(timeout.error());
  session->timeout_ = *timeout;
  session->has_limit_ = args.has("timeout") || !cli.environment.timeout.empty();
  if (args.has("timeout")) session->deadline_ = cli.clock.now() + *timeout;
  session->credential_ = credential_of(target, cli.environment).value_or(nullptr);
  session->context_ = target.context;
  session->protected_ = target.is_protected;
  session->account_ = target.account;
  Result<P2PClient::Settings> settings = connection_settings(target, cli);
  if (!settings) return fail(settings.error());
  if (session->credential_ != nullptr && shows_own_role(args) && is_below_admin(settings->token.reveal())) {
    settings->token = Secret();
    settings->token_issuer.clear();
  }
  settings->timeout = limited || session->deadline_ ? *timeout : std::chrono::milliseconds(0);
  if (args.has("verbose"))
    settings->on_response = [&terminal = cli.terminal](const ClientRequest& request, int status,
                                                       std::chrono::nanoseconds took) {
      terminal.err(fmt::format("{} {}: {} in {:.1f} ms\n", request.method, request.target, status,
                               milliseconds(took)));
    };
  session->follow_to_coordinator(*settings, target, cli);
  auto client = P2PClient::make(session->loop_, *std::move(settings));
  if (!client) return fail(client.error());
  session->client_ = *std::move(client);
  session->signals_.emplace(session->loop_, std::initializer_list<int>{SIGINT}, [raw = session.get()](int) {
    raw->client_->cancel();
    raw->signals_.reset();  // a second Ctrl-C ends the program at once
  });
  return session;
}

void NodeSession::follow_to_coordinator(P2PClient::Settings& settings, const NodeTarget& target,
                                        const CliContext& cli) {
  if (!target.token.empty() || target.login == nullptr) return;  // a token is for the node that was named
  const auto coordinator = std::make_shared<NodeTarget>();
  coordinator->context = target.context;
  coordinator->ca = target.ca;
  coordinator->login = target.login;
  settings.connect_to_coordinator = [this, &cli, from = target.coord, coordinator](
                                        const std::string& address) -> Result<std::unique_ptr<P2PClient>> {
    coordinator->coord = address;
    Result<P2PClient::Settings> connection = connection_settings(*coordinator, cli);
    if (!connection) return fail(connection.error());
    require_coordinator(*connection, coordinator->login->cluster_id());
    cli.terminal.note(
        fmt::format("{} cannot handle this request; sent to the coordinator at {}\n", from, address));
    return P2PClient::make(loop_, *std::move(connection));
  };
}

void NodeSession::remember_coordinators(const Value& rows) const {
  std::vector<std::string> addresses;
  for (const Value& row : rows.as_array())
    if (row["address"].is_string()) addresses.push_back(row["address"].as_string());
  if (credential_ != nullptr) credential_->tokens().add_coordinators(std::move(addresses));
}

void NodeSession::cancel_without_reader(Terminal& terminal) {
  if (terminal.check_reader()) return client_->cancel();
  loop_.post_at(loop_.clock().now() + reader_check_interval,
                [this, &terminal] { cancel_without_reader(terminal); });
}

bool add_selectors(const Invocation& args, QueryBuilder& query) {
  bool any = false;
  for (const char* key : {"node", "role", "label", "where", "tag", "service", "status"})
    for (const std::string& value : args.all(key)) {
      query.add(key, value);
      any = true;
    }
  return any;
}

}  // namespace p2p
