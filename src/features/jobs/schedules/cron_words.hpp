// What a cron expression means, in English. No I/O. Threads: any.
#pragma once

#include <string>
#include <vector>

#include "jobs/schedules/cron_fields.hpp"

namespace p2p {

/// "at 04:00 on the second Tuesday of every month"
[[nodiscard]] std::string cron_in_words(const CronFields& fields);
/// Where the expression probably means something else than its author thinks, and what to write instead.
[[nodiscard]] std::vector<std::string> cron_doubts(const CronFields& fields);

}  // namespace p2p
