#include "data_archive/archive_risks.hpp"

#include <fmt/format.h>

#include "feature/deployed_data.hpp"
#include "feature/placements.hpp"
#include "model/previous_release.hpp"

namespace p2p {

Risks archive_risks(const std::string& service, const std::optional<TarManifest>& manifest) {
  if (!manifest)
    return {{Risk::Kind::data, service,
             fmt::format(
                 "the archive has no manifest, so nothing proves that it is undamaged and has the data of {}",
                 service)}};
  if (manifest->service == service) return {};
  return {{Risk::Kind::data, service,
           fmt::format("the archive has the data of {}, not of {}", manifest->service, service)}};
}

Risks transfer_risks(const DataArchiveContext& node, bool is_restore, const std::string& service,
                     const std::string& machine) {
  if (is_restore && lacks_manifests(node, machine))
    return {
        {Risk::Kind::data, service, machine + " runs an earlier release, which cannot verify the archive"}};
  if (is_restore) return {};
  const bool is_lost_here = machine == node.peers.self() && node.deployed_data->has_unrecorded_loss(service);
  if (!is_lost_here && !node.placements->has_missed_data(service, machine)) return {};
  return {{Risk::Kind::data, service,
           fmt::format(
               "{} on {} has started without its data, so this backup must not take the place of an earlier "
               "one (`p2p_admin status` says how to end that report)",
               service, machine)}};
}

bool lacks_manifests(const DataArchiveContext& node, const std::string& machine) {
  if (machine == node.peers.self()) return false;
  const ClusterViewPtr machines = node.peers.machines();
  const ClusterMember* const member = machines->find(machine);
  return member != nullptr && member->is_living() && is_previous_release(node.view.row_of(*member).level());
}

}  // namespace p2p
