// Decides which copies of programs get requests; docs/guide/endpoints.md gives the rules.
//
// A list holds only valid names, typed addresses and numbers, whatever nodes report, so the files need no escaping.
//
// Pure. Threads: any.
#pragma once

#include "cluster/cluster_view.hpp"
#include "endpoints/program_report.hpp"
#include "feature/placements.hpp"

namespace p2p {

enum class EndpointState {
  healthy,
  restarting,   ///< its node restarts, and the program keeps running
  remembered,   ///< its node has not reported since this one started
  last_resort,  ///< drained, unhealthy or unreachable, but no copy is better
  // The others are not listed.
  drained,
  unhealthy,
  unreachable,  ///< it may still run: its node stays stopped or is unknown, or this node may be cut off
  node_down,
  not_ready,
  not_selected,
  dials_out,
  bad_address
};

struct CopyEndpoint {
  Endpoint at{};
  EndpointState state = EndpointState::not_ready;
  std::string instance{};  ///< of the node, when it last reported the copy
  bool outlives_node = false;
  std::optional<Instant> restart_began{};
  bool is_inherited = false;  ///< it was listed before this cluster had a deployment of its service

  [[nodiscard]] bool is_listed() const { return state <= EndpointState::last_resort; }
  bool operator==(const CopyEndpoint&) const = default;
  static const DocumentType document;
};

struct ServiceEndpoints {
  std::uint16_t relay = 0;
  bool is_http = false;
  std::map<std::string, CopyEndpoint, std::less<>> copies{};  ///< by node id

  bool operator==(const ServiceEndpoints&) const = default;
  static const DocumentType document;
};

struct EndpointList {
  /// Removed services keep their names up to this total, because nginx refuses a configuration with a missing upstream.
  static constexpr std::size_t max_names = 5'000;
  std::map<std::string, ServiceEndpoints, std::less<>> services{};  ///< by folder

  bool operator==(const EndpointList&) const = default;
  static const DocumentType document;
};

struct EndpointSources {
  const ClusterView& members;
  const ProgramReports& reports;
  std::vector<Placements::Program> deployed{};
  std::function<bool(std::string_view folder, std::string_view node)> selects{};
  std::vector<std::string> expected{};  ///< endpoints.expect
  bool is_local_mode = false;
  bool adds_unreported =
      false;  ///< also asks `selects` about every other member, which is slow in a large cluster
  /// Whether the table has no row for the folder. The cluster may be a new one, or its table may not have arrived yet.
  std::function<bool(std::string_view folder)> lacks_deployment = [](std::string_view) { return false; };
  /// As in Placements.
  std::function<bool(std::string_view folder)> keeps_inherited = [](std::string_view) { return false; };
};

[[nodiscard]] EndpointList list_endpoints(const EndpointList& before, const EndpointSources& sources,
                                          Instant now);

}  // namespace p2p
