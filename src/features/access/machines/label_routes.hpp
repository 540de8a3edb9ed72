// The routes with which an administrator changes labels, and with which the coordinator passes a change on.
//
// Threads: the main loop.
#pragma once

#include "access/access_context.hpp"
#include "inventory/inventory_sync.hpp"

namespace p2p {

/// `inventory` is null in local mode.
void add_label_routes(AccessContext& node, InventorySync* inventory);

}  // namespace p2p
