// The problems of a cluster as sentences, each with the command that shows more. What many nodes have in common is one
// sentence, so that the list stays short with 100 nodes.
//
// No I/O.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <p2p/value.hpp>

#include "base/time/clock.hpp"
#include "model/value_text.hpp"
#include "service_layer/status/problem_rows.hpp"

namespace p2p {

/// Whether this row of /cluster/nodes is of a node that is off without being missing: it is ephemeral or roaming, or it has left and
/// is not in the inventory.
[[nodiscard]] bool is_off_as_expected(const Value& node);
/// "is dead", "have left".
[[nodiscard]] std::string condition_phrase(const std::string& condition, bool of_several);

/// " --coord 10.0.0.5:8001" for the first alive node of `ids`; empty when the connected node is among them, or none is alive.
/// `nodes`: rows of /cluster/nodes.
[[nodiscard]] std::string coord_option(const Value& nodes, const Value& ids);

struct ProblemTexts {
  const Value& nodes;                 ///< rows of /cluster/nodes
  std::size_t max_names = all_names;  ///< of nodes in a sentence
  std::vector<std::string> services{};
  WallTime now{};

  /// Nodes that are missing, suspected, degraded, draining or starting. `reason` of a row, with its colon; empty: unknown.
  [[nodiscard]] std::vector<Problem> of_nodes(
      const std::function<std::string(const Value& node)>& reason) const;
  /// Of the rows and the silent nodes of `list`.
  [[nodiscard]] std::vector<Problem> of_cluster(const ProblemList& list) const;

 private:
  [[nodiscard]] Problem text_of(const ProblemRow& row) const;
  [[nodiscard]] std::string hint_of(const ProblemRow& row) const;
  [[nodiscard]] Problem text_of_versions(const ProblemRow& row) const;
  [[nodiscard]] std::string place(const std::vector<std::string>& ids) const;
  [[nodiscard]] Problem text_of_health(const std::string& service, const std::vector<ProblemRow>& rows) const;
  void add_silent_nodes(const Array& accounts, std::vector<Problem>& problems) const;
};

/// The message for a service that has waited long for a dependency. Its name is often misspelt, so similar names are
/// suggested. `step` as the node reports it: "wait for shop". `names`: all services of the node; empty: not known.
[[nodiscard]] std::string long_wait_text(const std::string& step, const std::vector<std::string>& names);

}  // namespace p2p
