// Compiler: runs the compiler (and pip, for services in Python) as child processes: as many at once as the machine has
// room for (compiler_room.hpp). The others wait in a queue, the most urgent first. Time and memory are limited. It only
// runs the commands; examination.hpp interprets their results.
//
// Threads: the loop's own. Lifetime: its destructor kills running builds, and their `done` is not called.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "host/account_process.hpp"
#include "hosting/compiling/compile_command.hpp"
#include "hosting/compiling/compiler_room.hpp"
#include "hosting/hosting_result.hpp"
#include "net/processes/child_process.hpp"

namespace p2p {

struct CompileTask {
  std::string service;
  std::vector<Arguments> commands;         ///< run in order until one fails
  std::string directory;                   ///< working directory
  std::string work;                        ///< for their files; stdout and stderr go to `<work>/output-<n>`
  std::string program = "the compiler";    ///< name of the program in messages
  std::vector<std::string> environment{};  ///< "NAME=value", besides the defaults or instead of them
  std::chrono::milliseconds timeout{0};    ///< for all commands together; 0: that of Settings
  /// When a place is free, the build with the highest number starts; of equal ones the first that came.
  std::function<std::int64_t()> urgency{};
  /// The precompiled header for the command with this number, or empty. A command that fails with it, or prints
  /// something about it, runs again without: what users read is the same in both cases.
  std::function<std::string(std::size_t)> header{};
  std::optional<AccountSpec> account{};  ///< if set, each command runs in a unit of the service
};

struct CompileResult {
  std::size_t commands_run = 0;  ///< number of commands that were started
  std::string error;             ///< why it failed, in addition to the output; empty on success
  std::chrono::nanoseconds duration{0};
};

class Compiler {
 public:
  struct Settings {
    std::string program = "clang++-19";
    std::chrono::milliseconds timeout{120'000};
    int jobs = 1;  ///< parallel builds; 0: as many as the machine has room for
    std::function<MachineLoad()> load = [] { return read_machine_load(); };
  };
  static constexpr std::chrono::milliseconds look_again{250};  ///< whether there is room for one more
  static constexpr std::uint64_t memory_limit = 2ULL << 30;    ///< bytes that each process may allocate
  static constexpr int niceness = 10;

  Compiler(Loop& loop, Settings settings);
  Compiler(const Compiler&) = delete;
  Compiler& operator=(const Compiler&) = delete;
  ~Compiler();

  /// The output of `--version`. Cached on success; a missing compiler is looked for again at the next call.
  void version(std::function<void(const HostingResult<std::string>&)> done);

  using Done = std::move_only_function<void(CompileResult)>;
  /// `started` is called when the build leaves the queue.
  void compile(CompileTask task, Job started, Done done);
  /// Cancels the builds of this service; their `done` is not called.
  void cancel(const std::string& service);
  /// Whether a build of this service is in the queue and has not started.
  [[nodiscard]] bool is_waiting(std::string_view service) const;
  [[nodiscard]] std::size_t waiting() const noexcept { return queue_.size(); }

 private:
  struct Build;
  void start_next();
  [[nodiscard]] bool has_room();
  [[nodiscard]] std::unique_ptr<Build> take_most_urgent();
  void step(Build& build, bool with_header = true);
  [[nodiscard]] Result<void> run(Build& build, ChildSpec command);
  void on_command_ended(Build& build, const ChildResult& result);
  void finish(Build& build, std::string error);
  [[nodiscard]] ChildSpec spec(const Arguments& command, const std::string& directory,
                               const std::string& temporary) const;
  [[nodiscard]] std::string missing_compiler_text() const;
  [[nodiscard]] std::chrono::milliseconds timeout_of(const CompileTask& task) const {
    return task.timeout.count() > 0 ? task.timeout : settings_.timeout;
  }
  void on_version(const HostingResult<std::string>& version);

  Loop& loop_;
  Settings settings_;
  std::string version_;
  std::unique_ptr<ChildProcess> version_process_;
  std::vector<std::function<void(const HostingResult<std::string>&)>> version_callbacks_;
  std::deque<std::unique_ptr<Build>> queue_;
  std::list<std::unique_ptr<Build>> running_;
  Executor::TimerId look_timer_ = 0;
};

}  // namespace p2p
