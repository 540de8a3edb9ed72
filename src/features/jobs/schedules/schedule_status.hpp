// What the API shows of a schedule (docs/reference/schedules.md). Threads: any.
#pragma once

#include <optional>

#include "fleet/replicated_table.hpp"
#include "jobs/schedules/schedule_spec.hpp"

namespace p2p {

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
  bool is_changed = false;  ///< by pause or resume; only then it has `copies`
  Confirmations copies{};

  [[nodiscard]] bool is_paused() const { return paused_by.has_value(); }
  [[nodiscard]] std::string in_words() const { return spec.in_words(); }
  [[nodiscard]] std::vector<std::string> warnings() const { return spec.doubts(); }
  static const DocumentType document;
};

}  // namespace p2p
