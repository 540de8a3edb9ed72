// SsoAttempts: the logins that have been started, and wait for their person to return from the identity provider.
//
// Anyone can start one. When there are too many, the address that has the most loses its oldest, so that a flood from one
// address ends no other's.
//
// Pure. Threads: one at a time.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>

#include "access/sso/oidc_messages.hpp"
#include "access/sso/sso_documents.hpp"

namespace p2p {

struct SsoAttempt {
  SsoStart request{};
  OidcAttempt oidc{};
  std::string issuer{}, client_id{};
  std::string address{};  ///< of the client
  Instant began{};
  std::string scopes{};  ///< that it has requested
};

class SsoAttempts {
 public:
  static constexpr std::size_t max_attempts = 1000;  ///< of less than 4 KiB each
  static constexpr std::chrono::minutes lifetime{10};

  void add(SsoAttempt attempt);
  /// Removes the attempt, so that it works once. Nothing if it is unknown or has expired.
  [[nodiscard]] std::optional<SsoAttempt> take(const std::string& state, Instant now);

 private:
  void make_room();

  std::map<std::string, SsoAttempt> attempts_;  // by their state
};

}  // namespace p2p
