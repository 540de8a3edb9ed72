// MachineCall: the work of a job on one machine, as seen by the job's node. The job's kind creates it.
//
// Threads: the main loop. Lifetime: the listener is never called inside a function of the call, and may not destroy it.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "base/threads/executor.hpp"
#include "fleet/peers.hpp"
#include "jobs/saved/job.hpp"

namespace p2p {

struct CommandEnd {
  JobNodeStatus status = JobNodeStatus::failed;
  Certainty certainty = Certainty::ran;
  std::string error{};
  std::string note{};  ///< for the job's output
  std::optional<std::int64_t> return_code{};
  std::int64_t duration_ms = 0;
  bool was_never_sent = false;  ///< the node was unreachable, and would still accept the command
  bool is_busy = false;         ///< it has no room for the command now
  bool is_locked = false;       ///< it is busy with something that a restart would interrupt
  Value call{};                 ///< for JobNode::call
  std::vector<std::string> warnings{};
  bool has_skipped_reboot = false;  ///< it needed none
  Value changes{};                  ///< for JobNode::changes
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
  virtual void on_warning(std::size_t /*index*/, const std::string& /*text*/) {}
  /// How many bytes of output it takes now. After 0, MachineCall::proceed continues.
  [[nodiscard]] virtual std::size_t room() = 0;

 protected:
  ~RemoteCommandListener() = default;
};

struct ResolvedVar;
using ResolveVar = std::function<Result<ResolvedVar>(const std::string& node, const std::string& name)>;

/// What commands on other nodes need, for all jobs.
struct CommandCalls {
  Executor& loop;
  Peers& peers;
  /// Whether gossip knows the node as alive or suspected.
  std::function<bool(const std::string& node)> is_up;
  std::function<std::int64_t(const std::string& node)> protocol_level;
  std::function<bool(const std::string& node)> dials_out = [](const std::string&) { return false; };
  ResolveVar resolve_var{};
  std::multiset<std::string> open_calls{};  ///< a node for each call of the kinds that limit theirs
  std::size_t bytes_read_ahead = 0;         ///< by all ReadWindows
};

class MachineCall {
 public:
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
    TraceId trace{};
  };

  MachineCall() = default;
  MachineCall(const MachineCall&) = delete;
  MachineCall& operator=(const MachineCall&) = delete;
  virtual ~MachineCall() = default;

  /// `params`: from JobKind::call_params.
  virtual void start(Value params) = 0;
  /// Continues with work whose start was recorded before this node restarted. It is never started again.
  virtual void resume() = 0;
  /// Continues with work that a lost coordinator may have started within `age`.
  virtual void take_over(Value params, std::chrono::milliseconds age) = 0;
  virtual void cancel() = 0;
  /// Its end has been saved: the other node need not keep it.
  virtual void release() {}
  /// The listener has room again.
  virtual void proceed() {}
};

}  // namespace p2p
