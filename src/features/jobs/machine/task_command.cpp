#include "jobs/machine/task_command.hpp"

#include <cstdlib>

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <system/job_items.hpp>
#include <system/job_script.hpp>

#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"
#include "channel/leftovers.hpp"
#include "jobs/planning/job_request.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds longest_wait_for_output{5};
/// Output that comes in quick succession is read together, and so is the end of a short command.
constexpr std::chrono::milliseconds pause_to_collect_output{2}, pause_of_first_read{20};

Value unstarted_end(const std::string& why, bool is_cancelled = false) {
  return Value{{"status", is_cancelled ? "cancelled" : "failed"},
               {"started", false},
               {"error", is_cancelled ? "cancelled" : why}};
}

/// The node's folder is closed to other accounts. There are several places, because the script may be meant to clean up a
/// full disk.
Result<std::string> write_temporary_script(std::string_view script) {
  std::optional<Error> first_error;
  for (const std::string folder : {"/tmp", "/var/tmp", "/dev/shm"}) {
    std::string path = folder + "/p2p-script-XXXXXX";
    const UniqueFd file(::mkostemp(path.data(), O_CLOEXEC));
    const Result<void> written = file && ::fchmod(file.get(), S_IRWXU) == 0
                                     ? write_all(file.get(), script, folder)
                                     : system_failure(folder, "creating the script");
    if (written) return path;
    if (file) (void)::unlink(path.c_str());
    if (!first_error) first_error = written.error();
  }
  return fail(*first_error);
}

/// How many processes the kernel has killed for lack of memory.
struct OomKills {
  std::optional<std::uint64_t> in_cgroup, on_machine;

  static std::optional<std::uint64_t> count_in(const std::string& file) {
    constexpr std::string_view name = "\noom_kill ";
    const std::string text = read_text(file);
    const std::size_t at = text.find(name);
    if (at == text.npos) return std::nullopt;
    return std::strtoull(text.c_str() + at + name.size(), nullptr, 10);
  }

  static OomKills now() {
    const std::string groups = '\n' + read_text("/proc/self/cgroup");
    const std::size_t line = groups.find("\n0::/");
    const std::string own =
        line == groups.npos ? "/none" : groups.substr(line + 4, groups.find('\n', line + 1) - line - 4);
    return {count_in("/sys/fs/cgroup" + own + "/memory.events"), count_in("/proc/vmstat")};
  }
};

/// Without a count for the cgroup, only a command that has died of SIGKILL is taken for the victim.
void report_oom_kill(const OomKills& before, Value& ended) {
  const OomKills after = OomKills::now();
  const Value code = ended["return_code"];
  const bool was_killed = code == Value(-SIGKILL) || code == Value(128 + SIGKILL);
  if (after.in_cgroup ? after.in_cgroup == before.in_cgroup
                      : !was_killed || after.on_machine == before.on_machine)
    return;
  const std::string text = "out of memory: the kernel killed a process while the command ran";
  const char* const member = ended["status"] == Value("done") ? "note" : "error";
  const std::string earlier = text_in(ended[member]);
  ended.set(member, earlier.empty() ? text : earlier + "; " + text);
}

/// The usual note about background jobs would recommend nohup, which does not help here.
Value end_in_service(system_service::CommandOutcome outcome, bool is_cancelled, const Leftovers& leftovers) {
  std::vector<std::string> killed;
  for (system_service::EndedJob& job : std::exchange(outcome.ended_jobs, {}))
    killed.push_back(std::move(job.name));
  Value ended = system_service::end_item(outcome, is_cancelled);
  if (outcome.is_out_masked) ended.set("output_masked", true);
  if (const std::vector<std::string> warnings = leftovers.warnings(std::move(killed)); !warnings.empty())
    ended.set("warnings", Value(Array(warnings.begin(), warnings.end())));
  return ended;
}

}  // namespace

TaskCommand::TaskCommand(const TaskContext& task, const std::string& script)
    : service_(task.service),
      environment_(service_ || task.params["login"] == Value(true) ? task.user.environment
                                                                   : std::vector<std::string>()) {
  const Value& params = task.params;
  if (params["input"] == Value(true)) input_.emplace();
  Result<system_service::CommandRequest> request = prepare(params, script);
  if (request) {
    request->prepare = [limits = task.user.limits] { return apply_limits(limits); };
    command_.emplace(*std::move(request), environment_, guard_, system_service::CommandLimits{});
    thread_ = std::jthread([this] { run(); });
    return;
  }
  if (input_) input_->give_up();
  finish(unstarted_end(request.error().message()));
}

