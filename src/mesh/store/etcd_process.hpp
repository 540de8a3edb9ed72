// EtcdProcess: runs the machine's etcd as a child process, and says why it does not run. Its owner starts it again when
// `may_start`.
//
// Threads: the loop's. Lifetime: the arguments outlive it. Destroying it kills etcd, and so does the end of this process.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/log.hpp"
#include "net/child_process.hpp"
#include "store/etcd_folder.hpp"

namespace p2p {

/// The path of etcd in the folders of `search_path`, a value of PATH; empty when it is not installed.
[[nodiscard]] std::string find_etcd(std::string_view search_path);
/// PATH among these environment variables, or the usual folders.
[[nodiscard]] inline std::string etcd_search_path(
    const std::map<std::string, std::string, std::less<>>& variables) {
  const auto path = variables.find("PATH");
  return path != variables.end() ? path->second : "/usr/local/bin:/usr/bin";
}
/// What to do when it is not installed.
inline constexpr std::string_view install_etcd =
    "sudo apt install etcd-server && sudo systemctl disable --now etcd";

class EtcdProcess {
 public:
  EtcdProcess(Loop& loop, Log& log, const EtcdFolder& folder, std::string node, std::string search_path)
      : loop_(loop),
        log_(log),
        folder_(folder),
        node_(std::move(node)),
        search_path_(std::move(search_path)) {}

  [[nodiscard]] bool is_running() const noexcept { return child_ != nullptr; }
  /// Whether it is time for the next attempt, and the machine has etcd and room for its files.
  [[nodiscard]] bool may_start();
  /// `members` and `is_new_group` matter only if it has no data yet.
  void start(const std::vector<std::string>& members, bool is_new_group);
  /// Asks it to exit, before which a leader hands over to another member.
  void stop();

  /// Call it when etcd has served a request.
  void mark_working();
  /// Whether it has exited many times without working in between, so that its files may be damaged.
  [[nodiscard]] bool keeps_failing() const noexcept { return failures_ >= max_failures; }
  void erase_data();
  /// Why it does not run, and what to do; empty when nothing is known to be wrong.
  [[nodiscard]] const std::string& problem() const noexcept { return problem_; }

 private:
  static constexpr int max_failures = 5;

  [[nodiscard]] std::string obstacle() const;
  void on_exit(const ChildResult& result);
  void report(std::string problem);

  Loop& loop_;
  Log& log_;
  const EtcdFolder& folder_;
  const std::string node_, search_path_;
  std::unique_ptr<ChildProcess> child_;
  Instant start_at_{};
  int failures_ = 0;
  bool is_stopping_ = false;
  std::string problem_;
};

}  // namespace p2p
