#include "fleet/left_data.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_named_data_nodes = 10;

/// A copy on a drained node also moves to a machine that returns later.
bool may_move_away(const ServiceCopies& service, const std::string& node) {
  return service.can_move && (!service.spares.empty() || !service.absent_spares.empty() ||
                              std::ranges::count(service.moving_from, node) > 0);
}

bool leaves_machine(const ServiceCopies& service, const std::string& node, const Disruption& change) {
  if (change.stopped.contains(node)) return change.service.empty();
  if (service.is_stateful) return false;
  if (change.drained.contains(node)) return may_move_away(service, node);
  const auto row = change.relabelled.find(node);
  return row != change.relabelled.end() && service.among && !service.among->matches(row->second);
}

}  // namespace

std::optional<std::string> left_data_warning(const ServiceCopies& leaving) {
  std::vector<std::string> nodes;
  for (const KnownCopy& copy : leaving.copies)
    if (copy.has_data) nodes.push_back(copy.node);
  if (nodes.empty()) return std::nullopt;
  return fmt::format(
      "{}: its data stays behind on {}, and no other copy gets it; {}to carry the data over, use `p2p_admin "
      "service backup` and `p2p_admin service restore`",
      leaving.service, names_text(nodes, max_named_data_nodes),
      leaving.is_stateful ? "" : "to keep copies with their data, set `stateful = true` in service.toml; ");
}

std::vector<std::string> left_data_warnings(const Availability& now, const Disruption& change) {
  std::vector<std::string> warnings;
  for (const ServiceCopies& service : now.services) {
    ServiceCopies leaving{.service = service.service, .is_stateful = service.is_stateful};
    for (const KnownCopy& copy : service.copies)
      if (leaves_machine(service, copy.node, change)) leaving.copies.push_back(copy);
    if (std::optional<std::string> warning = left_data_warning(leaving))
      warnings.push_back(*std::move(warning));
  }
  return warnings;
}

}  // namespace p2p
