// RoutedBroadcast: a broadcast that a service starts with `proxy["x"].all(...)`. For the service it is one
// call, whose result is the document of the API.
//
// Threads, lifetime: as RoutedCall.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "bridge/routed_call.hpp"
#include "fleet/broadcast.hpp"

namespace p2p {

class RoutedBroadcast final : public RoutedCall, private BroadcastListener {
 public:
  struct Sources {
    Executor& home;
    RPCMethods& rpc;  ///< of the home loop
    std::function<CatalogueViewPtr()> catalogue;
    std::function<NodeRows()> nodes;  ///< returns the rows of /cluster/nodes
  };
  RoutedBroadcast(Sources sources, CallRunner& caller, CallRecord& record, RemoteCallRequest request);
  ~RoutedBroadcast() override;

  [[nodiscard]] bool is_readable() const noexcept override { return false; }
  [[nodiscard]] bool take_item(Value& item, std::optional<Error>& error) override;
  void request_items() override {}
  [[nodiscard]] std::string path() const override { return path_; }

 private:
  void begin() override;
  void stop(Stop why) override;
  [[nodiscard]] Result<void> start();
  std::string_view on_row(FanOutRow row) override;
  [[nodiscard]] Value results();
  void on_broadcast_ended() override;

  const Sources sources_;
  const std::string path_;
  RemoteCallRequest request_;
  std::shared_ptr<Broadcast> broadcast_;
  std::vector<Value> rows_;  // by index of the node
};

}  // namespace p2p
