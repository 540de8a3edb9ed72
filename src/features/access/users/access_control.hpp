// AccessControl: who may use the cluster in network mode. Users log in with a key of their own machine; the coordinator
// adds and removes them, revokes tokens, removes nodes and replaces keys. Each change is one new version of the
// access table (AccessStore), which all nodes confirm. On other nodes a change fails with the address of the coordinator.
// `done` runs when the other nodes have confirmed it or were found out of reach. With a `preview`, a change makes the same
// checks, and only records its differences there.
//
// Threads:  the main loop.
// Lifetime: what `Parts` refers to outlives it.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <set>
#include <string>

#include "access/documents/rules.hpp"
#include "access/joining/enrolment.hpp"
#include "access/sso/sso_table.hpp"
#include "access/table/access_store.hpp"
#include "access/table/access_sync.hpp"
#include "access/tokens/used_tokens.hpp"
#include "base/secrets/random.hpp"
#include "base/time/clock.hpp"
#include "pki/certificate_identity.hpp"

namespace p2p {

class AccessControl {
 public:
  using Done = AccessDone<AccessChange>;
  using Confirmed = AccessDone<Confirmations>;

  /// What it needs of SingleSignOn. The defaults stand for a cluster that has none.
  struct Sso {
    std::function<Result<std::vector<SsoLogin>>(const std::string& user)> logins_of = [](const std::string&) {
      return std::vector<SsoLogin>();
    };
    std::function<bool()> has_provider = [] { return false; };
    std::function<Result<void>()> permit = [] {
      return Result<void>();
    };  ///< whether all coordinators support it
  };

  struct Parts {
    ReplicatedTable<AccessStore>& table;
    Peers& peers;
    const Leadership& leadership;
    Enrolment* enrolment;  ///< null on a worker
    const Clock& clock;
    Random& random;
    CertificateIdentity self;
    std::chrono::seconds token_lifetime;
    std::function<std::string()> signing_key;  ///< the public key that verifies this node's tokens
    /// From now on signs tokens with this seed.
    std::function<Result<void>(Secret seed)> use_signing_key;
    /// Takes a removed node out of the inventory, if it is there.
    std::function<Result<void>(const std::string& node_id)> drop_machine;
    /// Whether the inventory has an entry of this name, even a dropped one.
    std::function<bool(const std::string& node_id)> has_machine = [](const std::string&) { return true; };
    /// Whether the cluster can do without this node, if it is a coordinator.
    std::function<Result<void>(const std::string& node_id)> check_removal = [](const std::string&) {
      return Result<void>();
    };
    Sso sso{};
  };

  explicit AccessControl(Parts parts) : parts_(std::move(parts)) {}

  /// Whether `credential` is an API key or an assertion signed with a user's key, and not a token.
  [[nodiscard]] bool is_credential(std::string_view credential) const;
  /// The user who has sent it, or unauthenticated with the reason.
  [[nodiscard]] Result<CallerPtr> authenticate(std::string_view credential);

  /// The logins that are valid now. A worker does not know those of SSO users.
  [[nodiscard]] std::vector<DeviceRow> devices_of(const User& user) const;
  /// All that a client needs to use the cluster.
  [[nodiscard]] GrantedLogin granted_login(const std::string& user, Role role) const;
  /// Exchanges a claim token for a login: adds the public key of the user's machine.
  void claim(const LoginRequest& request, AccessDone<GrantedLogin> done);
  /// The claim token that this may issue ends when the token of `by` is revoked.
  void add_user(const UserRequest& request, const Caller& by, AccessDone<UserCredential> done,
                const Preview& preview = {});
  /// Of a user or group. `also_last_admin`: as for `remove_user`.
  void set_user(const std::string& name, const UserUpdate& update, bool also_last_admin, Done done,
                const Preview& preview = {});
  /// The last administrator only if `also_last_admin`: then only the coordinator's own machine has access.
  void remove_user(std::string_view name, bool also_last_admin, Done done, const Preview& preview = {});
  [[nodiscard]] AccessTablePtr table() const { return parts_.table.snapshot(); }
  /// Gives `rule`, which has been checked, its id.
  void add_rule(const User& user, Rule rule, AccessDone<RuleChange> done);
  [[nodiscard]] Result<void> preview_rule(const User& user, Rule rule, Differences& differences) const;
  [[nodiscard]] Result<RuleRow> find_rule(const std::string& id) const;
  /// Also ends the work that the rule has allowed.
  void remove_rule(const std::string& id, AccessDone<RuleChange> done, const Preview& preview = {});
  /// A change that ends no credential. `made` gets the differences of a real change, for its audit record.
  void change(const AccessStore::Edit& edit, Confirmed done, const Preview& preview = {},
              const std::shared_ptr<Differences>& made = {});
  /// For the edit of such a change: adds a new user without a credential.
  [[nodiscard]] Result<UserCredential> enter_user(AccessTable& next, const UserRequest& request,
                                                  const Caller& by) const;
  [[nodiscard]] std::string new_rule_id(const AccessTable& table) const;
  /// A change that may end credentials, and with them the join and claim tokens that depend on them. `done` gets `result`
  /// with the confirmations, `ended_tokens` and the other consequences. Only on the writer.
  void revoke(const AccessStore::Edit& edit, AccessChange result, Done done, const Preview& preview = {});
  /// Ends tokens before they expire, or removes an API key or a device.
  void revoke_tokens(const RevocationRequest& request, Done done, const Preview& preview = {});
  /// Ends a node's certificate, and changes the gossip key that it knows.
  void remove_node(const std::string& node_id, Done done, const Preview& preview = {});
  /// Whether a machine is known to have had this name.
  [[nodiscard]] bool knows_node(const std::string& node_id) const;
  /// The dry run of `remove_node` for this node, as the next writer would make it.
  void preview_own_removal(Done done, const Preview& preview);
  void rotate_key(KeyRotationRequest::Key key, Done done, const Preview& preview = {});
  /// Replaces the gossip key. `first` is part of the first of the versions that this takes.
  void rotate_gossip_key(AccessStore::Edit first, Confirmed done, const Preview& preview = {});

