// AccessView: what the HTTP API needs to let users into a cluster in network mode and to keep others out.
// Implemented by AccessControl (src/node).
//
// The coordinator makes all changes; elsewhere they give `unavailable` with its address. `done` runs when the other
// nodes have confirmed a change or were found out of reach.
//
// Threads: the main loop.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include <p2p/value.hpp>

#include "base/result.hpp"
#include "model/caller.hpp"

namespace p2p {

class AccessView {
 public:
  using Done = std::move_only_function<void(Result<Value>)>;

  /// Whether `credential` is an API key or an assertion signed with a user's key, and not a token.
  [[nodiscard]] virtual bool is_credential(std::string_view credential) const = 0;
  /// The user who has sent it, or unauthenticated with the reason.
  [[nodiscard]] virtual Result<CallerPtr> authenticate(std::string_view credential) = 0;

  [[nodiscard]] virtual Value users() const = 0;
  /// Exchanges a claim token for a login: adds the public key of the user's machine.
  virtual void claim(const Value& request, Done done) = 0;
  /// The claim token that this may issue ends when the token of `by` is revoked.
  virtual void add_user(const Value& request, const Caller& by, Done done) = 0;
  /// The last administrator only if `also_last_admin`: then only the coordinator's own machine has access.
  virtual void remove_user(std::string_view name, bool also_last_admin, Done done) = 0;
  /// Ends tokens before they expire.
  virtual void revoke_tokens(const Value& request, Done done) = 0;
  /// Ends a node's certificate, and changes the gossip key that it knows.
  virtual void remove_node(const std::string& node_id, Done done) = 0;
  virtual void rotate_key(const Value& request, Done done) = 0;

  /// The signed access table, for another node.
  [[nodiscard]] virtual std::string_view document() const = 0;
  /// The node `from` has this version of it. `done` gets the version that this node then has. Earlier releases send no
  /// `hash`.
  virtual void notice_version(const std::string& from, std::uint64_t version, std::string_view hash,
                              Done done) = 0;

  /// Takes over a signed table with changes that this node lacks. Returns the version that this node then has.
  [[nodiscard]] virtual Result<Value> accept_document(std::string_view document) = 0;

  /// What an administrator should know about the table on this node.
  [[nodiscard]] virtual std::vector<std::string> problems() const = 0;

  /// The error on a node that is not the coordinator: names where to send the request.
  [[nodiscard]] virtual Error only_coordinator() const = 0;

 protected:
  ~AccessView() = default;
};

}  // namespace p2p
