// Command: runs one program, usually a shell, and ends its process group.
//
// It has a session and process group of its own, stdin from /dev/null or a pipe, none of the node's descriptors and a
// small environment. It has finished when the program has ended and its pipes are closed, or `drain_ms` after
// the program's end. Background jobs left in the group are then killed, except after `nohup` or `setsid`
// (background_jobs.hpp), and filters of its output are waited for. At the time limit and on `stop` the group gets SIGTERM, and SIGKILL after `grace_ms`;
// the same jobs run on. If the node itself is killed, the guard ends the group.
//
// Threads: `run` blocks and needs a thread of its own; `stop` and `kill` any; `outcome` after `run`.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sys/types.h>

#include "background_jobs.hpp"
#include "captured_output.hpp"
#include "command_guard.hpp"
#include "descriptor.hpp"

namespace system_service {

/// Takes the output of a command while it runs. Threads: the command's own.
class CommandSink {
 public:
  virtual ~CommandSink() = default;
  virtual void write(bool is_stderr, std::string_view bytes) = 0;
  /// While false, nothing is read from the command, which then waits at its next output.
  [[nodiscard]] virtual bool has_room() = 0;
};

/// The stdin of a command.
struct CommandInput {
  Descriptor pipe;  ///< the read end, which is closed once the command has it
  /// While it is set, the command is ended with SIGKILL at once. SIGTERM could end only the first part of a pipeline, and
  /// the rest would see a normal end of its input.
  std::atomic<bool> is_incomplete = true;
};

struct CommandRequest {
  std::vector<std::string> arguments;  ///< starts with the path of the program
  std::int64_t timeout_ms = 30'000;
  std::string working_dir = "/";
  std::size_t max_output = std::size_t{256} << 10;  ///< bytes kept of each stream; memory per running command
  std::shared_ptr<CommandSink> sink{};              ///< gets the output instead of the outcome; null: none
  std::vector<std::string>
      variables{};  ///< NAME=VALUE; they replace those of the same name in the environment
  std::shared_ptr<CommandInput> input{};     ///< null: /dev/null
  std::function<bool()> prepare{};           ///< as in p2p::SpawnSpec
  std::vector<std::string> secrets{};        ///< names of `variables` whose values the sink must not get
  std::vector<std::string> secret_values{};  ///< further texts that it must not get
};

/// `timeout_ms` of a command without a time limit: ten years.
inline constexpr std::int64_t no_time_limit_ms = std::int64_t{10} * 365 * 24 * 3600 * 1000;

/// The arguments for running `text` in /bin/sh.
[[nodiscard]] inline std::vector<std::string> shell_command(std::string text) {
  return {"/bin/sh", "-c", std::move(text)};
}

struct CommandLimits {
  std::int64_t drain_ms = 100;    ///< after the program's end, for output of other processes in its group
  std::int64_t grace_ms = 2000;   ///< between SIGTERM and SIGKILL
  std::int64_t settle_ms = 5000;  ///< for background jobs that still start when the program ends
  /// How long filters may stay silent after the program's end: while its output is open, and once that is closed.
  std::int64_t filter_silence_ms = 30'000, closed_filter_ms = 5000;
  std::int64_t final_read_ms =
      1000;  ///< after SIGKILL, for a pipe that a process outside the group holds open
};

struct CommandOutcome {
  enum class End { ended, timed_out, stopped, no_directory, not_started };
  End end = End::not_started;
  /// the exit code, or minus the number of the signal that ended the program
  std::optional<std::int64_t> return_code;
  std::string out, err;  ///< as UTF-8
  std::string out_bytes_if_not_utf8, err_bytes_if_not_utf8;
  std::int64_t out_bytes = 0, err_bytes = 0;
  bool out_truncated = false, err_truncated = false;
  bool is_filter_cut = false;  ///< a filter that still had input, and the output open, was killed
  bool is_out_masked = false;  ///< the sink got stdout with a secret replaced
  std::int64_t duration_ms = 0;
  std::vector<EndedJob> ended_jobs;  ///< background jobs that were killed after the program's end
  std::string failure;               ///< why it could not be started
};

class MaskedSink;

class Command {
 public:
  /// `environment` has the form `NAME=value`. It and the guard must outlive the command.
  Command(CommandRequest request, const std::vector<std::string>& environment, CommandGuard& guard,
          CommandLimits limits);
  Command(const Command&) = delete;
  Command& operator=(const Command&) = delete;

  void run();
  /// Sends SIGTERM to the group now, and SIGKILL after the grace period.
  void stop();
  /// Sends SIGKILL now.
  void kill();
  [[nodiscard]] const CommandOutcome& outcome() const noexcept { return outcome_; }

 private:
  enum class Phase { running, terminating, killing, abandoned };
  enum class StopRequest { none, stop, kill };

  [[nodiscard]] bool start();
  bool fail_start(CommandOutcome::End end, int error);
  void wait_for_end();
  [[nodiscard]] bool is_finished() const noexcept;
  void poll_once(int longest_ms);
  bool read_from(Descriptor& pipe, CapturedOutput& into);
  void drain_pipes();
  void drain_pipe(Descriptor& pipe, CapturedOutput& into);
  void handle_stop_request();
  void enter_phase(Phase phase);
  void end_group();
  bool end_jobs(Filters filters);
  void wait_for_filters(std::int64_t deadline_ns);
  void report(std::int64_t started_ns);

  const CommandRequest request_;
  const std::vector<std::string>& environment_;
  CommandGuard& guard_;
  const CommandLimits limits_;
  Descriptor wake_;
  std::atomic<StopRequest> stop_request_ = StopRequest::none;

  // Only used by the thread that runs `run`:
  MaskedSink* sink_ = nullptr;  // during `run`
  pid_t pid_ = -1;
  CommandProcesses processes_;
  Descriptor process_, out_pipe_, err_pipe_;
  CapturedOutput out_, err_;
  Phase phase_ = Phase::running;
  std::int64_t phase_ends_ns_ = 0, last_output_ns_ = 0;
  bool exited_ = false;
  CommandOutcome outcome_;
};

}  // namespace system_service
