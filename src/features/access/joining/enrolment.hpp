// Enrolment: how machines join the cluster and users log in for the first time, on the coordinator. It issues join
// and claim tokens, exchanges join tokens for a certificate and the cluster's keys, and renews certificates.
//
// A name belongs to the machine that enrolled it. Another machine gets it only with a token that replaces it, or after it
// was forgotten, and the earlier certificate is revoked first.
//
// Uses and revocations of tokens are also entered in the access table, which all nodes have, so that a restore of this
// coordinator revives no token.
//
// Threads: the main loop. Writes small files, which takes milliseconds.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "access/documents/joins.hpp"
#include "access/documents/users.hpp"
#include "access/table/change_outcome.hpp"
#include "auth/access_table.hpp"
#include "base/result.hpp"
#include "base/secrets/random.hpp"
#include "base/threads/executor.hpp"
#include "base/time/clock.hpp"
#include "inventory/inventory_sync.hpp"
#include "model/differences.hpp"
#include "pki/certificate_identity.hpp"
#include "pki/cluster_ca.hpp"
#include "pki/enrolment_register.hpp"
#include "pki/host_claim.hpp"
#include "state/state_dir.hpp"

namespace p2p {

/// Where a machine's request has come from.
struct RequestOrigin {
  RequestOrigin(const Endpoint& at, bool through_hub = false) : address(at), is_relayed(through_hub) {}

  Endpoint address;
  bool is_relayed;  ///< the address is only what a hub says, so no certificate may name it
};

class Enrolment {
 public:
  using Done = AccessDone<AccessChange>;
  static constexpr std::string_view shared_name = "enrolment";  ///< in the ControlStore

  struct Parts {
    const StateDir& state;
    const Clock& clock;
    Random& random;
    std::string cluster_id;
    std::function<std::string_view()> access_document;  ///< the signed access table
    /// Whether a living member has this id.
    std::function<bool(const std::string& node_id)> is_member;
    InventorySync* inventory = nullptr;  ///< this and the following are needed for joining
    std::function<AccessTablePtr()> access_table = {};
    std::function<void(const std::string& node_id, Done done)> revoke = {};  ///< AccessControl::revoke_node
    std::function<Result<void>(AccessTable::SpentToken)> spend = {};         ///< AccessControl::spend_token
    std::function<void(AccessTable::SpentToken, Done done)> publish =
        {};  ///< AccessControl::revoke_enrolment_token
    /// Whether this machine may become a coordinator; the name is empty and the request null while a token is issued.
    std::function<Result<void>(const std::string& node_id, const JoinRequest* request)> check_coordinator =
        {};
    /// As `spend`, for a machine that has become a coordinator.
    std::function<Result<void>(const AccessTable::SpentToken& use, const Endpoint& address)> add_coordinator =
        {};
    ControlStore* store = nullptr;
    std::function<ClusterViewPtr()> members = {};
  };
  /// unavailable when the register cannot be read.
  [[nodiscard]] static Result<Enrolment> open(ClusterCa ca, Parts parts);

  /// The join token ends when the token of `by` is revoked.
  [[nodiscard]] Result<IssuedJoinToken> issue_join_token(const JoinTokenRequest& request, const Caller& by,
                                                         const Preview& preview = {});
  /// The join tokens, without their secrets.
  [[nodiscard]] std::vector<JoinTokenRow> tokens() const;
  /// not_found when there is no such token. `done` runs as for a change of AccessControl.
  void revoke_token(std::string_view id, Done done, const Preview& preview = {});
  /// Exchanges a join token for a certificate and the keys of the cluster. `from`: the machine's address.
  /// `worker`: the id in its certificate if it is a member already, which lets it keep its name when it becomes a coordinator.
  /// May call `done` inside.
  void join(const JoinRequest& request, const RequestOrigin& from, AccessDone<GrantedJoin> done,
            std::string worker = {});
  /// The next certificate of a node that has sent its current one, with this `serial` number. May call `done` inside.
  void renew(const Caller& node, std::string_view serial, const Value& request, const RequestOrigin& from,
             NodeDone done);

  using Granted = std::move_only_function<void(HostGrant)>;
  using CheckHosts =
      std::function<void(const std::string& node_id, HostClaim, const Endpoint& from, Granted)>;
  /// Who decides on the hosts that a worker claims when it renews. Without it, none are granted.
  void check_hosts_with(CheckHosts check) { check_hosts_ = std::move(check); }
  /// After the certificate of the CA was renewed, or the CA was replaced.
  void use_ca(ClusterCa ca) { ca_ = std::move(ca); }

