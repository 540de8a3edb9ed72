#include "hubs/hub_plan.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "config/dial_out.hpp"
#include "fleet/hub_loss.hpp"
#include "model/absent_machines.hpp"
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
                identity->node_id + " was removed from the cluster; it can rejoin with a new join token",
                Value{{"access_version", table->version}});
  return identity;
}

AccessTable::Hub requested_hub(const std::string& id, const AddHubRequest& request) {
  const HostPort outside = split_host_port(request.address, default_hub_port).value_or(HostPort());
  constexpr std::uint16_t first_unprivileged_port = 1024;
  const std::uint16_t usual = outside.port < first_unprivileged_port ? default_hub_port : outside.port;
  return AccessTable::Hub{id, outside.text(), request.port.value_or(usual),
                          request.admits_users.value_or(false)};
}

Result<void> check_hub_candidate(const ClusterView& view, const std::string& id) {
  const ClusterMember* const member = view.find(id);
  if (member == nullptr || !member->is_node())
    return fail(Errc::node_not_found, fmt::format("no node {:.64}", id),
                Value{{"hint", "a hub is a node that has joined; list them: p2p_admin nodes"}});
  if (member->dials_out())
    return fail(Errc::conflict, id + " dials out itself; choose a node that the others can reach");
  if (!member->is_living())
    return fail(Errc::node_unreachable,
                off_machine_text(id, status_name(member->status)) + "; start it first");
  return {};
}

}  // namespace p2p
