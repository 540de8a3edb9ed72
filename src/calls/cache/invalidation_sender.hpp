// InvalidationSender: sends invalidations of cached results to the other nodes. Each node gets one message at
// a time; later invalidations are collected for the next one, at most ten messages a second. A node that does
// not respond is retried until it does or is forgotten. That includes nodes that are down, because their
// results may survive in Redis. Meanwhile the message is also published through Redis, which may reach the
// node. There it has no parameters, and so invalidates all results of its method.
//
// Threads:  the main loop.
// Lifetime: the loop and everything that `send` uses outlive it.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/threads/executor.hpp"

namespace p2p {

class InvalidationSender {
 public:
  static constexpr std::chrono::milliseconds min_interval{100}, retry_delay{500};
  /// per node; more are replaced by invalidations of whole methods
  static constexpr std::size_t max_entries = 1'000;

  using Done = std::function<void(const Result<Value>&)>;
  /// Calls the last argument once, later or inside.
  using Send = std::function<void(const std::string& node, Value results, Done done)>;
  /// For nodes that do not respond; there is no confirmation.
  using PublishFallback = std::function<void(const std::vector<std::string>& nodes, const Value& results)>;
  struct Node {
    std::string id;
    bool living;
  };

  InvalidationSender(Executor& loop, Send send, PublishFallback publish_fallback)
      : loop_(loop), send_(std::move(send)), publish_fallback_(std::move(publish_fallback)) {}
  InvalidationSender(const InvalidationSender&) = delete;
  InvalidationSender& operator=(const InvalidationSender&) = delete;
  ~InvalidationSender();

  /// Sends one invalidation or an array of them, in the form of Runtime::invalidate_results.
  void send_to_all(const Value& results);
  /// Sets the other nodes of the cluster.
  /// `others` must be sorted by id.
  void cluster_changed(const std::vector<Node>& others);

 private:
  struct Peer {
    Value waiting = Value::array(), sent = Value::array();
    Executor::TimerId timer = 0;  // of the next message
    bool sending = false, living = false;
  };
  void add(Peer& peer, const Value& entry);
  void send(const std::string& node, Peer& peer);
  void on_sent(const std::string& node, const Result<Value>& result);

  Executor& loop_;
  const Send send_;
  const PublishFallback publish_fallback_;
  std::map<std::string, Peer> peers_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace p2p
