// The old and new values of a change of /notify, for its dry run and its audit record. No URL gets into them. Pure. Threads: any.
#pragma once

#include "model/differences.hpp"
#include "notify/notify_table.hpp"

namespace p2p {

/// The URL of a receiver in `after.written` counts as replaced even if it is the same, so that a dry run confirms no guess.
void compare_notify_tables(const NotifyTable& before, const NotifyTable& after, Differences& differences,
                           bool keeps_urls = false);

}  // namespace p2p
