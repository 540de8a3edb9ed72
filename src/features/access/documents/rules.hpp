// The requests and responses about rules.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "bridge/node_selector.hpp"
#include "feature/impact_report.hpp"
#include "fleet/replicated_table.hpp"
#include "model/differences.hpp"
#include "model/documents/document.hpp"
#include "model/rule.hpp"

namespace p2p {

/// The rule as the table would store it, or invalid_params. Ranges are expanded. Host names are not resolved, because a machine
/// chooses its own.
[[nodiscard]] Result<Rule> checked_rule(Rule rule);

struct RuleRequest {
  std::string user{};
  Rule rule{};
  std::optional<std::chrono::seconds> lifetime{};
  bool is_dry_run = false;

  [[nodiscard]] std::string audit_object() const { return user + ' ' + rule.action; }
  static const DocumentType document;
};

struct RuleRow {
  Rule rule{};
  std::string user{};
  std::size_t machine_count = 0;
  std::vector<std::string> warnings{};
  std::vector<std::string> machines{};
  bool lists_machines = true;
  static const DocumentType document;
};

struct RuleList {
  std::vector<RuleRow> rules{};
  static const DocumentType document;
};

struct RuleChange {
  RuleRow row{};
  std::optional<bool> is_added{}, changes_expiry{};  ///< absent from a removal
  std::vector<std::string> ended_tokens{};
  bool has_changed_table = false;
  Confirmations confirmations{};
  ServiceImpact impact{};
  Differences differences{};  ///< for the audit record
  std::string digest{};
  static const DocumentType document;
};

struct CanRequest {
  std::optional<std::string> user{};
  std::string action{}, account{};
  std::uint16_t port = 0;
  NodeSelector select{};
  static const DocumentType document;
};

struct CanDecision {
  std::string node_id{};
  bool is_allowed = false;
  std::optional<std::string> rule{};
  std::string reason{};
  static const DocumentType document;
};

struct CanResponse {
  std::string user{}, action{};
  bool is_allowed = false;
  std::vector<CanDecision> nodes{};
  static const DocumentType document;
};

}  // namespace p2p
