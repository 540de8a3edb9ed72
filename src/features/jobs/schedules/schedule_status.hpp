// What the API shows of a schedule (docs/reference/schedules.md). Threads: any.
#pragma once

#include <optional>

#include "jobs/schedules/schedule_spec.hpp"

namespace p2p {

struct Confirmations;

/// Which other coordinators have a change. Without a change, it has no members.
struct CoordinatorCopies {
  std::vector<std::string> slow{};
  std::optional<std::size_t> confirmed{};
  std::optional<std::vector<std::string>> unreachable{};

  [[nodiscard]] static CoordinatorCopies of(const Confirmations& others);
  static const DocumentType document;
};

struct RecentRun {
  std::string due{}, result{};
  std::optional<std::string> job{}, reason{}, warning{};

  static const DocumentType document;
};

struct ScheduleStatus {
  ScheduleSpec spec{};
  std::optional<std::string> paused_by{}, problem{};
  std::vector<std::string> next{};
  std::vector<RecentRun> recent{};
  CoordinatorCopies copies{};  ///< after pause and resume

  [[nodiscard]] bool is_paused() const { return paused_by.has_value(); }
  static const DocumentType document;
};

}  // namespace p2p
