// Placements: which nodes a service is deployed to, by this node's table of deployments. Only the writer's is always current.
//
// Threads: the main loop.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "fleet/availability.hpp"
#include "fleet/reservation.hpp"
#include "model/failover.hpp"

namespace p2p {

class Placements {
 public:
  /// Of the service of this folder on `node`; later placements have higher ones. 0 if it was deployed without a number of
  /// copies. None if it is not deployed there, or that copy has been replaced.
  [[nodiscard]] virtual std::optional<std::uint64_t> epoch(std::string_view folder,
                                                           std::string_view node) const = 0;

  /// How a deployment chooses its machines.
  enum class Choice {
    never_deployed,
    removed,
    claimed,  ///< by something that a machine says about itself, such as a tag
    assigned  ///< by exact names, `*` or labels
  };
  [[nodiscard]] virtual Choice choice(std::string_view /*folder*/) { return Choice::never_deployed; }
  /// Whether a deployment has installed the folder on this node.
  [[nodiscard]] virtual bool has_installed(const std::string& /*folder*/) const { return false; }

  /// Whether it is deployed with a number of copies.
  [[nodiscard]] virtual bool has_number(std::string_view /*folder*/) const { return false; }
  /// The result tells whether a folder may have had an epoch at any time before this call.
  [[nodiscard]] virtual std::function<bool(const std::string&)> placed_so_far() const {
    return [](const std::string&) { return true; };
  }

  [[nodiscard]] virtual Failover failover(std::string_view /*folder*/) const { return {}; }
  [[nodiscard]] virtual bool is_rolling(std::string_view /*folder*/) const { return false; }
  /// Their folders, and whether a drain, a rollout or the orderly stop of its node is moving the copy.
  [[nodiscard]] virtual std::map<std::string, bool> exclusive_services() const { return {}; }

  /// A deployment of which some version that may be running has a [program].
  struct Program {
    std::string folder;
    std::uint16_t relay = 0;  ///< 0: none. A changed port takes effect when its rollout is done
    bool has_port = false, is_http = false;
    std::chrono::milliseconds replace_after{};
  };
  [[nodiscard]] virtual std::vector<Program> programs() const { return {}; }
  /// Whether the signed deployment puts a copy on `node`. One that moves stays selected until it has stopped.
  [[nodiscard]] bool selects(std::string_view folder, std::string_view node) const {
    return epoch(folder, node).has_value();
  }
  /// Whether a program that was removed from `node` is still within its time to stop.
  [[nodiscard]] virtual bool may_be_stopping(std::string_view /*folder*/, std::string_view /*node*/) const {
    return false;
  }
  /// `changed` runs after each change of the table. There is one listener.
  virtual void on_change(const std::function<void()>& /*changed*/) {}

  /// Why the copy on this node is cut off from its store; empty when it reaches it again.
  virtual void set_store_problem(const std::string& /*folder*/, const std::string& /*why*/) {}

  /// Whether any service is deployed.
  [[nodiscard]] virtual bool has_services() const { return false; }
  /// Asks nobody. A copy whose node has not reported since `fresh_from` is `unheard`.
  [[nodiscard]] virtual Availability availability(Instant /*fresh_from*/) const { return {}; }
  /// Asks the nodes about their copies, which takes a few seconds if one does not respond. Without services, `done` runs
  /// inside the call.
  virtual void survey(std::move_only_function<void(const Availability&)> done) { done({}); }
  /// Asks the writer, and decides here with a warning if there is none. Claims lapse unless they are repeated every few
  /// seconds. `done` runs later, with a clearance for each claim.
  virtual void reserve(const ReservationRequest& /*request*/,
                       std::function<void(const Clearances&)> /*done*/) {}

  /// A copy that this node has held during its current drain.
  struct Move {
    std::string service;
    std::vector<std::string> nodes;  ///< that hold the service now
    std::string obstacle{};          ///< why it cannot move
    bool is_moving = false;
    bool is_needed = false;    ///< its replacement is not ready yet
    bool is_stopping = false;  ///< a program, which has a time limit of its own for that
    bool is_program = false;
  };
  struct DrainOptions {
    OutagePolicy policy = OutagePolicy::avoid;
    std::chrono::milliseconds longest_wait = std::chrono::minutes(10);  ///< for other copies to become ready
  };
  /// Of the services that stay on this node during its drain.
  struct DrainStatus {
    bool is_asking = false;  ///< whether they may stop serving
    std::string waits_for{};
    std::string refusal{};  ///< why the drain was given up; the node accepts calls
    std::vector<std::string> warnings{};
    bool is_lingering = false;  ///< the node is drained, and its programs finish their requests
  };
  /// Refuses or accepts calls at once.
  virtual void set_drained(bool /*is_drained*/) {}
  /// Drains this node as soon as none of its copies is needed. `set_drained(false)` cancels that.
  virtual void drain_after_moves(const DrainOptions& /*options*/) {}
  [[nodiscard]] virtual std::vector<Move> moves() const { return {}; }
  [[nodiscard]] virtual DrainStatus drain_status() const { return {}; }
  [[nodiscard]] bool is_moving() const {
    const DrainStatus status = drain_status();
    return status.is_asking || status.is_lingering || std::ranges::any_of(moves(), &Move::is_moving);
  }

 protected:
  ~Placements() = default;
};

}  // namespace p2p
