// What StandbyLink on the writer and StandbyReceiver on the standby agree on (docs/protocol/store.md#confirmation-by-the-standby).
//
// A store's *position* is the head of its database, or the mark of its document.
#pragma once

#include "fleet/peers.hpp"
#include "service_store/store_image.hpp"

namespace p2p {

/// How long a write waits for the standby. All stores pause for this long when the standby fails.
inline constexpr std::chrono::seconds standby_timeout{2};
/// How long a writer that has stopped in good order confirms no write without its standby. A recovery needs no acceptance for that
/// long. If the writer starts again without its standby, writes wait for the rest of it, and so it must be shorter than
/// StoreLink::time_to_find_writer.
inline constexpr std::chrono::seconds handover_time{7};

inline constexpr PeerRoute standby_route{.verb = "POST",
                                         .pattern = "/peer/stores/confirm",
                                         .scope = "admin:nodes",
                                         .max_request = 8 * StoreImage::page_limit.bytes,
                                         .timeout = standby_timeout,
                                         .keeps_connection = true};

}  // namespace p2p
