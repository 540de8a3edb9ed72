// EnvironmentCleaner: removes the virtual environments that nothing needs any more, from the state directory and from the
// caches of the services' accounts (docs/reference/python-sdk.md). Each round has these steps:
//
//   survey   environment_survey   reads the folders that have changed
//   decide   environment_needs    which environments each service needs
//   save     environment_survey   writes that down, for the next start and for other nodes
//   sweep    environment_sweep    if a need has ended; one place at a time, while further rounds continue
//
// Threads:  the loop's own; files are read on the pool.
// Lifetime: loop, log and holds outlive it. Destroying it ends a running sweep, which the next start repeats.
#pragma once

#include <functional>
#include <memory>

#include "base/files/unique_fd.hpp"
#include "base/log/log.hpp"
#include "host/account_process.hpp"
#include "hosting/environments/environment_survey.hpp"

namespace p2p {

class EnvironmentCleaner {
 public:
  static constexpr std::chrono::seconds round_interval{5};
  /// Between sweeps of a place that has an environment which is still in use. It doubles each time.
  static constexpr std::chrono::seconds first_pause{10}, longest_pause{300};
  /// While another node's needs are not known, only what has had no start for this time is removed.
  static constexpr std::chrono::days unrecorded_lifetime{365};

  EnvironmentCleaner(Loop& loop, Log& log, EnvironmentPlaces places, EnvironmentHolds& holds,
                     std::function<KeptVersions()> kept);
  EnvironmentCleaner(const EnvironmentCleaner&) = delete;
  EnvironmentCleaner& operator=(const EnvironmentCleaner&) = delete;
  ~EnvironmentCleaner();

  /// The files of this service may have changed.
  void folder_changed(const std::string& service);

 private:
  struct DueSweep {
    Instant at{};
    unsigned tries = 0;
  };
  struct RunningSweep {
    std::string place;
    unsigned tries = 0;
    UniqueFd output{};
    std::unique_ptr<ChildProcess> child{};
    std::unique_ptr<AccountProcess> unit{};
  };

  void begin_round();
  void begin_needs(std::optional<EnvironmentRecord> saved, const EnvironmentSurvey& survey);
  void decide(const EnvironmentSurvey& survey);
  void save();
  void end_round();
  void sweep_next();
  void sweep_state_directory();
  void sweep_account(const std::string& service);
  void run_sweep(std::vector<std::string> command);
  void on_sweep_ended(const ChildResult& result);
  void end_sweep(bool must_repeat, const std::string& error = {});
  [[nodiscard]] std::string place_text() const;

  Loop& loop_;
  Log& log_;
  const EnvironmentPlaces places_;
  EnvironmentHolds& holds_;
  const std::function<KeptVersions()> kept_;
  std::optional<EnvironmentNeeds> needs_;  // none before the first round
  std::set<std::string> changed_;
  std::set<std::string> unread_;         // changed folders that no survey has reached yet
  std::string saved_;                    // the record's text on the disk
  std::map<std::string, DueSweep> due_;  // by place: a service's name, or empty for the state directory
  std::optional<RunningSweep> sweep_;
  bool has_save_failed_ = false;
  std::string unrecorded_node_;  // the last one that was logged
  Executor::TimerId timer_ = 0;  // 0 during a round
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
