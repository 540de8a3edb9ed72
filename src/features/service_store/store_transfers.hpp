// StoreTransfers: moves images of stores between coordinators. The sender reads an image on the pool, with a connection of its own,
// and keeps it until the last page. So rounds continue, and a transfer ends however fast the store changes.
//
// Threads: the main loop.
// Limits:  one image in memory for each coordinator that fetches.
#pragma once

#include <deque>

#include "service_store/store_files.hpp"
#include "service_store/store_image.hpp"

namespace p2p {

/// forbidden unless another coordinator of this cluster calls.
[[nodiscard]] Result<void> check_store_peer(const ClusterContext& node, const PeerCall& call);

class StoreTransfers {
 public:
  using Done = std::move_only_function<void(Result<StoreImage>)>;

  StoreTransfers(ClusterContext& node, const StoreFiles& files);

  /// The changes since `head` if `node` knows that commit, and otherwise the whole store.
  void fetch(const std::string& node, const std::string& name, const std::string& head, Done done);
  /// `node` has or is about to get this state of this node's store, and may fetch the changes since.
  void remember(const std::string& node, const std::string& name, const StoreState& state);
  /// This node's replica, if that is not a database yet.
  [[nodiscard]] std::optional<StoreReplica> document(const std::string& name) const;
  [[nodiscard]] bool is_sending() const { return !outgoing_.empty(); }
  void tick();

 private:
  struct Outgoing {
    std::string name;
    StoreImage image;
    Instant used_at{};
  };

  void fetch_page(const PeerMessage& request, std::unique_ptr<StorePages> pages, Done done);
  void serve(const PeerCall& call, NodeDone reply);
  [[nodiscard]] Result<Value> page_for(const std::string& node, const std::string& name, std::size_t offset);

  ClusterContext& node_;
  const StoreFiles& files_;
  std::map<std::string, Outgoing> outgoing_;                                     // by node
  std::map<std::pair<std::string, std::string>, std::deque<StoreState>> bases_;  // by node and store
  std::set<std::string> reading_for_;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
