// EnrolmentView: what the HTTP API needs to let machines into the cluster. Implemented by Enrolment (src/node).
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <string_view>

#include <p2p/value.hpp>

#include "base/endpoint.hpp"
#include "base/result.hpp"
#include "model/caller.hpp"

namespace p2p {

class EnrolmentView {
 public:
  using Done = std::move_only_function<void(Result<Value>)>;

  /// Creates a join token. `parameters`: "uses", "ttl_seconds", "ephemeral", "replace". It ends when the token of `by` is
  /// revoked.
  [[nodiscard]] virtual Result<Value> issue_join_token(const Value& parameters, const Caller& by) = 0;
  /// The join tokens, without their secrets.
  [[nodiscard]] virtual Value tokens() const = 0;
  /// not_found when there is no such token. `done` runs as for a change of AccessView.
  virtual void revoke_token(std::string_view id, Done done) = 0;
  /// Exchanges a join token for a certificate and the keys of the cluster. `from`: the machine's address.
  /// May call `done` inside.
  virtual void join(const Value& request, const Endpoint& from, Done done) = 0;
  /// The changes of the inventory that a worker asks for.
  [[nodiscard]] virtual Result<Value> exchange_inventory(const Caller& node, const Value& request) = 0;
  /// The next certificate of a node that has sent its current one, with this `serial` number. May call `done` inside.
  virtual void renew(const Caller& node, std::string_view serial, const Value& request, const Endpoint& from,
                     Done done) = 0;

 protected:
  ~EnrolmentView() = default;
};

}  // namespace p2p
