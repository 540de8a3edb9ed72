// NotifyOutbox: one receiver's queue in the ledger. Events become a message when the previous ones have been delivered or
// refused, and a message never changes after that.
//
// No I/O. Threads: one.
#pragma once

#include "notify/notify_ledger.hpp"
#include "notify/webhook.hpp"

namespace p2p {

struct NotifyOutbox {
  static constexpr std::size_t max_events = 500;
  /// In bytes. Slack splits a text at 4000 characters, and Telegram refuses more than 4096. A runbook gets the JSON in one
  /// environment variable.
  static constexpr std::size_t max_line = 600, max_text = 3500, max_json = 24'000;
  static constexpr std::size_t max_nodes = 250;  ///< that an event lists

  NotifyLedger& ledger;
  std::string receiver;
  MessageFormat format = MessageFormat::json;  ///< may lower `max_text`
  std::string origin{};                        ///< of the dashboard, for links
  std::string prefix{};  ///< the sender puts it before the text, which must leave room for it

  /// Does nothing for a known id. Events with the same `time` go into one message.
  void add(const std::string& id, std::string_view event, const std::string& text, Value details,
           WallTime time) const;

  /// These two return the id of a message, which they compose if necessary; empty if there is none.
  [[nodiscard]] std::string oldest() const;
  /// One to try although the oldest is refused: a new one, or else the one that was set aside the longest ago.
  [[nodiscard]] std::string later() const;
  [[nodiscard]] bool holds(const std::string& id) const { return !ledger.at(message_key(id)).is_removed; }
  /// Whether anything waits that has not been refused.
  [[nodiscard]] bool has_news() const;

  /// One that a newer message has overtaken says so, under an id of its own.
  [[nodiscard]] Value message(const std::string& id) const;
  /// Says that the message was refused, with the beginnings of as many lines as fit.
  [[nodiscard]] Value substitute(const std::string& id, std::size_t excerpt_bytes) const;

  /// `refusal`: why a substitute had to be sent, or empty.
  void delivered(const std::string& id, const std::string& refusal = {}) const;
  /// It was refused in every form.
  void set_aside(const std::string& id) const;
  /// Records the error and the answer. After a failure, it drops what is older than a day.
  void note(const DeliveryOutcome& outcome) const;

  /// Both count events. Dropped ones count until the receiver has been told of them.
  struct Backlog {
    std::int64_t waiting = 0, dropped = 0;
    std::string error{};
    std::string answer{}, refusal{};  ///< with the receiver's words, so not for `status`
  };
  [[nodiscard]] Backlog backlog() const;

 private:
  [[nodiscard]] std::string message_key(const std::string& id) const { return receiver + "/message/" + id; }
  [[nodiscard]] std::string refused_key(const std::string& id) const { return receiver + "/refused/" + id; }
  [[nodiscard]] std::vector<std::string> message_ids() const;
  [[nodiscard]] std::string compose() const;
  void make_room() const;
  void drop(const std::string& key) const;
};

/// The error of a failed delivery, followed by the receiver's answer.
[[nodiscard]] std::string failure_with_answer(const DeliveryOutcome& outcome);

/// A short hash for keys and ids.
[[nodiscard]] std::string notify_id(std::string_view text);

}  // namespace p2p
