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
#include "model/risk.hpp"

namespace p2p {

/// The member `accept` of a message between nodes. Release 1.5.0 knows only `keep_available`, without which it accepts every
/// outage.
[[nodiscard]] Acceptance acceptance_in_order(const Value& order);
void add_acceptance_to_order(const Acceptance& accepted, Value& order);

struct MachineClaim {
  enum class Kind {
    drain,    ///< the node is about to refuse calls
    reboot,   ///< it moves its copies, and then makes a claim of the first kind itself
    restart,  ///< it stops without moving them
    repair    ///< it restarts only its unhealthy copy of the one service in `services`
  };
  std::string node;
  Kind kind = Kind::drain;
  std::vector<std::string> dependants{};  ///< other nodes that go down with it
  bool has_begun = false;
  bool insists = false;                 ///< it has waited long enough for services whose outage is accepted
  std::vector<std::string> services{};  ///< of a change: those whose copies it stops
};

/// Replaces all earlier claims of its owner.
struct ReservationRequest {
  std::string job{};  ///< empty: the drain of the node that asks
  std::vector<MachineClaim> claims{};
  Acceptance accept{};        ///< a claim that causes any other outage is not granted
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
  Risks risks{};  ///< the outages that hold the claim back, and that the request has not accepted
};

using Clearances = std::map<std::string, Clearance>;  ///< by node
[[nodiscard]] Value clearances_value(const Clearances& clearances);
/// A writer of release 1.5.0 cannot tell the accepted outages of `request` from others, so that is done here.
[[nodiscard]] Result<Clearances> read_clearances(const Value& value, const ReservationRequest& request);

/// Bounds one machine's wait for its clearance.
class ClearanceWait {
 public:
  static constexpr std::chrono::seconds longest_blocked{30};

  /// With `is_impatient`, it does not wait for services whose outage is accepted.
  ClearanceWait(std::chrono::milliseconds limit, Instant now, bool is_impatient = false)
      : insists_at_(is_impatient ? now : now + limit), deadline_(now + limit), hopeful_at_(now) {}

  /// For MachineClaim::insists.
  [[nodiscard]] bool insists(Instant now) const { return now >= insists_at_; }
  /// Takes a clearance that was not granted. Returns why the work is refused, or nothing if it keeps asking.
  [[nodiscard]] std::optional<Error> refusal(const Clearance& clearance, Instant now);

 private:
  Instant insists_at_, deadline_, hopeful_at_;
};

}  // namespace p2p
