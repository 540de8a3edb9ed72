// Completion: whether a request for many machines has done all that it asked for. A machine that is dead or has left counts
// against it, unless it is roaming. Jobs and deployments have their own rules.
//
//   Completion completion(node.known_nodes());
//   for (const FanOutRow& row : rows) completion.add(row.node, row.outcome);
//   completion.report_in(response);
//
// Pure. Threads: any.
#pragma once

#include <cstddef>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

#include "model/node_row.hpp"

namespace p2p {

class Completion {
 public:
  /// `enough`: the number of successes that the request asks for; 0: all selected machines.
  explicit Completion(const NodeRows& rows, std::size_t enough = 0);

  /// `outcome`: that of the machine's row, or "dead" for a selected machine that was left out.
  void add(std::string_view node, std::string_view outcome);
  [[nodiscard]] bool is_roaming(std::string_view node) const { return roaming_.contains(node); }

  /// A request that has succeeded nowhere is not complete, even if all its machines are roaming.
  [[nodiscard]] bool is_complete() const;
  /// Sets the member `away` if roaming machines were not reached.
  void report_away_in(Value& response) const;
  /// The same, and the member `complete`.
  void report_in(Value& response) const;

 private:
  std::set<std::string, std::less<>> roaming_, away_;
  std::set<std::string, std::less<>> out_of_touch_;  // of `roaming_`: not alive when the request began
  std::size_t enough_, succeeded_ = 0, failed_ = 0;
};

}  // namespace p2p
