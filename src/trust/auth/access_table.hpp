// AccessTable: who has access to a cluster in network mode. All its nodes know the same table: users with their
// keys, what was revoked, which nodes were removed, and the keys that verify tokens and encrypt gossip.
//
// It is written by the coordinator alone, one version after another; the signature and the files are the
// business of AccessStore (src/programs/node), and access_merge.hpp combines tables that have diverged. Here it is only a value:
//
//   AccessTable next = table;
//   next.begin_version(writer);
//   if (auto added = next.add_user({.name = "eve", .role = Role::viewer}); !added) ...
//
// Revocations are decided by epochs (epoch.hpp). Their times remain for nodes, tokens and certificates of earlier releases.
//
// Unknown members are kept, and do not count when rows are compared. unreadable_rows.hpp describes skipped rows.
//
// Limits: `max_*` below; `max_bytes` holds for all together.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "auth/epoch.hpp"
#include "auth/user.hpp"
#include "base/result.hpp"
#include "base/secrets/secret.hpp"
#include "base/time/clock.hpp"
#include "model/caller.hpp"
#include "model/rule.hpp"

namespace p2p {

struct AccessTable {
  static constexpr std::size_t max_users = 2'000, max_keys = 16, max_revoked = 10'000, max_removed = 2'000;
  static constexpr std::size_t max_bytes = 4 * 1024 * 1024;

  static constexpr std::size_t max_spent = 20'000;  ///< uses of join and claim tokens that have not expired
  static constexpr std::size_t max_rules = 1'000;  ///< of all users; they take at most a third of `max_bytes`
  /// Removed users, removed API keys and removed rules. Only a merge with a table from before an older removal could undo it.
  static constexpr std::size_t max_remembered = 5'000;
  /// Of each kind of revocation. They are kept although they have expired, in case the clock is wrong.
  static constexpr std::size_t min_kept = 1'000;
  /// A node that has missed the changes of more starts of the coordinator counts as diverged, and is merged.
  static constexpr std::size_t max_writers = 256;
  /// The writer of all versions that have no history.
  static constexpr std::string_view earlier_release = "-";

  /// One start of the coordinator, and the last of its versions that this table includes.
  struct Writer {
    std::string id;
    std::uint64_t version = 0;
    UnknownMembers unknown{};
    static const DocumentType document;
  };
  struct RevokedToken {
    std::string id;  ///< the claim `jti`, or its first 8 characters or more, as logs show them
    WallTime until;  ///< when the token expires anyway
    UnknownMembers unknown{};
    static const DocumentType document;
  };
  /// Only tokens of the current epoch are valid. Tokens without an epoch are revoked if they were issued until
  /// `issued_until`, and all of a removed user, since the clock of the node that issued one may be ahead.
  struct RevokedSubject {
    std::string subject;
    WallTime issued_until, until;
    bool was_removed = false;
    Epoch epoch{};
    UnknownMembers unknown{};
    static const DocumentType document;
  };
  /// Only certificates of the current epoch are valid, which come from a later join.
  struct RemovedNode {
    std::string node_id;
    WallTime at;
    Epoch epoch{};
    bool is_forgotten = false;  ///< it is not expected back, and has not joined again
    UnknownMembers unknown{};
    static const DocumentType document;
  };
  struct RemovedUser {
    std::string name;
    WallTime created;
    std::uint64_t epoch = 0;  ///< that the removal began; tells two removals of the same user apart
    std::optional<SsoAccount>
        sso{};  ///< of an SSO user, who may not return by logging in; only the claim value and identity
    UnknownMembers unknown{};
    static const DocumentType document;
    bool operator==(const RemovedUser& other) const {
      return name == other.name && created == other.created && epoch == other.epoch;
    }
  };
  /// Of an API key, a login key or a rule.
  struct RemovedId {
    std::string id;
    UnknownMembers unknown{};
    static const DocumentType document;
    bool operator==(const RemovedId& other) const { return id == other.id; }
  };
  /// One use of a join or claim token, or its revocation.
  struct SpentToken {
    std::string id;
    WallTime until;  ///< when the token expires anyway
    int uses_left = 0;
    bool is_revoked = false;
    std::string node_id{};    ///< the machine that has joined, ...
    std::uint64_t epoch = 0;  ///< ... and the epoch of its certificate
    std::string key{};        ///< the public key that has logged in
    /// Not empty: this row stands for `uses` uses of the token. Each has appended a random mark, all of the same length.
    std::string series{};
    int uses = 1;
    UnknownMembers unknown{};
    static const DocumentType document;
    bool operator==(const SpentToken& other) const {
      return id == other.id && until == other.until && uses_left == other.uses_left &&
             is_revoked == other.is_revoked && node_id == other.node_id && epoch == other.epoch &&
             key == other.key && series == other.series && uses == other.uses;
    }
  };
  struct VerificationKey {
    std::string key;                ///< Ed25519 public key, 32 bytes
    std::optional<WallTime> until;  ///< set when it was replaced: when the coordinator removes it
    UnknownMembers unknown{};
    static const DocumentType document;
  };
  struct Coordinator {
    std::string node_id;
    std::string address;  ///< IP:PORT
    std::uint64_t epoch =
        0;  ///< of its certificates when it joined; it stops being a coordinator when they are revoked
    UnknownMembers unknown{};
    static const DocumentType document;
    bool operator==(const Coordinator& other) const {
      return node_id == other.node_id && address == other.address && epoch == other.epoch;
    }
  };
  /// The coordinators of a cluster that has, or has had, more than one.
  struct Roster {
    static constexpr std::size_t max_members = 5, min_for_etcd = 3;
    std::uint64_t term = 0;    ///< how often a coordinator has replaced all others (`recover_with`)
    std::uint64_t serial = 0;  ///< counts all changes
    /// The writer first. Empty: any coordinator with the CA's key is the writer.
    std::vector<Coordinator> members{};
    std::string group{};           ///< names their etcd group; a new one each time that they grow to three
    bool is_group_active = false;  ///< false: etcd is still starting, and the files of the writer count
    UnknownMembers unknown{};
    static const DocumentType document;

