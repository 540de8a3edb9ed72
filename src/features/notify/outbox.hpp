// NotifyOutbox: one receiver's queue in the ledger. Events become a message when the previous one has been delivered, and a
// message never changes after that.
//
// No I/O. Threads: one.
#pragma once

#include "notify/notify_ledger.hpp"

namespace p2p {

struct NotifyOutbox {
  static constexpr std::size_t max_events = 500;
  /// In bytes. Slack splits a text at 4000 characters, and Telegram refuses more than 4096. A runbook gets the JSON in one
  /// environment variable.
  static constexpr std::size_t max_line = 600, max_text = 3500, max_json = 24'000;
  static constexpr std::size_t max_nodes = 250;  ///< that an event lists

  NotifyLedger& ledger;
  std::string receiver;

  /// Does nothing for a known id. Events with the same `time` go into one message.
  void add(const std::string& id, std::string_view event, const std::string& text, Value details,
           WallTime time) const;
  /// The message to send now; null if there is none.
  [[nodiscard]] Value next() const;
  /// After a failure, it drops what is older than a day.
  void finish(const Value& message, const Result<void>& outcome) const;

  /// Both count events. Dropped ones count until the receiver has been told of them.
  struct Backlog {
    std::int64_t waiting = 0, dropped = 0;
    std::string error{};
  };
  [[nodiscard]] Backlog backlog() const;

 private:
  void compose() const;
  void drop(const std::string& key) const;
};

/// A short hash for keys and ids.
[[nodiscard]] std::string notify_id(std::string_view text);

}  // namespace p2p
