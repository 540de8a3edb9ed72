// ScheduleState: which due times of a schedule have been claimed and how they ended, and the decision what to do next.
// Times are seconds since 1970. No I/O. Threads: any.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

#include "fleet/table_rows.hpp"
#include "model/documents/document.hpp"

namespace p2p {

class Cron;

struct ScheduledRun {
  std::int64_t due = 0, decided = 0;
  /// starting, the status of its job, or one of missed, skipped, not_started and unknown, which have a reason.
  std::string result{};
  std::string reason{}, job{};
  bool is_reported = false;
  std::string warning{};      ///< from the start of its job, such as the machines that were left out
  bool is_dismissed = false;  ///< `status` no longer lists it
  UnknownMembers unknown{};

  [[nodiscard]] bool is_open() const { return result == "starting" || result == "running"; }
  [[nodiscard]] bool needs_report() const { return !reason.empty() && !is_reported; }
  bool operator==(const ScheduledRun&) const = default;
  static const DocumentType document;
};

/// A closed interval of due times.
struct ScheduleClaim {
  std::int64_t first = 0, last = 0;

  std::strong_ordering operator<=>(const ScheduleClaim&) const = default;
};

struct ScheduleState {
  static constexpr std::size_t max_runs = 10,
                               max_claims = 16;  ///< every run rewrites them, for all schedules

  struct Moment {
    std::int64_t now = 0, late = 0;
    bool is_doubtful = false;   ///< an earlier writer may have made claims that this node lacks
    std::string running_job{};  ///< of this schedule
    bool must_wait = false;     ///< nothing can start yet
    std::string obstacle{};     ///< why runs may have been missed
  };

  std::string expression{}, zone{};  ///< which `cursor` belongs to; no expression: the schedule was removed
  std::string writer{};              ///< whose claims are all in here
  std::string paused_by{};           ///< empty: it is not paused
  std::int64_t cursor = 0;  ///< due times up to this one are dealt with; it follows a clock that is set back
  /// Sorted, closed intervals that cover every due time ever claimed. One latest time would not do: a clock that was
  /// years ahead for a moment would stop the schedule for years.
  std::vector<ScheduleClaim> claims{};
  std::vector<ScheduledRun> runs{};  ///< the newest first
  UnknownMembers unknown{};

  /// The first due time after `time` that has not been claimed.
  [[nodiscard]] std::int64_t next_due(const Cron& cron, std::int64_t time) const;
  /// Deals with the due times up to now. True: save the state, and then start a job for the first of `runs`.
  [[nodiscard]] bool advance(const Cron& cron, const Moment& moment);
  /// A due time that is waiting stays if the new expression has it too, and is missed otherwise.
  void change(const std::string& new_expression, const std::string& new_zone, std::int64_t now);
  /// The due times up to `now` do not run, not even after the clock is set back.
  void pass_over(std::int64_t now);
  /// Adds the claims and results of another copy.
  void add_runs_of(const ScheduleState& copy);
  /// Moves stored times into the range that Cron can handle.
  [[nodiscard]] Result<void> validate();
  bool operator==(const ScheduleState&) const = default;
  static const DocumentType document;

 private:
  void claim(std::int64_t first, std::int64_t last);
  void record(ScheduledRun run);
};

struct ScheduleTable {
  std::uint64_t version = 0;
  RowMap<ScheduleState> schedules{};
  std::vector<std::string> restores{};  ///< those for which the schedules have been paused
  std::vector<std::string> written{};   ///< see TableReplica
  UnknownMembers unknown{};

  /// Null unless this release cannot read the state of that schedule. Its claims are then unknown, so it must not run.
  [[nodiscard]] const KeptValue* skipped(std::string_view name) const;
  /// Keeps an earlier pause. It also marks a skipped state, which would otherwise run again after an upgrade.
  void pause(const std::string& name, std::string_view by);
  [[nodiscard]] static std::vector<TableRows> rows();
  /// After a merge, no due time that either copy has claimed runs again.
  void reconcile(const ScheduleTable& copy);
  bool operator==(const ScheduleTable&) const = default;
  static const DocumentType document;
};

}  // namespace p2p
