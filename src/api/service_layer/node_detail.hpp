// NodeDetail: the response about one node, of GET /cluster/nodes/{id} and of the commands drain, resume and forget.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "model/node_row.hpp"

namespace p2p {

/// One line of GET /readyz.
struct ReadyCheck {
  std::string name;
  bool ok = false;
  std::string text;  ///< "2 loaded, 0 failed"

  static const DocumentType document;
};

/// A copy of a service that has to leave a drained node.
struct LeavingCopy {
  enum class State { moving, moved, stuck };
  std::string service{};
  State state = State::moving;
  std::vector<std::string> nodes{};
  std::string reason{};

  static const DocumentType document;
};

struct NodeDetail {
  NodeRow row{};
  std::vector<LeavingCopy> copies{};
  std::optional<std::string> waits_for{};
  std::vector<std::string> warnings{};
  std::optional<std::uint64_t> running_calls{};
  std::vector<ReadyCheck> ready_checks{};
  std::optional<Value> service_details{}, service_losses{};  ///< documents that other routes share
  bool is_dry_run = false, is_forgotten = false;
  bool has_failed_proxies = false;

  static const DocumentType document;
};

}  // namespace p2p
