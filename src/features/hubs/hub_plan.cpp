#include "hubs/hub_plan.hpp"

#include <algorithm>

#include "config/dial_out.hpp"
#include "pki/certificate.hpp"
#include "pki/cluster_ca.hpp"
#include "pki/serial_number.hpp"

namespace p2p {

std::vector<HubTarget> hub_targets(const AccessTable& table, const ClusterView& view,
                                   const std::vector<std::string>& configured) {
  std::vector<HubTarget> targets;
  for (const AccessTable::Hub& hub : table.hubs()) {
    HubTarget target{hub.node_id, {}};
    if (const ClusterMember* const member = configured.empty() ? view.find(hub.node_id) : nullptr)
      target.addresses.push_back({member->endpoint.address_text(), hub.port});
    if (const Result<HostPort> outside = split_host_port(hub.address, default_hub_port);
        outside && std::ranges::count(target.addresses, *outside) == 0)
      target.addresses.push_back(*outside);
    if (!target.addresses.empty()) targets.push_back(std::move(target));
  }
  for (const std::string& address : configured) {
    const Result<HostPort> place = split_host_port(address, default_hub_port);
    if (!place) continue;
    const auto known = std::ranges::find(targets, std::vector{*place}, &HubTarget::addresses);
    (known != targets.end() ? *known : targets.emplace_back(HubTarget{{}, {*place}})).is_configured = true;
  }
  return targets;
}

std::optional<HubSettings> own_hub_settings(const AccessTable& table, const std::string& id,
                                            Endpoint listen) {
  const std::optional<AccessTable::Hub> hub = table.find_hub(id);
  if (!hub) return std::nullopt;
  listen.port = hub->port;
  HubSettings settings{listen, hub->admits_users};
  for (const AccessTable::Coordinator& coordinator : table.coordinators())
    settings.coordinators.push_back(coordinator.node_id);
  return settings;
}

Result<CertificateIdentity> identify_member(const AccessTablePtr& table, const std::string& cluster_id,
                                            const TlsPeer& certificate) {
  Result<CertificateIdentity> identity = CertificateIdentity::parse(certificate.uri);
  if (!identity || identity->cluster_id != cluster_id)
    return fail(Errc::unauthenticated, "its certificate is not that of a node of this cluster");
  if (table->is_removed(identity->node_id, certificate.valid_until - certificate_lifetime,
                        epoch_of_serial(certificate.serial)))
    return fail(Errc::forbidden,
                identity->node_id + " was removed from the cluster; it can rejoin with a new join token");
  return identity;
}

}  // namespace p2p
