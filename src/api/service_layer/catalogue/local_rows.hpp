// Rows of GET /methods for what this node offers; offered_rows.hpp has those of other nodes.
//
// Threads: the main loop.
#pragma once

#include <vector>

#include <p2p/value.hpp>

#include "bridge/catalogue_view.hpp"
#include "registry/method_registry.hpp"

namespace p2p {

struct ApiContext;

/// All services, sorted by name.
[[nodiscard]] std::vector<const ServiceEntry*> sorted_services(const RegistrySnapshot& snapshot);
/// Those that callers can count on, sorted by name.
[[nodiscard]] std::vector<const MethodEntry*> public_methods(const ServiceEntry& service);

[[nodiscard]] Value method_row(ApiContext& api, const ServiceEntry& service, const MethodEntry& method);
/// The row with all nodes that offer the method, and its schemas.
[[nodiscard]] Value method_document(ApiContext& api, const ServiceEntry& service, const MethodEntry& method,
                                    const CatalogueView& view);

}  // namespace p2p
