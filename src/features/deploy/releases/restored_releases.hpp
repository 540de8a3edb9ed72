// RestoredReleases: runs the release command of the installed version on data that a restore has put here. It keeps the copy
// from starting until that has succeeded (docs/adr/0106-restored-data-is-migrated-first.md).
//
// The file nodes/PORT/restored lists the services that await the command. So it also runs if the copy starts much later: after
// a power cut, or when it has moved here. If that file cannot be read, no copy with data and a release command starts until an
// administrator restarts it.
//
// Threads:  the main loop; service.toml is read on the pool.
// Lifetime: the constructor's arguments outlive it. A command continues after its destruction.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "deploy/releases/restored_run.hpp"
#include "deploy/table/deployment_store.hpp"

namespace p2p {

class RestoredReleases {
 public:
  /// Extends the loader's `defers_start` and the actions' `on_admin_restart`, so create it after those who set them.
  RestoredReleases(DeployContext& node, const DeploymentStore& table);
  RestoredReleases(const RestoredReleases&) = delete;
  RestoredReleases& operator=(const RestoredReleases&) = delete;

  /// Call it once a second.
  void tick();

  // As in DeployedData.
  [[nodiscard]] Result<void> expect_restore(const std::string& folder);
  void end_restore(const std::string& folder, bool is_replaced);
  [[nodiscard]] Result<bool> has_released(const std::string& folder) const;

  [[nodiscard]] bool is_running(std::string_view folder) const;
  /// The release command of a deployment has succeeded here, so the data needs no other.
  void note_released(const std::string& folder);

 private:
  enum class Stage {
    due,
    started,
    failed,
    lacked_copy,  ///< it has failed without changing the data, and may need the copy's fixed port
    unknown       ///< the file was unreadable, so the data may or may not be restored
  };
  struct Record {
    Stage stage = Stage::due;
    std::string text{};  ///< `started`: the id of the task; otherwise why the last run has not succeeded

    [[nodiscard]] bool awaits_person() const { return stage != Stage::due && stage != Stage::started; }
  };
  struct Service {
    Record record{};
    std::optional<std::optional<Record>>
        before_restore{};    ///< while a restore may still fail without a change
    bool is_wanted = false;  ///< something waits for a run, or for its former failure
    bool is_reading = false;
    bool is_copy_allowed = false;  ///< for the next run, as in RestoredRun
    Instant next_try{};
    std::unique_ptr<RestoredRun> run{};
  };

  [[nodiscard]] std::string file() const { return node_.home + "/restored"; }
  void load();
  void distrust_all_data(const std::string& why);
  [[nodiscard]] Result<void> save() const;
  void save_or_log(const std::string& folder) const;
  [[nodiscard]] bool defers_start(const std::string& folder);
  void advance(const std::string& folder, Service& service);
  void on_settings(const std::string& folder, const Result<ProgramSettings>& program);
  void on_end(const std::string& folder, const RestoredRun::Outcome& outcome);
  void show_failure(const std::string& folder, const Record& record);
  void forget(const std::string& folder);

  DeployContext& node_;
  const DeploymentStore& table_;
  std::map<std::string, Service, std::less<>> services_;  // by folder
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
