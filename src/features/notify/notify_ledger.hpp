// NotifyLedger: what each receiver has been told, and what it has yet to be told. Coordinators merge their copies, because
// the messages about a lost majority or a full disk cannot wait for a commit. The keys are RECEIVER/ followed by:
//
//   open/PROBLEM   a problem whose end has not been announced
//   event/ID       an event that waits for the next message
//   message/ID     a message that has not been delivered
//   dropped        the number of lost events, for the next message
//   repeat         the open problems are to be announced again, because events were lost
//   error          why the last delivery has failed
//   answer         what the receiver has said to the last request
//   refused/ID     that message was refused in every form; with a notice if a newer one has overtaken it
//   refusal        why the last substitute was needed
//   ages           how long the problems and ends have lasted that are not yet announced
//
// The later change of a key wins, but a removed event or message never returns. A release keeps and passes on the keys that
// it does not know.
//
// No I/O. Threads: one.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/time/clock.hpp"

namespace p2p {

class NotifyLedger {
 public:
  static constexpr std::size_t max_removed = 4096;  ///< keys that are remembered; each save writes them all
  struct Entry {
    std::string text{};
    std::int64_t count = 0;
    Value data = Value::object();
    std::int64_t stamp = 0;  ///< ms since 1970, raised above that of the entry it replaces
    bool is_removed = false;
    std::uint64_t change = 0;
  };

  explicit NotifyLedger(const Clock& wall_clock) : clock(wall_clock) {}

  /// Also if it was removed.
  [[nodiscard]] bool knows(const std::string& key) const { return entries_.contains(key); }
  /// An unknown key reads as a removed entry, which is empty.
  [[nodiscard]] const Entry& at(const std::string& key) const {
    return knows(key) ? entries_.at(key) : none_;
  }
  /// Without the removed ones; the oldest first.
  [[nodiscard]] std::vector<std::string> keys(const std::string& prefix) const;
  void put(const std::string& key, Entry entry);
  void remove(const std::string& key) {
    if (!at(key).is_removed) put(key, none_);
  }
  /// Writes only a change. An empty text removes the key.
  void set_text(const std::string& key, const std::string& text);
  /// Applies `max_removed`.
  void prune();

  /// Counts the changes of this copy.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }
  [[nodiscard]] Value changes_after(std::uint64_t change) const;
  /// Takes the result of `changes_after`. parse_error.
  [[nodiscard]] Result<void> merge(const Value& rows);
  [[nodiscard]] std::int64_t now_ms() const {
    return clock.wall().time_since_epoch() / std::chrono::milliseconds(1);
  }

  const Clock& clock;

 private:
  const Entry none_{.is_removed = true};
  std::map<std::string, Entry> entries_;
  std::uint64_t changes_ = 0;
};

}  // namespace p2p
