// NodeSession: the connection of a command to a node. It determines the address (option, environment,
// context, default, in this order), the token and the timeout; Ctrl-C cancels the running request, also on
// the node.
#pragma once

#include <memory>

#include "cli/cli_context.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/connection/contexts.hpp"
#include "cli/connection/credential.hpp"
#include "client/p2p_client.hpp"
#include "client/query_builder.hpp"
#include "net/loop/signals.hpp"

namespace p2p {

/// The address of a node and the token for it.
struct NodeTarget {
  std::string coord = "127.0.0.1:8001";
  Secret token;         ///< may be an API key
  std::string context;  ///< empty: none
  bool is_protected = false;
  std::string ca{};       ///< certificate of the cluster's CA, PEM; empty: not known
  CredentialPtr login{};  ///< of the user, for tokens when `token` is empty; null: none
  /// Further nodes of the cluster that take this login. Empty when the user has named a node.
  std::vector<std::string> others{};
  std::string account{};  ///< the default of --as
};

/// A context's token is sent only to that context's node, never to one named by --coord or P2P_COORD. Its CA and its
/// login are used for other nodes of its cluster too, since a signature is for one node.
[[nodiscard]] Result<NodeTarget> resolve_node(const Invocation& args, const ClientEnvironment& environment);

/// The node of a saved context, with the user's login and, if it is needed, the context's token.
[[nodiscard]] Result<NodeTarget> target_of(const SavedContext& context, const ClientEnvironment& environment,
                                           bool needs_token = true);

/// How a client reaches the node, and with which token or credential.
[[nodiscard]] Result<P2PClient::Settings> connection_settings(const NodeTarget& target,
                                                              const CliContext& cli);

class NodeSession {
 public:
  /// When the node of the context is down and another one can do the same, it connects there: to the other
  /// coordinator, and for Command::any_node also to a worker. That is decided before the first request, so that nothing runs twice. `limited`: the timeout counts from now for the
  /// whole command. Otherwise it applies to each request, and only an explicit --timeout limits the whole command.
  [[nodiscard]] static Result<std::unique_ptr<NodeSession>> open(const Invocation& args, CliContext& cli,
                                                                 bool limited = true);
  /// The same without the requests that check the selectors, for a second connection of a command.
  [[nodiscard]] static Result<std::unique_ptr<NodeSession>> open_unchecked(const Invocation& args,
                                                                           CliContext& cli, bool limited);
  [[nodiscard]] static Result<std::unique_ptr<NodeSession>> open_at(const Invocation& args, CliContext& cli,
                                                                    NodeTarget target, bool limited = true);
  NodeSession(const NodeSession&) = delete;
  NodeSession& operator=(const NodeSession&) = delete;

  [[nodiscard]] P2PClient& client() const noexcept { return *client_; }
  [[nodiscard]] const std::string& address() const noexcept { return client_->address(); }
  [[nodiscard]] const std::string& context() const noexcept { return context_; }
  [[nodiscard]] bool is_protected() const noexcept { return protected_; }
  [[nodiscard]] const std::string& default_account() const noexcept { return account_; }
  /// From now on cancels the running request when the reader of stdout has gone (`| head`). For streams that
  /// may be silent for a long time.
  void cancel_without_reader(Terminal& terminal);
  /// For a long-lived command, after its connection has broken: if the node does not respond, the client
  /// continues with another coordinator. Returns whether it does.
  bool fail_over();
  /// The same if `refusal` says that the node is drained and that another one can take the call. `drained` collects the
  /// addresses that have refused this call.
  bool leave_drained(const Error& refusal, std::vector<std::string>& drained);
  /// P2PClient::channel_access for a command that has run for a while. Without a prompt response it connects again, to another
  /// coordinator if necessary, and then waits for up to `limit`.
  [[nodiscard]] Result<ChannelAccess> channel_access(const std::string& node,
                                                     std::chrono::milliseconds limit);
  /// The login or API key; null with an access token, and on the node's own machine.
  [[nodiscard]] const CredentialPtr& credential() const noexcept { return credential_; }
  /// Saves the addresses in these rows of GET /cluster/coordinators for later commands.
  void remember_coordinators(const Value& rows) const;
  /// The time limit of one request.
  [[nodiscard]] std::chrono::milliseconds timeout() const noexcept { return timeout_; }
  /// Whether the user has set the limit: --timeout or P2P_TIMEOUT.
  [[nodiscard]] bool has_limit() const noexcept { return has_limit_; }
  /// For a request that may take longer than the default of --timeout. The node must respond within the default; then
  /// the request may take as long as `longest`. Changes nothing when the user has set a limit.
  [[nodiscard]] Result<void> allow(std::chrono::milliseconds longest);
  /// The deadline of an explicit --timeout; none without one.
  [[nodiscard]] std::optional<Instant> deadline() const noexcept { return deadline_; }

 private:
  [[nodiscard]] static Result<std::unique_ptr<NodeSession>> open_any(const Invocation& args, CliContext& cli,
                                                                     const NodeTarget& target, bool limited);
  /// The coordinators that may take the place of the present one.
  [[nodiscard]] std::vector<std::string> alternatives() const;
  /// Connects to the first of these that responds, and says `why`. Otherwise it stays with the present node.
  bool move_to(std::vector<std::string> addresses, std::string_view why);
  /// An error when the node does not respond, within a short time.
  [[nodiscard]] Result<void> check_connection();
  /// Updates the saved addresses of the nodes if they are stale. A failure leaves them as they are.
  void refresh_nodes();
  explicit NodeSession(const Clock& clock) : loop_(clock, nullptr) {}
  /// Lets the client of a user who is logged in repeat at the coordinator what the node leaves to it.
  void follow_to_coordinator(P2PClient::Settings& settings, const NodeTarget& target, const CliContext& cli);

  Loop loop_;
  const Invocation* args_ = nullptr;  // these two are null unless `open` has made it
  CliContext* cli_ = nullptr;
  std::unique_ptr<P2PClient> client_;
  std::optional<Signals> signals_;
  CredentialPtr credential_;
  std::string context_, account_;
  bool protected_ = false, has_limit_ = false;
  std::optional<Instant> deadline_;
  std::chrono::milliseconds timeout_{30'000};
};

/// Adds the selectors that were given: --node, --label, --where and the others. Returns whether there were
/// any.
bool add_selectors(const Invocation& args, QueryBuilder& query);

/// The handler of a command that begins by connecting to the node: `.run = &connected<list_users>`. `Limited`: as for
/// NodeSession::open.
template <Result<int> (*Run)(const Invocation&, CliContext&, NodeSession&), bool Limited = true>
Result<int> connected(const Invocation& args, CliContext& cli) {
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, Limited);
  return session ? Run(args, cli, **session) : fail(session.error());
}

}  // namespace p2p
