// How the progress of a rollout is made known: in the log, as a live event, as a notification and in the audit log.
//
// Threads: the main loop.
#pragma once

#include "audit/audit_record.hpp"
#include "deploy/deploy_context.hpp"
#include "deploy/table/deployment.hpp"

namespace p2p {

/// Logs the rollout's state and publishes it as an event, if it differs from that in `old`, which may be null.
void announce_rollout(const DeployContext& node, const Deployment* old, const Deployment& deployment);

/// The notification about a rollout that has stopped, or is being rolled back.
[[nodiscard]] FailedWork failed_rollout(const Deployment& deployment);

/// The audit record deploy.end, which the leader writes.
[[nodiscard]] AuditRecord rollout_end_record(const Deployment& deployment);
/// The audit record deploy.release, for a deployment whose release command has ended.
[[nodiscard]] AuditRecord release_end_record(const Deployment& deployment);

}  // namespace p2p
