// OwnCopyCaller: the RemoteCaller for calls that the balancer gives to this node's own copy of a service. They run like
// calls from another node, so that their results can be rated and retried in the same way.
//
// Threads:  the home loop.
// Lifetime: one object for one call, in a shared_ptr. It keeps itself alive until the call has ended.
#pragma once

#include <memory>
#include <string>

#include "bridge/remote_caller.hpp"
#include "registry/rpc_methods.hpp"

namespace p2p {

class OwnCopyCaller final : public RemoteCaller,
                            public std::enable_shared_from_this<OwnCopyCaller>,
                            private RpcCall,
                            private detail::ProgressListener {
 public:
  /// `params` take the place of the text in RemoteCall. `client`: for the audit log.
  OwnCopyCaller(Executor& home, RPCMethods& rpc, Value params, std::string client, bool is_of_service);

  std::uint64_t send(std::string_view node, const RemoteCall& call, RemoteListener& receiver) override;
  void cancel(std::uint64_t call, Stop why) override;
  void grant_items(std::uint64_t call, std::uint32_t items) override;

 private:
  void start(std::int64_t deadline_ns);
  void on_result(Result<Value> result) override;
  void items_ready() override;
  void progressed(double value, std::string_view text) override;
  [[nodiscard]] std::string peer() const override { return client_; }

  Executor& home_;
  RPCMethods& methods_;
  const std::string client_;
  std::string path_;
  CallRequest request_;                  // its path views `path_`
  RemoteListener* receiver_ = nullptr;   // null once the call has ended or was cancelled
  std::shared_ptr<OwnCopyCaller> self_;  // while the method runs
  std::uint32_t credit_ = initial_credit;
};

}  // namespace p2p
