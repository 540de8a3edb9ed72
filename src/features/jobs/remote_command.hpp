// RemoteCommand: the command of a job on one node, as seen by the job's node. It starts the command there and reads its
// output until it ends. When the connection breaks, it resumes after the output that it has:
//
//   starting ─▶ reading ─▶ ended
//      │          ▲ │ the connection broke, or the listener has no room
//      └────────▶ pausing
//
// A start whose response was lost is not simply repeated: only the other node knows whether the command ran. A node that
// stays unreachable is reported as lost, but is still asked: when it returns, it gets a cancel that is due and tells how
// the command ended.
//
// Threads: the main loop. Lifetime: destroying it leaves the command alone. The listener may not destroy it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/executor.hpp"
#include "fleet/peers.hpp"
#include "jobs/job.hpp"

namespace p2p {

struct CommandEnd {
  JobNodeStatus status = JobNodeStatus::failed;
  Certainty certainty = Certainty::ran;
  std::string error{};
  std::string note{};  ///< for the job's output
  std::optional<std::int64_t> return_code{};
  std::int64_t duration_ms = 0;
  bool was_never_sent = false;  ///< the node was unreachable, and would still accept the command
};

class RemoteCommandListener {
 public:
  /// The result of system.read_command, or for protocol level 1 an item of system.follow_command.
  virtual void on_output(std::size_t index, const Value& item) = 0;
  /// With Certainty::lost it is not final: `on_found` or another `on_end` may follow.
  virtual void on_end(std::size_t index, CommandEnd end) = 0;
  /// A lost node responds again, and has the command.
  virtual void on_found(std::size_t index) = 0;
  /// The other node has confirmed that it has the command. It may be called again after a restart.
  virtual void on_started(std::size_t /*index*/) {}
  /// The node has become unreachable, and is waited for as long as Where::time_to_return says.
  virtual void on_away(std::size_t /*index*/) {}
  /// How many bytes of output it takes now. After 0, RemoteCommand::proceed continues.
  [[nodiscard]] virtual std::size_t room() = 0;

 protected:
  ~RemoteCommandListener() = default;
};

/// What commands on other nodes need, for all jobs.
struct CommandCalls {
  Executor& loop;
  Peers& peers;
  /// Whether gossip knows the node as alive or suspected.
  std::function<bool(const std::string& node)> is_up;
  std::function<std::int64_t(const std::string& node)> protocol_level;
  std::function<bool(const std::string& node)> dials_out = [](const std::string&) { return false; };
};

class RemoteCommand final : private RpcCall {
 public:
  /// How long a node may be unreachable until its command counts as lost. The short time applies when gossip has declared
  /// it dead, the command's time limit has passed, or the job is cancelled.
  static constexpr std::chrono::seconds short_grace{5}, long_grace{30};
  /// After a restart of this node, the cluster has to form first.
  static constexpr std::chrono::seconds grace_after_restart{60};

  /// For a command that outlives its node: enough for a restart, or for an upgrade by the command itself.
  static constexpr std::chrono::seconds grace_for_detached{120};
  /// For a node that dials out, whose network often fails while the node and its command keep running.
  static constexpr std::chrono::minutes grace_for_dial_out{10};

  struct Where {
    std::string job;
    std::size_t index = 0;  ///< for the listener
    CallerPtr by;
    std::chrono::milliseconds timeout{0};  ///< of the command; zero: none
    Instant wait_until{};                  ///< before this, an unreachable node is waited for in any case
    /// Replaces both graces until the command is overdue or cancelled; zero: none.
    std::chrono::milliseconds time_to_return{0};
    /// The node must respond before the start is sent. If it has just vanished, the start would have an unknown outcome.
    bool probes_first = false;
  };
  /// `node` tells its id, its protocol level and how far its output was read.
  RemoteCommand(CommandCalls& calls, Where where, const JobNode& node, RemoteCommandListener& listener);
  RemoteCommand(const RemoteCommand&) = delete;
  RemoteCommand& operator=(const RemoteCommand&) = delete;
  ~RemoteCommand();

  /// `params` of system.start_command.
  void start(Value params);
  /// Continues with a command whose start was recorded before this node restarted. It is never started again.
  void resume();
  /// Continues with a command that a lost coordinator may have started within `age`. It is started only if the other node
  /// remembers all commands of that time, and not this one.
  void take_over(Value params, std::chrono::milliseconds age);
  void cancel();
  /// Its end has been saved: the other node need not keep it.
  void release();
  /// The listener has room again.
  void proceed();

 private:
  enum class State { probing, starting, reading, waiting_for_room, pausing, ended };

  [[nodiscard]] CallRequest request(const char* method, Value params, std::chrono::nanoseconds timeout) const;
  void call(const char* method, Value params, std::chrono::nanoseconds timeout);
  void send_probe();
  void on_probe(const Result<Value>& result);
  void send_start();
  void send_stop();
  void read();
  void read_when_there_is_room();
  void schedule(State state, std::chrono::milliseconds pause, void (RemoteCommand::*step)());
  void schedule_items();
  void take_items();
  void on_result(Result<Value> result) override;
  void on_start(const Result<Value>& result);
  void on_item(const Value& item);
  void on_confirmed();
  void on_read_failed(const Error& error);
  void on_not_found(const Error& error);
  void on_unreachable(const Error& error);
  void retry();
  [[nodiscard]] std::chrono::milliseconds grace() const;
  [[nodiscard]] Instant now() const { return calls_.loop.clock().now(); }
  void end(CommandEnd end);
  void items_ready() override { schedule_items(); }
  [[nodiscard]] std::string peer() const override { return "job " + where_.job; }

  CommandCalls& calls_;
  const Where where_;
  const std::string node_;
  const bool reads_chunks_;  // else it follows a stream of lines
  RemoteCommandListener& listener_;
  Value params_;  // of the start
  std::string start_error_;
  State state_ = State::starting;
  bool is_calling_ = false;
  bool may_start_again_ = false;  // until the other node has confirmed that it has the command
  bool is_confirmed_ = false;
  bool is_lost_, wants_stop_ = false, are_items_scheduled_ = false;
  int starts_ = 0;
  unsigned timeouts_ = 0;     // of reads; each halves the size of the next ones, for a slow network
  std::uint64_t read_until_;  // bytes or lines
  std::optional<CommandEnd> end_;
  Instant first_start_;
  Instant known_since_;  // no start was sent earlier
  Instant startable_until_ = Instant::max(), called_at_{};
  std::optional<Instant> unreachable_since_, reported_absence_, stop_sent_at_;
  Executor::TimerId timer_ = 0;
  const std::shared_ptr<RemoteCommand*> self_;  // null after destruction: for posted jobs
};

}  // namespace p2p
