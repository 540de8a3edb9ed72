// RecoveryNotice: the warning that `recover` has continued from this coordinator's copy. A coordinator cannot know whether it
// has missed the last changes, so every recovery leaves one. It outlasts restarts, until it is dismissed or expires.
//
// Threads: the main loop.
#pragma once

#include <string>

#include "base/time/clock.hpp"
#include "state/state_dir.hpp"

namespace p2p {

/// What the copy of the coordinator `node_id` may lack. `may_lack_writes`: to stores too.
[[nodiscard]] std::string outdated_copy_text(const std::string& node_id, bool may_lack_writes);

class RecoveryNotice {
 public:
  static constexpr std::chrono::days lifetime{7};

  explicit RecoveryNotice(const StateDir& state);

  /// Call it before the recovery. The notice counts only once the roster has a later term than `term`.
  [[nodiscard]] Result<void> save(std::uint64_t term, WallTime now, bool may_lack_writes);
  [[nodiscard]] Result<void> dismiss() { return write(Value::object()); }
  /// Empty if there is nothing to report.
  [[nodiscard]] std::string text(const std::string& node_id, std::uint64_t term, WallTime now) const;

 private:
  [[nodiscard]] Result<void> write(const Value& document);
  void use(const Value& document);

  const StateDir& state_;
  std::uint64_t term_before_ = 0;
  std::optional<WallTime> recovered_at_;
  bool may_lack_writes_ = true;
};

}  // namespace p2p
