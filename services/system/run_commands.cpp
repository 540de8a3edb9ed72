// The methods of `system` that run commands.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "command_time.hpp"
#include "omit_null.hpp"
#include "parameter_validator.hpp"
#include "private_folders.hpp"
#include "run.hpp"

namespace system_service {
namespace {

using namespace p2p;

void add_note(CommandResult& result, const std::string& note) {
  result.note = result.note ? *result.note + "; " + note : note;
}

/// Text in another encoding also arrives as it is.
void add_bytes(CommandResult& result, const char* stream, const std::string& bytes,
               std::optional<Bytes>& member) {
  if (bytes.empty()) return;
  member = Bytes{{bytes.begin(), bytes.end()}};
  const std::string name(stream);
  add_note(result, name + " is not valid UTF-8: invalid bytes were replaced with U+FFFD, and " + name +
                       "_base64 has the original bytes");
}

CommandResult result_of(const CommandOutcome& outcome) {
  CommandResult result;
  result.stdout = outcome.out;
  result.stderr = outcome.err;
  result.stdout_bytes = outcome.out_bytes;
  result.stderr_bytes = outcome.err_bytes;
  result.stdout_truncated = outcome.out_truncated;
  result.stderr_truncated = outcome.err_truncated;
  result.duration_ms = outcome.duration_ms;
  if (outcome.end == CommandOutcome::End::ended) result.return_code = outcome.return_code;
  result.success = result.return_code == 0;
  if (!outcome.ended_jobs.empty()) add_note(result, note_of(outcome.ended_jobs));
  add_bytes(result, "stdout", outcome.out_bytes_if_not_utf8, result.stdout_base64);
  add_bytes(result, "stderr", outcome.err_bytes_if_not_utf8, result.stderr_base64);
  return result;
}

}  // namespace

Task<Value> Run::execute_command(std::string command, std::optional<std::int64_t> timeout,
                                 std::optional<std::string> working_dir) {
  ParameterValidator parameters;
  parameters.check_length("command", command, 1, 8192);
  if (timeout) parameters.check_range("timeout", *timeout, 1, settings_.execute_timeout_max);
  if (working_dir) parameters.check_absolute_path("working_dir", *working_dir);
  parameters.throw_if_invalid();
  return run_command(std::move(command), timeout, working_dir.value_or("/"));
}

/// When the caller disconnects or the node stops, `co_await ended` throws, and the ticket's destructor stops
/// the command.
Task<CommandOutcome> Run::run_to_end(CommandPool& pool, CommandRequest request) {
  Signal ended(*this);
  const CommandPool::Ticket ticket = pool.start(std::move(request), [&ended] { ended.set(); });
  co_await ended;
  co_return ticket.outcome();
}

Task<Value> Run::run_command(std::string command, std::optional<std::int64_t> timeout,
                             std::string working_dir) {
  const Context& call = co_await this_call();
  const AdminWork::Entry entry = admin_work_.begin(call.caller.role);
  const CommandTime time = command_time(timeout, settings_.execute_timeout_max, call);
  const CommandOutcome outcome =
      co_await run_to_end(commands_, {shell_command(command), time.ms, working_dir, settings_.output_max});
  using End = CommandOutcome::End;
  if (outcome.end == End::no_directory) {
    ParameterValidator parameters;
    parameters.add_error("working_dir", outcome.failure, working_dir.substr(0, 64));
    parameters.throw_if_invalid();
  }
  if (outcome.end == End::not_started) throw Error(Errc::method_failed, "cannot start " + outcome.failure);
  if (outcome.end == End::stopped) throw Error(Errc::cancelled, "the node is stopping");
  CommandResult result = result_of(outcome);
  result.timeout_used = std::max<std::int64_t>(1, time.ms / 1000);
  if (const std::string warning = private_folder_warning(command + '\n' + working_dir); !warning.empty())
    add_note(result, warning);
  result.command = std::move(command);
  result.working_dir = std::move(working_dir);
  result.timestamp = this->timestamp();
  if (outcome.end == End::timed_out) {
    result.error = "Command timeout after " + std::to_string(result.timeout_used) + " seconds";
    if (!time.is_of_call && result.timeout_used < settings_.execute_timeout_max)
      add_note(result, "to let it run longer, pass timeout=SECONDS, at most " +
                           std::to_string(settings_.execute_timeout_max));
  }
  Value document = to_value(std::move(result));
  for (const char* member : {"error", "note", "stdout_base64", "stderr_base64"})
    document = omit_null(std::move(document), member);
  if (outcome.end == End::timed_out && time.is_of_call)
    throw Error(Errc::timeout, "the command was terminated because the call timed out")
        .with("hint", "allow more time: --timeout 2m")
        .with("result", std::move(document));
  co_return document;
}

}  // namespace system_service
