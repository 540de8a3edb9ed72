// ServiceImpact: what an administrator's change costs the deployed services, as its response reports it.
//
//   assess_impact(node, *node.maintenance, {.change = {.stopped = {id}}, .options = *options}, std::move(done),
//                 [](const ServiceImpact&, NodeDone changed) { make_the_change(std::move(changed)); });
//
// Threads: the main loop.
#pragma once

#include "feature/feature.hpp"
#include "feature/impact_report.hpp"

namespace p2p {

class ChangeCall;
class Maintenance;

struct ImpactOptions {
  bool is_dry_run = false, keeps_available = false;
  CallerPtr by{};

  /// From the query parameters `dry_run` and `keep_available`. If one is invalid, it responds and returns nothing.
  [[nodiscard]] static std::optional<ImpactOptions> read(ApiContext& api, const Request& request,
                                                         HttpExchange& exchange);
  /// The same for a change_route. `prepare` checks them and marks a dry run; the handler then gets them from `of`.
  [[nodiscard]] static Result<void> prepare(ChangeCall& call);
  [[nodiscard]] static ImpactOptions of(const ChangeCall& call);
};

struct ImpactQuestion {
  Disruption change{};
  ImpactOptions options{};
  /// The change revokes access, so it uses what is known about machines that are slow to respond, unless the user has asked
  /// for `keep_available`.
  bool is_urgent = false;
  bool is_plan = false;  ///< nothing will be changed, as in a dry run
  std::string remark{};  ///< a warning for each service that has a copy, ready or not, among the stopped ones
};

/// Runs `proceed`, also for a dry run, and adds `service_losses`, `warnings` and `dry_run` to its result. With
/// `keep_available`, a change that leaves no ready copy alone is a conflict instead. If the change stops no copy, no machine
/// is asked, and `proceed` runs inside this call. Otherwise the writer reserves the copies until `proceed` has responded.
void assess_impact(const NodeContext& node, Maintenance& maintenance, ImpactQuestion question, NodeDone done,
                   std::move_only_function<void(const ServiceImpact&, NodeDone)> proceed);

/// The copies stay reserved as long as the pointer is held.
using AssessedImpact = Result<std::shared_ptr<const ServiceImpact>>;
void reserve_impact(const NodeContext& node, Maintenance& maintenance, ImpactQuestion question,
                    std::move_only_function<void(AssessedImpact)> done);

/// `assess_impact` for a document `Out` that embeds a member `impact`. `proceed` gets the callback for its result.
template <class Out, class Done, class Proceed>
void assess_change(const NodeContext& node, Maintenance& maintenance, ImpactQuestion question, Done done,
                   Proceed proceed) {
  reserve_impact(
      node, maintenance, std::move(question),
      [done = std::move(done), proceed = std::move(proceed)](AssessedImpact impact) mutable {
        if (!impact) return done(Result<Out>(fail(impact.error())));
        proceed([held = *std::move(impact), respond = std::move(done)](Result<Out> result) mutable {
          if (result) result->impact = *held;
          held.reset();
          respond(std::move(result));
        });
      });
}

}  // namespace p2p
