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

#include <memory>
#include <optional>
#include <string>

#include "jobs/running/machine_call.hpp"
#include "jobs/running/read_window.hpp"

namespace p2p {

class RemoteCommand final : public MachineCall, private RpcCall {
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

  /// `node` tells its id, and how far its output was read.
  RemoteCommand(CommandCalls& calls, Where where, const JobNode& node, RemoteCommandListener& listener);
  ~RemoteCommand() override;

  /// `params` of system.start_command.
  void start(Value params) override;
  void resume() override;
  /// It is started only if the other node remembers all commands of that time, and not this one.
  void take_over(Value params, std::chrono::milliseconds age) override;
  void cancel() override;
  void release() override;
  void proceed() override;

 private:
  enum class State { probing, starting, reading, reading_ahead, waiting_for_room, pausing, ended };

  [[nodiscard]] CallRequest request(const char* method, Value params, std::chrono::nanoseconds timeout) const;
  void call(const char* method, Value params, std::chrono::nanoseconds timeout);
  void send_probe();
  void on_probe(const Result<Value>& result);
  void send_start();
  void send_stop();
  void read();
  void read_ahead();
  void repeat_stop();
  void schedule(State state, std::chrono::milliseconds pause, void (RemoteCommand::*step)());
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
  [[nodiscard]] std::string peer() const override { return "job " + where_.job; }

  CommandCalls& calls_;
  const Where where_;
  const std::string node_;
  RemoteCommandListener& listener_;
  ReadWindow window_;
  Value params_;  // of the start
  std::string start_error_;
  State state_ = State::starting;
  bool is_calling_ = false;
  bool may_start_again_ = false;  // until the other node has confirmed that it has the command
  bool is_confirmed_ = false;
  bool is_lost_, wants_stop_ = false;
  int starts_ = 0;
  unsigned timeouts_ = 0;     // of reads; each halves the size of the next ones, for a slow network
  std::uint64_t read_until_;  // bytes
  std::optional<CommandEnd> end_;
  Instant first_start_;
  Instant known_since_;  // no start was sent earlier
  Instant startable_until_ = Instant::max(), called_at_{};
  std::optional<Instant> unreachable_since_, reported_absence_, stop_sent_at_;
  Executor::TimerId timer_ = 0;
};

}  // namespace p2p