  /// Until `release_tokens`, requests with a token from before this start wait: a machine that has yet to report may know
  /// that it is spent.
  void hold_tokens();
  void release_tokens();
  /// Runs `use` when the token may be judged, perhaps inside.
  void when_known(const std::string& token_id, Job use);

  /// A claim token, with which `user` logs in; an empty name: the first administrator.
  [[nodiscard]] Result<Secret> issue_claim(const std::string& user, std::chrono::seconds lifetime,
                                           const Caller& by, const Preview& preview = {});
  /// Who has requested this token; empty if the node has issued it by itself.
  [[nodiscard]] std::string inviter_of(std::string_view id) const;
  /// Spends a claim token, unless `is_possible` fails for its user. The caller enters the result in the access table.
  [[nodiscard]] Result<AccessTable::SpentToken> use_claim(
      const std::string& id, const Secret& secret,
      const std::function<Result<void>(const std::string& user)>& is_possible);
  /// Revokes in `table` the unused tokens that were requested with a credential that it revokes, and the claim tokens of
  /// users that it lacks. Returns their ids.
  [[nodiscard]] std::vector<std::string> revoke_dependent_tokens(AccessTable& table) const;
  /// Revokes all unused tokens in `table`.
  void revoke_all_tokens(AccessTable& table) const;
  /// The tokens that were used up under an earlier release, which the access table does not know of.
  [[nodiscard]] std::vector<AccessTable::SpentToken> unrecorded_tokens() const;
  /// The register of tokens, as its file has it.
  [[nodiscard]] std::string document() const { return tokens_.serialise(); }
  /// Takes over the `document` of another coordinator.
  [[nodiscard]] Result<void> adopt(std::string_view document);
  /// Voids all tokens on this node alone.
  [[nodiscard]] Result<void> forget_tokens() { return write({}); }
  [[nodiscard]] const ClusterCa& ca() const noexcept { return ca_; }

 private:
  /// A request to join that may be granted.
  struct Admission {
    EnrolmentRegister tokens;  ///< after the use
    std::string token_id;
    Machine machine;
    bool must_revoke = false;  ///< another machine has a valid certificate for the name
    bool is_coordinator = false;
    bool is_promotion = false;  ///< a worker becomes a coordinator, and keeps its entry in the inventory
  };

  Enrolment(ClusterCa ca, EnrolmentRegister tokens, Parts parts)
      : ca_(std::move(ca)), tokens_(std::move(tokens)), parts_(std::move(parts)) {}
  [[nodiscard]] Result<void> write(EnrolmentRegister changed);
  /// Commits and writes the changed register; it counts only then.
  [[nodiscard]] Result<void> save(EnrolmentRegister changed);
  /// The same for the use of a token. A shared store commits it together with the next version of the access table.
  [[nodiscard]] Result<void> save_use(EnrolmentRegister changed);
  /// The register, with what the access table knows of this token.
  [[nodiscard]] EnrolmentRegister tokens_for(std::string_view id) const;
  [[nodiscard]] Result<JoinTerms> checked_terms(const JoinTokenRequest& request) const;
  [[nodiscard]] Result<void> check_dial_out(const JoinTerms& terms) const;
  void join_now(const JoinRequest& request, const RequestOrigin& from, const std::string& worker,
                AccessDone<GrantedJoin> done);
  [[nodiscard]] Result<Admission> check_join(const JoinRequest& request, const RequestOrigin& from,
                                             const std::string& worker) const;
  [[nodiscard]] Result<void> check_role(const JoinRequest& request, const JoinTerms& terms) const;
  [[nodiscard]] AccessTable::SpentToken use_for(const Admission& admission);
  [[nodiscard]] Result<GrantedJoin> admit(Admission admission, const JoinRequest& request,
                                          const RequestOrigin& from);
  [[nodiscard]] Result<std::string> certificate_for(const CertificateIdentity& node,
                                                    const std::optional<std::string>& signing_request,
                                                    const RequestOrigin& from, std::uint64_t epoch,
                                                    CallRight right = CallRight::calls,
                                                    std::vector<std::string> hosts = {}) const;

  CheckHosts check_hosts_;
  ClusterCa ca_;
  EnrolmentRegister tokens_;
  Parts parts_;
  std::set<std::string> held_tokens_;
  std::vector<Job> held_requests_;  // each has a connection, and those are limited
};

}  // namespace p2p
