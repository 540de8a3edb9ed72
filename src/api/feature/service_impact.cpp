#include "feature/service_impact.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "feature/placements.hpp"

namespace p2p {
namespace {

/// Enough for a round trip to a machine that works. A removal is delayed by this much at most.
constexpr std::chrono::milliseconds longest_urgent_survey{500};

bool stops_copies(const ServiceLoss& loss) { return !loss.nodes.empty(); }

/// Gives the losses that are possible whatever the machines report.
Availability with_all_copies_ready(Availability known) {
  for (ServiceCopies& service : known.services)
    for (KnownCopy& copy : service.copies) copy = {.node = copy.node};
  return known;
}

bool may_stop_copies(const Availability& placed, Disruption change) {
  // Only the machines know the name of a service that differs from its folder's.
  if (std::ranges::count(placed.services, change.service, &ServiceCopies::service) == 0)
    change.service.clear();
  return std::ranges::any_of(losses_of(placed, change), &stops_copies);
}

Array loss_rows(const ServiceImpact& impact) {
  Array rows;
  std::ranges::transform(impact.losses, std::back_inserter(rows), &ServiceLoss::to_value);
  return rows;
}

/// A copy that would move counts as lost, because the change is not undone if its replacement fails.
Result<void> check_stays_available(const ServiceImpact& impact) {
  const auto takes_last = [](const ServiceLoss& loss) { return stops_copies(loss) && loss.remaining == 0; };
  if (std::ranges::none_of(impact.losses, takes_last)) return {};
  return fail(
      Errc::conflict, fmt::format("{}; nothing was changed", fmt::join(impact.warnings, "; ")),
      Value{{"reason", "keep_available"},
            {"service_losses", loss_rows(impact)},
            {"hint", "first add a copy, or move it with `p2p_admin drain NODE`; or omit --keep-available"}});
}

struct Assessment {
  const NodeContext& node;
  ImpactQuestion question;
  NodeDone done;  // null once it is concluded
  std::move_only_function<void(const ServiceImpact&, NodeDone)> proceed;

  void conclude(const Availability& now) {
    NodeDone respond = std::exchange(done, nullptr);
    if (!respond) return;
    const ImpactOptions& options = question.options;
    if (node.peers.revocations().is_revoked(*options.by))
      return respond(fail(Errc::unauthenticated, "revoked"));
    ServiceImpact impact{losses_of(now, question.change), availability_warnings(now, question.change)};
    if (auto kept = check_stays_available(impact); !kept && options.keeps_available)
      return respond(fail(kept.error()));
    if (!question.remark.empty())
      for (const ServiceLoss& loss : losses_of(with_all_copies_ready(now), question.change))
        impact.warnings.push_back(loss.service + ": " + question.remark);
    proceed(impact, [impact, is_dry_run = options.is_dry_run,
                     respond = std::move(respond)](Result<Value> result) mutable {
      if (!result) return respond(std::move(result));
      if (is_dry_run) result->set("dry_run", true);
      if (!impact.losses.empty()) result->set("service_losses", loss_rows(impact));
      if (!impact.warnings.empty())
        result->set("warnings", Array(impact.warnings.begin(), impact.warnings.end()));
      respond(std::move(result));
    });
  }
};

}  // namespace

std::optional<ImpactOptions> ImpactOptions::read(ApiContext& api, const Request& request,
                                                 HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return std::nullopt;
  ImpactOptions options{.by = request.caller};
  for (const auto& [name, flag] :
       {std::pair{"dry_run", &options.is_dry_run}, {"keep_available", &options.keeps_available}}) {
    const std::string_view text = query->get(name);
    *flag = text == "1" || text == "true";
    if (*flag || !query->has(name) || text == "0" || text == "false") continue;
    respond_error(api, request, exchange,
                  Error(Errc::invalid_request, std::string(name) + ": expected true or false"));
    return std::nullopt;
  }
  return options;
}

void assess_impact(const NodeContext& node, ImpactQuestion question, NodeDone done,
                   std::move_only_function<void(const ServiceImpact&, NodeDone)> proceed) {
  const auto assessment = std::make_shared<Assessment>(
      Assessment{node, std::move(question), std::move(done), std::move(proceed)});
  const ImpactQuestion& asked = assessment->question;
  const Instant began = node.clock.now();
  const Availability placed = with_all_copies_ready(node.placements->availability(began));
  if (!may_stop_copies(placed, asked.change)) return assessment->conclude(placed);
  if (asked.is_urgent && !asked.options.keeps_available)
    node.loop.post_at(began + longest_urgent_survey, [assessment, began] {
      if (assessment->done) assessment->conclude(assessment->node.placements->availability(began));
    });
  node.placements->survey([assessment](const Availability& now) { assessment->conclude(now); });
}

}  // namespace p2p