    [[nodiscard]] bool is_newer_than(const Roster& other) const noexcept {
      return term != other.term ? term > other.term : serial > other.serial;
    }
  };

  /// The CAs that nodes trust, once the cluster's first one is being replaced.
  struct Authority {
    std::uint64_t serial = 0;    ///< counts the beginnings and ends of rotations
    std::string certificates{};  ///< as in pki/ca_bundle.hpp
    /// The version of the table that began the current rotation; 0: there is none.
    std::uint64_t rotating_since = 0;
    std::vector<std::string> moved_keys{};  ///< the login keys whose machines have saved `certificates`
    UnknownMembers unknown{};
    static const DocumentType document;

    [[nodiscard]] bool is_rotating() const noexcept { return rotating_since != 0; }
  };

  /// A node that relays connections for the nodes that dial out.
  struct Hub {
    std::string node_id;
    std::string address;     ///< HOST:PORT, as those nodes reach it
    std::uint16_t port = 0;  ///< where it listens
    bool admits_users = false;
    std::uint64_t epoch = 0;  ///< as for a coordinator
    UnknownMembers unknown{};
    static const DocumentType document;
    bool operator==(const Hub& other) const {
      return node_id == other.node_id && address == other.address && port == other.port &&
             admits_users == other.admits_users && epoch == other.epoch;
    }
  };
  struct HubList {
    static constexpr std::size_t max_members = 3;  ///< every node has a tunnel to each
    std::uint64_t serial = 0;                      ///< counts all changes
    std::vector<Hub> members{};
    UnknownMembers unknown{};
    static const DocumentType document;
  };

  std::uint64_t version = 0;
  std::vector<Writer> history{};  ///< empty: an earlier release wrote all versions
  RowList<User> users{};          ///< with the groups
  RowList<RemovedUser> removed_users{};
  RowList<RemovedId> removed_api_keys{};  ///< also login keys, since every release keeps this list
  RowList<SpentToken> spent_tokens{};
  RowList<RevokedToken> revoked_tokens{};
  RowList<RevokedSubject> revoked_subjects{};
  RowList<RemovedNode> removed_nodes{};
  std::vector<VerificationKey> token_keys{};
  std::vector<std::string> gossip_keys{};  ///< 1 to 3 keys of 32 bytes; the first encrypts. Secret
  RowList<RemovedId> removed_rules{};
  Roster roster{};
  Authority authority{};
  HubList hub_list{};
  /// Series are stored apart. In memory they are among the `spent_tokens`, and only skipped rows remain here.
  RowList<SpentToken> stored_series{};
  RowList<User> stored_groups{};  ///< the same for groups, which are among the `users`
  UnknownMembers unknown{};

