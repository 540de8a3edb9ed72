// NodeMethods: what a service can ask of its own node, by an ordinary call to `_node`. No service can have that name, and
// neither users nor other nodes can call it.
//
//   node.node_methods->add("epoch", [](NodeMethods::Call call, NodeMethods::Reply reply) { reply(Value(7)); });
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "base/result.hpp"
#include "model/call.hpp"

namespace p2p {

class NodeMethods {
 public:
  struct Call {
    std::string service;  ///< the caller's name, which may differ from its folder's
    CallerPtr identity;   ///< the service's own, even if a user is behind the call
    Value params;         ///< an object
    CallOptions options;  ///< `timeout_ns` is the time until the caller gives up
  };
  /// Must run once. It may run inside the method, or after the caller has gone. Once the method has returned, the caller
  /// may resume inside it.
  using Reply = std::move_only_function<void(Result<Value>)>;
  using Method = std::function<void(Call call, Reply reply)>;

  void add(std::string name, Method method) { methods_.emplace(std::move(name), std::move(method)); }
  [[nodiscard]] const Method* find(std::string_view name) const {
    const auto found = methods_.find(name);
    return found == methods_.end() ? nullptr : &found->second;
  }

 private:
  std::map<std::string, Method, std::less<>> methods_;
};

}  // namespace p2p
