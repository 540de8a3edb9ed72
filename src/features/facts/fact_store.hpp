// FactStore: the last known facts of every machine, on each coordinator; a worker keeps only its own general ones. Each
// part of a machine's facts has a file, ID.general or ID.packages, whose first line has `as_of` in seconds, the digest
// of the rest, and the version.
//
// Files are written on the pool and not synced: a running machine sends again what a crash has lost. Machines with equal
// packages share them in memory.
//
// Threads:  the main loop.
// Lifetime: call `save` before the end.
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/log/log.hpp"
#include "base/threads/executor.hpp"
#include "facts/machine_facts.hpp"

namespace p2p {

class FactStore {
 public:
  FactStore(Executor& loop, Log& log, std::filesystem::path folder)
      : loop_(loop), log_(log), folder_(std::move(folder)) {}

  /// Reads the folder, and blocks meanwhile. Damaged files are logged and removed.
  void load();
  /// Without parts if the machine is unknown.
  [[nodiscard]] MachineFacts of(std::string_view id) const;
  void put(const std::string& id, MachineFacts facts);
  /// Each machine, under the number of its latest change since this node has started.
  [[nodiscard]] const std::map<std::uint64_t, std::string>& changes() const noexcept { return changes_; }
  [[nodiscard]] std::uint64_t last_change() const { return changes_.empty() ? 0 : changes_.rbegin()->first; }
  /// Drops the machines that `belongs` refuses.
  void keep_only(const std::function<bool(const std::string& id)>& belongs);

  /// Writes what has changed. What fails is logged, and written again by the next call.
  void save(Job done = [] {});
  /// Why the last `save` failed; empty if it did not.
  [[nodiscard]] const std::string& failure() const noexcept { return failure_; }

 private:
  using File = std::pair<std::string, std::size_t>;  // machine and part

  [[nodiscard]] Result<void> load_file(const File& file);
  [[nodiscard]] FactSetPtr packages_with(std::string_view digest) const;
  void note_change(const std::string& id);
  void saved(const std::map<File, std::string>& failures);

  Executor& loop_;
  Log& log_;
  const std::filesystem::path folder_;
  std::map<std::string, MachineFacts, std::less<>> machines_;
  std::map<std::uint64_t, std::string> changes_;
  std::map<std::string, std::uint64_t> change_of_;
  std::uint64_t change_count_ = 0;
  std::set<File> unsaved_;
  bool is_saving_ = false;
  std::vector<Job> waiting_;  // calls of `save` while it ran
  std::string failure_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace p2p