  /// The members of `hub_list` that have not been removed from the cluster.
  [[nodiscard]] std::vector<Hub> hubs() const;
  [[nodiscard]] std::optional<Hub> find_hub(std::string_view node_id) const;
  /// Adds or changes a hub; conflict when there are too many, or another one has its address.
  [[nodiscard]] Result<void> set_hub(Hub hub);
  /// not_found.
  [[nodiscard]] Result<void> remove_hub(std::string_view node_id);

  /// The members of the roster that have not been removed.
  [[nodiscard]] std::vector<Coordinator> coordinators() const;
  [[nodiscard]] bool is_coordinator(std::string_view node_id) const;
  /// Whether they are three or more, and so run etcd.
  [[nodiscard]] bool uses_etcd() const;

  [[nodiscard]] const User* find_user(std::string_view name) const noexcept;
  [[nodiscard]] User* find_user(std::string_view name) noexcept;
  /// The user with this public key.
  [[nodiscard]] const User* find_user_of_key(std::string_view public_key) const noexcept;
  /// Whether the login key or API key with this id was removed.
  [[nodiscard]] bool has_removed_key(std::string_view id) const noexcept;
  /// The user's own rules, and then those of their groups. Only the first TokenOrigin::max_rules apply.
  [[nodiscard]] std::vector<const Rule*> rules_of(const User& user) const;
  /// What a login of this SSO user must name to be valid.
  [[nodiscard]] std::uint64_t login_epoch(const User& user) const noexcept;
  /// Whether a coordinator of an earlier release would lose groups, memberships or blocked identities.
  [[nodiscard]] bool uses_sso() const noexcept;
  /// The key and its user, if the secret is right and it has not expired.
  [[nodiscard]] const User* find_user_of_api_key(std::string_view id, const Secret& secret,
                                                 WallTime now) const;
  /// Whether this user, and not just another one of the same name, is among the `removed_users`.
  [[nodiscard]] bool has_removed(const User& user) const noexcept;
  [[nodiscard]] const RevokedSubject* find_revoked_subject(std::string_view subject) const noexcept;
  [[nodiscard]] const RemovedNode* find_removed_node(std::string_view node_id) const noexcept;
  /// The epoch of tokens and certificates that are issued now.
  [[nodiscard]] std::uint64_t subject_epoch(std::string_view subject) const noexcept;
  [[nodiscard]] std::uint64_t node_epoch(std::string_view node_id) const noexcept;

  /// Whether a row that this release cannot read refuses all credentials of this user.
  [[nodiscard]] bool is_locked_out(std::string_view subject) const noexcept;
  /// Whether this token, or one with which it was obtained, was revoked, or a rule that it names was removed.
  [[nodiscard]] bool is_revoked(const TokenOrigin& token) const noexcept;
  /// Whether a certificate of this node is no longer accepted. Those of earlier releases have no `epoch`.
  [[nodiscard]] bool is_removed(std::string_view node_id, WallTime issued,
                                std::optional<std::uint64_t> epoch) const noexcept;
  /// How often a join or claim token may still be used; nothing when it has neither been used nor revoked.
  [[nodiscard]] std::optional<int> uses_left(std::string_view token_id) const noexcept;
  /// How many of the first uses of this series the table has.
  [[nodiscard]] int uses_in(std::string_view series) const noexcept;
  [[nodiscard]] bool has_use(const SpentToken& use) const noexcept;
  /// Whether a coordinator of release 1.2.0 would lose uses of tokens.
  [[nodiscard]] bool has_series() const noexcept;

  /// The last version of `writer` that this table includes; 0: none.
  [[nodiscard]] std::uint64_t version_of(std::string_view writer) const noexcept;
  [[nodiscard]] std::string_view last_writer() const noexcept;
  /// Makes this the next version. `writer` is random, and new at each start of the coordinator.
  void begin_version(const std::string& writer);

