// JournalSteps: what to read from the journal, as a series of commands. JournalReaders runs them.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "records/journal/journal_export.hpp"

namespace p2p {

class JournalSteps {
 public:
  enum class Step { units, probe, past, missed, live, done };  ///< see JournalScan

  JournalSteps() = default;
  JournalSteps(const JournalSteps&) = default;
  JournalSteps& operator=(const JournalSteps&) = default;
  virtual ~JournalSteps() = default;

  /// When it changes, and after end_step(), end the running journalctl and start the next one.
  [[nodiscard]] virtual Step step() const noexcept = 0;
  /// The command line of this step.
  [[nodiscard]] virtual std::vector<std::string> command() const = 0;
  /// After which the command is killed; 0: never.
  [[nodiscard]] virtual std::chrono::milliseconds time_limit() const = 0;

  /// Ends the step `units` with the output of systemctl. Without any, the names are used as they are.
  virtual void end_units(std::string_view /*shown*/) {}
  /// The next entry that journalctl has printed.
  virtual void add(const JournalEntry& entry) = 0;
  /// journalctl has ended, with `errors` on stderr. `status`: negative if a signal killed it.
  [[nodiscard]] virtual Result<void> end_step(int status, std::string_view errors) = 0;

  /// The rows since the last call, as JournalLines::next describes them.
  [[nodiscard]] virtual std::vector<Value> take_rows() = 0;
};

/// `status` and `errors` as in JournalSteps::end_step.
[[nodiscard]] Error journalctl_failed(int status, std::string_view errors);

}  // namespace p2p
