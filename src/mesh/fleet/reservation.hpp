// What a job, a drain or a change asks the writer before a machine stops serving, and how long it waits for the permission.
// docs/protocol/reservations.md describes the messages.
//
// Pure. Threads: any.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/time/clock.hpp"

namespace p2p {

/// How planned work treats the last ready copy of a service.
enum class OutagePolicy {
  avoid,   ///< it waits while that may help, and then continues with a warning
  refuse,  ///< --keep-available
  ignore   ///< --ignore-services: it only warns
};

struct MachineClaim {
  enum class Kind {
    drain,            ///< the node is about to refuse calls
    reboot,           ///< it moves its copies, and then makes a claim of the first kind itself
    unasking_reboot,  ///< it moves them, but its release makes no claims
    restart,          ///< it stops without moving them
    repair            ///< it restarts only its unhealthy copy of the one service in `services`
  };
  std::string node;
  Kind kind = Kind::drain;
  std::vector<std::string> dependants{};  ///< other nodes that go down with it
  bool has_begun = false;
  bool insists = false;                 ///< it has waited long enough
  std::vector<std::string> services{};  ///< of a change: those whose copies it stops
};

/// Replaces all earlier claims of its owner.
struct ReservationRequest {
  std::string job{};  ///< empty: the drain of the node that asks
  std::vector<MachineClaim> claims{};
  bool keeps_available = false;
  bool is_one_batch = false;  ///< the job's machines do not wait for each other
  bool has_stopped = false;   ///< the job starts no further machines
  /// A command such as `service disable` claims single copies. It replaces no claims; its own lapse after a few seconds.
  bool is_change = false;

  [[nodiscard]] Value to_value() const;
  [[nodiscard]] static Result<ReservationRequest> read(const Value& value);
};

struct Clearance {
  enum class Verdict {
    granted,
    pending,  ///< reports are awaited
    wait,     ///< another copy should soon be ready
    blocked,  ///< nothing suggests that one will be
    queued,   ///< it waits, even if it insists, for something that has a time limit of its own
    refused   ///< its job has stopped, so it must not cause an outage
  };
  Verdict verdict = Verdict::granted;
  std::string obstacle{};
  std::vector<std::string> warnings{};
  /// For each service that belongs on the machine, why it is not ready; empty if it is.
  std::map<std::string, std::string> services{};
  std::set<std::string> last_copies{};  ///< for a change: the services that it leaves no ready copy
};

using Clearances = std::map<std::string, Clearance>;  ///< by node
[[nodiscard]] Value clearances_value(const Clearances& clearances);
[[nodiscard]] Result<Clearances> read_clearances(const Value& value);

/// Bounds one machine's wait for its clearance.
class ClearanceWait {
 public:
  static constexpr std::chrono::seconds longest_blocked{30};

  ClearanceWait(OutagePolicy policy, std::chrono::milliseconds limit, Instant now)
      : policy_(policy), deadline_(now + limit), hopeful_at_(now) {}

  /// For MachineClaim::insists.
  [[nodiscard]] bool insists(Instant now) const;
  /// Takes a clearance that was not granted. Returns why the work is refused, or nothing if it keeps asking.
  [[nodiscard]] std::optional<std::string> refusal(const Clearance& clearance, Instant now);

 private:
  OutagePolicy policy_;
  Instant deadline_, hopeful_at_;
};

}  // namespace p2p
