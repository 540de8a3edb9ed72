// OidcClient: asks the identity provider for its endpoints, and exchanges a login's code for the claims about its user.
//
// It fetches the provider's keys for every login, so replaced keys and past outages leave nothing behind. Endpoints are kept for
// a minute, because anyone may start a login.
//
// Threads:  the main loop.
// Lifetime: after its destruction no callback runs.
#pragma once

#include <memory>
#include <vector>

#include "access/sso/oidc_messages.hpp"
#include "access/table/change_outcome.hpp"
#include "feature/feature.hpp"

namespace p2p {

class OidcClient {
 public:
  /// Logins that wait for the provider at once. Each may have a thread.
  static constexpr std::size_t max_waiting = 64;

  explicit OidcClient(const NodeContext& node) : node_(node), http_(node.loop) {}

  /// Asks the provider now, and also checks that tokens can be verified.
  void check(const SsoProvider& provider, AccessDone<void> done);
  /// May call `done` inside.
  void endpoints(const SsoProvider& provider, AccessDone<OidcEndpoints> done);
  /// `done` gets the claims of the verified ID token, completed by those of UserInfo.
  void redeem(const SsoProvider& provider, const OidcEndpoints& endpoints, const OidcAttempt& attempt,
              const std::string& code, AccessDone<Value> done);

 private:
  struct Redemption;
  using RedemptionPtr = std::shared_ptr<Redemption>;
  struct Discovery {
    SsoProvider provider;
    std::optional<OidcEndpoints> endpoints{};  ///< none while it is asked
    Instant until{};
    std::vector<AccessDone<OidcEndpoints>> waiting{};
  };

  /// `done` gets a JSON object. `what` names it in errors, which never contain the `secrets`.
  void fetch(OutsideRequest request, const char* what, std::vector<std::string> secrets,
             AccessDone<Value> done);
  void discover(const SsoProvider& provider, AccessDone<OidcEndpoints> done);
  void verify(const RedemptionPtr& redemption);
  void complete(const RedemptionPtr& redemption, Value claims);

  const NodeContext& node_;
  OutsideHttp http_;
  std::shared_ptr<Discovery> discovery_;
  std::size_t requests_ = 0;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