  /// conflict when the name is taken, invalid_params when it is not valid or the table is full.
  [[nodiscard]] Result<void> add_user(User user);
  /// not_found, or conflict when the user has too many.
  [[nodiscard]] Result<void> add_key(std::string_view user, std::string public_key, Device device = {});
  /// Ends one device's login, and the user's current work, of which some may come from there. `id` is not checked.
  [[nodiscard]] Result<void> remove_login_key(const std::string& user, const std::string& id, WallTime now);
  [[nodiscard]] Result<void> add_api_key(std::string_view user, ApiKey key);
  /// The tokens of its user are revoked as well: some were issued for this key. not_found.
  [[nodiscard]] Result<void> remove_api_key(std::string_view id, WallTime now);
  /// not_found, or conflict when there are too many. Of a rule that the user has, it changes the expiry.
  [[nodiscard]] Result<void> add_rule(std::string_view user, Rule rule);
  /// not_found.
  [[nodiscard]] Result<void> remove_rule(std::string_view id);
  /// Of a user or group. Whoever then has a lower role keeps their logins, and loses their work. not_found.
  [[nodiscard]] Result<void> set_role(const std::string& name, Role role, WallTime now);
  /// Of an SSO user or group. A group whose value changes loses its members.
  [[nodiscard]] Result<void> set_claim_value(const std::string& name, const std::string& value, WallTime now);
  /// Replaces the groups of an SSO user.
  [[nodiscard]] Result<void> set_groups(const std::string& name, std::vector<std::string> groups,
                                        WallTime now);
  /// Ends the logins, work and memberships of all SSO users.
  [[nodiscard]] Result<void> end_sso_logins(WallTime now);
  /// Drops memberships of groups that are gone, and derives the roles of SSO users. Returns who has lost a right by this.
  [[nodiscard]] std::vector<std::string> follow_groups();
  /// As `revoke_subject`, but an SSO user stays logged in, as a local one does.
  [[nodiscard]] Result<void> end_work_of(const std::string& name, WallTime now);
  /// The user's tokens are revoked as well, or the work of the group's members. not_found.
  [[nodiscard]] Result<void> remove_user(std::string_view name, WallTime now);
  [[nodiscard]] Result<void> revoke_token(std::string id, WallTime until);
  [[nodiscard]] Result<void> revoke_subject(const std::string& subject, WallTime now);
  [[nodiscard]] Result<void> remove_node(const std::string& node_id, WallTime now);
  [[nodiscard]] Result<void> spend_token(SpentToken spent);
  /// conflict when there is no room for it at the moment.
  [[nodiscard]] Result<void> add_coordinator(Coordinator writer, const std::string& node_id,
                                             std::string address);
  /// Puts the coordinator that the others have elected first.
  [[nodiscard]] Result<void> make_writer(const std::string& node_id);
  /// Makes this coordinator the only one, and removes the others from the cluster.
  [[nodiscard]] Result<void> recover_with(const std::string& node_id, WallTime now);
  /// During a rotation of the CA: the machine with this login key trusts the new one.
  void mark_moved(const std::string& public_key);
  /// As `spend_token`, `remove_user`, `revoke_subject` and `remove_node`, but without limits, since a merge cannot refuse.
  void add_use(SpentToken use);
  void end_user(const std::string& name, WallTime now);
  void end_tokens_of(const std::string& subject, WallTime now);
  void end_certificates_of(const std::string& node_id, WallTime now);
  /// Drops retired keys, and the oldest records that have no effect any more.
  void drop_expired(WallTime now);

  [[nodiscard]] Secret serialise() const;
  /// invalid_params when it is damaged or over a limit.
  [[nodiscard]] static Result<AccessTable> parse(std::string_view json);
  /// Part of `parse`: derives what is not stored.
  [[nodiscard]] Result<void> validate();
  static const DocumentType document;
};

/// not_found for this name.
[[nodiscard]] std::unexpected<Error> no_such_user(std::string_view name);

using AccessTablePtr = std::shared_ptr<const AccessTable>;

/// An API key as its user keeps it: p2pk1.<id>.<secret>.<hash of the CA's public key>. Clients compare the hash with
/// the CA of the server before they send the key.
struct ApiKeyText {
  std::string id;
  Secret secret;            ///< 43 characters of base64url: 256 random bits
  std::string ca_key_hash;  ///< 43 characters of base64url

  [[nodiscard]] Secret text() const;
  /// invalid_params, without the text.
  [[nodiscard]] static Result<ApiKeyText> parse(std::string_view text);
  [[nodiscard]] static bool is_one(std::string_view text) noexcept { return text.starts_with("p2pk1."); }
};

}  // namespace p2p
