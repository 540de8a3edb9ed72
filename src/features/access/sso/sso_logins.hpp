// SsoLogins: logs a person in with OpenID Connect, on the writer (ADR 0071).
//
//   start    the client names its new login key, and gets the address to open at the provider
//   finish   it sends the code that the provider has returned, signed with that key
//
// The writer redeems the code, updates the user and their groups in the access table, and registers the key in the SsoTable.
// Attempts exist only in the writer's memory, so after a change of the writer a person starts again.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include "access/sso/single_sign_on.hpp"
#include "access/sso/sso_attempts.hpp"

namespace p2p {

class SsoLogins {
 public:
  SsoLogins(NodeContext& node, AccessControl* control, SingleSignOn& sso)
      : node_(node), control_(control), sso_(sso) {}

  /// `address`: of the client.
  void start(const SsoStart& request, std::string address, AccessDone<SsoStarted> done);
  /// Once the provider has said who it is, `event` names them, also if they are refused. It must live until `done` has run.
  void finish(const SsoFinish& request, AuditEvent& event, AccessDone<SsoOutcome> done,
              const Preview& preview);

 private:
  struct Login;
  using LoginPtr = std::shared_ptr<Login>;

  [[nodiscard]] Result<SsoProvider> provider_on_writer();
  [[nodiscard]] Result<SsoProvider> provider_of(const SsoAttempt& attempt);
  [[nodiscard]] Result<SsoAttempt> take_attempt(const SsoFinish& request);
  [[nodiscard]] SsoOutcome preview_login(Login& login, const SsoProvider& provider,
                                         Differences& differences) const;
  void admit(const LoginPtr& login, const SsoProvider& provider);
  void register_key(const LoginPtr& login, const Confirmations& confirmations);

  NodeContext& node_;
  AccessControl* const control_;
  SingleSignOn& sso_;
  SsoAttempts attempts_;
};

}  // namespace p2p