  /// As `remove_node`, but the machine stays in the inventory: another one takes its place.
  void revoke_node(const std::string& node_id, Done done) { end_node(node_id, false, std::move(done)); }
  /// Enters the use of a join token, and with it `also`. The other nodes are not told one by one, since many machines join at once; they
  /// notice the new version by gossip.
  [[nodiscard]] Result<void> spend_token(const AccessTable::SpentToken& use,
                                         const AccessStore::Edit& also = {});
  void revoke_enrolment_token(const AccessTable::SpentToken& revocation, Done done);
  /// Removed nodes disappear from the list of nodes once gossip has found them dead.
  void cluster_changed(const ClusterViewPtr& view);
  /// The same for nodes that a restore, or a node that has missed their removal, lists again. Called once a second.
  void forget_removed(const ClusterViewPtr& view) const;
  /// Replaces keys after a crash has interrupted that, after a merge, and when a restore has brought back a signing key
  /// that was retired. Called after the start, and when the table came from another node.
  void resume();
  /// The part of `resume` that must not wait: no token may be signed with a retired key. Called before the start.
  void replace_retired_signing_key();
  /// For a change that removes one of the coordinators that share the signing key. `replace_retired_signing_key` must follow.
  static void retire_signing_key(AccessTable& table, WallTime now);
  /// Drops keys that were replaced a day ago. Called once an hour.
  void drop_expired();

 private:
  struct GossipKeyChange;

  [[nodiscard]] bool is_writer() const {
    return parts_.enrolment != nullptr && parts_.leadership.check_may_write().has_value();
  }
  [[nodiscard]] Result<CallerPtr> authenticate_api_key(std::string_view text, WallTime now) const;
  [[nodiscard]] Result<CallerPtr> authenticate_assertion(std::string_view assertion, WallTime now);
  [[nodiscard]] CallerPtr caller_of(const User& user, std::string amr, WallTime now) const;
  void end_node(const std::string& node_id, bool is_forgotten, Done done, const Preview& preview = {});
  void end_certificate(const std::string& node_id, bool is_forgotten, Done done, const Preview& preview);
  void log_in(const LoginRequest& request, AccessDone<GrantedLogin> done);
  /// The id of an API key, join or claim token that is longer than `part`; empty: none.
  [[nodiscard]] std::string id_that_begins_with(std::string_view part) const;
  [[nodiscard]] std::string owner_of_device(const std::string& id) const;
  [[nodiscard]] Result<std::vector<SsoLogin>> sso_logins_of(const User& user) const;
  [[nodiscard]] Result<void> preview_change(const AccessStore::Edit& edit, Differences& differences) const;
  [[nodiscard]] Result<UserCredential> preview_user(const UserRequest& request, Role role, const Caller& by,
                                                    const Preview& preview);
  void rotate_token_key(Done done, const Preview& preview);
  static void make_signing_key(AccessTable& table, const std::string& key, WallTime now);
  void add_credential(const UserRequest& request, Role role, const Caller& by,
                      const std::shared_ptr<Differences>& differences, AccessDone<UserCredential> done);
  void add_without_credential(const UserRequest& request, Role role, const Caller& by,
                              AccessDone<UserCredential> done, const Preview& preview);

  Parts parts_;
  UsedTokens used_assertions_{std::chrono::minutes(3)};
  int token_key_changes_ = 0;                                        // that are running
  std::set<std::string> removed_nodes_;                              // not yet forgotten by gossip
  std::deque<std::shared_ptr<GossipKeyChange>> gossip_key_changes_;  // the first one is running
};

/// How long a replaced key is needed: the longest life of a token, with the tolerance for clocks.
inline constexpr std::chrono::hours longest_token_life{25};

}  // namespace p2p
