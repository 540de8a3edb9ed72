#include "fleet/left_data.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_named_data_nodes = 10;

/// The machines that get a copy by their new labels or tags.
std::vector<std::string> entering_nodes(const ServiceCopies& service, const Disruption& change) {
  std::vector<std::string> ids;
  if (service.is_stateless || !service.runs_on) return ids;
  for (const auto& [id, row] : change.relabelled)
    if (service.runs_on->matches(row) && !service.matching.contains(id) &&
        std::ranges::count(service.copies, id, &KnownCopy::node) == 0)
      ids.push_back(id);
  return ids;
}

/// A copy that the writer has placed would stay. Without `--copies`, each node decides by its own tags.
bool loses_copy(const ServiceCopies& service, const std::string& node, const Disruption& change) {
  const auto row = change.relabelled.find(node);
  return row != change.relabelled.end() && !service.among && !service.runs_on->matches(row->second);
}

}  // namespace

std::optional<std::string> left_data_warning(const ServiceCopies& leaving) {
  std::vector<std::string> nodes;
  for (const KnownCopy& copy : leaving.copies)
    if (copy.has_data) nodes.push_back(copy.node);
  if (nodes.empty()) return std::nullopt;
  return fmt::format(
      "{}: its data stays behind on {}, and no other copy gets it; to carry the data over, use `p2p_admin "
      "service backup` and `p2p_admin service restore`",
      leaving.service, names_text(nodes, max_named_data_nodes));
}

std::vector<std::string> left_data_warnings(const Availability& now, const Disruption& change) {
  std::vector<std::string> warnings;
  for (const ServiceCopies& service : now.services) {
    if (service.is_stateless || !change.service.empty()) continue;
    ServiceCopies leaving{.service = service.service};
    for (const KnownCopy& copy : service.copies)
      if (change.stopped.contains(copy.node)) leaving.copies.push_back(copy);
    if (std::optional<std::string> warning = left_data_warning(leaving))
      warnings.push_back(*std::move(warning));
  }
  return warnings;
}

bool may_spread(const Availability& now, const Disruption& change) {
  return std::ranges::any_of(
      now.services, [&](const ServiceCopies& service) { return !entering_nodes(service, change).empty(); });
}

Risks relabelling_data_risks(const Availability& now, const Disruption& change) {
  Risks risks;
  for (const ServiceCopies& service : now.services) {
    if (service.is_stateless || !service.runs_on) continue;
    std::vector<std::string> with_data, leaving;
    for (const KnownCopy& copy : service.copies) {
      if (!copy.has_data) continue;
      with_data.push_back(copy.node);
      if (loses_copy(service, copy.node, change)) leaving.push_back(copy.node);
    }
    const std::vector<std::string> entering = entering_nodes(service, change);
    if (!leaving.empty())
      risks.push_back({Risk::Kind::data, service.service,
                       fmt::format("{} would be removed from {}, where it has data", service.service,
                                   names_text(leaving, max_named_data_nodes))});
    else if (!entering.empty() && !with_data.empty())
      risks.push_back({Risk::Kind::data, service.service,
                       fmt::format("{} would start on {} without the data that it has on {}", service.service,
                                   names_text(entering, max_named_data_nodes),
                                   names_text(with_data, max_named_data_nodes))});
  }
  return risks;
}

}  // namespace p2p
