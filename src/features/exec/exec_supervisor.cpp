#include "exec/exec_supervisor.hpp"

#include "audit/exec_actions.hpp"
#include "model/error_table.hpp"

namespace p2p {
namespace {

constexpr int max_messages_per_turn = 16;

AuditEvent event_of_channel(const ChannelRequest& request) {
  AuditEvent event;
  event.caller = request.caller;
  event.object = request.node;
  event.params = request.params;
  event.params.set("id", request.id);
  if (!request.user.empty()) event.params.set("as", request.user);
  return event;
}

std::string outcome_of_refusal(const Error& refusal) {
  return refusal.code() == Errc::forbidden ? "revoked" : std::string(error_entry(refusal.code()).name);
}

}  // namespace

ExecSupervisor::ExecSupervisor(NodeContext& node, Loop& loop, const ChannelRequest& request, UniqueFd task,
                               Job on_end)
    : node_(node),
      channel_event_(event_of_channel(request)),
      task_(std::move(task)),
      watch_(loop, task_.fd(), [this] { read_task(); }),
      on_end_(std::move(on_end)),
      revocation_(node.peers.revocations().watch(request.caller->credential, [this] {
        refuse(Error(Errc::forbidden, "your access has been revoked"));
      })) {}

void ExecSupervisor::read_task() {
  for (int count = 0; count < max_messages_per_turn; ++count) {
    const Result<std::optional<ChannelFrame>> received = task_.try_receive();
    if (!received) return end();
    const std::optional<ChannelFrame>& frame = *received;
    if (!frame) return;
    const Result<Value> message = frame->message();
    if (!message || !take(*message)) return end();
  }
}

Result<void> ExecSupervisor::take(const Value& message) {
  if (const Value& status = message["status"]; status.kind() == Value::Kind::integer) {
    end_command(status == Value(0) ? "ok" : refusal_ ? outcome_of_refusal(*refusal_) : "failed", status);
    return {};
  }
  const Result<ExecStep> step = ExecStep::read(message);
  if (!step) return fail(step.error());
  if (command_) return fail(Errc::conflict, "the previous command has not ended");
  if (!refusal_) begin_command(*step);
  return {};
}

void ExecSupervisor::begin_command(const ExecStep& step) {
  if (!node_.audit.writable()) return refuse(node_.audit.cannot_record("the command was not run"));
  AuditEvent& event = command_.emplace(channel_event_);
  event.action = audit_exec_command_action;
  event.params.set("step", step.id).set("name", step.name);
  tally_.begin_command(step);
  event.call = node_.audit.record_start(event, [this, alive = std::weak_ptr(alive_)](bool is_written) {
    if (alive.expired()) return;
    if (!is_written) refuse(node_.audit.cannot_record("the command was not run"));
    if (refusal_) return end_command(outcome_of_refusal(*refusal_));
    task_.queue(Value::object());
    (void)task_.flush_some();  // if the task has gone, reading shows it
  });
}

void ExecSupervisor::end_command(const std::string& outcome, const Value& status) {
  if (!command_) return;
  command_->outcome = outcome;
  if (!status.is_null()) command_->params.set("status", status);
  node_.audit.record(*command_);
  command_.reset();
  if (outcome != "ok") tally_.fail_command();
}

void ExecSupervisor::refuse(const Error& why) {
  if (refusal_) return;
  refusal_ = why;
  task_.queue(Channel::Type::error, channel_error_body(why));
  (void)task_.flush_some();
}

void ExecSupervisor::end() {
  // Without its status, nothing is known about the end of a command. When the node stops, the command continues.
  const bool is_unknown = command_.has_value();
  if (command_) {
    command_->outcome = "unknown";
    node_.audit.record(*command_);
  }
  if (!tally_.is_empty()) {
    AuditEvent event = channel_event_;
    event.action = audit_exec_end_action;
    event.outcome = is_unknown ? "unknown" : refusal_ ? outcome_of_refusal(*refusal_) : "ended";
    tally_.describe_in(event.params);
    node_.audit.record(event);
  }
  std::exchange(on_end_, {})();
}

}  // namespace p2p
