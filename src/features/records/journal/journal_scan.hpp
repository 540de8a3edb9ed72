// JournalScan: the steps of one call of system.read_journal. Each step is a run of journalctl or systemctl. Pure.
//
//   units   asks systemctl which of the named units are aliases, and which do not exist
//   probe   finds the newest entry, and whether this node may read the journal
//   past    reads backwards from there, until it has enough entries that match
//   missed  instead of `past`, for a reader that resumes: reads forwards from its position. `live` cannot do that,
//           because `journalctl --follow` leaves out earlier boots.
//   live    with `follow`: waits for further entries
//
// The last two read all entries and filter them here. So a glob also matches units that start later, and an entry that
// was deleted before it was read is noticed.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "records/journal/journal_query.hpp"
#include "records/journal/journal_steps.hpp"

namespace p2p {

class JournalScan final : public JournalSteps {
 public:
  /// Of the past rows of one call, as JSON. The node that merges them holds as much for each node that is responding.
  static constexpr std::size_t max_past_bytes = std::size_t{4} * 1024 * 1024;

  /// invalid_params names what is wrong in `filter`.
  [[nodiscard]] static Result<JournalScan> begin(const system_service::JournalFilter& filter,
                                                 std::string node, WallTime now);

  [[nodiscard]] Step step() const noexcept override { return step_; }
  [[nodiscard]] std::vector<std::string> command() const override;
  [[nodiscard]] std::chrono::milliseconds time_limit() const override;
  void end_units(std::string_view shown) override;
  void add(const JournalEntry& entry) override;
  [[nodiscard]] Result<void> end_step(int status, std::string_view errors) override;
  [[nodiscard]] std::vector<Value> take_rows() override;

 private:
  JournalScan() = default;

  [[nodiscard]] Result<void> continue_page(const std::string& before);
  [[nodiscard]] Result<void> end_probe(int status, std::string_view errors);
  void add_past(const JournalEntry& entry);
  void end_past(bool has_more);
  void add_live(const JournalEntry& entry);
  void add_notice(std::string_view kind, std::string reason);

  Step step_ = Step::probe;
  JournalQuery query_;
  std::string node_;
  std::size_t tail_ = 0;
  bool follows_ = false;
  bool has_namespaces_ = true;  // systemd 245 or later
  bool is_first_page_ = true;
  std::vector<std::string> named_units_, unknown_units_;
  bool is_partial_ = false;
  std::string shown_until_;  // the cursor of the previous page's last row, until the scan has passed it
  std::string position_;     // the cursor of the last entry that was read forwards, or where that starts
  bool has_resumed_ = false, has_found_position_ = false;
  std::size_t past_bytes_ = 0, passed_over_ = 0;
  std::vector<Value> past_, rows_;
};

}  // namespace p2p
