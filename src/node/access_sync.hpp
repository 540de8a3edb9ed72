// AccessSync: keeps the access table equal on all nodes.
//
// The coordinator tells each node after a change; the node fetches the table and confirms. Who was out of reach
// notices the newer version in the tags of others. A node that gossip does not reach, for example since the gossip keys
// were changed while it was off, asks the coordinators by their configured addresses.
//
// A coordinator whose state was restored from a backup learns the newer table from the nodes in the same way.
//
// Threads:  the main loop.
// Lifetime: the loop and everything that the hooks use outlive it.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/executor.hpp"
#include "base/log.hpp"
#include "base/result.hpp"
#include "cluster/cluster_view.hpp"
#include "cluster/peer_http_client.hpp"

namespace p2p {

class AccessSync {
 public:
  static constexpr std::size_t max_requests = 16;  ///< at a time: PeerHttpClient allows no more
  static constexpr std::chrono::seconds confirm_timeout{2}, fetch_timeout{10}, coordinator_poll{5};

  struct Hooks {
    std::string node_id;
    std::function<std::uint64_t()> version;  ///< of this node's table
    std::function<std::string()> hash;       ///< likewise
    /// As AccessStore::accept.
    std::function<Result<bool>(std::string_view document, bool also_equal)> accept;
    std::function<ClusterViewPtr()>
        view;  ///< with the machines of the inventory, which are named when they are off
    std::function<void(PeerHttpRequest, PeerHttpClient::Done)> send;
    /// Gets the table of a coordinator by its configured address, or passes on this node's if that is newer; null on
    /// a coordinator.
    std::function<void(PeerHttpClient::Done)> compare_with_coordinator;
  };
  /// Which nodes have confirmed a version.
  struct Confirmations {
    std::size_t confirmed = 0;
    std::vector<std::string> unreachable{};
    bool is_outdated = false;  ///< a node has a newer table, which this one has now taken over
    std::vector<std::string>
        unseen{};  ///< those of `unreachable` that have been off since before the inventory
  };

  AccessSync(Executor& loop, Log& log, Hooks hooks);
  AccessSync(const AccessSync&) = delete;
  AccessSync& operator=(const AccessSync&) = delete;
  ~AccessSync() { stop(); }

  /// Tells all other nodes about this node's version. `done` runs when each has confirmed or failed.
  void push(std::move_only_function<void(Confirmations)> done);
  /// Another node has this version, which is fetched if it is newer. `done` gets the version that this node then has.
  void fetch(const std::string& node, std::uint64_t version,
             std::move_only_function<void(Result<std::uint64_t>)> done);
  /// Called when gossip reports changes.
  void cluster_changed(const ClusterViewPtr& view);
  void start();
  void stop();

 private:
  struct Push;
  void push_next(const std::shared_ptr<Push>& push);
  void on_confirmation(const std::shared_ptr<Push>& push, const std::string& node,
                       const Result<std::string>& response);
  void finish_one(const std::shared_ptr<Push>& push);
  void request_from_coordinator();
  void try_again(std::chrono::seconds pause);
  void fetch_newer(const std::string& node, std::uint64_t version, bool also_equal,
                   std::move_only_function<void(Result<std::uint64_t>)> done);

  Executor& loop_;
  Log& log_;
  const Hooks hooks_;
  bool is_fetching_ = false;
  std::set<std::string> failed_sources_;  // nodes whose newer table could not be taken over
  std::uint64_t fetches_ = 0;
  Executor::TimerId poll_timer_ = 0, retry_timer_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

/// The tag by which nodes announce the version of their table.
inline constexpr std::string_view access_version_tag = "access_version";

}  // namespace p2p
