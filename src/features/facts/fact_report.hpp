// The report with which a node brings the coordinator's copy of its facts up to date. For each part it has
//
//   {"digest": of the new set, "base": of the set that "changes" apply to, "changes": [lines]}
//
// The base "" is the empty set, so such a report always applies. If the coordinator has neither set, it asks for the part
// again. A node that does not know what the coordinator has sends only digests.
//
// Pure. Threads: any.
#pragma once

#include <array>

#include "facts/machine_facts.hpp"

namespace p2p {

/// `base`: what the coordinator is thought to have; a null part is assumed to be equal to the current one. Parts of
/// `current` that are null are left out, so the coordinator keeps what it has.
[[nodiscard]] Value make_fact_report(const MachineFacts& base, const MachineFacts& current);

/// A version, time or position from another node; 0 unless it is a whole number that leaves room for counting on.
[[nodiscard]] inline std::uint64_t fact_number(const Value& value) {
  const bool fits =
      value.kind() == Value::Kind::integer && value.as_int() > 0 && value.as_int() < std::int64_t{1} << 53;
  return fits ? static_cast<std::uint64_t>(value.as_int()) : 0;
}

struct AppliedReport {
  MachineFacts facts;
  Array resend;  ///< the names of the parts that did not apply; then `facts` must not be used
};

/// invalid_params or too_large for a report that no node sends.
[[nodiscard]] Result<AppliedReport> apply_fact_report(MachineFacts stored, const Value& report);

}  // namespace p2p
