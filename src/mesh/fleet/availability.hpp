// The question that every disruptive command asks: which deployed services would lose ready copies, and how many would remain?
//
//   node.maintenance->survey([](const Availability& now) {
//     for (const std::string& line : availability_warnings(now, {.stopped = {"web-1"}})) ...
//   });
//
// Pure. Threads: any.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "bridge/node_selector.hpp"
#include "model/failover.hpp"
#include "model/risk.hpp"
#include "model/token_origin.hpp"

namespace p2p {

struct KnownCopy {
  enum class State {
    ready,
    starting,  ///< it should become ready without help
    unheard,   ///< its node's report is awaited
    silent,    ///< its node is alive, but does not report
    unready,
    off  ///< its machine is
  };
  std::string node;
  State state = State::ready;
  std::string reason{};  ///< why it is not ready
  bool is_drained = false;
  bool is_deselected = false;  ///< its node no longer matches, so it is about to be removed
  bool is_unlisted = false;    ///< a program that proxies cannot reach, because its node dials out
  bool has_data = false;       ///< its data folder has files, or had some when its node last reported
  bool is_pinned = false;      ///< it stays with its data, so it is neither moved nor replaced
  bool awaits_data = false;    ///< it is stateful and had data, but its folder is empty now

  [[nodiscard]] bool serves() const noexcept {
    return state == State::ready && !is_drained && !is_deselected && !is_unlisted;
  }
  [[nodiscard]] bool may_serve() const noexcept { return state < State::unready && !is_drained; }
};

struct ServiceCopies {
  std::string service;
  std::vector<KnownCopy> copies{};
  bool can_move = false, is_exclusive = false;
  /// The nodes to which a copy could move, and those that could take one if they were not off or drained.
  std::vector<std::string> spares{}, absent_spares{};
  std::vector<std::string> moving_from{};   ///< the nodes that await a replacement
  bool is_warming_up = false;               ///< on some node
  std::optional<NodeSelector> among{};      ///< if the writer places the copies
  std::optional<TokenOrigin> credential{};  ///< of a user whose rules limit where they go
  std::set<std::string> names{};            ///< by which its copies are called, if not by that of the folder
  bool outlives_nodes = false;              ///< a program that keeps serving while its nodes restart
  std::chrono::milliseconds failover = default_failover;
  bool is_stateful = false, is_stateless = false;  ///< what its service.toml states
  std::optional<NodeSelector> runs_on{};           ///< if every machine that matches gets a copy
  std::set<std::string> matching{};                ///< the nodes that match it now, unless it is stateless
};

/// The deployed services at one moment.
struct Availability {
  std::vector<ServiceCopies> services{};
  std::string only_writer{};  ///< the writer, unless another coordinator would take over from it
  bool has_writer = true;     ///< no copy moves without one
};

/// A proposed change.
struct Disruption {
  std::set<std::string> drained{};  ///< nodes that stop serving after their copies have had a chance to move
  std::set<std::string> stopped{};  ///< nodes that stop serving at once
  std::string service{};            ///< only the one with this folder or name is affected; empty: all
  bool stops_writer = false;        ///< no coordinator will renew leases
  std::map<std::string, NodeRow> relabelled{};  ///< by node: its row of /cluster/nodes after the change
  /// Whether the change takes away the right with which a user has deployed a service.
  std::function<bool(const ServiceCopies&)> revokes{};
};

struct ServiceLoss {
  enum class Effect {
    stops,         ///< the copies on `nodes` stop serving
    moves,         ///< they are replaced first, if a replacement works
    hands_over,    ///< the exclusive copy stops, and then starts elsewhere
    loses_lease,   ///< the exclusive copy stops if there is no writer while its lease lasts
    irreplaceable  ///< the copies continue, but none can be placed any more
  };
  std::string service;
  Effect effect = Effect::stops;
  std::vector<std::string> nodes{};
  std::size_t remaining = 0;  ///< ready copies that the change leaves alone
  std::chrono::milliseconds failover = default_failover;
  bool is_pinned = false;  ///< a copy on `nodes` stays with its data

  [[nodiscard]] bool is_outage() const noexcept {
    return remaining == 0 && (effect == Effect::stops || effect == Effect::loses_lease);
  }
  /// For a change that is not undone if a replacement fails, so that a copy which would move counts as lost.
  [[nodiscard]] bool takes_last_copy() const noexcept { return remaining == 0 && !nodes.empty(); }
  /// "shop: no ready copy remains without web-1"
  [[nodiscard]] std::string text() const;
  /// outage:SERVICE, described by `text`.
  [[nodiscard]] Risk risk() const { return {Risk::Kind::outage, service, text()}; }
  /// {"service", "effect", "nodes", "remaining", "outage", "text"}
  [[nodiscard]] Value to_value() const;
};

/// A copy that is starting, or whose state is unknown, can be lost but never remains.
[[nodiscard]] std::vector<ServiceLoss> losses_of(const Availability& now, const Disruption& change);
/// The losses that are outages. A copy that can move first is none.
[[nodiscard]] Risks outage_risks(const std::vector<ServiceLoss>& losses);
/// The same for a change of labels or tags, or a removal, which does not wait for a replacement.
[[nodiscard]] Risks last_copy_risks(const std::vector<ServiceLoss>& losses);
/// What is not known about the copies of the services in `losses`.
[[nodiscard]] std::vector<std::string> doubts_about(const Availability& now,
                                                    const std::vector<ServiceLoss>& losses);
/// The losses that leave no ready copy alone or prevent replacements, the copies that stay with their data,
/// and the doubts about all losses.
[[nodiscard]] std::vector<std::string> availability_warnings(const Availability& now,
                                                             const Disruption& change);

}  // namespace p2p
