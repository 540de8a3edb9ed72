// Reply: the response to a request that the simulated administrator has made to a node.
#pragma once

#include <memory>
#include <optional>

#include "testing/cluster/node.hpp"

namespace p2p::sim {

template <class T>
class Reply {
 public:
  /// Returns the callback for the request.
  [[nodiscard]] auto from(const Machine& machine) {
    machine_ = &machine;
    start_ = machine.starts;
    result_ = std::make_shared<std::optional<Result<T>>>();
    return [result = result_](const Result<T>& given) { result->emplace(given); };
  }
  [[nodiscard]] bool is_awaited() const { return result_ != nullptr; }
  /// The response, once. If the node has ended before it responded, that is an error.
  [[nodiscard]] std::optional<Result<T>> take() {
    if (result_ == nullptr) return std::nullopt;
    if (!result_->has_value() && machine_->node != nullptr && machine_->starts == start_) return std::nullopt;
    return std::exchange(result_, nullptr)->value_or(fail(Errc::node_unreachable, "the node has ended"));
  }

 private:
  const Machine* machine_ = nullptr;
  std::uint64_t start_ = 0;
  std::shared_ptr<std::optional<Result<T>>> result_;
};

[[nodiscard]] inline Caller administrator() {
  Caller caller;
  caller.subject = "alice";
  caller.role = Role::admin;
  return caller;
}

}  // namespace p2p::sim
