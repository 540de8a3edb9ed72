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

bool changes_tags(const ApplyStep& step) { return step.body["config"].find("node.tags") != nullptr; }

std::string with_parameter(const std::string& target, std::string_view name, const std::string& value) {
  return fmt::format("{}{}{}={}", target, target.contains('?') ? '&' : '?', name, percent_encoded(value));
}

/// Only labels, deployments and the setting node.tags have risks.
Result<Value> send_step(const ApplyStep& step, std::string target, P2PClient& client,
                        const Acceptance& accepted = {}) {
  if (step.body.is_null()) return client.remove(target);
  Value body = step.section->request_body(step);
  if (!accepted.empty() && step.phase == ApplyPhase::labels)
    target = with_parameter(target, "accept", accepted.text());
  if (!accepted.empty() && (step.phase == ApplyPhase::deployments || changes_tags(step)))
    body.set("accept", accepted.to_value());
  return client.post(target, body);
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

/// Each dry run sees the copies that the other steps stop as ready. As for the node, a copy that would move counts as lost.
class StoppedCopies {
 public:
  void add(const Value& losses, ApplyStep& step) {
    for (std::size_t i = 0; i < losses.size(); ++i) {
      const Value& loss = losses[i];
      if (loss["nodes"].size() == 0) continue;
      const std::string service = string_or_empty(loss["service"]);
      std::size_t& lost = lost_[service];
      if (loss["remaining"] == Value(0))
        step.risks.push_back({Risk::Kind::outage, service, cell_text(loss["text"])});
      else if (loss["remaining"].get<std::size_t>(0) <= lost)
        step.risks.push_back({Risk::Kind::outage, service,
                              service + ": no ready copy remains once all machines have the file's labels"});
      lost += loss["nodes"].size();
    }
  }

 private:
  std::map<std::string, std::size_t> lost_;  // by service
};

/// The acceptances of the command line, of the user's answers and of the file.
struct StepConsent {
  RiskConsent& user;
  const Acceptance& of_file;
};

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
                      const StepConsent& consent, ApplyPlan& outcome) {
  if (auto prepared = step.section->prepare(step, connection); !prepared) return prepared;
  const std::string target =
      step.digest.empty() ? step.path : with_parameter(step.path, "if_match", current_digest(step, digests));
  const auto send = [&](Acceptance accepted) {
    accepted.add(consent.of_file);
    const bool is_guarded = step.phase == ApplyPhase::labels && keeps_available(connection.args);
    return send_step(step, is_guarded ? with_parameter(target, "keep_available", "1") : target,
                     connection.session.client(), accepted);
  };
  Result<Value> response = consent.user.send(send);
  // The node gives up by itself when the copying of a large package stops advancing.
  while (!response && response.error().detail()["reason"] == Value("copying")) {
    connection.cli.terminal.note("the package is still being copied to the coordinators\n");
    response = consent.user.send(send);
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
  const bool is_guarded = first.phase == ApplyPhase::labels && keeps_available(connection.args);
  const Result<Value> response = connection.session.client().post(
      is_guarded ? with_parameter(first.batch.path, "keep_available", "1") : first.batch.path,
      batch_body(steps, digests));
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
                          const ApplyConnection& connection, ChangedDigests& digests,
                          const StepConsent& consent, PlanRun& run) {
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
    if (auto made = *is_made ? Result<void>() : run_step(step, connection, digests, consent, run.outcome);
        !made)
      return made;
    ++run.done;
  }
  return {};
}

/// Steps that may stop copies share a request only if one dry run shows that none of them affects a service.
void settle_batches(ApplyPlan& plan, const ApplyConnection& connection) {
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

void find_step_risks(ApplyPlan& plan, P2PClient& client) {
  StoppedCopies stopped;
  for (ApplyStep& step : plan.steps) {
    if (changes_tags(step)) {
      const Result<Value> tried = client.post(step.path, Value(step.body).set("dry_run", true));
      if (!tried) step.risks = refused_risks(tried.error());
    } else if (step.phase == ApplyPhase::labels && step.has_impact) {
      const Result<Value> tried = send_step(step, dry_run_target(step.path), client);
      stopped.add((tried ? *tried : tried.error().detail())["service_losses"], step);
    }
  }
}

}  // namespace

Result<void> refuse_risks(ApplyPlan& plan, const ApplyConnection& connection, RiskConsent& consent) {
  settle_batches(plan, connection);
  find_step_risks(plan, connection.session.client());
  Risks all;
  for (const ApplyStep& step : plan.steps) std::ranges::copy(step.risks, std::back_inserter(all));
  Acceptance accepted;
  const Result<Value> agreed = consent.send([&](const Acceptance& by_user) -> Result<Value> {
    accepted = plan.accept;
    accepted.add(by_user);
    if (auto allowed = accepted.check(all); !allowed) return fail(allowed.error());
    return Value();
  });
  if (agreed) return {};
  plan.risks = refused_risks(agreed.error());
  if (plan.risks.empty()) return fail(agreed.error());
  for (ApplyStep& step : std::exchange(plan.steps, {})) {
    const Result<void> allowed = accepted.check(step.risks);
    if (allowed) {
      plan.steps.push_back(std::move(step));
      continue;
    }
    plan.remainders.push_back({Remainder::Kind::differs, step.title, allowed.error().message()});
    plan.refused.push_back({step.title, std::move(step.dependencies)});
  }
  hold_back_steps(plan);
  return {};
}

void add_impact_warnings(ApplyPlan& plan, const ApplyConnection& connection) {
  add_planned_warnings(plan);
  for (const ApplyStep& step : plan.steps) {
    step.section->add_warnings(step, connection, plan.warnings);
    for (const Risk& risk : step.risks)
      plan.notes.push_back(fmt::format("accepted {}: {}", risk.name(), risk.text));
    if (!step.has_impact) continue;
    const Result<Value> preview = send_step(step, dry_run_target(step.path), connection.session.client(),
                                            acceptance_of_all(step.risks));
    if (preview)
      add_step_warnings(step.title, *preview, plan.warnings);
    else  // an earlier step may remove the obstacle
      plan.warnings.push_back(step.title +
                              ": its effect on services is not known: " + preview.error().message());
  }
}

PlanRun run_plan(const ApplyPlan& plan, const ApplyConnection& connection, RiskConsent& consent) {
  PlanRun run;
  ChangedDigests digests;
  while (run.done < plan.steps.size() && !run.error) {
    const std::span<const ApplyStep> rest = std::span(plan.steps).subspan(run.done),
                                     steps = rest.first(batch_length(rest));
    if (auto made = run_together(steps, plan.steps.size(), connection, digests, {consent, plan.accept}, run);
        !made)
      run.error = made.error();
  }
  return run;
}

}  // namespace p2p
