// Credential: what a user or a program has instead of an access token: a key that signs (`p2p_admin login`), or an API
// key (`p2p_admin user add NAME --api-key`). Nodes exchange it for a token.
#pragma once

#include <memory>

#include "auth/access_table.hpp"
#include "cli/cli_context.hpp"
#include "cli/connection/saved_tokens.hpp"
#include "cli/connection/user_login.hpp"
#include "client/p2p_client.hpp"

namespace p2p {

class Credential {
 public:
  /// `ca_file`: the copy of the CA that `login` has saved; empty when the context uses another file.
  Credential(UserLogin login, const std::string& cache_dir, std::string ca_file = {});
  Credential(const ApiKeyText& api_key, const std::string& cache_dir);

  /// What a node with this URI in its certificate exchanges for a token. A signature is for this node alone; an API key is
  /// for coordinators, so for others this is unauthenticated.
  [[nodiscard]] Result<Secret> text_for(const std::string& node_uri, WallTime now) const;
  /// Takes the CAs that a coordinator trusts, and saves them if the cluster is moving to a new one. Returns the body of
  /// POST /auth/ca if that should be sent, or else null.
  [[nodiscard]] Result<Value> save_authority(const Value& certificates) const;
  [[nodiscard]] const std::string& user() const noexcept { return login_.user; }  ///< empty for an API key
  /// Of the user's cluster; empty for an API key.
  [[nodiscard]] const std::string& cluster_id() const noexcept { return login_.cluster_id; }
  /// Of the CA whose coordinator may get the API key; empty for a login.
  [[nodiscard]] const std::string& ca_key_hash() const noexcept { return ca_key_hash_; }
  [[nodiscard]] const SavedTokens& tokens() const noexcept { return tokens_; }

 private:
  UserLogin login_;
  Secret api_key_;  // empty: the login is used
  std::string ca_key_hash_, ca_file_;
  SavedTokens tokens_;
};

using CredentialPtr = std::shared_ptr<const Credential>;

/// Deletes the key of a context, and the tokens that were requested with it. False when nobody was logged in.
[[nodiscard]] Result<bool> delete_login(const ClientEnvironment& environment, const std::string& context);

/// Lets a client with these settings request its tokens with `credential`, unless a saved one is still valid.
void use_credential(P2PClient::Settings& settings, CredentialPtr credential, const Clock& clock);

}  // namespace p2p
