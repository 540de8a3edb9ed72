#include "fleet/availability.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "fleet/left_data.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_named_holders = 10;

bool is_deselected_by(const std::string& node, const ServiceCopies& service, const Disruption& change) {
  const auto row = change.relabelled.find(node);
  return row != change.relabelled.end() && service.among && !service.among->matches(row->second);
}

bool is_disrupted(const KnownCopy& copy, const ServiceCopies& service, const Disruption& change) {
  if (change.stopped.contains(copy.node) || change.drained.contains(copy.node)) return true;
  return !copy.is_pinned && is_deselected_by(copy.node, service, change);
}

bool has_spare(const ServiceCopies& service, const Disruption& change) {
  const auto is_left_alone = [&](const std::string& node) { return !is_disrupted({node}, service, change); };
  return service.can_move && std::ranges::any_of(service.spares, is_left_alone);
}

std::optional<ServiceLoss> loss_of_service(const ServiceCopies& service, const Disruption& change) {
  using enum ServiceLoss::Effect;
  const bool is_unleased = change.stops_writer && service.is_exclusive;
  ServiceLoss loss{.service = service.service, .failover = service.failover};
  bool may_move = false;
  for (const KnownCopy& copy : service.copies) {
    if (copy.may_serve() && (is_unleased || is_disrupted(copy, service, change))) {
      loss.nodes.push_back(copy.node);
      loss.is_pinned = loss.is_pinned || copy.is_pinned;
      may_move = may_move || (!copy.is_pinned && !change.stopped.contains(copy.node));
    } else if (copy.serves()) {
      ++loss.remaining;
    }
  }
  if (loss.nodes.empty()) {
    if (!service.credential || !change.revokes || !change.revokes(service)) return std::nullopt;
    loss.effect = irreplaceable;
  } else if (is_unleased) {
    loss.effect = loses_lease;
  } else if (may_move && has_spare(service, change)) {
    loss.effect = service.is_exclusive ? hands_over : moves;
  }
  return loss;
}

}  // namespace

std::string ServiceLoss::text() const {
  const std::string names = names_text(nodes, max_named_holders);
  const std::string rest = remaining > 1 ? fmt::format("{} ready copies remain", remaining)
                                         : fmt::format("{} ready copy remains", remaining == 1 ? "1" : "no");
  switch (effect) {
    case Effect::stops:
      return fmt::format("{}: {} without {}{}", service, rest, names,
                         is_pinned ? "; it stays with its data, and is not replaced" : "");
    case Effect::moves:
      return fmt::format("{}: moves away from {} first; if it works on no other machine, {}", service, names,
                         rest);
    case Effect::hands_over:
      return fmt::format("{}: is exclusive, and is unavailable while it moves away from {}", service, names);
    case Effect::loses_lease:
      return fmt::format("{}: is exclusive, and stops if no coordinator renews its lease for {} s", service,
                         lease_length(failover) / std::chrono::seconds(1));
    case Effect::irreplaceable: break;
  }
  return service + ": keeps running, but no copy can be added or replaced until someone deploys it again";
}

Value ServiceLoss::to_value() const {
  constexpr std::array<std::string_view, 5> names{"stops", "moves", "hands_over", "loses_lease",
                                                  "irreplaceable"};
  return {{"service", service},
          {"effect", names.at(static_cast<std::size_t>(effect))},
          {"nodes", Array(nodes.begin(), nodes.end())},
          {"remaining", remaining},
          {"outage", is_outage()},
          {"text", text()}};
}

std::vector<ServiceLoss> losses_of(const Availability& now, const Disruption& change) {
  std::vector<ServiceLoss> losses;
  for (const ServiceCopies& service : now.services) {
    if (!change.service.empty() && change.service != service.service &&
        !service.names.contains(change.service))
      continue;
    if (std::optional<ServiceLoss> loss = loss_of_service(service, change))
      losses.push_back(*std::move(loss));
  }
  return losses;
}

Risks outage_risks(const std::vector<ServiceLoss>& losses) {
  Risks risks;
  for (const ServiceLoss& loss : losses)
    if (loss.is_outage()) risks.push_back(loss.risk());
  return risks;
}

Risks last_copy_risks(const std::vector<ServiceLoss>& losses) {
  Risks risks;
  for (const ServiceLoss& loss : losses)
    if (loss.takes_last_copy()) risks.push_back(loss.risk());
  return risks;
}

std::vector<std::string> doubts_about(const Availability& now, const std::vector<ServiceLoss>& losses) {
  std::set<std::string> silent;
  for (const ServiceCopies& service : now.services) {
    if (std::ranges::count(losses, service.service, &ServiceLoss::service) == 0) continue;
    for (const KnownCopy& copy : service.copies) {
      if (copy.state == KnownCopy::State::unheard || copy.state == KnownCopy::State::silent)
        silent.insert(copy.node);
    }
  }
  std::vector<std::string> doubts;
  if (!now.has_writer && !losses.empty())
    doubts.emplace_back("no writer is reachable, so no copy can move, and no machine can be reserved");
  if (!silent.empty())
    doubts.push_back(names_text({silent.begin(), silent.end()}, max_named_holders) +
                     ": no response, so the copies of services there cannot be checked");
  return doubts;
}

std::vector<std::string> availability_warnings(const Availability& now, const Disruption& change) {
  const std::vector<ServiceLoss> losses = losses_of(now, change);
  std::vector<std::string> warnings;
  for (const ServiceLoss& loss : losses)
    if (loss.remaining == 0 || loss.effect == ServiceLoss::Effect::irreplaceable)
      warnings.push_back(loss.text());
  for (const ServiceCopies& service : now.services)
    for (const KnownCopy& copy : service.copies)
      if (copy.is_pinned && is_deselected_by(copy.node, service, change))
        warnings.push_back(
            fmt::format("{}: stays with its data on {}, although that does not match its selection",
                        service.service, copy.node));
  std::ranges::move(left_data_warnings(now, change), std::back_inserter(warnings));
  std::ranges::move(doubts_about(now, losses), std::back_inserter(warnings));
  return warnings;
}

}  // namespace p2p
