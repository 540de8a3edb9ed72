// EtcdMoves: moves the converted stores into etcd when a third coordinator joins, and back into the files when it is removed.
// The ControlStore asks repeatedly whether a move is ready. Rounds pause for its last part, until it stops asking.
//
// Threads: the main loop.
#pragma once

#include "feature/feature.hpp"
#include "service_store/etcd_import.hpp"
#include "service_store/store_pauses.hpp"

namespace p2p {

class StoreFiles;

class EtcdMoves {
 public:
  struct Parts {
    ClusterContext& node;
    StoreFiles& files;
    StorePauses& pauses;
    StoreDatabases& databases;
    /// Whether this node's file has all that etcd can give it.
    std::function<bool(const std::string& store)> has_caught_up;
    std::function<bool(const std::string& node)> follower_is_current;
  };
  explicit EtcdMoves(Parts parts);

  void tick();
  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
  struct Entering {
    std::string group;
    std::map<std::string, std::shared_ptr<EtcdImport>> imports{};
    std::vector<std::string> remaining{};  ///< stores of this pass
    int passes = 0;
    Instant pass_begun_at{}, retry_at{};
  };

  [[nodiscard]] bool enter(const std::string& group);
  void import_next(const std::shared_ptr<Entering>& move);
  [[nodiscard]] std::string obstacle_to_leaving(const std::string& removed);
  [[nodiscard]] bool sync(const std::string& name);
  /// Returns whether the last round has ended.
  [[nodiscard]] bool pause_rounds();

  const Parts parts_;
  ControlStore& control_;
  std::shared_ptr<Entering> entering_;
  std::map<std::string, std::string> synced_heads_;
  StorePauses::Pause pause_;
  bool was_shared_ = false;  // when the pause was last needed
  Instant asked_at_{};
  std::string problem_;
};

}  // namespace p2p
