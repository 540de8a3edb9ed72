// NodeRow: a machine of the cluster as one node sees it. Selectors, jobs and deployments decide by it, and GET /cluster/nodes
// lists it. Roles and states are strings, because the command line also reads the rows of other releases.
//
// Pure. Threads: any.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "model/documents/document.hpp"
#include "model/fact_remarks.hpp"
#include "model/labels.hpp"

namespace p2p {

struct NodeMetadata {
  std::optional<std::string> started_at{};
  std::string version{};
  std::int64_t protocol_level = 1;
  std::string instance{};

  static const DocumentType document;
};

/// The field table in node_row.cpp describes the members.
struct NodeRow {
  std::string id{}, address{};
  std::uint16_t port = 0;
  std::string role{}, status{}, state{}, last_seen{};
  NodeMetadata metadata{};
  std::optional<std::string> hostname{};
  Labels tags{}, labels{};
  std::vector<std::string> services{}, via{};
  std::string site{}, catalogue{}, degraded{};
  std::optional<double> rtt_ms{}, cpu_percent{}, memory_percent{};
  std::optional<std::chrono::milliseconds> status_age{}, usage_age{};
  std::optional<std::uint32_t> incarnation{};
  std::optional<bool> is_catalogue_known{};
  bool is_self = false, in_inventory = true, is_ephemeral = false, dials_out = false, is_roaming = false;

  [[nodiscard]] bool is_off() const { return status == "dead" || status == "left"; }
  [[nodiscard]] bool is_coordinator() const { return role == "coordinator"; }
  [[nodiscard]] std::int64_t level() const { return metadata.protocol_level; }

  static const DocumentType document;
};

using NodeRows = std::vector<NodeRow>;

/// The response of GET /cluster/nodes.
struct NodeList {
  NodeRows nodes{};
  std::size_t total = 0;
  std::optional<std::string> next_cursor{};
  std::int64_t coordinators = 0, workers = 0;
  FactRemarks facts{};

  static const DocumentType document;
};

/// From an array that a node of any release has sent; see `readable_part`.
[[nodiscard]] NodeRows read_node_rows(const Value& rows);

}  // namespace p2p
