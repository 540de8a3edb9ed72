#include "runner/task_host.hpp"

#include <csignal>
#include <filesystem>

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "base/files/file_io.hpp"
#include "base/files/free_room.hpp"
#include "base/json/json.hpp"
#include "base/processes/process_limits.hpp"
#include "base/processes/spawn.hpp"
#include "runner/descendants.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_task_order = std::size_t{16} << 20;
constexpr std::chrono::seconds task_limit_interval{1};
constexpr std::int64_t own_task_processes = 3;  // the runner, the task, and the guard of its command

/// The command may be meant to free a full disk.
std::string folder_with_room(const RunnerMessage& order, const std::string& given) {
  constexpr std::uint64_t usual_compression = 4;
  std::uint64_t bytes = 0;
  for (const UniqueFd& file : order.descriptors)
    if (struct stat facts{}; ::fstat(file.get(), &facts) == 0 && S_ISREG(facts.st_mode))
      bytes += static_cast<std::uint64_t>(facts.st_size) * usual_compression;
  if (::access(given.c_str(), W_OK) == 0 && !prefers_memory(given, bytes)) return given;
  std::string in_memory = std::string(memory_folder) + "/p2p-task-XXXXXX";
  return ::mkdtemp(in_memory.data()) != nullptr ? in_memory : given;
}

std::string working_folder_of(const RunnerMessage& order, const std::string& given, const std::string& used) {
  const std::string directory = order.text("directory");
  return directory == given || directory.starts_with(given + '/') ? used + directory.substr(given.size())
                                                                  : directory;
}

}  // namespace

TaskHost::TaskHost(Loop& loop, RunnerMessage& order, std::string folder)
    : loop_(loop),
      given_folder_(std::move(folder)),
      folder_(folder_with_room(order, given_folder_)),
      // No service can have this name.
      place_{working_folder_of(order, given_folder_, folder_), folder_ + "/.secrets", order.all("variable")},
      lock_(order.take_descriptor("lock")),
      polled_{.memory_mib = order.number("polled_memory_mib"),
              .cpu_percent = order.number("polled_cpu_percent"),
              .processes = order.number("polled_processes"),
              .tasks = order.number("polled_tasks")} {}

/// The launcher or the node later deletes what remains, such as a unit's folder itself.
TaskHost::~TaskHost() {
  kill_descendants();
  place_.remove_secrets();
  std::error_code ignored;
  std::filesystem::remove_all(folder_, ignored);
  std::filesystem::remove_all(given_folder_, ignored);
}

Result<void> TaskHost::start(RunnerMessage& order) {
  const Result<std::string> text = read_at(order.take_descriptor("order").get(), 0, max_task_order, "order");
  const Result<Value> given = text ? json::parse(*text, json::no_limits) : fail(text.error());
  if (!given) return fail(given.error());
  const Result<ProgramOrder> program = parse_program_order((*given)["program"]);
  if (!program) return fail(program.error());
  const Result<ProgramVariables> variables = prepare_variables(*program, place_, order.text("data_dir"));
  if (!variables) return fail(variables.error());
  // Not as the task's own environment, where a variable such as LD_LIBRARY_PATH would affect it.
  Value table = Value::object();
  for (const auto& [name, value] : *variables) table.set(name, value);
  Value temporary = Value::array();
  if (!order.all("archive").empty()) {
    temporary.push_back(place_.directory);
    // Only a runner without a unit has a lock. A unit has these two folders to itself.
    if (!lock_)
      for (const char* const folder : {"/tmp", "/var/tmp"}) temporary.push_back(folder);
  }
  const Value document{{"service", order.text("service")},
                       {"variables", std::move(table)},
                       {"secrets", (*given)["secrets"]},
                       {"temporary_folders", std::move(temporary)},
                       {"open_files", order.number("open_files")}};
  document_.reset(::memfd_create("environment", MFD_CLOEXEC));
  if (!document_) return system_failure("environment", "memfd_create");
  if (auto written = write_all(document_.get(), json::dump(document), "environment"); !written)
    return written;
  const auto end_with_runner = [runner = ::getpid()] {
    const rlimit no_core{0, 0};
    return ::setrlimit(RLIMIT_CORE, &no_core) == 0 && ::prctl(PR_SET_PDEATHSIG, SIGTERM) == 0 &&
           ::getppid() == runner;
  };
  const UniqueFd channel = order.take_descriptor("input");
  const auto task = spawn_program({.arguments = program->settings.run,
                                   .streams = {channel.get(), -1, -1},
                                   .descriptor_3 = document_.get(),
                                   .directory = place_.directory,
                                   .prepare = end_with_runner});
  if (!task)
    return fail(Errc::unavailable, "cannot run " + program->settings.run.front() + ": " +
                                       system_error_text(task.error().number));
  task_ = *task;
  check_limits();
  return {};
}

void TaskHost::stop() {
  if (task_ == 0) return loop_.stop();
  ::kill(task_, SIGTERM);
}

void TaskHost::reap() {
  for (pid_t ended = 0; (ended = ::waitpid(-1, nullptr, WNOHANG)) > 0;)
    if (ended == task_) loop_.stop();
}

/// The task itself is spared, so that it can report the reason.
void TaskHost::check_limits() {
  const Instant now = loop_.clock().now();
  loop_.post_at(now + task_limit_interval, [this] { check_limits(); });
  GroupUsage usage = measure_group(::getpid(), polled_.memory_mib << 20);
  usage.processes -= own_task_processes;
  const std::string why = limiter_.check(usage, now);
  if (why.empty()) return;
  if (!std::exchange(has_reason_, true)) (void)write_all(document_.get(), why, "environment");
  for (const pid_t pid : descendants())
    if (pid != task_) ::kill(pid, SIGKILL);
}

}  // namespace p2p