Result<system_service::CommandRequest> TaskCommand::prepare(const Value& params, const std::string& script) {
  system_service::CommandRequest request{
      .arguments = system_service::shell_command(text_in(params["command"])),
      .timeout_ms = params["timeout_ms"].get<std::int64_t>(),
      .working_dir = text_in(params["working_dir"]),
      .sink = output_,
      .variables = params["variables"].get<std::vector<std::string>>(),
      .input = input_ ? input_->reading_end() : nullptr,
      .secrets = params["secrets"].get<std::vector<std::string>>()};
  if (service_) request.secret_values = service_->secrets;
  if (service_ && request.working_dir.empty()) request.working_dir = ".";
  if (script.empty()) return request;
  Result<std::string> file = write_temporary_script(script);
  if (!file) return fail(file.error());
  script_file_ = *std::move(file);
  request.arguments = system_service::script_command(script, script_file_,
                                                     params["arguments"].get<std::vector<std::string>>());
  return request;
}

void TaskCommand::run() {
  Value ended = run_to_end();
  const std::string input_error = input_ ? input_->finish() : "";
  // A time limit or a cancel is the cause of what happens to the input afterwards.
  const bool has_other_cause = is_cancelled_ || ended["started"] == Value(false) ||
                               command_->outcome().end == system_service::CommandOutcome::End::timed_out;
  if (!input_error.empty() && (!has_other_cause || ended["status"] == Value("done")))
    ended.set("status", "failed").set("error", input_error);
  if (!script_file_.empty()) (void)::unlink(script_file_.c_str());
  finish(std::move(ended));
}

void TaskCommand::finish(Value ended) {
  ended_ = std::move(ended);
  output_->finish();
  has_finished_.set_value();
}

Value TaskCommand::run_to_end() {
  if (const Result<void> ready = input_ ? input_->await_client() : Result<void>(); !ready)
    return unstarted_end(ready.error().message(), is_cancelled_);
  const OomKills before = OomKills::now();
  std::optional<Leftovers> leftovers;
  if (service_) leftovers.emplace(*service_);
  command_->run();
  Value ended = leftovers ? end_in_service(command_->outcome(), is_cancelled_, *leftovers)
                          : system_service::end_item(command_->outcome(), is_cancelled_);
  report_oom_kill(before, ended);
  if (const std::string why = service_ ? service_->limit_reason() : ""; !why.empty())
    ended.set("status", "failed").set("error", "the command " + why);
  return ended;
}

Value TaskCommand::read(std::uint64_t after, std::size_t max_bytes) {
  std::mutex mutex;
  std::condition_variable arrival;
  bool has_news = false;
  output_->notify(&arrival, [&] {
    const std::lock_guard lock(mutex);
    has_news = true;
    arrival.notify_one();
  });
  system_service::OutputBuffer::Part part = output_->read(after, max_bytes);
  if ((part.chunks.empty() || after == 0) && !part.is_end && max_bytes > 0) {
    std::unique_lock lock(mutex);
    arrival.wait_for(lock, longest_wait_for_output, [&] { return has_news || !part.chunks.empty(); });
    lock.unlock();
    (void)std::shared_future(end_).wait_for(after == 0 ? pause_of_first_read : pause_to_collect_output);
    part = output_->read(after, max_bytes);
  }
  output_->notify(&arrival, {});
  Value ended = part.is_end ? ended_ : Value();
  return system_service::chunk_item(std::move(part), std::move(ended), true);
}

bool TaskCommand::cancel() {
  if (has_ended()) return false;
  is_cancelled_ = true;
  if (input_) input_->give_up();
  command_->stop();
  return true;
}

void TaskCommand::feed(Channel& channel) {
  if (!input_)
    return (void)channel.send_error(
        {Errc::conflict, "the command accepts no input, because its job was started without `stdin`"});
  input_->feed(channel, [this] { command_->kill(); });
}

}  // namespace p2p
