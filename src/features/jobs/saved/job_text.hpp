// JobText: a job's saved record as JSON, whole or as the change since the last one. Only what has changed is printed again.
//
// The whole record begins with the job's state, its *head*, and a tab. Printed JSON has no other tab, so `head_of` reads the state
// without parsing the request and the machines.
//
// No I/O. Threads: one. Lifetime: the record outlives it.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/json/json.hpp"
#include "jobs/saved/job.hpp"

namespace p2p {

inline constexpr json::Limits saved_job_limits{.values = 4'000'000, .string = std::size_t{16} << 20};

class JobText {
 public:
  explicit JobText(const JobRecord& job) : job_(job) {}

  /// Call it after each change of a node.
  void update(std::size_t index);
  /// `head`: JobRecord::saved_state, to which the caller may add members.
  [[nodiscard]] std::string whole(const Value& head);
  /// One line with the job's state, and the nodes that were updated since the last call.
  [[nodiscard]] std::string take_change();
  /// Frees the printed parts.
  void shrink();

  /// A record without a head is parsed whole. Null if it is invalid.
  [[nodiscard]] static Value head_of(std::string_view text);
  /// Applies a result of `take_change` to a parsed record.
  [[nodiscard]] static Result<void> apply(const Value& change, Value& saved);

 private:
  [[nodiscard]] const std::string& row(std::size_t index);

  const JobRecord& job_;
  std::string constant_;           // the members that never change
  std::vector<std::string> rows_;  // empty: not printed yet
  std::set<std::size_t> updated_;
};

}  // namespace p2p
