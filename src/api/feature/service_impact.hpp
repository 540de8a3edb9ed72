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

[[nodiscard]] bool is_impact_flag_set(const Query& query, std::string_view name);
/// Adds the member `accept` to the parameters of an audit record, unless nothing is accepted.
void record_acceptance(const Acceptance& accepted, AuditEvent& event);

struct ImpactOptions {
  bool is_dry_run = false;
  Acceptance accept{};
  CallerPtr by{};

  /// From the query parameters `dry_run` and `accept`. If one is invalid, it responds and returns nothing.
  [[nodiscard]] static std::optional<ImpactOptions> read(ApiContext& api, const Request& request,
                                                         HttpExchange& exchange);
  /// The same for a change_route. `prepare` checks and records them; the handler then gets them from `of`.
  [[nodiscard]] static Result<void> prepare(ChangeCall& call);
  [[nodiscard]] static ImpactOptions of(const ChangeCall& call);
};

struct ImpactQuestion {
  Disruption change{};
  ImpactOptions options{};
  /// The change revokes access, so it does not wait for machines that are slow to respond, unless their reports could
  /// spare it a refusal.
  bool is_urgent = false;
  bool is_plan = false;  ///< nothing will be changed, and nothing is refused
  std::string remark{};  ///< a warning for each service that has a copy, ready or not, among the stopped ones
  Risks risks{};         ///< those of the change besides outages
};

/// Runs `proceed`, also for a dry run, and adds `service_losses`, `warnings` and `dry_run` to its result. A
/// change that leaves a service no ready copy is refused unless that is accepted. If the change stops no copy, no machine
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
