// A login that single sign-on has made. Its file (user_login.hpp) has the member `sso_port`, its signatures name that
// method, and only coordinators accept them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "cli/connection/user_login.hpp"
#include "client/p2p_client.hpp"

namespace p2p {

struct SavedSso {
  UserLogin login;
  std::uint16_t port = 0;  ///< --port, which the next login uses again

  /// As UserLogin::sign_for.
  [[nodiscard]] Result<Secret> sign_for(const std::string& node_uri, Random& random, WallTime now) const;
};

/// Nothing when the context has another kind of login or none, and when its file is damaged, which read_login reports.
[[nodiscard]] std::optional<SavedSso> read_saved_sso(const std::string& config_dir,
                                                     const std::string& context);
/// As write_login.
[[nodiscard]] Result<std::string> write_saved_sso(const std::string& config_dir, const std::string& context,
                                                  const SavedSso& saved, const std::string& ca_certificate);

/// Completes use_credential if the context has such a login. Each login has a new key, so the file is read for each token:
/// a command that is still running continues after the user has logged in again.
void use_saved_sso(P2PClient::Settings& settings, const std::string& config_dir, const std::string& context,
                   const Clock& clock);

}  // namespace p2p
