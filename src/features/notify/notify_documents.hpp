// The requests and responses of /notify, besides NotifyReceiver.
#pragma once

#include "notify/notify_table.hpp"

namespace p2p {

/// In the response to a change: the coordinators that lack it.
using LackingCoordinators = std::optional<std::vector<std::string>>;

struct MuteRequest {
  Selection selection{};
  std::chrono::milliseconds duration{};

  [[nodiscard]] Result<void> validate();
  [[nodiscard]] std::string audit_object() const;
  static const DocumentType document;
};

struct UnmuteRequest {
  Selection selection{};
  bool is_all = false;

  [[nodiscard]] Result<void> validate();
  [[nodiscard]] std::string audit_object() const { return is_all ? "--all" : selection.text(); }
  static const DocumentType document;
};

struct ReceiverRow {
  NotifyReceiver to{};
  std::optional<std::int64_t> waiting{}, dropped{};  ///< only in the list, like the texts
  std::optional<std::string> error{}, answer{}, refusal{};
  LackingCoordinators unreachable{};

  [[nodiscard]] std::string digest() const { return to.digest(); }
  static const DocumentType document;
};

struct MuteRow {
  NotifyMute mute{};
  std::size_t machines = 0;
  LackingCoordinators unreachable{};
  static const DocumentType document;
};

struct NotifyListing {
  std::vector<ReceiverRow> receivers{};
  std::vector<MuteRow> mutes{};
  bool is_limited = false;
  std::vector<std::string> skipped{};
  static const DocumentType document;
};

struct RemovedReceiver {
  std::string name{};
  std::int64_t discarded = 0;
  LackingCoordinators unreachable{};
  static const DocumentType document;
};

struct TestedReceiver {
  std::string name{}, id{}, answer{};
  std::int64_t waiting = 0, dropped = 0;  ///< of its queue, like `error`
  std::string error{}, refusal{};
  static const DocumentType document;
};

struct EndedMutes {
  std::size_t removed = 0, remaining = 0;
  LackingCoordinators unreachable{};
  static const DocumentType document;
};

}  // namespace p2p
