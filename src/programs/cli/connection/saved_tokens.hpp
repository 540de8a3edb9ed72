// SavedTokens: access tokens in the cache directory, so that not every command has to request one. A token is valid
// for an hour at most; a node may refuse it earlier, then the client requests another. Beside them are the addresses of
// some nodes of the cluster, for when the usual one does not respond.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <p2p/value.hpp>

#include "base/secrets/secret.hpp"
#include "base/time/clock.hpp"
#include "net/tls/tls_context.hpp"

namespace p2p {

class SavedTokens {
 public:
  /// `credential`: what the tokens are requested with; only a digest of it becomes a part of the file names. Without a
  /// cache directory nothing is saved.
  SavedTokens(std::string cache_dir, std::string_view credential);

  struct Saved {
    Secret token;
    std::string issuer;  ///< the URI in the certificate of the node, which alone may get the token
  };
  /// The token for the node at this address; empty when there is none that is valid for another minute.
  [[nodiscard]] Saved read(const std::string& address, WallTime now) const;
  /// `issued`: the response of POST /auth/token by `issuer`.
  void write(const std::string& address, const std::string& issuer, const Value& issued, WallTime now) const;
  static constexpr std::size_t max_nodes = 8;  ///< a command tries all of them before it gives up
  /// Addresses of nodes that take this credential; at most max_nodes are kept.
  void write_nodes(const std::vector<std::string>& addresses) const { write_addresses("nodes", addresses); }
  [[nodiscard]] std::vector<std::string> read_nodes() const { return read_addresses("nodes"); }
  /// Whether there is a list of nodes that was written more than a minute ago.
  [[nodiscard]] bool has_stale_nodes(WallTime now) const;
  /// Adds to the addresses of the coordinators. Earlier ones stay at the end, since a context may still name one of them.
  void add_coordinators(std::vector<std::string> addresses) const;
  [[nodiscard]] std::vector<std::string> read_coordinators() const { return read_addresses("coordinators"); }
  /// For the node at this address. A file that another user owns or can access is ignored.
  [[nodiscard]] TlsSessionStore tls_sessions(const std::string& address) const;
  /// Deletes the tokens and TLS sessions for all nodes, and their addresses.
  void remove_all() const;

 private:
  void write_addresses(const char* list, const std::vector<std::string>& addresses) const;
  [[nodiscard]] std::vector<std::string> read_addresses(const char* list) const;
  [[nodiscard]] std::string path(const std::string& address) const;

  std::string cache_dir_, prefix_;
};

}  // namespace p2p
