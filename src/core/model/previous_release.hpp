// A cluster may mix this release with the previous one, 1.5.0, and with nothing older (docs/adr/0112-one-earlier-release.md).
//
// All that exists only for 1.5.0 is either a caller of `is_previous_release`, or in this list. The next release deletes it.
//
//   the command line  `lacks_acceptance` and `without_acceptance` (jobs/previous_jobs.hpp); the members `accept`, `renew` and
//                     `widens_to` in `fetch_plan` and `post_runbooks`; `unmet_of`; `lacks_parameter`
//   variables         `reload_on_earlier_release`, and VarReport::Use::is_untried
//   jobs              `allow_outage` in `read_job_acceptance`; the member `protocol_level`; `claim_kind_of`
//   coordinators      `permits_databases` and `reads_journals` in joins and the inventory; the store markers, and `/databases`
//                     in /peer/stores/copy; `has_options` in the table of deployments; `reads_length` in requests for leases
//   catalogues        the single document with the tag `cat`
//   the package       upgrade/downgrade.py
#pragma once

#include <cstdint>

#include "model/protocol_level.hpp"

namespace p2p {

inline constexpr int previous_release_level = 17;
inline constexpr const char* previous_release = "1.5.0";

/// Also true if the level is unknown, as that of a machine which has never been online.
[[nodiscard]] constexpr bool is_previous_release(std::int64_t level) { return level < protocol_level; }

/// Such a node counts as dead (`shut_out_if_too_old`), so features need not ask this.
[[nodiscard]] constexpr bool is_too_old(std::int64_t level) { return level < previous_release_level; }

}  // namespace p2p
