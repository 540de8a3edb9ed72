// NodeResults: the result cache of a service in a separate process is in the node. When the service calls its
// own method that has a cache_ttl, the call goes to the node, which returns a cached result or calls this
// process.
//
// Threads: the loop's.
#pragma once

#include <limits>

#include "library_host/node_calls.hpp"
#include "registry/result_cache.hpp"

namespace p2p {

class NodeResults final : public ResultCache {
 public:
  explicit NodeResults(NodeCalls& node) : node_(node) {}

  [[nodiscard]] std::unique_ptr<MethodCache> make_method_cache(const MethodEntry&,
                                                               std::string_view) override {
    return std::make_unique<Method>(node_);
  }

 private:
  class Method final : public MethodCache {
   public:
    explicit Method(NodeCalls& node) : node_(node) {}
    [[nodiscard]] std::optional<CachedResult> find(const Value&, const Caller*) override { return {}; }
    [[nodiscard]] std::shared_ptr<OutstandingCall> get_or_run(CallRunner& home, CallRecord& record,
                                                              CallRequest request) override {
      RemoteCallRequest remote_call;
      remote_call.deadline_ns = record.context.deadline_ns;
      remote_call.call = std::move(request);
      return node_.make_call(home, record, std::move(remote_call));
    }
    void invalidate(const Value*) override {}

   private:
    NodeCalls& node_;
  };

  NodeCalls& node_;
};

}  // namespace p2p
