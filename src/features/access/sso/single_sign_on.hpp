// SingleSignOn: keeps the SsoTable, and changes the identity provider's settings. sso_logins.hpp logs people in.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include "access/sso/oidc_client.hpp"
#include "access/sso/sso_documents.hpp"
#include "access/users/access_control.hpp"
#include "fleet/coordinator_table.hpp"

namespace p2p {

class SingleSignOn {
 public:
  /// `control` is null in local mode, and `enrolment` also on a worker.
  SingleSignOn(NodeContext& node, AccessControl* control, const Enrolment* enrolment);

  /// An error if there is none, or this node cannot know.
  [[nodiscard]] Result<SsoProvider> provider();
  /// Also those that are no longer valid. None while single sign-on is off.
  [[nodiscard]] Result<std::vector<SsoLogin>> logins_of(const std::string& user);
  /// On the writer: whether all coordinators can keep what single sign-on stores.
  [[nodiscard]] Result<void> permit() const;

  [[nodiscard]] Result<SsoStatus> status();
  /// Asks the provider first. Another issuer ends all logins, as `remove` does.
  void set(const SsoSettings& settings, const CallerPtr& by, AccessDone<SsoStatus> done,
           const Preview& preview);
  /// Groups, SSO users and their rules remain.
  void remove(AccessDone<SsoStatus> done, const Preview& preview);

  void change(const CoordinatorTable<SsoTable>::Edit& edit, Replication::Confirmed done) {
    table_.propose(edit, std::move(done));
  }
  [[nodiscard]] OidcClient& client() noexcept { return client_; }

  void tick();
  [[nodiscard]] std::vector<FeatureProblem> problems() const { return table_.problems("access"); }
  [[nodiscard]] std::vector<LeftBehind> left_by(const std::string& user) const;

 private:
  [[nodiscard]] SsoStatus describe(const SsoTable& table) const;
  /// `next`: none turns single sign-on off.
  void replace(const std::optional<SsoProvider>& next, AccessDone<SsoStatus> done, const Preview& preview);
  void save(const std::optional<SsoProvider>& next, const AccessTable& users_before,
            AccessDone<SsoStatus> done, const Preview& preview);

  NodeContext& node_;
  AccessControl* const control_;
  const Enrolment* const enrolment_;
  CoordinatorTable<SsoTable> table_;
  OidcClient client_;
  WriteQueue format_writes_{&node_.loop};
  bool has_format_ = false;
};

}  // namespace p2p
