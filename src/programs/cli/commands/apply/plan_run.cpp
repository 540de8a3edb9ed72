#include "cli/commands/apply/plan_run.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "cli/commands/apply/held_steps.hpp"
#include "cli/commands/apply/step_batches.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/dry_run.hpp"
#include "client/query_builder.hpp"
#include "model/definition_digest.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

Result<Value> send_step(const ApplyStep& step, const std::string& target, P2PClient& client) {
  return step.body.is_null() ? client.remove(target) : client.post(target, step.section->request_body(step));
}

void add_step_warnings(const std::string& title, const Value& response, std::vector<std::string>& warnings) {
  for (const Value* list : {&response["warnings"], &response["rule"]["warnings"]})
    for (std::size_t i = 0; i < list->size(); ++i) warnings.push_back(title + ": " + cell_text((*list)[i]));
  // The node warns only of the last ready copy.
  const Value& losses = response["service_losses"];
  for (std::size_t i = 0; i < losses.size(); ++i)
    warnings.push_back(title + ": " + cell_text(losses[i]["text"]));
}

void add_planned_warnings(ApplyPlan& plan) {
  std::vector<StepWarning> joined;
  for (const ApplyStep& step : plan.steps)
    for (const StepWarning& warning : step.warnings) {
      const auto same = std::ranges::find(joined, warning.text, &StepWarning::text);
      if (same == joined.end())
        joined.push_back(warning);
      else
        same->machines.insert(warning.machines.begin(), warning.machines.end());
    }
  for (const auto& [text, machines] : joined) {
    const std::vector<std::string> ids(machines.begin(), machines.end());
    plan.warnings.push_back(ids.empty() ? text : text + names_text(ids, all_names));
  }
}

/// Each dry run sees the copies that the other steps stop as ready.
class StoppedCopies {
 public:
  void add(const Value& preview) {
    for (std::size_t i = 0; i < preview["service_losses"].size(); ++i) {
      const Value& loss = preview["service_losses"][i];
      if (loss["effect"] != Value("stops")) continue;
      Service& service = services_[string_or_empty(loss["service"])];
      ++service.steps;
      service.ready = std::max(service.ready, loss["nodes"].size() + loss["remaining"].get<std::size_t>(0));
      for (const Value& node : loss["nodes"].as_array()) service.stopped.insert(string_or_empty(node));
    }
  }
  void report(std::vector<std::string>& warnings) const {
    for (const auto& [name, service] : services_)
      if (service.steps > 1 && service.stopped.size() >= service.ready)
        warnings.push_back(
            fmt::format("{}: no ready copy remains after {} steps together", name, service.steps));
  }

 private:
  struct Service {
    std::size_t steps = 0, ready = 0;
    std::set<std::string> stopped{};
  };
  std::map<std::string, Service> services_;
};

/// Why the labels must not change; empty if they may. `lost`: by service, the copies that earlier steps take. As for the node, a
/// copy that would move counts as lost.
std::string outage_by_labels(const ApplyStep& step, P2PClient& client,
                             std::map<std::string, std::size_t>& lost) {
  const Result<Value> preview = send_step(step, dry_run_target(step.path), client);
  if (!preview) return "its effect on services is not known: " + preview.error().message();
  const Value& losses = (*preview)["service_losses"];
  for (std::size_t i = 0; i < losses.size(); ++i)
    if (const std::string service = string_or_empty(losses[i]["service"]);
        losses[i]["nodes"].size() > 0 && losses[i]["remaining"].get<std::size_t>(0) <= lost[service])
      return service + " would lose its last ready copy";
  for (std::size_t i = 0; i < losses.size(); ++i)
    lost[string_or_empty(losses[i]["service"])] += losses[i]["nodes"].size();
  return {};
}

void note_digest(const ApplyStep& step, const Value& response, ChangedDigests& digests) {
  if (const Value& digest = response["digest"]; !step.object.empty())
    digests[step.object] = digest.is_string() ? digest.as_string() : std::string(absent_digest);
}

void note_response(const std::string& title, const Value& response, ApplyPlan& outcome) {
  add_step_warnings(title, response, outcome.warnings);
  const Value& unconfirmed = response["unreachable"];
  for (std::size_t i = 0; unconfirmed.is_array() && i < unconfirmed.size(); ++i)
    outcome.remainders.push_back({Remainder::Kind::unknown, "machine " + cell_text(unconfirmed[i]),
                                  "it has not confirmed all changes, and gets them when it reconnects"});
}

Result<void> run_step(const ApplyStep& step, const ApplyConnection& connection, ChangedDigests& digests,
                      ApplyPlan& outcome) {
  if (auto prepared = step.section->prepare(step, connection); !prepared) return prepared;
  std::string target = step.path;
  // A copy may have failed since the plan was made.
  if (step.phase == ApplyPhase::labels && connection.args.has("keep-available"))
    target += "?keep_available=1";
  if (!step.digest.empty())
    target += fmt::format("{}if_match={}", target.contains('?') ? '&' : '?',
                          percent_encoded(current_digest(step, digests)));
  Result<Value> response = send_step(step, target, connection.session.client());
  // The node gives up by itself when the copying of a large package stops advancing.
  while (!response && response.error().detail()["reason"] == Value("copying")) {
    connection.cli.terminal.note("the package is still being copied to the coordinators\n");
    response = send_step(step, target, connection.session.client());
  }
  if (!response) return fail(response.error());
  note_digest(step, *response, digests);
  note_response(step.title, *response, outcome);
  return step.section->finish(step, *response, connection, outcome);
}

