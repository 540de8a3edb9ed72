// EtcdProcess: runs the machine's etcd as a child process, and says why it does not run. Its owner starts it again when
// `may_start`.
//
// When etcd keeps exiting, either the program or its files are at fault. A *trial* tells which: the same program with the same
// flags, alone in an empty folder. The files count as damaged only if the trial works, and the next real start fails again.
//
// Threads: the loop's. Lifetime: the arguments outlive it. Destroying it kills etcd, and so does the end of this process.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/log/log.hpp"
#include "etcd/etcd_folder.hpp"
#include "etcd/etcd_gateway.hpp"
#include "etcd/etcd_program.hpp"
#include "net/processes/child_process.hpp"

namespace p2p {

class EtcdProcess {
 public:
  EtcdProcess(Loop& loop, Log& log, const EtcdFolder& folder, std::string node, std::string search_path)
      : loop_(loop),
        log_(log),
        folder_(folder),
        node_(std::move(node)),
        search_path_(std::move(search_path)) {}

  [[nodiscard]] bool is_running() const noexcept { return child_ != nullptr; }
  /// Whether it is time for the next attempt, and the machine has a supported etcd and room for its files.
  [[nodiscard]] bool may_start();
  /// `members` and `is_new_group` matter only if it has no data yet.
  void start(const std::vector<std::string>& members, bool is_new_group);
  /// Asks it to exit, before which a leader hands over to another member.
  void stop();

  /// Call it when etcd has served a request.
  void mark_working();
  [[nodiscard]] bool has_damaged_data() const noexcept { return blame_ == Blame::files; }
  /// As of the last `may_start`; empty if it is not known.
  [[nodiscard]] const std::string& version() const noexcept { return version_; }
  void erase_data();
  /// Why it does not run, and what to do; empty when nothing is known to be wrong.
  [[nodiscard]] const std::string& problem() const noexcept { return problem_; }

 private:
  static constexpr int max_failures = 5;

  enum class Blame : std::uint8_t { unknown, trial_due, trial_passed, files };
  struct Trial {
    EtcdGateway client;
    std::unique_ptr<ChildProcess> child{};
  };

  [[nodiscard]] std::string obstacle();
  [[nodiscard]] ChildSpec spec_for(const std::filesystem::path& run, const std::filesystem::path& data,
                                   const std::vector<std::string>& members, bool is_new_group) const;
  void continue_trial();
  void end_trial(Blame blame);
  void on_exit(const ChildResult& result);
  void report(std::string problem);

  Loop& loop_;
  Log& log_;
  const EtcdFolder& folder_;
  const std::string node_, search_path_;
  std::unique_ptr<ChildProcess> child_;
  std::unique_ptr<Trial> trial_;
  Blame blame_ = Blame::unknown;
  std::string version_, last_exit_;
  std::optional<std::filesystem::file_time_type> version_of_;  // the date of the program that has `version_`
  Instant start_at_{}, trial_at_{};
  int failures_ = 0;
  bool is_stopping_ = false;
  std::string problem_;
};

}  // namespace p2p
