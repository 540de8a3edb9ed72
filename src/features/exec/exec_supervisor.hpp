// ExecSupervisor: the node's side of one exec task. The node does not read a channel's bytes, so the task has a second
// connection to it, on which it asks before each command:
//
//   task: {"step": ID, "name": TEXT}   node: {} when the audit record is on disk, or an error
//   task: {"status": N}                when the command has ended
//   node: an error, at any time        the user's access was revoked; the task kills its command
//
// Threads:  the main loop.
// Lifetime: when it is destroyed, the task lets its command finish and starts no other.
#pragma once

#include <memory>
#include <optional>

#include "channel/channel.hpp"
#include "channel/channel_host.hpp"
#include "exec/exec_steps.hpp"
#include "feature/feature.hpp"
#include "net/loop/fd_watch.hpp"

namespace p2p {

class ExecSupervisor {
 public:
  /// `on_end` must destroy it.
  ExecSupervisor(NodeContext& node, Loop& loop, const ChannelRequest& request, UniqueFd task, Job on_end);

  /// Writes the record exec.end if there were commands, and calls `on_end`.
  void end();

 private:
  void read_task();
  [[nodiscard]] Result<void> take(const Value& message);
  void begin_command(const ExecStep& step);
  void end_command(const std::string& outcome, const Value& status = {});
  void refuse(const Error& why);

  NodeContext& node_;
  AuditEvent channel_event_;  // what all its records have in common
  Channel task_;
  FdWatch watch_;
  Job on_end_;
  Revocations::Watch revocation_;
  StepTally tally_;
  std::optional<AuditEvent> command_;  // the one that has begun and not ended
  std::optional<Error> refusal_;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
