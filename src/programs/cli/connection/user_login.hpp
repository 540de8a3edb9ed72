// UserLogin: who the user of this machine is in a cluster, and the key that proves it. `p2p_admin login` saves one for
// a context, in files of their own in the configuration directory. So older versions of this program, which reject
// what they do not know in contexts.toml, can still read that.
//
//   logins/NAME.toml   user, cluster and key; mode 0600
//   logins/NAME.pem    the certificate of the cluster's CA
//
// Nodes know the public half of the key. Every token is requested with a new signature for one node, which is of no
// use for another.
#pragma once

#include <optional>
#include <string>

#include "base/result.hpp"
#include "base/secrets/random.hpp"
#include "base/secrets/secret.hpp"
#include "base/time/clock.hpp"

namespace p2p {

struct UserLogin {
  std::string user;
  std::string cluster_id;
  Secret seed;  ///< 32 bytes: an Ed25519 private key

  /// With a new key.
  [[nodiscard]] static UserLogin make(Random& random);
  /// 32 bytes, as base64url.
  [[nodiscard]] Result<std::string> public_key() const;
  /// A text that only the owner of the key can write, for the node with this URI in its certificate; valid for a
  /// minute. invalid_params when the URI is not that of a node of this cluster.
  [[nodiscard]] Result<Secret> sign_for(const std::string& node_uri, Random& random, WallTime now) const;
};

/// Nothing when nobody is logged in with this context.
[[nodiscard]] Result<std::optional<UserLogin>> read_login(const std::string& config_dir,
                                                          const std::string& context);
/// Returns the path of the CA's certificate, which belongs into the context.
[[nodiscard]] Result<std::string> write_login(const std::string& config_dir, const std::string& context,
                                              const UserLogin& login, const std::string& ca_certificate);
/// The path that write_login returns: a context with this certificate was made by a login.
[[nodiscard]] std::string login_certificate(const std::string& config_dir, const std::string& context);
/// Deletes the key; the certificate stays for the context. False when there was none.
[[nodiscard]] Result<bool> remove_login(const std::string& config_dir, const std::string& context);

}  // namespace p2p
