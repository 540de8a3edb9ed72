// EtcdGateway: the EtcdClient that sends its requests to the JSON gateway of this node's etcd.
//
// Commits and writes to disk block the loop, which then reads no responses. That time does not count against the limits of other
// requests, or else a burst of changes would look like a lost majority.
//
// Threads: the loop's. Lifetime: after its destruction no callback runs.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "etcd/etcd_client.hpp"
#include "fleet/peers.hpp"
#include "net/http_client/http_fetch.hpp"
#include "net/loop/loop.hpp"

namespace p2p {

class EtcdGateway final : public EtcdClient {
 public:
  EtcdGateway(Loop& loop, std::string socket) : loop_(loop), server_(std::move(socket)) {}

  void request(std::string_view path, const Value& body, std::chrono::milliseconds timeout,
               NodeDone done) override;
  void request_repeatable(std::string_view path, const Value& body, std::chrono::milliseconds timeout,
                          NodeDone done) override;
  [[nodiscard]] Result<Value> request_now(std::string_view path, const Value& body,
                                          std::chrono::milliseconds timeout) const override;

 private:
  struct Pending;

  void fetch(HttpFetchRequest request, HttpFetchCallback done, StreamSocket kept = {});
  void expire_later(const std::shared_ptr<Pending>& pending);

  Loop& loop_;
  const ServerAddress server_;
  std::vector<StreamSocket> kept_;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
