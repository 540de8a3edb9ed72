// NodeCalls: forwards calls to other services to the node, which decides where they run.
//
// Threads:  the loop's.
// Lifetime: longer than the call runner.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <unordered_map>

#include "host/host_channel.hpp"
#include "registry/call_runner.hpp"

namespace p2p {

class NodeCalls final : public RemoteRouter {
 public:
  /// The id of the node's request in which this call is made, or 0.
  using FindParent = std::function<std::int64_t(const CallRecord& call)>;

  NodeCalls(HostChannel& channel, std::string service, FindParent find_parent)
      : channel_(channel), service_(std::move(service)), find_parent_(std::move(find_parent)) {}
  ~NodeCalls();

  [[nodiscard]] Result<bool> is_remote(std::string_view target, const MethodPath& path,
                                       bool here) const override;
  [[nodiscard]] std::string_view target_node_id(std::string_view) const override { return {}; }
  [[nodiscard]] std::int64_t timeout_ns(const MethodPath&) const override { return 0; }
  [[nodiscard]] std::shared_ptr<OutstandingCall> make_call(CallRunner& runner, CallRecord& record,
                                                           RemoteCallRequest request) override;

  void on_response(std::int64_t id, Result<Value> result);
  void on_items(std::int64_t id, Value items);

 private:
  class Call;

  HostChannel& channel_;
  const std::string service_;
  const FindParent find_parent_;
  std::unordered_map<std::int64_t, std::shared_ptr<Call>> calls_;
};

}  // namespace p2p
