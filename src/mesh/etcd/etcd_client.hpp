// EtcdClient: requests to this node's etcd, in the form of its JSON gateway. EtcdGateway sends them, and the simulation
// answers them itself.
//
//   client.request("kv/range", Value{{"key", key}}, timeout, [](Result<Value> response) { ... });
//
// Threads: the loop's. Lifetime: after its destruction no callback runs.
#pragma once

#include <chrono>
#include <string_view>

#include "fleet/peers.hpp"

namespace p2p {

class EtcdClient {
 public:
  /// A commit is a read and a write. Together they bound how long it blocks the loop when the majority has just been lost.
  static constexpr std::chrono::milliseconds read_timeout{1500};
  static constexpr std::chrono::milliseconds write_timeout{2500};
  /// For requests that may carry all documents.
  static constexpr std::chrono::milliseconds bulk_timeout{10'000};

  /// `path` follows /v3/. `done` runs in a later turn of the loop.
  virtual void request(std::string_view path, const Value& body, std::chrono::milliseconds timeout,
                       NodeDone done) = 0;
  /// The same on a connection that is kept. If that breaks, the request may arrive twice.
  virtual void request_repeatable(std::string_view path, const Value& body, std::chrono::milliseconds timeout,
                                  NodeDone done) = 0;
  /// As `request`, but it blocks, and nothing else happens on the loop meanwhile.
  [[nodiscard]] virtual Result<Value> request_now(std::string_view path, const Value& body,
                                                  std::chrono::milliseconds timeout) const = 0;

 protected:
  ~EtcdClient() = default;
};

}  // namespace p2p
