// UnfinishedRestores: the file nodes/PORT/restores, which lists the restores that have begun and not ended. If one is interrupted, a
// task settles its data folder.
//
//  1. A restore has moved half of the former files aside, and the machine loses power.
//  2. The node starts, finds the service in the file, and holds it before any service is loaded.
//  3. The task moves the files back, or completes the exchange. Only then does the service start.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "channel/channel.hpp"
#include "data_archive/data_archive_context.hpp"
#include "net/loop/fd_watch.hpp"

namespace p2p {

class UnfinishedRestores {
 public:
  enum class Stage {
    receiving,  ///< the data is untouched, but a part of the archive may occupy the disk
    replacing
  };

  UnfinishedRestores(DataArchiveContext& node, Loop& loop) : node_(node), loop_(loop) {}

  /// Call it before the services are loaded.
  [[nodiscard]] Result<void> load();
  void tick();

  /// The stage is on disk when this returns.
  [[nodiscard]] Result<void> note(const std::string& folder, Stage stage);
  void forget(const std::string& folder);
  /// The restore's task has gone. If it was replacing the data, the service is held until the folder is settled.
  void recover(const std::string& folder);
  [[nodiscard]] bool is_unfinished(const std::string& folder) const { return restores_.contains(folder); }
  /// A restore has succeeded. If the copy is elsewhere, the client still has to move it.
  void await_move(const std::string& folder) { restored_at_[folder] = node_.clock.now(); }
  [[nodiscard]] std::vector<FeatureProblem> problems() const;

 private:
  struct Restore {
    Stage stage = Stage::receiving;
    std::optional<Instant> recover_at;  // none while a task is at work
    std::string failure;                // of the last recovery
    std::optional<Channel> task;
    std::optional<FdWatch> watch;
  };

  [[nodiscard]] std::string file() const { return node_.home + "/restores"; }
  [[nodiscard]] Result<void> save() const;
  void start_recovery(const std::string& folder);
  void read_recovery(const std::string& folder);
  void end_recovery(const std::string& folder, const Result<Value>& result);

  DataArchiveContext& node_;
  Loop& loop_;
  std::map<std::string, Restore> restores_;
  std::map<std::string, Instant> restored_at_;  // of those whose copy is elsewhere
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
