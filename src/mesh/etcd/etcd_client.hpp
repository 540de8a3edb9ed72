// EtcdClient: requests to this node's etcd, through its JSON gateway.
//
//   client.request("kv/range", Value{{"key", key}}, timeout, [](Result<Value> response) { ... });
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

#include "fleet/peers.hpp"
#include "net/http_client/http_fetch.hpp"
#include "net/loop/loop.hpp"

namespace p2p {

class EtcdClient {
 public:
  /// A commit is a read and a write. Together they bound how long it blocks the loop when the majority has just been lost.
  static constexpr std::chrono::milliseconds read_timeout{1500};
  static constexpr std::chrono::milliseconds write_timeout{2500};
  /// For requests that may carry all documents.
  static constexpr std::chrono::milliseconds bulk_timeout{10'000};

  EtcdClient(Loop& loop, std::string socket) : loop_(loop), server_(std::move(socket)) {}

  /// `path` follows /v3/. `done` runs in a later turn of the loop.
  void request(std::string_view path, const Value& body, std::chrono::milliseconds timeout, NodeDone done);
  /// The same on a connection that is kept. If that breaks, the request may arrive twice.
  void request_repeatable(std::string_view path, const Value& body, std::chrono::milliseconds timeout,
                          NodeDone done);
  /// As `request`, but it blocks, and nothing else happens on the loop meanwhile.
  [[nodiscard]] Result<Value> request_now(std::string_view path, const Value& body,
                                          std::chrono::milliseconds timeout) const;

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
