// AccessSync: keeps the access table equal on all nodes.
//
// The coordinator tells each node after a change; the node fetches the table and confirms. A node that was out of reach
// notices the newer version in the tags of others. A node that gossip does not reach, for example because the gossip keys
// were changed while it was off, asks the coordinators by their configured addresses.
//
// A worker sends the coordinator every table that the coordinator's does not include, and the coordinator merges it.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments and everything that the hooks use outlive it.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/executor.hpp"
#include "base/log.hpp"
#include "base/result.hpp"
#include "cluster/cluster_view.hpp"
#include "cluster/peer_http_client.hpp"
#include "node/access_store.hpp"

namespace p2p {

class AccessSync {
 public:
  static constexpr std::size_t max_requests = 16;  ///< at a time: PeerHttpClient allows no more
  static constexpr std::chrono::seconds confirm_timeout{2}, fetch_timeout{10}, poll_interval{5};
  static constexpr std::chrono::hours merge_shown_for{24};  ///< among the `problems`

  struct Hooks {
    bool is_coordinator = false;
    /// A table from another node has changed the store.
    std::function<void()> changed;
    /// The coordinator has merged diverged tables; `report` says what that has changed.
    std::function<void(const std::string& report)> merged;
    /// With the machines of the inventory, which are named when they are off.
    std::function<ClusterViewPtr()> view;
    std::function<void(PeerHttpRequest, PeerHttpClient::Done)> send;
    /// Exchanges tables by addresses instead of gossip, and passes what it gets to `accept`: a worker with its configured
    /// coordinators, the coordinator with the machines of its inventory.
    std::function<void(Job done)> exchange_directly;
  };
  /// Which nodes have confirmed a version.
  struct Confirmations {
    std::size_t confirmed = 0;
    std::vector<std::string> unreachable{};  ///< all that have not confirmed
    std::vector<std::string> unseen{};       ///< those of them that have been off since before the inventory
    std::map<std::string, std::string>
        unsaved{};  ///< those of them that enforce it but cannot save it, and why
  };

  AccessSync(Executor& loop, Log& log, AccessStore& store, Hooks hooks);
  AccessSync(const AccessSync&) = delete;
  AccessSync& operator=(const AccessSync&) = delete;
  ~AccessSync() { stop(); }

  /// As AccessStore::accept; the coordinator also merges.
  [[nodiscard]] Result<bool> accept(std::string_view document);
  /// On the coordinator: merges the store's diverged tables, if it has any.
  void merge();
  /// On the coordinator: whether no machine of the inventory has answered since its start. It asks until one does.
  void set_alone(bool is_alone) { is_alone_ = is_alone; }

  /// Tells all other nodes about this node's version. `done` runs when each has confirmed or failed.
  void push(std::move_only_function<void(Confirmations)> done);
  /// Gets the table of another node; `done` gets its document after that was accepted.
  void fetch(const std::string& node, PeerHttpClient::Done done);
  /// Called when gossip reports changes.
  void cluster_changed(const ClusterViewPtr& view);
  /// What an administrator should know, for `status`.
  [[nodiscard]] std::vector<std::string> problems() const;
  void start();
  void stop();

 private:
  struct Push;
  void push_next(const std::shared_ptr<Push>& push);
  void on_confirmation(const std::shared_ptr<Push>& push, const std::string& node,
                       const Result<std::string>& response);
  void finish_one(const std::shared_ptr<Push>& push);
  void poll();
  [[nodiscard]] bool has_recent_merge() const;
  [[nodiscard]] const ClusterMember* choose_source(const ClusterView& view) const;
  void send_missing(const std::string& coordinator, std::string_view its_document);
  void try_again(const std::string& node, const Error& error);

  Executor& loop_;
  Log& log_;
  AccessStore& store_;
  const Hooks hooks_;
  bool is_fetching_ = false, is_polling_ = false, is_alone_ = false;
  std::set<std::string> failed_sources_;  // starts of nodes with which tables could not be exchanged
  std::string compared_tag_;  // what the coordinator announced when this node last fetched its table
  std::string merge_error_;
  std::vector<std::string> merge_notes_;  // of the merges that are shown; each worker may cause one
  std::optional<Instant> merged_at_;
  std::uint64_t requests_ = 0;
  Executor::TimerId poll_timer_ = 0, retry_timer_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

/// The tag by which nodes announce their table. Nodes of earlier releases send and read only the number before the dot.
inline constexpr std::string_view access_version_tag = "access_version";
/// Its value: the version and the beginning of the hash, "12.9f2c". The room for tags allows no more.
[[nodiscard]] std::string access_version_of(const AccessStore& store);

}  // namespace p2p
