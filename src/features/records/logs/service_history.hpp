// ServiceHistory: the past lines of some services. It starts with those in the log's ring, and adds older ones from the
// journal, where ServiceJournal has put them. Where lines are missing, it adds a warning of the logger `Log`. Pure.
//
// Only entries that the kernel attributes to the node's own user count, so a service with its own account can add none.
// The ring decides which lines are "older": the journal has the ring's lines too, and those are skipped by their position.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/log/service_journal.hpp"
#include "records/journal/journal_steps.hpp"
#include "records/logs/log_page.hpp"

namespace p2p {

class ServiceHistory final : public JournalSteps {
 public:
  /// Of the messages that one call takes from the journal. A page of a program's lines is never larger.
  static constexpr std::size_t max_bytes = std::size_t{16} * 1024 * 1024;

  struct Source {
    const LogRing& ring;  ///< read only by the constructor
    std::string node;
    std::uint64_t run = 0;
    std::uint32_t uid = 0;
    std::string journal_namespace{};
    LastServiceLines last_lines{};
  };
  /// Throws Error invalid_params. `now`: for `since`.
  ServiceHistory(const Source& source, const system_service::LogFilter& filter, WallTime now);

  /// `done` from the start if the ring has all lines that are wanted.
  [[nodiscard]] Step step() const noexcept override { return step_; }
  [[nodiscard]] std::vector<std::string> command() const override;
  [[nodiscard]] std::chrono::milliseconds time_limit() const override { return time_limit_; }
  void add(const JournalEntry& entry) override;
  /// Never fails, since the ring's lines can still be returned.
  [[nodiscard]] Result<void> end_step(int status, std::string_view errors) override;
  /// Ends the search with this warning.
  void give_up(const std::string& why);
  /// When it is done: some hundred rows at a time, the oldest first.
  [[nodiscard]] std::vector<Value> take_rows() override;

  /// The position of the ring's newest line, after which a reader follows.
  [[nodiscard]] std::string end() const { return LogPosition{run_, newest_in_ring_}.text(); }

 private:
  struct Found {
    std::uint64_t run = 0;
    LogRing::Line line;
  };
  /// A line of the journal, without its text.
  struct Mark {
    LogPosition position;
    WallTime time{};
    std::uint64_t number = 0;
  };

  void read_ring(const LogRing& ring, const LastServiceLines& last_lines);
  [[nodiscard]] bool is_wanted(const LogLine& line, std::uint64_t run) const;
  [[nodiscard]] bool is_new(LogPosition position) const;
  [[nodiscard]] bool is_in_ring(LogPosition position) const;
  void check_for_gap(const std::string& service, const Mark& mark);
  void warn_of_missing_lines(const std::string& service, const Mark& next, std::uint64_t count);
  void warn_of_missing_ends();
  void warn_of_deleted_lines();
  void warn_before(const Mark& mark, std::string message);
  void finish();

  const std::string node_, namespace_;
  const std::uint64_t run_;
  const std::uint32_t uid_;
  const LogQuery query_;
  const LogPageEnd page_end_;
  const std::chrono::milliseconds time_limit_;
  const std::optional<LogPosition> after_;  // of a reader that resumes
  const std::size_t tail_;
  Step step_ = Step::past;
  std::uint64_t oldest_in_ring_ = 0, newest_in_ring_ = 0;
  LogRing::Line ring_notice_;           // that it has lost lines, unless the journal has them
  Mark reached_;                        // the oldest line that was looked at
  std::map<std::string, Mark> oldest_;  // the same for each service
  // For each service, the line that should follow its newest one in the journal: its first in the ring, or else the next
  // that it will write. An entry is removed when the search reaches that newest line.
  std::map<std::string, Mark> after_journal_;
  std::vector<Found> found_;             // when it is done: the newest first
  std::size_t bytes_ = 0, surplus_ = 0;  // from the journal; entries read after the page was full
};

}  // namespace p2p
