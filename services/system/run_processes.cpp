// The methods of `system` that list and end processes.
#include <algorithm>
#include <string>
#include <utility>

#include <signal.h>
#include <unistd.h>

#include "parameter_validator.hpp"
#include "run.hpp"
#include "steady.hpp"

namespace system_service {
namespace {

using namespace p2p;

ProcessSort sort_of(const std::string& word, ParameterValidator& parameters) {
  if (word == "cpu") return ProcessSort::cpu;
  if (word == "memory") return ProcessSort::memory;
  if (word != "pid") parameters.add_error("sort", "must be cpu, memory or pid", word.substr(0, 64));
  return ProcessSort::pid;
}

Secrets secrets_for(const Context& call) {
  return call.caller.role == Role::admin ? Secrets::shown : Secrets::hidden;
}

}  // namespace

Machine Run::machine() const {
  const Sample sample = sampler_.newest();
  return {sample.metrics.memory.total, sample.boot_time};
}

KillRules Run::kill_rules() const {
  return {settings_.processes_kill, static_cast<std::int64_t>(::getuid()), ::getpid()};
}

/// The result may be long, so it is converted on the thread pool too.
Task<Value> Run::list_processes(std::optional<std::string> filter_name, std::int64_t limit,
                                std::string sort) {
  ParameterValidator parameters;
  if (filter_name) parameters.check_length("filter_name", *filter_name, 1, 255);
  parameters.check_range("limit", limit, 1, 5000);
  ProcessQuery query{filter_name.value_or(""), static_cast<std::size_t>(limit), sort_of(sort, parameters)};
  parameters.throw_if_invalid();
  query.secrets = secrets_for(co_await this_call());
  Value result = co_await run_blocking([processes = processes_, query, machine = machine()] {
    ProcessList list = processes->list(query, machine);
    list.truncated = list.not_read > 0 || std::cmp_greater(list.total, list.processes.size());
    return to_value(list);
  });
  result.set("timestamp", timestamp());
  co_return result;
}

Task<ProcessInfo> Run::get_process_info(std::int64_t pid) {
  ParameterValidator parameters;
  parameters.check_pid("pid", pid);
  parameters.throw_if_invalid();
  const Secrets secrets = secrets_for(co_await this_call());
  std::optional<ProcessInfo> info =
      co_await run_blocking([processes = processes_, pid, machine = machine(), secrets] {
        return processes->info(pid, machine, secrets);
      });
  if (!info)
    throw Error(Errc::method_failed, "there is no process " + std::to_string(pid),
                Value{{"hint", "list the processes again with the method system.list_processes"}});
  info->timestamp = timestamp();
  co_return *std::move(info);
}

/// Polls for the end of the process, quickly at first, so that no thread is blocked for up to 30 s.
Task<Termination> Run::terminate_process(std::int64_t pid, bool force, std::optional<double> create_time,
                                         std::int64_t grace) {
  ParameterValidator parameters;
  parameters.check_pid("pid", pid);
  parameters.check_range("grace", grace, 0, 30);
  parameters.throw_if_invalid();
  const ProcessHandle process = co_await run_blocking(
      [processes = processes_, machine = machine(), pid, rules = kill_rules(), create_time] {
        return open_process(*processes, machine, pid, rules, create_time);
      });
  Termination result;
  result.pid = pid;
  result.name = process.name();
  result.signal = force ? "SIGKILL" : "SIGTERM";
  const std::int64_t sent = steady_ns(), until = sent + grace * 1000 * ns_per_ms;
  bool ended = process.signal(force ? SIGKILL : SIGTERM) || process.has_ended();
  for (Duration pause = 1_ms; !ended && steady_ns() < until; pause.ns = std::min(2 * pause.ns, (50_ms).ns)) {
    co_await sleep(pause);
    ended = process.has_ended();
  }
  if (ended) result.exit_seen_ms = (steady_ns() - sent) / ns_per_ms;
  result.terminated = result.success = ended;
  result.timestamp = timestamp();
  co_return result;
}

}  // namespace system_service
