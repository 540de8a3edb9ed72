#include "deploy/rollouts/rollout_events.hpp"

#include <fmt/format.h>

#include "archive/package.hpp"
#include "model/value_text.hpp"
#include "service_layer/live_events.hpp"

namespace p2p {

void announce_rollout(const DeployContext& node, const Deployment* old, const Deployment& deployment) {
  const Rollout &now = deployment.rollout, then = old == nullptr ? Rollout() : old->rollout;
  const bool is_same = old != nullptr && old->at == deployment.at && now.status == then.status &&
                       now.step == then.step && now.is_rolling_back == then.is_rolling_back &&
                       now.is_on_trial == then.is_on_trial;
  const bool is_from_before_the_start = old == nullptr && !deployment.is_rolling();
  if (is_same || is_from_before_the_start) return;
  const std::string_view status = now.is_rolling_back ? "rolling_back" : rollout_status_name(now.status);
  const std::string_view trial = now.is_on_trial ? ", on trial" : "";
  node.log.info("Deploy", "{} {}: {}, step {} of {}{}{}{}", deployment.service, short_hash(now.package),
                status, now.step, now.steps, trial, now.error.empty() ? "" : "; ", now.error);
  Value event{{"node_id", node.facts.node_id},
              {"service", deployment.service},
              {"change", "deployment"},
              {"reason", fmt::format("{} {}, step {} of {}{}", short_hash(now.package), status, now.step,
                                     now.steps, trial)},
              {"package", now.package},
              {"rollout", status},
              {"step", now.step},
              {"steps", now.steps}};
  node.view.events().publish(EventTopic::services, std::move(event), node.view.self(), node.clock.wall());
}

FailedWork failed_rollout(const Deployment& deployment) {
  return {fmt::format("deploy:{}:{}:{}", deployment.service, deployment.rollout.package, deployment.at),
          fmt::format("the rollout of {} by {} {}: {}", deployment.service, deployment.by,
                      deployment.rollout.is_rolling_back ? "is being rolled back" : "has stopped",
                      first_line(deployment.rollout.error)),
          {{"kind", "deployment"}, {"service", deployment.service}, {"by", deployment.by}}};
}

AuditRecord release_end_record(const Deployment& deployment) {
  const ReleaseRun& run = deployment.release.value();
  AuditRecord record;
  record.actor = run.by;
  record.action = "deploy.release";
  record.object = deployment.service + '@' + run.package;
  record.outcome = run.status == ReleaseRun::Status::failed ? "failed" : "unknown";
  if (run.status == ReleaseRun::Status::done) record.outcome = "ok";
  Value params{{"node", run.node}, {"command", run.command}};
  if (!run.error.empty()) params.set("error", run.error);
  record.set_params(params, true);
  return record;
}

AuditRecord rollout_end_record(const Deployment& deployment) {
  const Rollout& rollout = deployment.rollout;
  AuditRecord record;
  record.actor = deployment.by;
  record.action = "deploy.end";
  record.object = deployment.service + '@' + rollout.package;
  record.outcome = rollout.status == RolloutStatus::done ? "ok" : rollout_status_name(rollout.status);
  if (!rollout.error.empty()) record.set_params(Value{{"error", rollout.error}}, true);
  return record;
}

}  // namespace p2p
