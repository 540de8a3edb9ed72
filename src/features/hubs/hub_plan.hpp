// Decides which nodes can be hubs, where a node keeps tunnels, and whom they trust. No I/O.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "auth/access_table.hpp"
#include "cluster/cluster_view.hpp"
#include "hubs/hub_documents.hpp"
#include "tunnel/tunnel_plan.hpp"

namespace p2p {

/// A node that dials out uses the hubs' public addresses, and `configured`, its own from --hub. A member of gossip first tries
/// the address at which gossip knows a hub.
[[nodiscard]] std::vector<HubTarget> hub_targets(const AccessTable& table, const ClusterView& view,
                                                 const std::vector<std::string>& configured);
/// Nothing unless the node `id`, which listens on `listen`, is a hub.
[[nodiscard]] std::optional<HubSettings> own_hub_settings(const AccessTable& table, const std::string& id,
                                                          Endpoint listen);
/// For TunnelTrust::identify.
[[nodiscard]] Result<CertificateIdentity> identify_member(const AccessTablePtr& table,
                                                          const std::string& cluster_id,
                                                          const TlsPeer& certificate);

[[nodiscard]] AccessTable::Hub requested_hub(const std::string& id, const AddHubRequest& request);
/// Whether the node `id` can become a hub. `view` includes the machines that are off.
[[nodiscard]] Result<void> check_hub_candidate(const ClusterView& view, const std::string& id);

}  // namespace p2p