/// False if the node has refused the batch. The steps are then sent one by one, so that the run stops at the one that fails.
Result<bool> run_batch(std::span<const ApplyStep> steps, const ApplyConnection& connection,
                       ChangedDigests& digests, ApplyPlan& outcome) {
  const ApplyStep& first = steps.front();
  const bool keeps_available = first.phase == ApplyPhase::labels && connection.args.has("keep-available");
  const Result<Value> response = connection.session.client().post(
      first.batch.path + (keeps_available ? "?keep_available=1" : ""), batch_body(steps, digests));
  if (!response && is_refused_batch(response.error())) return false;
  if (!response) return fail(response.error());
  const Value& results = (*response)["results"];
  for (std::size_t i = 0; i < std::min(steps.size(), results.size()); ++i) {
    note_digest(steps[i], results[i], digests);
    add_step_warnings(steps[i].title, results[i], outcome.warnings);
  }
  note_response(fmt::format("{}, and {} more steps", first.title, steps.size() - 1), *response, outcome);
  if (auto finished = first.section->finish(first, *response, connection, outcome); !finished)
    return fail(finished.error());
  return true;
}

/// A batch's steps are shown once it has been made, since a refused one is repeated step by step.
Result<void> run_together(std::span<const ApplyStep> steps, std::size_t total,
                          const ApplyConnection& connection, ChangedDigests& digests, PlanRun& run) {
  const auto show = [&](const ApplyStep& step) {
    connection.cli.terminal.note(
        fmt::format("[{}/{}] {}\n", run.done + 1, total, cell_text(Value(step.title))));
  };
  const Result<bool> is_made = steps.size() > 1 ? run_batch(steps, connection, digests, run.outcome) : false;
  if (!is_made) {
    Array titles;
    for (const ApplyStep& step : steps) titles.emplace_back(step.title);
    Error error(
        is_made.error().code(),
        fmt::format("sent together with the next {} steps: {}", steps.size() - 1, is_made.error().message()),
        is_made.error().detail());
    return fail(error.with("sent_together", std::move(titles)));
  }
  for (const ApplyStep& step : steps) {
    show(step);
    if (auto made = *is_made ? Result<void>() : run_step(step, connection, digests, run.outcome); !made)
      return made;
    ++run.done;
  }
  return {};
}

/// Steps that may stop copies share a request only if one dry run shows that none of them affects a service.
void settle_batches(ApplyPlan& plan, const ApplyConnection& connection) {
  if (!connection.has_batch_routes)
    for (ApplyStep& step : plan.steps) step.batch = {};
  for (std::span<ApplyStep> rest(plan.steps); !rest.empty();) {
    const std::span<ApplyStep> steps = rest.first(batch_length(rest));
    rest = rest.subspan(steps.size());
    if (!steps.front().has_impact) continue;
    bool is_harmless = false;
    if (steps.size() > 1) {
      const Result<Value> preview =
          connection.session.client().post(dry_run_target(steps.front().batch.path), batch_body(steps, {}));
      is_harmless = preview && (*preview)["warnings"].size() == 0 && (*preview)["service_losses"].size() == 0;
    }
    for (ApplyStep& step : steps) {
      step.has_impact = !is_harmless;
      if (!is_harmless) step.batch = {};
    }
  }
}

}  // namespace

void add_impact_warnings(ApplyPlan& plan, const ApplyConnection& connection) {
  add_planned_warnings(plan);
  settle_batches(plan, connection);
  StoppedCopies stopped;
  for (const ApplyStep& step : plan.steps) {
    step.section->add_warnings(step, connection, plan.warnings);
    if (!step.has_impact) continue;
    const Result<Value> preview = send_step(step, dry_run_target(step.path), connection.session.client());
    if (preview) stopped.add(*preview);
    if (preview)
      add_step_warnings(step.title, *preview, plan.warnings);
    else  // an earlier step may remove the obstacle
      plan.warnings.push_back(step.title +
                              ": its effect on services is not known: " + preview.error().message());
  }
  stopped.report(plan.warnings);
}

void refuse_outages(ApplyPlan& plan, const ApplyConnection& connection) {
  std::map<std::string, std::size_t> lost;
  for (ApplyStep& step : std::exchange(plan.steps, {})) {
    std::string outage;
    if (step.removes_ready_copies) outage = "the service would lose its last ready copy";
    if (step.phase == ApplyPhase::labels) outage = outage_by_labels(step, connection.session.client(), lost);
    if (outage.empty()) {
      plan.steps.push_back(std::move(step));
      continue;
    }
    plan.remainders.push_back(
        {Remainder::Kind::differs, step.title, outage + "; correct the file, or omit --keep-available"});
    plan.refused.push_back({step.title, std::move(step.dependencies)});
  }
  hold_back_steps(plan);
}

PlanRun run_plan(const ApplyPlan& plan, const ApplyConnection& connection) {
  PlanRun run;
  ChangedDigests digests;
  while (run.done < plan.steps.size() && !run.error) {
    const std::span<const ApplyStep> rest = std::span(plan.steps).subspan(run.done),
                                     steps = rest.first(batch_length(rest));
    if (auto made = run_together(steps, plan.steps.size(), connection, digests, run); !made)
      run.error = made.error();
  }
  return run;
}

}  // namespace p2p
