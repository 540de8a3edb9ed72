// The problems of a cluster as sentences, each with the command that shows more. What many nodes have in common is one
// sentence, so that the list stays short with 100 nodes.
//
// No I/O.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <p2p/value.hpp>

#include "base/clock.hpp"
#include "model/value_text.hpp"

namespace p2p {

struct Problem {
  std::string what, hint;
  std::string kind{}, service{};
  std::vector<std::string> nodes{};
  bool is_warning = false;  ///< shown, but fails no check
  /// Tells problems of one kind, service and node apart, and stays the same while their numbers and causes change.
  std::string subject{};
};

/// Whether this row of /cluster/nodes is of a node that is off without being missing: it is ephemeral or roaming, or it has left and
/// is not in the inventory.
[[nodiscard]] bool is_off_as_expected(const Value& node);
/// "is dead", "have left".
[[nodiscard]] std::string condition_phrase(const std::string& condition, bool of_several);

/// " --coord 10.0.0.5:8001" for the first alive node of `ids`; empty when the connected node is among them, or none is alive.
/// `nodes`: rows of /cluster/nodes.
[[nodiscard]] std::string coord_option(const Value& nodes, const Value& ids);

/// What is wrong with one service, without its name: " runs its old version because ..."; empty: nothing.
/// `service` has the members of a row of /services; `names`: all services, for a dependency that does not exist.
[[nodiscard]] std::string service_problem(const Value& service, const std::vector<std::string>& names);

struct ProblemTexts {
  const Value& nodes;                 ///< rows of /cluster/nodes
  std::size_t max_names = all_names;  ///< of nodes in a sentence
  std::vector<std::string> services{};
  WallTime now{};

  /// Nodes that are missing, suspected, degraded, draining or starting. `reason` of a row, with its colon; empty: unknown.
  [[nodiscard]] std::vector<Problem> of_nodes(
      const std::function<std::string(const Value& node)>& reason) const;
  /// Of the response of GET /cluster/problems.
  [[nodiscard]] std::vector<Problem> of_cluster(const Value& response) const;

 private:
  [[nodiscard]] Problem text_of(const Value& problem) const;
  [[nodiscard]] Problem text_of_versions(const Value& problem) const;
  [[nodiscard]] std::string place(const Value& ids) const;
  [[nodiscard]] Problem text_of_health(const std::string& service, const Array& rows) const;
  void add_silent_nodes(const Value& accounts, std::vector<Problem>& problems) const;
};

/// The message for a service that has waited long for a dependency. Its name is often misspelt, so similar names are
/// suggested. `step` as the node reports it: "wait for shop". `names`: all services of the node; empty: not known.
[[nodiscard]] std::string long_wait_text(const std::string& step, const std::vector<std::string>& names);

}  // namespace p2p
