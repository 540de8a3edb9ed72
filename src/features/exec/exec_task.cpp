#include "exec/exec_task.hpp"

#include <fmt/format.h>
#include <sys/stat.h>

#include "base/files/file_io.hpp"
#include "channel/blocked_signals.hpp"
#include "exec/exec_steps.hpp"
#include "exec/running_command.hpp"

namespace p2p {
namespace {

/// How long the task waits for the client between two commands, and for the node's audit record.
constexpr std::chrono::minutes exec_idle_limit{10}, exec_record_limit{1};
constexpr std::chrono::seconds exec_error_limit{5};
constexpr int status_if_not_started = 127;

Result<std::string> receive_command_line(Channel& client) {
  const Result<ChannelFrame> frame = client.receive();
  if (!frame) return fail(frame.error());
  if (frame->type != Channel::Type::data || frame->body.contains('\0'))
    return fail(Errc::invalid_request,
                "run: expected a data frame with the command line, without null bytes");
  if (frame->body.size() >= ExecProcess::max_command_line)
    return fail(Errc::invalid_params,
                fmt::format("the command line has {} bytes, but must have less than {} KiB; pass the data in "
                            "a file or on standard input",
                            frame->body.size(), ExecProcess::max_command_line >> 10));
  return std::string(frame->body);
}

Result<void> have_recorded(Channel& supervisor, const ExecStep& step) {
  const Result<void> sent = supervisor.send(step.to_value());
  const Result<Value> reply = sent ? supervisor.receive_message() : fail(sent.error());
  if (reply) return {};
  if (reply.error().code() != Errc::node_unreachable && reply.error().code() != Errc::timeout)
    return fail(reply.error());
  return fail(Errc::unavailable, "the command was not run, because the node has not recorded it; try again");
}

Result<void> discard_input(Channel& client) {
  while (true) {
    const Result<ChannelFrame> frame = client.receive();
    if (!frame) return fail(frame.error());
    if (frame->type == Channel::Type::end) return {};
    if (frame->type != Channel::Type::data) return fail(unfinished_input_error());
  }
}

Result<void> run_exec_command(const ExecLinks& links, const LoginUser& user, const Value& message) {
  const Result<ExecStep> step = ExecStep::read(message);
  if (!step) return fail(step.error());
  const Result<std::string> command_line = receive_command_line(links.client);
  if (!command_line) return fail(command_line.error());
  if (auto recorded = have_recorded(links.supervisor, *step); !recorded) return recorded;
  Result<ExecProcess> process = ExecProcess::start(*command_line, user);
  if (!process) {
    (void)links.supervisor.send(Value{{"status", status_if_not_started}});
    return fail(process.error());
  }
  links.client.queue(Value{{"op", "started"}});
  const ExecEnd end = follow_exec_command(links, *std::move(process));
  // If the node has gone, the next command is refused.
  (void)links.supervisor.send(Value{{"status", end.status}});
  if (end.broken) return fail(*end.broken);
  Value exit{{"op", "exit"}, {"status", end.status}};
  if (end.is_output_open) exit.set("output_open", true);
  if (auto sent = links.client.send(exit); !sent) return sent;
  return end.is_input_complete ? Result<void>() : discard_input(links.client);
}

Result<void> serve_exec_request(const ExecLinks& links, const LoginUser& user) {
  const Result<Value> message = links.client.receive_message();
  if (!message) return fail(message.error());
  if ((*message)["op"] == Value("ping")) return links.client.send(Value{{"op", "pong"}});
  if ((*message)["op"] == Value("run")) return run_exec_command(links, user, *message);
  return fail(Errc::invalid_request, "op: expected ping or run");
}

}  // namespace

int serve_exec(TaskContext& task) {
  if (task.descriptors.size() != 1) return 1;
  (void)::umask(task.command_umask);
  Channel supervisor(std::move(task.descriptors.front()));
  supervisor.set_timeout(exec_record_limit);
  task.channel.set_timeout(exec_idle_limit);
  const BlockedSignals child_signals{SIGCHLD};
  const ExecLinks links{task.channel, supervisor, child_signals.fd(), task.clock};
  Result<void> served;
  if (child_signals.fd() < 0) served = system_failure("the command", "signalfd");
  while (served) served = serve_exec_request(links, task.user);
  task.channel.set_timeout(exec_error_limit);
  (void)task.channel.send_error(served.error());
  return 0;
}

}  // namespace p2p
