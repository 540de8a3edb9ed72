// JobCommands: the commands that jobs run on this node. A job is kept by the node that got the request; each of its
// commands belongs to the node where it runs: it is started once, however often the start is repeated, and continues when
// the other node or the connection is lost.
//
// The job's node may be away when a command ends, so outcomes and output are kept until there are too many.
//
// Threads: the home loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "command_pool.hpp"
#include "output_buffer.hpp"
#include "steady.hpp"

namespace system_service {

class JobCommands {
 public:
  /// Outcomes of ended commands, and ids of jobs that were cancelled before their start. Each costs under 1 KiB.
  static constexpr std::size_t max_ended = 4096;
  static constexpr std::size_t max_ended_bytes = std::size_t{32} << 20;  ///< output of ended commands

  struct Running {
    std::string job;
    std::shared_ptr<OutputBuffer> output = std::make_shared<OutputBuffer>();
    std::optional<CommandPool::Ticket>
        ticket;  ///< holds descriptors, so it is replaced by `ended` in the end
    CommandOutcome ended;
    std::string script;  ///< the file that is removed in the end; empty: none
    bool is_cancelled = false;
    bool is_end_read = false;  ///< a reader has got all of its output, and its outcome
    std::int64_t started_ns = steady_ns();
    std::shared_ptr<const void> revocation;  ///< from NodeJobs::when_revoked

    ~Running();
    /// Call it once the output has finished.
    [[nodiscard]] const CommandOutcome& outcome() const { return ticket ? ticket->outcome() : ended; }
  };

  /// `pool` outlives it.
  explicit JobCommands(CommandPool& pool) : pool_(pool) {}

  /// Null when the job has no command here.
  [[nodiscard]] std::shared_ptr<Running> find(const std::string& job) const;
  /// Throws overloaded, or conflict if the job was cancelled. `script`: a file for this command alone. The job must be
  /// unknown here.
  void start(const std::string& job, CommandRequest request, std::string script);
  /// False when it is unknown or has ended. An unknown one cannot be started afterwards: its start may be delayed in the
  /// network.
  bool cancel(const std::string& job);
  /// Throws conflict if the job was cancelled before its command started.
  void refuse_if_cancelled(const std::string& job) const;
  /// Whether a command runs, or has ended without anybody having read how.
  [[nodiscard]] bool has_unreported() const;
  [[nodiscard]] std::vector<std::string> running_jobs() const;
  /// Lets readers that wait for output respond, which shows their callers that this node is reachable.
  void wake_readers();
  /// `wake` is called once, by `note_start` for this job or by `wake_readers`.
  void await_start(const std::string& job, std::function<void()> wake);
  void note_start(const std::string& job);
  /// `find` knows every command that was started within this time: since the node started, unless it has dropped outcomes.
  [[nodiscard]] std::int64_t known_for_ms() const { return (steady_ns() - forgotten_until_ns_) / ns_per_ms; }

 private:
  void drop_old();

  CommandPool& pool_;
  std::list<std::shared_ptr<Running>> all_;  // the oldest first
  std::deque<std::string> cancelled_early_;
  std::multimap<std::string, std::function<void()>> early_readers_;
  std::int64_t forgotten_until_ns_ = steady_ns();
};

}  // namespace system_service
