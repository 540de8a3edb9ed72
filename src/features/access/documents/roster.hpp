// The requests and responses about coordinators.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "fleet/replicated_table.hpp"
#include "model/documents/document.hpp"
#include "model/risk.hpp"

namespace p2p {

struct QuorumReport {
  enum class State : std::uint8_t { starting, ok, no_majority };
  State state = State::starting;
  std::size_t members = 0, voters = 0, needed = 0, may_fail = 0;
  std::vector<std::string> alarms{};
  static const DocumentType document;
};

struct CoordinatorRow {
  std::string node_id{}, address{}, role{}, status{};
  std::optional<bool> votes{};
  bool is_suspected = false;
  static const DocumentType document;
};

struct CoordinatorReport {
  std::vector<CoordinatorRow> coordinators{};
  bool can_pause_schedules = false;
  std::optional<QuorumReport> quorum{};
  static const DocumentType document;
};

struct HandoverRequest {
  std::optional<std::string> from{};
  static const DocumentType document;
};

struct HandoverResponse {
  std::string previous{};
  static const DocumentType document;
};

struct RecoveryRequest {
  bool pauses_schedules = false;
  Acceptance accept{};
  static const DocumentType document;
};

struct RecoveryResponse {
  std::string writer{};
  std::vector<std::string> removed{};
  Confirmations confirmations{};
  std::string warning{};
  bool pauses_schedules = false;
  static const DocumentType document;
};

struct RecoveryDismissal {
  std::string node_id{};
  bool is_dismissed = false;
  static const DocumentType document;
};

}  // namespace p2p
